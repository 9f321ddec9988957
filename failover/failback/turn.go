package failback

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockstep/config"
	"lockstep/failover"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
	"lockstep/topicsync"
)

// termTimeout bounds taking the reverse link's term. A failback is no emergency, so it waits for a slow old source.
const termTimeout = 3 * time.Minute

// turn reverses the lanes: it stores each one's offset map and cursor in the reverse link's state topic, under a new term. It
// first creates the topics that the old source lacks.
func (j *job) turn(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	if err := j.loadDivergences(run); err != nil {
		return failover.Result{}, err
	}
	if err := j.checkStillQuiet(ctx, run); err != nil {
		return failover.Result{}, err
	}
	if err := j.restoreQuotas(ctx); err != nil { // before the first write to the old source
		return failover.Result{}, err
	}
	if len(j.throttledQuotas()) > 0 {
		run.Warn(failover.RestartThrottled)
	}
	if err := j.openReverseState(ctx); err != nil {
		return failover.Result{}, err
	}
	made, err := j.createMissingTopics(ctx)
	if err != nil {
		return failover.Result{}, err
	}
	lanes, err := j.turnedLanes(ctx, run, made)
	if err != nil {
		return failover.Result{}, err
	}
	t, err := failover.TakeTermWithin(ctx, termTimeout, j.Forth.Src, j.Back.Name, j.reverseState.View, j.reverseState.Store, replicator.FailbackOwner+run.ID)
	if err != nil {
		return failover.Result{}, err
	}
	if err := j.carryDifferences(ctx, run, lanes); err != nil {
		return failover.Result{}, err
	}
	if err := j.reverseState.Store.Turn(ctx, t, lanes); err != nil {
		return failover.Result{}, err
	}
	return failover.Result{Detail: phrase.Count(len(lanes), "lane")}, j.reverseState.Store.Backdate(ctx, j.failoverTimes(lanes))
}

// failoverTimes returns when the topic of each lane was failed over. The reverse link's lag counts from then.
func (j *job) failoverTimes(lanes []offsetsync.Turned) map[model.Lane]time.Time {
	out := make(map[model.Lane]time.Time, len(lanes))
	for _, s := range j.state.Failovers {
		for _, l := range lanes {
			at, ok := out[l.Lane]
			covered := linkstate.Scope{Topics: s.Topics}.Has(l.Identity.DstTopic)
			if covered && (!ok || s.At.Before(at)) {
				out[l.Lane] = s.At
			}
		}
	}
	return out
}

// checkStillQuiet fails if an end offset of the old source has moved since the quiet step. It then resets that step, so that a
// resumed run restarts there.
func (j *job) checkStillQuiet(ctx context.Context, run *model.FailoverRun) error {
	poll := j.pollOldSource(ctx)
	if poll.Err != nil {
		return poll.Err
	}
	for _, l := range j.observed.lanes {
		if end, ok := poll.Ends[l.oldPart]; ok && l.onOldSource && end != l.End {
			run.Step(StepQuiet).State = model.RunWaiting
			return fmt.Errorf("a producer wrote to %s of cluster %s again: its end offset went from %d to %d; stop that producer, then resume", l.oldPart, j.Forth.Src.Name(), l.End, end)
		}
	}
	return nil
}

// openReverseState opens or creates the reverse link's state. A new link gets its initial stop, so that no node copies before
// the release.
func (j *job) openReverseState(ctx context.Context) (err error) {
	j.reverseState, err = j.Open(ctx, j.Back, true)
	if err != nil {
		return err
	}
	if err := Withhold(ctx, j.reverseState.View, j.reverseState.Store); err != nil {
		return err
	}
	return j.reverseState.View.Barrier(ctx)
}

// missingLanes returns the reversed lanes whose partitions the old source lacks.
func (j *job) missingLanes() []*lane {
	return xslices.Filter(j.reversedLanes(), func(l *lane) bool { return !l.onOldSource })
}

// createMissingTopics runs the reverse link's topic sync once if the old source lacks a partition. The topics get their
// current configs on the new source.
func (j *job) createMissingTopics(ctx context.Context) (topicsync.Offered, error) {
	made := make(topicsync.Offered)
	if len(j.missingLanes()) == 0 {
		return made, nil
	}
	s := topicsync.New(topicsync.Options{Link: j.Back, Links: []config.Link{j.Back}, Src: j.Forth.Dst, Dst: j.Forth.Src, Lanes: made, Journal: j.reverseState.Made, Logger: j.Forth.Log})
	return made, s.Once(ctx)
}

