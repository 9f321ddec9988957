package recovery

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/failover"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/difference"
	"lockstep/internal/feature/latecommit"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/model"
)

func (a *app) failoverStatusCommand() *cobra.Command {
	return a.OneLink(&cobra.Command{
		Use:     "status [LINK] [RUN]",
		Short:   "Show a run's steps and losses, and clients that have not followed",
		Example: `  lockstep failover status dr`, Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withRuns(cmd, func(d api.FailoverKeeper, runs []model.FailoverRun) error {
				run, err := chosenRun(runs, command.Link(cmd), args)
				if len(runs) == 0 {
					return a.withForwardLink(cmd, err)
				}
				if err != nil {
					return err
				}
				moved := run
				if i := slices.IndexFunc(runs, func(r model.FailoverRun) bool { return r.Plan.Kind == model.KindFailover }); i > 0 && len(args) == 0 {
					moved = runs[i]
				}
				answer := api.FailoverRunAnswer{Schema: api.Schema, Run: run, NotFollowed: a.notFollowed(cmd, d, moved, runs)}
				switch {
				case moved.ID != run.ID && a.Output != "json":
					writeRun(a.Stdout, run)
					ui.WriteNext(a.Stdout, fmt.Sprintf("this is the link's newest run, a %s; to see the failover before it", run.Plan.Kind), a.Line("failover status", command.Link(cmd), moved.ID))
				case run.Plan.Kind == model.KindFailover && run.Started(failover.StepSeal):
					err = a.showAftermath(cmd, d, answer, runs)
				case a.Output == "json":
					err = a.Print(answer, nil)
				default:
					err = a.showFailoverRun(run)
				}
				a.writeNotFollowed(answer.NotFollowed, moved)
				return err
			})
		},
	})
}

// withForwardLink adds the command for the other direction to the error about a reverse link without runs, as after a switchover.
func (a *app) withForwardLink(cmd *cobra.Command, err error) error {
	if forward := a.clustersOf(cmd, command.Link(cmd)).ReverseOf; forward != "" {
		return fmt.Errorf("%w\nnext: see the runs of the other direction:\n%s", err, ui.CommandIndent+a.Line("failover status", forward))
	}
	return err
}

// aftermath is a failover with what it turned out to have lost.
type aftermath struct {
	api.FailoverRunAnswer
	table   []model.TopicRisk // the newest counts by topic; only in the text
	unread  bool              // the old source could not be read, and the text of the loss does not say so
	rebuild bool              // the failback that is due must rebuild the old source
}

func (a *app) showAftermath(cmd *cobra.Command, d api.FailoverKeeper, answer api.FailoverRunAnswer, runs []model.FailoverRun) error {
	run := answer.Run
	answer.FollowedBy = follower(run, runs)
	after := aftermath{FailoverRunAnswer: answer, table: run.Plan.RPO}
	switch own, here := d.(*standby.Runner); {
	case after.FollowedBy != nil && a.Output != "json":
		writeFollowed(a.Stdout, run, *after.FollowedBy)
		return nil
	case model.Discarded(runs, run.ID):
	case here:
		if err := after.readClusters(cmd.Context(), own.Offline); err != nil {
			return err
		}
	default:
		link := a.clustersOf(cmd, run.Plan.Link)
		after.takeCounted(link.Losses)
		after.takeSplitBrain(link)
		after.rebuild = advisesRebuild(link)
	}
	if after.FollowedBy != nil {
		after.Loss = nil // a failback changes the old source's logs
	}
	if a.Output == "json" {
		return a.Print(after.FailoverRunAnswer, nil)
	}
	after.Run.Plan.Groups = sinceRepairs(cmd.Context(), d, run.Plan)
	a.writeAftermath(after)
	return nil
}

