package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/config"
	"lockstep/failover"
	"lockstep/failover/failback"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/model"
)

// switchover is a planned move to one cluster of a pair of links. It stores nothing: the links' state says which run is next.
type switchover struct {
	*app
	failoverConsent
	cmd              *cobra.Command
	to               string
	forward, reverse api.Link
	runs             []model.FailoverRun // of this command, the newest first
}

// SwitchoverCommand returns lockstep switchover.
func SwitchoverCommand(e *command.Env) *cobra.Command {
	s := &switchover{app: &app{e}}
	cmd := &cobra.Command{
		Use:   "switchover [LINK] --to CLUSTER",
		Short: "Move to the other cluster without loss, and keep a standby",
		Long: `Make a cluster the active one, and the other its standby: a planned failover, then a failback.
Both clusters must be up, and the link needs a reverse link. It stops before anything that could
lose a record. Repeat the command to resume it. With -o json it prints its runs, the newest first.

Exit codes: 0 done, or nothing to do; 3 not possible now; 4 timed out; 5 only a part is done.`,
		Example: `  lockstep switchover --to backup
  lockstep switchover --to primary --quiet 30s`,
		RunE: func(cmd *cobra.Command, _ []string) error { return s.run(cmd) },
	}
	flags := cmd.Flags()
	flags.StringVar(&s.to, "to", "", "the `cluster` that applications move to")
	flags.StringVar(&s.req.Options.Fence, "fence", "", "block the producers on the cluster that they leave, by acl or quota")
	flags.Var((*command.Seconds)(&s.req.Options.Quiet), "quiet", "how long that cluster must be without writes (default 10s)")
	flags.StringVar(&s.req.Options.Suspect, "suspect", "", "for a suspect committed offset: hold the previous one, or follow it")
	s.addRunFlags(&s.failoverConsent, cmd)
	e.AnyLink(cmd).Flag("link").Usage = "either link of the pair (default: the only pair with that cluster)"
	return cmd
}

func (s *switchover) run(cmd *cobra.Command) (err error) {
	s.cmd = cmd
	s.req.Options.Planned = true
	s.req.By, s.req.Reason = standby.Operator(), s.Reason
	if err := s.CheckConsent(&s.Consent); err != nil {
		return err
	}
	if err := s.choosePair(); err != nil {
		return err
	}
	if err := s.checkApplied(cmd, s.forward.Name); err != nil {
		return err
	}
	for {
		m, err := s.nextMove()
		if err == nil && m.kind != "" {
			err = s.perform(m)
		}
		if err != nil || m.kind == "" || s.DryRun {
			return s.finish(m, err)
		}
	}
}

// choosePair finds the link that ends at the cluster, and the link in the other direction.
func (s *switchover) choosePair() error {
	links, err := s.Links(s.cmd)
	if err != nil {
		return err
	}
	s.forward, s.reverse, err = pairFor(links, command.Link(s.cmd), s.to)
	if err != nil || s.reverse.Name != "" {
		return cmp.Or(err, s.Invalid().Of(config.LinkPart(s.reverse.Name))) // it has the errors of the forward link too
	}
	if err := s.Invalid().Of(config.LinkPart(s.forward.Name)); err != nil {
		return err
	}
	if _, err := s.plan(move{kind: model.KindFailback, link: s.forward}); err != nil { // it has the line to add
		return ui.Refused(err)
	}
	return ui.Refused(errors.New("the service is too old for a switchover: upgrade it, or name the configuration with -c instead of --server"))
}

func (s *switchover) withRunner(kind model.FailoverKind, do func(api.FailoverKeeper) error) error {
	return s.app.withRunner(s.cmd, standby.RunOptions{Kind: kind, Export: standby.ExportName}, do)
}

func (s *switchover) options(kind model.FailoverKind) model.FailoverOptions {
	if kind == model.KindFailback {
		return model.FailoverOptions{Tail: failback.TailKeep, Lossless: true, Quiet: s.req.Options.Quiet}
	}
	return s.req.Options
}

func (s *switchover) plan(m move) (plan model.FailoverPlan, _ error) {
	options := s.options(m.kind)
	options.Lossless = false // only a run heeds it, and an older service rejects it
	err := s.withRunner(m.kind, func(d api.FailoverKeeper) (err error) {
		plan, err = d.PlanFailover(s.cmd.Context(), m.link.Name, options)
		return err
	})
	return s.addressed(plan), err
}

