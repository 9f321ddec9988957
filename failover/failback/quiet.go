package failback

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/failover"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/opentxn"
	"lockstep/internal/feature/quiet"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

const pollInterval = 300 * time.Millisecond

// awaitQuiet waits until the old source's end offsets stop moving and no transaction is open there, then measures the lanes
// again, and stores their divergences with the run.
func (j *job) awaitQuiet(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	wait := quiet.Wait{Cluster: j.Forth.Src, Period: failover.QuietFor(j.choices), Poll: j.pollOldSource, Transactions: true}
	if err := wait.Run(ctx); err != nil {
		return failover.Result{}, err
	}
	if err := j.measureLanes(ctx, j.observed.lanes); err != nil {
		return failover.Result{}, err
	}
	var f checks
	j.checkTail(ctx, &f) // the tail may have grown since the plan
	if err := f.Err(); err != nil {
		return failover.Result{}, err
	}
	divergences := xslices.Map(j.observed.lanes, func(l *lane) divergence { return l.divergence })
	run.Plan.RPO = j.risks()
	if j.choices.Lossless && !run.Started(StepTail) && slices.ContainsFunc(run.Plan.RPO, model.TopicRisk.Lacks) {
		return failover.Result{}, model.Refused(fmt.Errorf("%s has records that never reached %s", j.Forth.Src.Name(), j.Forth.Dst.Name()))
	}
	return failover.Result{Detail: "no writes for " + wait.Period.String()}, failover.KeepAll(ctx, j.hold, keptDivergences, divergences)
}

// checkOpenTransactions warns of the transactions for which the quiet step would wait.
func (j *job) checkOpenTransactions(ctx context.Context, f *checks) {
	ctx, done := f.optional(ctx, "look for open transactions on cluster "+j.Forth.Src.Name())
	defer done()
	if stable := j.pollOldSource(ctx).Open; len(stable) > 0 { // that step reports an error
		open := opentxn.Describe(ctx, j.Forth.Src, stable)
		f.Put(finding.TransactionOpenAtFailback.New(open.Detail, open.Advice))
	}
}

// checkSplitBrain warns of a producer that has written to the old source since the failover. The quiet step waits for it.
func (j *job) checkSplitBrain(ctx context.Context, f *checks) {
	if j.state.Whole == nil || j.tailOffsets() == 0 {
		return
	}
	ctx, done := f.optional(ctx, "look for writes to cluster "+j.Forth.Src.Name()+" since the failover")
	defer done()
	watch := failover.NewWatch(j.Forth.Src, j.Forth.View, j.Forth.Journal, j.Forth.Link.Name)
	watch.Ignores = j.state.Excludes
	if i, _ := watch.Look(ctx, j.state.Whole.Stop); i != nil {
		f.Put(finding.SplitBrainAtFailback.About(i.String()+", after the failover", model.Say("if that producer still runs, stop it: the run waits until "+j.Forth.Src.Name()+" has no writes"),
			model.OfPartition(i.Topic, i.Partition)))
	}
}

func (j *job) pollOldSource(ctx context.Context) quiet.Poll {
	lanes := xslices.Filter(j.observed.lanes, func(l *lane) bool { return l.onOldSource && !j.staysInUse(l) })
	return quiet.List(ctx, j.Forth.Src, xslices.Map(lanes, func(l *lane) kafka.Part { return l.oldPart }))
}