// turnedLanes returns the starting state of each lane of the reverse link. made is the result of createMissingTopics.
func (j *job) turnedLanes(ctx context.Context, run *model.FailoverRun, made topicsync.Offered) ([]offsetsync.Turned, error) {
	forwarding := j.tailAppender(run)
	attempts, err := forwarding.attempts()
	if err != nil {
		return nil, err
	}
	lanes := j.mappedLanes()
	parts := xslices.Map(lanes, func(l *lane) kafka.Part { return l.newPart })
	starts := j.Forth.Dst.ListOffsets(ctx, parts, kafka.AtStart, false)
	kept := j.keptTransactions(run)
	out := make([]offsetsync.Turned, 0, len(lanes))
	for _, l := range lanes {
		first := starts[l.newPart]
		if first.Err != nil {
			return nil, fmt.Errorf("list the log start offset of %s on cluster %s: %w", l.newPart, j.Forth.Dst.Name(), first.Err)
		}
		t, ok := l.turned(j.Back.Name, j.choices.Tail, first.Offset, made)
		if !ok {
			return nil, fmt.Errorf("topic %s could not be created on cluster %s", l.Topic, j.Forth.Src.Name())
		}
		if l.onOldSource && j.choices.Tail != TailRebuild {
			t.Prior, err = j.alreadyOnOldSource(ctx, l, forwarding, attempts)
			if err != nil {
				return nil, err
			}
		}
		if kept[l.Topic] && l.tailOffsets() > 0 {
			t.KeptBelow = l.End
		}
		out = append(out, t)
	}
	return out, nil
}

// turned decides where the reverse link starts in a lane, and whether it inherits the offset map. newStart is the new source's
// current log start offset. It reports false if the old source lacks the partition, and made does too.
func (l *lane) turned(reverseLink, tail string, newStart int64, made topicsync.Offered) (offsetsync.Turned, bool) {
	t := offsetsync.Turned{
		Lane:     model.Lane{Link: reverseLink, Topic: l.newPart.Topic, Partition: l.Partition},
		Identity: model.Identity{DstTopic: l.Topic, Src: l.newPart.ID, Dst: l.oldPart.ID}, At: model.Cursor{Src: l.Next, Dst: l.End},
		TargetStart: l.oldStart,
	}
	switch id, isMade := made[t.Lane]; {
	case !l.onOldSource && !isMade:
		return t, false
	case !l.onOldSource:
		t.Identity = id
		t.At = model.Cursor{Src: newStart}
	case tail == TailRebuild:
		t.At.Src = newStart
		t.Anew = true
	case l.hasState && !l.recreated:
		t.Forth = l.state.Map
		if l.state.Opening.ShiftCause != "" {
			t.ShiftCause = l.state.Shift().Cause
		}
	}
	// The flag is needed only where topic ids cannot show that the reverse link's stored state is of an earlier topic.
	t.Recreated = (l.recreated || !l.onOldSource) && (t.Identity.Src.IsZero() || t.Identity.Dst.IsZero())
	return t, true
}

// alreadyOnOldSource returns the new source's records from l.Next on that the reverse link must skip, or nil: those that the
// forward link wrote after another producer's records and before the seal, and a forwarded tail.
func (j *job) alreadyOnOldSource(ctx context.Context, l *lane, a *appender, attempts []appendAttempt) (*offsetsync.Prior, error) {
	var producers []int64
	var spans []model.Span
	if l.hasState && !l.recreated && !l.Lost {
		for s := range l.state.Map.Spans() {
			if d := l.Next - s.Dst; d > 0 {
				s = model.Span{Src: s.Src + d, Dst: s.Dst + d, N: s.N - d}
			}
			if s.N > 0 {
				spans = append(spans, model.Span{Src: s.Dst, Dst: s.Src, N: s.N})
			}
		}
		if len(spans) > 0 {
			producers = j.Forth.Producers()
		}
	}
	appended, err := a.findAppended(ctx, l.tailRange(), attempts)
	if err != nil || appended.count == 0 {
		p, perr := offsetsync.NewPrior(producers, l.commonOrderEnd(), spans)
		return p, errors.Join(err, perr)
	}
	for _, t := range attempts {
		producers = append(producers, t.Producer)
	}
	tail, err := a.mapAppended(ctx, l.tailRange(), appended)
	if err != nil {
		return nil, err
	}
	return offsetsync.NewPrior(producers, l.commonOrderEnd(), append(spans, tail...))
}

// commonOrderEnd returns the new source's offset up to which both logs have the same order: the one after the last copied
// record below Next. Markers may lie between it and Next, and a consumer at such a marker has read the same records.
func (l *lane) commonOrderEnd() int64 {
	if !l.hasState || l.recreated {
		return l.Next
	}
	from := l.Next
	for s := range l.state.Map.Spans() {
		if s.N > 0 && s.Dst < l.Next {
			from = min(s.Dst+s.N, l.Next)
		}
	}
	return from
}