// nextMove reads the state of the links, and plans the next run. Its kind is "" if the switchover is complete.
func (s *switchover) nextMove() (m move, err error) {
	m, err = s.unfinished()
	if err == nil && m.mayTurnUnplanned() {
		err = s.checkSource(m)
	}
	if err != nil || m.kind != "" {
		return m, err
	}
	m = move{kind: model.KindFailover, link: s.forward}
	m.plan, err = s.plan(m)
	if err == nil && m.plan.LinkState == model.PhaseReversed {
		m.link = s.reverse
		m.plan, err = s.plan(m)
	}
	if err != nil {
		return m, err
	}
	m.kind, err = kindAfter(m.link, m.plan.LinkState, s.to)
	switch {
	case m.kind == model.KindFailback:
		m.plan, err = s.plan(m)
	case m.kind == "" && err == nil && hasFinding(m.plan, finding.SourceNeeded):
		err = ui.Refused(fmt.Errorf("%s is the active cluster, but does not respond; lockstep status says what to do", s.to))
	}
	if err == nil && len(s.runs) > 0 && m.waitsFor() != "" {
		return s.await(m)
	}
	return m, err
}

// unfinished returns the run that an earlier switchover has left, if any.
func (s *switchover) unfinished() (m move, _ error) {
	err := s.withRunner(model.KindFailover, func(d api.FailoverKeeper) error {
		for _, link := range []api.Link{s.forward, s.reverse} {
			runs, err := d.FailoverRuns(s.cmd.Context(), link.Name)
			if e, ok := errors.AsType[*standby.TargetError](err); ok && e.Cause.Kind == finding.TargetDown.Name {
				return s.refuseWithout(link.Target, e)
			} else if err != nil {
				return err
			}
			m, err = resumption(link, failover.OpenRuns(runs), s.to)
			everReversed := slices.ContainsFunc(runs, func(r model.FailoverRun) bool { return r.Reverses() })
			if err != nil || m.kind != "" || !everReversed { // before that, the reverse link may have no state topic
				return err
			}
		}
		return nil
	})
	return m, err
}

// checkSource rejects resuming a failover whose source does not respond.
func (s *switchover) checkSource(m move) error {
	plan, err := s.plan(m)
	if err != nil || !hasFinding(plan, finding.SourceNeeded) {
		return err
	}
	return ui.Refused(fmt.Errorf("%s does not respond, and may have taken records since failover %s was interrupted\nnext: to continue it as an unplanned failover, which loses those:\n%s",
		m.link.Source, m.resumes.ID, ui.CommandIndent+s.Line("failover resume", m.link.Name)))
}

// refuseWithout says what to do about a cluster that does not respond. It may be the active one, whichever link ends there.
func (s *switchover) refuseWithout(cluster string, cause error) error {
	away := s.forward
	if s.reverse.Source == cluster {
		away = s.reverse
	}
	return ui.Refused(fmt.Errorf("a switchover needs both clusters, and %s does not respond: %s\nnext: if the applications were on %[1]s, and it is down for them too:\n%[3]s",
		cluster, cause.Error(), ui.CommandIndent+s.Line("failover plan", away.Name)))
}

// settleTimeout is how long the service may take to start a link after a failback, and consumers to stop after a failover.
const settleTimeout = time.Minute

// await plans a move again until it no longer waits for something, or the time is over.
func (s *switchover) await(m move) (_ move, err error) {
	ctx := s.cmd.Context()
	defer waiting.BeginUnlimited(ctx, m.waitsFor()).End(ctx)
	for until := time.Now().Add(settleTimeout); err == nil && m.waitsFor() != "" && time.Now().Before(until); {
		if !pause.For(ctx, time.Second) {
			return m, context.Cause(ctx)
		}
		m.plan, err = s.plan(m)
	}
	return m, err
}

