package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/opentxn"
	"lockstep/internal/feature/quiet"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
)

const (
	// defaultQuiet is the default of [QuietFor].
	defaultQuiet = 10 * time.Second
	// drainTimeout bounds waiting for the copy.
	drainTimeout       = 10 * time.Minute
	sourcePollInterval = 300 * time.Millisecond
	maxQuietSeconds    = 86400
)

// plannedActions returns the steps that a planned failover runs first, so that no record is lost: fence, quiet and drain.
func (j *job) plannedActions() []Action {
	waits := "waits until " + j.Src.Name() + " has had no writes for " + QuietFor(j.opts).String()
	var out []Action
	switch j.opts.Fence {
	case "":
		waits += ": stop the producers now"
	case FenceACL:
		out = append(out, Action{Name: StepFence, Does: "denies writes to " + phrase.Count(len(j.sourceTopics()), "topic") + " of " + j.Src.Name(), CanUndo: true, Do: j.fence, Undo: j.unfence})
	case FenceQuota:
		out = append(out, Action{Name: StepFence, Does: "throttles all producers of " + j.Src.Name() + "; stop them too. After an abort, " + RestartThrottled,
			CanUndo: true, Do: j.fence, Undo: j.unfence})
	}
	return append(out,
		Action{Name: StepQuiet, Does: waits, CanUndo: true, Do: j.awaitQuiet},
		Action{Name: StepDrain, Does: "waits until all records are on " + j.Dst.Name() + ", and up to " + consumersTimeout.String() + " for consumers to finish", Lanes: len(j.observed.Lanes), CanUndo: true, Do: j.drain})
}

// QuietFor returns how long the source's high watermarks must stay unchanged before its producers count as stopped.
func QuietFor(o model.FailoverOptions) time.Duration {
	if o.Quiet > 0 {
		return time.Duration(o.Quiet * float64(time.Second))
	}
	return defaultQuiet
}

// sourceTopics are the names of the run's topics on the source.
func (j *job) sourceTopics() []string {
	return xslices.SortedKeys(j.observed.Lanes, func(l Lane) string { return l.Topic })
}

// pollSource lists the end offsets of the source's partitions that the run has to wait for: its lanes, and selected topics and
// partitions that have appeared since the plan.
func (j *job) pollSource(ctx context.Context) quiet.Poll {
	meta, err := j.Src.Metadata(ctx, j.opts.Topics...)
	if err != nil {
		return quiet.Poll{Err: fmt.Errorf("list the topics of cluster %s: %w", j.Src.Name(), err)}
	}
	return quiet.List(ctx, j.Src, slices.Collect(maps.Keys(j.observed.awaited(meta))))
}

// awaited returns the partitions of meta, the source's present topics, that a run planned from p waits for.
func (p *Picture) awaited(meta kafka.Meta) map[kafka.Part]model.Lane {
	lanes := make(map[kafka.Part]model.Lane, len(p.Lanes))
	selects := selector(p.Link)
	for name, t := range meta.Topics {
		if t.Internal || !selects(name) || !p.scope.Has(name) || slices.Contains(p.FailedOver, name) {
			continue
		}
		planned := p.Inventory.Topics[name]
		for _, part := range t.Parts {
			// The plan has named the partitions that cannot be copied, and the operator has accepted that.
			if named := planned.Problem != "" && (planned.Partitions == 0 || int(part.Partition) < planned.Partitions); !named {
				lanes[kafka.Part{Topic: name, Partition: part.Partition}] = model.Lane{Link: p.Link.Name, Topic: name, Partition: part.Partition}
			}
		}
	}
	for _, l := range p.Lanes {
		part := kafka.Part{Topic: l.Topic, Partition: l.Partition}
		switch {
		case l.deleted() || replicator.Ended(l.State) || l.Moved:
			delete(lanes, part) // no more records of this partition are copied
		case !l.Extra && selects(l.Topic):
			lanes[part] = l.Lane
		}
	}
	return lanes
}

// awaitQuiet waits until the source's high watermarks have not changed for [QuietFor]. The drain step waits for open transactions.
func (j *job) awaitQuiet(ctx context.Context, _ *model.FailoverRun) (Result, error) {
	wait := quiet.Wait{Cluster: j.Src, Period: QuietFor(j.opts), Poll: j.pollSource}
	return Result{Detail: "no writes for " + wait.Period.String()}, wait.Run(ctx)
}