func (a *aftermath) readClusters(ctx context.Context, o *standby.Offline) error {
	s, err := o.ForFailover(ctx, a.Run.Plan.Link)
	if err != nil {
		return err
	}
	if !s.State().InEffect(a.Run.ID) {
		return nil // the link copies again, so its lanes say nothing of that run
	}
	found, err := s.After(ctx, a.Run)
	if err != nil {
		return err
	}
	tail := standby.Tail(s, found.Intruder != nil)
	if found.Known && len(a.Run.Plan.Options.Topics) == 0 { // no service may have stored the count
		tail.Risks = found.Risks
		tail.Counted = true
	}
	a.rebuild = tail.NeedsRebuild() && s.State().Phase == linkstate.FailedOver && s.State().Open == nil
	a.Lost = found.Lost
	a.unread = found.Source != nil && found.Known
	a.Loss = new(standby.Loss(a.Run.ID, found))
	if found.Source == nil || found.Known {
		a.table = found.Risks
	}
	if found.Intruder != nil {
		a.SplitBrain = found.Intruder.String()
	}
	if found.Source == nil {
		late, _ := latecommit.Find(ctx, s) // the losses matter more, and status reports these too
		a.LaterCommits = latecommit.Outcomes(late)
	}
	return nil
}

// takeCounted takes the run's loss from those that a service has counted.
func (a *aftermath) takeCounted(losses []api.Loss) {
	i := slices.IndexFunc(losses, func(loss api.Loss) bool { return loss.Run == a.Run.ID })
	if i < 0 {
		return
	}
	a.Loss = &losses[i]
	if planned, _ := missing(a.Run.Plan); a.Loss.Records != nil || a.Loss.Offsets != planned {
		a.table = nil // it is outdated
	}
}

// takeSplitBrain takes the write to the old source that a service has seen, if the run is in effect.
func (a *aftermath) takeSplitBrain(link api.Link) {
	if a.FollowedBy != nil || a.Run.State == model.RunAborted {
		return
	}
	if link.Reason == api.SplitBrain {
		a.SplitBrain = link.Detail
	}
	for _, p := range link.Problems {
		if p.State == api.SplitBrain && linkstate.ScopeOf(a.Run.Plan).Has(p.Topic) {
			a.SplitBrain = p.Detail
		}
	}
}

func (a *app) writeAftermath(after aftermath) {
	after.Run.Plan.RPO, after.Run.Plan.Groups = after.table, a.addressedGroups(after.Run.Plan.Groups)
	writeRun(a.Stdout, after.Run)
	if loss := after.Loss; loss != nil {
		ui.WriteItem(a.Stdout, loss.Detail)
		if loss.Records == nil && loss.Offsets > 0 {
			ui.WriteItem(a.Stdout, "the target lacks at least "+phrase.GroupedCount(loss.Offsets, "offset"))
		}
	}
	if after.SplitBrain != "" {
		ui.WriteItem(a.Stdout, "split_brain: "+after.SplitBrain+"; stop that writer, or, if production never left, discard the failover")
	}
	if after.unread {
		ui.WriteItem(a.Stdout, "the old source was not checked for a split brain; "+a.Line("status")+" shows one that the service saw earlier")
	}
	if len(after.LaterCommits) > 0 {
		fmt.Fprintln(a.Stdout)
		writeGroups(a.Stdout, after.LaterCommits)
		a.writeCarry(a.Stdout, after.Run.Plan.Link)
	}
	if after.rebuild {
		ui.WriteNext(a.Stdout, "when the old source is up, make it the standby without doubling transactions", a.failbackLine(after.Run.Plan.Link, true))
	}
}

// follower returns the finished failback or discard of a failover, or nil. runs start with the newest.
func follower(run model.FailoverRun, runs []model.FailoverRun) *model.FailoverRun {
	for _, next := range slices.Backward(runs) {
		failsBack := next.Reverses() && next.Began.After(run.Began)
		if next.State == model.RunDone && (next.Plan.Options.Discards == run.ID || failsBack && !model.Discarded(runs, run.ID)) {
			return &next
		}
	}
	return nil
}

// writeFollowed prints a failover and its follower. It shows both counts, since a failback finds only what the old source still has.
func writeFollowed(w io.Writer, run, next model.FailoverRun) {
	run.Plan.Groups = xslices.Map(run.Plan.Groups, func(g model.GroupOutcome) model.GroupOutcome {
		g.Remedy = "" // it applied only while the failover was in effect
		return g
	})
	if next.Plan.Kind == model.KindDiscard {
		run.Plan.RPO = nil
		writeRun(w, run)
		ui.Printf(w, "discard %s has undone this failover\n", next.ID)
		return
	}
	writeRun(w, run)
	ui.WriteHanging(w, "", fmt.Sprintf("later, failback %s found %s on the old source that the link had not copied", next.ID, difference.TextWithSpan(model.SumRisks(next.Plan.RPO))))
	writeTail(w, next)
}
