package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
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
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// app holds the commands of this package.
type app struct{ *command.Env }

// FailoverCommand returns lockstep failover.
func FailoverCommand(e *command.Env) *cobra.Command {
	a := &app{e}
	cmd := &cobra.Command{
		Use:   "failover",
		Short: "Promote the target of a link",
		Long: `Promote the target of a link. It works on any machine that has the configuration and reaches the
target; neither the source nor a running service is needed. Each step is stored, so an
interrupted run can be resumed from any machine.`,
		Example: `  lockstep failover plan dr
  lockstep failover run dr`,
	}
	cmd.AddCommand(a.failoverPlanCommand(), a.failoverRunCommand(), a.failoverResumeCommand(), a.failoverAbortCommand(), a.failoverListCommand(), a.failoverStatusCommand(),
		a.failoverCarryCommand(), a.failoverDiscardCommand())
	return cmd
}

// withRunner calls do with who plans and carries out runs: the service that --server names, else this process.
func (a *app) withRunner(cmd *cobra.Command, of standby.RunOptions, do func(api.FailoverKeeper) error) error {
	if a.Server != "" {
		return a.withService(cmd, of.Kind, do)
	}
	if err := a.CheckPath("--export", of.Export); err != nil {
		return err
	}
	cfg, err := a.Load(cmd)
	if err != nil {
		return err
	}
	if of.Kind == model.KindFailback && cmd.Name() != "abort" {
		if err := a.checkApplied(cmd, command.Link(cmd)); err != nil {
			return err
		}
	}
	o := standby.NewOffline(cmd.Context(), cfg, command.NewLogger(a.Stderr, config.Log{Level: "error"}))
	defer o.Close()
	err = do(&standby.Runner{RunOptions: placeExport(cmd, of, cfg), Offline: o})
	if missing, ok := errors.AsType[*failback.MissingError](err); ok {
		if reverse, none := failback.Reverse(cfg.Invalid.Links, missing.Forth); none == nil {
			return cfg.Invalid.Of(config.LinkPart(reverse.Name))
		}
	}
	return explainTarget(a.Stderr, err)
}

func (a *app) withService(cmd *cobra.Command, kind model.FailoverKind, do func(api.FailoverKeeper) error) error {
	if cmd.Flags().Changed("export") {
		return ui.Usage(errors.New("--export cannot be combined with --server: the service exports to its data directory"))
	}
	c, err := a.Service(cmd)
	switch {
	case err != nil:
		return err
	case kind == model.KindFailback:
		return do(c.Failbacks())
	case kind == model.KindDiscard:
		return do(c.Discards())
	}
	return do(c)
}

// withRuns calls do with the runs of the command's link, newest first.
func (a *app) withRuns(cmd *cobra.Command, do func(api.FailoverKeeper, []model.FailoverRun) error) error {
	return a.withRunner(cmd, standby.RunOptions{}, func(d api.FailoverKeeper) error {
		runs, err := d.FailoverRuns(cmd.Context(), command.Link(cmd))
		if err != nil {
			return err
		}
		return do(d, runs)
	})
}

// topicsGiven refuses --topics of a script whose variable is empty: it is not to mean the whole link.
func topicsGiven(cmd *cobra.Command, o model.FailoverOptions) error {
	if f := cmd.Flags().Lookup("topics"); f != nil && f.Changed && strings.TrimSpace(strings.Join(o.Topics, "")) == "" {
		return ui.Usage(errors.New("--topics names no topic"))
	}
	return nil
}

func addFailoverOptions(cmd *cobra.Command, o *model.FailoverOptions) {
	flags := cmd.Flags()
	flags.BoolVar(&o.Planned, "planned", false, "the source is up: wait until its producers stop and everything is copied")
	flags.StringVar(&o.Fence, "fence", "", "with --planned: block the source's producers, by acl or quota")
	flags.Var((*command.Seconds)(&o.Quiet), "quiet", "with --planned: how long the source must be without writes (default 10s)")
	flags.Var((*command.Patterns)(&o.Topics), "topics", "only these source topics: names or regular expressions")
	flags.StringVar(&o.Suspect, "suspect", "", "for a suspect committed offset: hold the previous one, or follow it")
	flags.StringVar(&o.Transactions, "transactions", "", "with transactions: whole, insist on whole ones however old, or append all pending records")
	flags.Var(command.Reserve{N: &o.Reserve}, "reserve", "with offsets: preserve, fill `N` offsets beyond each partition's last known end; 0 for none (default: by its rate)")
}