// drain waits for the copy, and then for the source's consumers, which may write more.
func (j *job) drain(ctx context.Context, run *model.FailoverRun) (Result, error) {
	err := j.awaitCopy(ctx)
	if err != nil {
		return Result{}, err
	}
	active, waited := j.awaitConsumers(ctx)
	if waited {
		err = j.awaitCopy(ctx)
	}
	consumers := j.recordConsumers(run, active)
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return Result{}, err
	}
	if err := j.checkFence(ctx, run); err != nil {
		return Result{}, err
	}
	return Result{Detail: phrase.Clauses(j.drainedText(run), consumers)}, nil
}

// awaitCopy waits until every awaited partition is copied up to its high watermark.
func (j *job) awaitCopy(ctx context.Context) error {
	wait := waiting.BeginUnlimited(ctx, "the copy to cluster "+j.Dst.Name())
	defer wait.End(ctx)
	for began, poll := time.Now(), pause.NewPoll(sourcePollInterval); ; {
		left, open, err := j.describeBacklog(ctx)
		if err != nil {
			left = err.Error()
		}
		if left != "" && time.Since(j.View.LastCopying("").Seen) > 3*heartbeatWait {
			left += "; no node reports on the link, so check that lockstep run is running"
		}
		wait.Because(left)
		if err == nil && left == "" {
			return nil
		}
		late := time.Since(began) > drainTimeout
		if open.Hangs || late && open.Detail != "" {
			return open.Err()
		}
		if late {
			if err == nil {
				err = errors.New(left)
			}
			return fmt.Errorf("%w; lockstep lag shows more; resume the run once the link copies", err)
		}
		if !poll.Wait(ctx, err) {
			return context.Cause(ctx)
		}
	}
}

// drainedText returns the drain step's detail. It names the mirrors that the run has not waited for: lost ones that a forced run has
// accepted, those that are no longer selected, and those of earlier waves that lack records.
func (j *job) drainedText(run *model.FailoverRun) string {
	text := "everything is on " + j.Dst.Name()
	selects := selector(j.Link)
	lacking := xslices.Filter(j.observed.Lanes, func(l Lane) bool {
		if l.Moved {
			return l.Missing() > 0 || l.Seen.OpenTransaction || (l.deleted() || l.Seen.Reason.HidesLag()) && j.observed.waves[l.Topic].lacking
		}
		return l.Seen.Reason == model.ReasonTargetLost || !selects(l.Topic)
	})
	if lost := slices.Concat(j.observed.Hidden, xslices.SortedKeys(lacking, func(l Lane) string { return l.Topic })); len(lost) > 0 {
		return run.Warn(text + ", except perhaps " + phrase.List(lost))
	}
	return text
}

// describeBacklog names the partitions that have open transactions or uncopied records. left is "" if all are copied.
func (j *job) describeBacklog(ctx context.Context) (left string, open opentxn.Report, _ error) {
	poll := j.pollSource(ctx)
	if poll.Err != nil {
		return "", open, poll.Err
	}
	if len(poll.Open) > 0 && j.Link.Isolation != "read_uncommitted" {
		open = opentxn.Describe(ctx, j.Src, poll.Open)
		return open.Detail, open, nil
	}
	laneOf := func(p kafka.Part) model.Lane {
		return model.Lane{Link: j.Link.Name, Topic: p.Topic, Partition: p.Partition}
	}
	stored := make(map[model.Lane]offsetsync.LaneState)
	for p := range poll.Ends {
		if st, ok := j.View.Lane(laneOf(p)); ok {
			stored[laneOf(p)] = st
		}
	}
	landed, _ := replicator.Landed(ctx, j.Dst, stored)
	var late []string
	for p, end := range poll.Ends {
		st, ok := landed[laneOf(p)]
		emptyWithMirror := !ok && end == 0 && slices.ContainsFunc(j.observed.Lanes, func(l Lane) bool { return l.Lane == laneOf(p) })
		if caughtUp := ok && st.Cursor.Src >= end; !caughtUp && !emptyWithMirror {
			late = append(late, p.String())
		}
	}
	if len(late) == 0 {
		return "", open, nil
	}
	slices.Sort(late)
	return fmt.Sprintf("%s not copied up to the end offset (%s)", phrase.Count(len(late), "lane"), phrase.List(late)), open, nil
}