// perform shows a run's plan, prompts, and executes it.
func (s *switchover) perform(m move) error {
	view := &runView{short: s.Short(), link: m.link}
	consent := s.Consent
	w := s.Stderr
	if s.DryRun && s.Output != "json" {
		w = s.Stdout
	}
	// The failover's prompt covers its failback, unless that has a warning of its own.
	if len(s.runs) > 0 && m.kind == model.KindFailback && s.runs[0].Plan.Kind == model.KindFailover && m.uneventful() {
		consent.Yes = true
	} else if err := s.preview(w, m, view); err != nil || s.DryRun {
		return err
	}
	req := s.req
	req.Options, req.Resume = s.options(m.kind), m.resumes != nil
	return s.Proceed(s.cmd.Context(), &consent, nil, func(ctx context.Context) error {
		return s.withRunner(m.kind, func(d api.FailoverKeeper) error {
			run, err := s.execute(ctx, d, m.link.Name, req, view)
			if run.ID == "" {
				return err
			}
			s.runs = slices.Insert(s.runs, 0, run)
			ui.Printf(s.resultWriter(), "%s\n", runSummary(run))
			writeStoredOffsets(s.resultWriter(), run)
			if m.kind == model.KindFailover && run.State == model.RunDone {
				ui.Printf(s.resultWriter(), "%s has taken over: its clients can start there now\n", s.to)
			}
			return failoverVerdict(ctx, run, err, "repeat this command to resume it")
		})
	})
}

// preview prints a move, and returns why it is refused.
func (s *switchover) preview(w io.Writer, m move, view *runView) error {
	ui.WriteHanging(w, "switchover: ", m.outline(s.to))
	if m.kind == model.KindFailback && m.resumes == nil && len(s.runs) == 0 {
		ui.WriteHanging(w, "warning: ", "this makes the earlier failover final. If production never left "+m.link.Source+", run "+s.Line("failover discard", m.link.Name)+" instead")
	}
	if m.resumes != nil {
		writeAttention(w, *m.resumes)
		return nil
	}
	fmt.Fprintln(w)
	m.plan.Causes = slices.DeleteFunc(m.plan.Causes, func(c model.Cause) bool { return c.Kind == finding.TopicsFailedOver.Name }) // this is their remedy
	view.writePlan(w, m.plan)
	if why := m.obstacle(); why != "" {
		return s.refuse(m, why)
	}
	if !s.DryRun && !s.Yes {
		view.writeDecision(w)
	}
	return nil
}

// refuse names the command with which an operator can decide what a switchover does not.
func (s *switchover) refuse(m move, why string) error {
	line := s.failbackLine(m.link.Name, doubles(m.plan) != "")
	switch {
	case m.plan.Safe != "yes":
		return ui.Refused(fmt.Errorf("%s; fix that, and repeat this command", why))
	case m.kind == model.KindFailover:
		line = s.Line("failover run", m.link.Name, "--planned")
	case m.hasTail() && doubles(m.plan) == "":
		line = s.Line("failback run", m.link.Name, "--tail", failback.TailForward)
	}
	return ui.Refused(fmt.Errorf("%s\nnext: to accept that, run this command, and then repeat the switchover:\n%s", why, ui.CommandIndent+line))
}

// finish prints the result. last is the move that was planned last, and err why it is not done.
func (s *switchover) finish(last move, err error) error {
	switch {
	case s.Output != "json":
	case s.DryRun && last.plan.Link != "" && last.kind != "":
		return errors.Join(err, s.Print(api.FailoverPlan{Schema: api.Schema, Plan: last.plan}, nil))
	case err == nil || len(s.runs) > 0:
		err = errors.Join(err, s.Print(api.FailoverRuns{Schema: api.Schema, Runs: append([]model.FailoverRun{}, s.runs...)}, nil))
	}
	if len(s.runs) > 0 {
		writeRunCauses(s.resultWriter(), s.runs[0])
	}
	if err != nil && len(s.runs) > 0 && s.runs[0].State == model.RunDone {
		return ui.WithExitCode(ui.ExitPartial, fmt.Errorf("the switchover has stopped after %s: %w", phrase.Count(len(s.runs), "run"), err))
	}
	if err != nil || last.kind != "" {
		return err
	}
	w, state := s.resultWriter(), fmt.Sprintf("%s is active, and %s is its standby through link %s", s.to, last.link.Target, last.link.Name)
	if len(s.runs) == 0 {
		ui.WriteResult(w, "nothing to do: "+state)
		return nil
	}
	ui.WriteResult(w, state)
	writeRestart(w, "the clients that have not moved yet", s.to, last.link.SourceBrokers)
	ui.WriteNext(w, "check that the service copies", s.Line("status"))
	return nil
}