func (a *app) failoverPlanCommand() *cobra.Command {
	var o model.FailoverOptions
	cmd := &cobra.Command{
		Use:   "plan [LINK]",
		Short: "Show whether a failover is safe and what it would lose",
		Example: `  lockstep failover plan dr
  lockstep failover plan dr --topics 'orders,shop\..*'`,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.planRun(cmd, standby.RunOptions{}, o) },
	}
	addFailoverOptions(cmd, &o)
	a.AddVerbose(cmd)
	return a.OneLink(cmd)
}

// planRun prints what a run would do.
func (a *app) planRun(cmd *cobra.Command, of standby.RunOptions, o model.FailoverOptions) error {
	if err := errors.Join(a.CheckOutput("table", "json"), topicsGiven(cmd, o)); err != nil {
		return err
	}
	return a.withRunner(cmd, of, func(d api.FailoverKeeper) error {
		plan, err := d.PlanFailover(cmd.Context(), command.Link(cmd), o)
		if err != nil {
			return err
		}
		return a.showFailoverPlan(cmd, plan)
	})
}

// failoverConsent is what the command line says about going ahead with a run.
type failoverConsent struct {
	standby.RunOptions
	ui.Consent
	req api.FailoverRequest
}

// running makes cmd execute the run that c describes, and adds the flags that all runs have.
func (a *app) running(c *failoverConsent, cmd *cobra.Command) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return a.failOver(cmd, command.Link(cmd), *c) }
	a.addRunFlags(c, cmd)
	return a.OneLink(cmd)
}

func (a *app) addRunFlags(c *failoverConsent, cmd *cobra.Command) {
	c.Timeout = time.Hour
	c.AddFlags(cmd)
	a.AddVerbose(cmd)
	cmd.Flags().BoolVar(&c.req.TakeOver, "take-over", false, "take the run from another machine, even if that one is alive")
}

func (a *app) failoverRunCommand() *cobra.Command {
	var c failoverConsent
	cmd := a.running(&c, &cobra.Command{
		Use:   "run [LINK]",
		Short: "Fail over to the target",
		Long: `Print the plan, prompt, and fail over. Exit codes: 0 done; 3 not safe (--force overrides that);
5 done except for the partitions or groups named, which lockstep failover resume finishes. A run
that exceeds --timeout can be resumed too.`,
		Example: `  lockstep failover run dr --reason "primary is down"
  lockstep failover run dr --planned --quiet 30s`,
	})
	addFailoverOptions(cmd, &c.req.Options)
	cmd.Flags().BoolVar(&c.req.Force, "force", false, "fail over even if the plan is not safe")
	return cmd
}

func (a *app) failoverResumeCommand() *cobra.Command {
	c := failoverConsent{req: api.FailoverRequest{Resume: true}}
	return a.running(&c, &cobra.Command{
		Use:     "resume [LINK]",
		Short:   "Resume an interrupted or incomplete failover",
		Example: `  lockstep failover resume dr`,
	})
}

func (a *app) failoverAbortCommand() *cobra.Command {
	c := failoverConsent{req: api.FailoverRequest{Abort: true}}
	return a.running(&c, &cobra.Command{
		Use:     "abort [LINK]",
		Short:   "Undo a failover that has not reached its seal step",
		Example: `  lockstep failover abort dr`,
	})
}

// failOver shows the plan, prompts, executes the run while it reports each step, and prints the result.
func (a *app) failOver(cmd *cobra.Command, link string, c failoverConsent) error {
	if err := errors.Join(a.CheckConsent(&c.Consent), topicsGiven(cmd, c.req.Options)); err != nil {
		return err
	}
	c.req.By, c.req.Reason = standby.Operator(), c.Reason
	return a.withRunner(cmd, c.RunOptions, func(d api.FailoverKeeper) (err error) {
		var recheck func(context.Context) error
		view := &runView{short: a.Short()}
		if view.short {
			view.link = a.clustersOf(cmd, link)
		}
		own, local := d.(*standby.Runner)
		switch {
		case c.Yes && !c.DryRun: // planning twice would cost time in an outage
			if local && !c.req.Resume && !c.req.Abort {
				own.Planned = func(p model.FailoverPlan) { view.writePlan(a.Stderr, a.addressed(p)) }
			}
		case c.req.Resume || c.req.Abort:
			recheck, err = a.previewUnfinished(cmd.Context(), d, link, c)
		default:
			recheck, err = a.previewNew(cmd, d, link, c, view)
		}
		if err != nil || c.DryRun {
			return err
		}
		return a.Proceed(cmd.Context(), &c.Consent, recheck, func(ctx context.Context) error {
			run, err := a.execute(ctx, d, link, c.req, view)
			if run.ID == "" {
				return err
			}
			if a.Output == "json" {
				if err := a.showFailoverRun(run); err != nil {
					return err
				}
			}
			a.writeRunResult(a.resultWriter(), run, a.clustersOf(cmd, link), tailAfter(ctx, d, run))
			return failoverVerdict(ctx, run, err, fmt.Sprintf("lockstep %s resume %s resumes it", run.Plan.Kind.Command(), link))
		})
	})
}

// execute carries out a run, and prints its steps and their outcome. If the run has no ID, the error says all there is to say.
func (a *app) execute(ctx context.Context, d api.FailoverKeeper, link string, req api.FailoverRequest, view *runView) (none model.FailoverRun, _ error) {
	steps := newStepReporter(a.Stderr, view.short)
	own, local := d.(*standby.Runner)
	if local {
		own.Changed, own.Progress = steps.report, steps.count
	}
	stop := steps.progress.Start(ctx, steps.work)
	run, err := d.Failover(ctx, link, req)
	stop()
	if view.plan.Safe == "no" && !req.Force {
		return none, notSafe(view.plan)
	}
	if answer, answered := errors.AsType[*api.Error](err); answered || run.ID == "" && err != nil {
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return none, ui.WithExitCode(ui.ExitTimeout, err)
		}
		if answered && answer.Code == api.CodeInternal { // a service sends no run with the error of a step
			return none, fmt.Errorf("%w\nnext: see whether a run is left to resume:\n%s", err, ui.CommandIndent+a.Line("failover status", link))
		}
		return none, err
	}
	if a.Output != "json" {
		if !local && !view.short { // a service does not report steps as they start
			writeSteps(a.Stdout, run.Plan.Steps, true)
		}
		fmt.Fprintln(a.Stdout)
		run.Plan.Groups = a.addressedGroups(run.Plan.Groups)
		view.writeOutcome(a.Stdout, run)
	}
	return run, err
}

// clustersOf returns a link with its clusters' names and brokers. A failure only makes the output less specific.
func (a *app) clustersOf(cmd *cobra.Command, name string) api.Link {
	links, _ := a.Links(cmd)
	if i := slices.IndexFunc(links, func(l api.Link) bool { return l.Name == name }); i >= 0 {
		return links[i]
	}
	return api.Link{Source: "the source", Target: "the target"}
}

// notSafe rejects a run whose plan was printed.
func notSafe(p model.FailoverPlan) error {
	text := "it is not safe, for the reasons above: nothing was done"
	if canStart(p) {
		text += "; --force overrides that"
	}
	return ui.Refused(errors.New(text))
}

// previewUnfinished shows the run that would be resumed or aborted. recheck fails if another run has replaced it.
func (a *app) previewUnfinished(ctx context.Context, d api.FailoverKeeper, link string, c failoverConsent) (recheck func(context.Context) error, err error) {
	runs, err := d.FailoverRuns(ctx, link)
	if err != nil {
		return nil, err
	}
	if len(runs) == 0 {
		return nil, ui.Refused(fmt.Errorf("link %s has no run", link))
	}
	newest := runs[0].ID
	if open := failover.OpenRuns(runs); len(open) > 0 && !c.req.Abort {
		runs = open
	} else {
		runs = runs[:1]
	}
	if c.DryRun {
		if c.req.Abort && runs[0].State == model.RunDone {
			ui.WriteHanging(a.Stderr, "warning: ", "run "+runs[0].ID+" is done, so an abort would be rejected")
		}
		return nil, a.showFailoverRun(runs[0])
	}
	if a.Short() {
		writeAttention(a.Stderr, runs[0])
	} else {
		writeSteps(a.Stderr, runs[0].Plan.Steps, true)
	}
	verb := "resumes"
	if c.req.Abort {
		verb = "undoes"
	} else {
		writeTail(a.Stderr, runs[0])
	}
	ui.Printf(a.Stderr, "\nthis %s %s %s of link %s\n", verb, runs[0].Plan.Kind, runs[0].ID, link)
	if len(runs) > 1 && runs[0].Plan.Kind == model.KindFailover {
		ui.Printf(a.Stderr, "and %s\n", phrase.Count(len(runs)-1, "earlier failover"))
	}
	return func(ctx context.Context) error {
		now, err := d.FailoverRuns(ctx, link)
		if err == nil && (len(now) == 0 || now[0].ID != newest) {
			return ui.Refused(fmt.Errorf("link %s has another run than %s, which was confirmed: nothing was done", link, runs[0].ID))
		}
		return err
	}, nil
}

// previewNew shows the plan of a new run. recheck fails if --force would override a reason that was not shown.
func (a *app) previewNew(cmd *cobra.Command, d api.FailoverKeeper, link string, c failoverConsent, view *runView) (recheck func(context.Context) error, err error) {
	plan, err := d.PlanFailover(cmd.Context(), link, c.req.Options)
	if err != nil {
		return nil, err
	}
	if c.DryRun {
		return nil, a.showFailoverPlan(cmd, plan)
	}
	view.writePlan(a.Stderr, a.addressed(plan))
	if plan.Safe != "yes" && !c.req.Force || hasFinding(plan, finding.InputsOld) { // such a plan has not shown what would be forced
		return nil, notSafe(plan)
	}
	view.writeDecision(a.Stderr)
	if !c.req.Force { // the run itself rejects any new reason
		return nil, nil
	}
	return func(ctx context.Context) error {
		now, err := d.PlanFailover(ctx, link, c.req.Options)
		if reason := newReason(plan, now); err == nil && reason != "" {
			return ui.Refused(fmt.Errorf("a reason was added while the prompt was open, and nothing was done: %s", reason))
		}
		return err
	}, nil
}

// newReason returns an unsafe finding of a plan that the confirmed one did not have, or had for fewer items; "" if there is none.
func newReason(confirmed, now model.FailoverPlan) string {
	items := make(map[string]int)
	for _, f := range confirmed.Findings {
		if f.Level == model.LevelUnsafe {
			items[f.Kind] += max(1, len(f.Items))
		}
	}
	for _, f := range now.Findings {
		if f.Level != model.LevelUnsafe {
			continue
		}
		if items[f.Kind] -= max(1, len(f.Items)); items[f.Kind] < 0 {
			return f.Detail
		}
	}
	return ""
}

// failoverVerdict gives the end of a run its exit code. again says how to resume it.
func failoverVerdict(ctx context.Context, run model.FailoverRun, err error, again string) error {
	if run.Plan.Options.Planned && run.Started(failover.StepQuiet) && !run.Started(failover.StepFreeze) {
		again += "; if the source is lost, abort it with lockstep failover abort " + run.Plan.Link + ", and fail over without --planned"
	}
	switch {
	case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		return ui.WithExitCode(ui.ExitTimeout, fmt.Errorf("%w; %s", err, again))
	case err != nil:
		return fmt.Errorf("%w; %s", err, again)
	case run.State == model.RunPartly:
		return ui.WithExitCode(ui.ExitPartial, errors.New("the run is incomplete; "+again))
	case run.State == model.RunDone && notWhole(run.Plan) != "" && run.Plan.Options.Transactions != config.TransactionsAll:
		return ui.WithExitCode(ui.ExitPartial, errors.New("the failover is done, but transactions may be partial: "+notWhole(run.Plan)))
	}
	return nil
}

func (a *app) failoverListCommand() *cobra.Command {
	return a.OneLink(&cobra.Command{
		Use:     "list [LINK]",
		Short:   "List the failovers and failbacks of a link",
		Example: `  lockstep failover list dr`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withRuns(cmd, func(_ api.FailoverKeeper, runs []model.FailoverRun) error {
				t := &ui.Table{Head: []string{"RUN", "KIND", "STATE", "BEGAN", "TOOK", "BY", "REASON"}}
				for _, r := range runs {
					took := a.Cell(tookText(r.Began, r.Ended), new(float64(r.Ended.Sub(r.Began).Milliseconds())/1000))
					t.Add(r.ID, string(r.Plan.Kind), string(r.State), r.Began.UTC().Format(time.RFC3339), took, r.By, r.Reason)
				}
				return a.Print(api.FailoverRuns{Schema: api.Schema, Runs: append([]model.FailoverRun{}, runs...)}, t)
			})
		},
	})
}

func tookText(began, ended time.Time) string {
	if ended.IsZero() {
		return "-"
	}
	return ended.Sub(began).Round(10 * time.Millisecond).String()
}

// chosenRun returns the run that a command line names, or the newest.
func chosenRun(runs []model.FailoverRun, link string, args []string) (model.FailoverRun, error) {
	if len(runs) == 0 && len(args) == 0 {
		return model.FailoverRun{}, ui.Refused(fmt.Errorf("link %s was never failed over", link))
	}
	if len(args) == 0 {
		return runs[0], nil
	}
	for _, r := range runs {
		if r.ID == args[0] {
			return r, nil
		}
	}
	return model.FailoverRun{}, ui.Usage(fmt.Errorf("link %s has no run %q; lockstep failover list %s shows them", link, args[0], link))
}
