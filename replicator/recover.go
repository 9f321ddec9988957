package replicator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/logread"
	"lockstep/replicator/internal/recovery"
)

// readTails reads what the sealed terms wrote to the target after their stored cursors. It returns the entries whose next
// opening it has set.
func (op *opener) readTails(ctx context.Context, es []*entry) (ready []*entry) {
	recovered := make([]bool, len(es))
	logread.InRounds(ctx, op.src, op.dst, op.atOnce, len(es), func(i int, src, dst logread.Cluster) {
		e := es[i]
		e.src = src
		e.dst = logread.UpToMarker(dst, e.sealed.Marker)
		recovered[i] = op.openingAfterSeal(ctx, e)
		e.src, e.dst = nil, nil
	})
	var lanes []*lane
	for i, e := range es {
		if recovered[i] {
			ready = append(ready, e)
			lanes = append(lanes, e.lane)
		} else if op.opt.PreserveOffsets && e.sealed.Sealed() {
			e.keepSeal()
		}
	}
	op.mirrors.storeForeign(ctx, lanes) // no later recovery reads that part of the log again
	return ready
}

// recoverCursor reads the old term's batch headers up to the marker, and joins them with the stored plan. That gives the exact
// source offset at which the next opening starts.
func (op *opener) recoverCursor(ctx context.Context, e *entry) bool {
	if !op.refreshState(e) {
		op.retryLater(e.lane, model.ReasonSuperseded, "another start of the lane was stored while this one was in progress")
		return false
	}
	st := e.state
	end, err := sealedEnd(ctx, e)
	if err != nil {
		op.retryOrStop(e.lane, "query the target leader for the end offset", err)
		return false
	}
	tail, err := logread.Tail(ctx, e.dst, e.part, st, e.start, end, e.sealed.Was)
	if err != nil {
		op.recoveryFailed(e, err)
		return false
	}
	if tail.Foreign > 0 && missedFailback(st.Opening.Term, op.view.Terms(), op.view.Stops()) {
		e.lane.stop(model.ReasonDiverged, fmt.Sprintf("the state topic lacks where the lane resumes after the failback, so it would copy again what was "+
			"written to the target from offset %d on", tail.ForeignAt.From))
		return false
	}
	if !e.sealed.Sealed() && unreplicated(e.sealed.Was, st.Opening.Term, tail.Cursor.Count) {
		op.retryLater(e.lane, model.ReasonLeaderUnavailable, "the target leader holds batches of the previous term above its high watermark; waiting for its replicas")
		return false
	}
	if err := op.checkTail(ctx, e, tail, end); err != nil {
		op.recoveryFailed(e, err)
		return false
	}
	if err := op.sameSourceAfter(ctx, e, tail); err != nil {
		op.recoveryFailed(e, err)
		return false
	}
	on, err := op.resumeAt(ctx, e, tail)
	if err != nil {
		op.recoveryFailed(e, err)
		return false
	}
	op.mirrors.noteForeign(e.lane, tail.ForeignAt) // not in the metric, where the previous process may have counted them
	e.foreign = tail.Foreign > 0
	prev := st.Opening
	e.next = offsetsync.Opening{Lane: e.lane.id, N: prev.N + 1, Prev: prev.Nonce, Term: e.term, Identity: e.ident,
		Origin: model.Cursor{Src: on.From.Src, Dst: end, Count: 0, SrcEpoch: on.From.SrcEpoch}, Epochs: on.Epochs,
		Closed: &offsetsync.Closed{Cursor: on.Closed, Landings: tail.Landings}}
	return true
}

// missedFailback reports whether the whole link has failed over and back since a lane's newest opening. A failback stores an opening
// for every lane that it reverses, so a truncated state topic has lost that one.
func missedFailback(opened model.Term, terms []model.Term, stops []offsetsync.Stop) bool {
	failedOver := false
	for _, t := range terms {
		switch {
		case t.N < opened.N:
		case failedOver && strings.HasPrefix(t.Owner, FailbackOwner):
			return true
		case slices.ContainsFunc(stops, func(s offsetsync.Stop) bool { return len(s.Topics) == 0 && t.Owner == EndOwner(s.ID) }):
			failedOver = true
		}
	}
	return false
}

// refreshState updates the entry's state from the view. It returns false if the lane has another opening by now.
func (op *opener) refreshState(e *entry) bool {
	st, ok := op.view.Lane(e.lane.id)
	if !ok || st.Opening.N != e.state.Opening.N || st.Opening.Nonce != e.state.Opening.Nonce {
		return false
	}
	e.state = st
	return true
}

// unreplicated reports whether the leader has appended more records of a term than the count that was read below its high
// watermark. A marker is readable only after all of them; without one they would be copied a second time.
func unreplicated(was *kafka.Producer, t model.Term, count int64) bool {
	return was != nil && was.PID == t.PID && was.Epoch == t.Epoch && was.LastSequence >= 0 && model.Unwrap(was.LastSequence, count) >= count
}

// sealedEnd returns the target offset after the marker, from which on no older term has records. Without a marker it returns
// the high watermark.
func sealedEnd(ctx context.Context, e *entry) (int64, error) {
	if e.sealed.Sealed() {
		return e.sealed.Marker + 1, nil
	}
	// There is no seal: the next batch's higher epoch ends the older term.
	now := e.dst.ListOffsets(ctx, []kafka.Part{e.part}, kafka.AtEnd, false)[e.part]
	return now.Offset, now.Err
}

// recoveryFailed stops the lane if the logs contradict its stored state. Other errors go to retryOrStop.
func (op *opener) recoveryFailed(e *entry, err error) {
	switch {
	case errors.Is(err, errReplaced): // the whole link has been stopped
	case errors.Is(err, errRecreated):
		e.stopRecreated(err)
	case contradiction(err) != model.ReasonNone:
		e.lane.stop(contradiction(err), err.Error())
	default:
		op.retryOrStop(e.lane, "read what was written to the target", err)
	}
}

// contradiction returns why a lane stops if err says that the logs contradict its stored state.
func contradiction(err error) model.Reason {
	switch {
	case errors.Is(err, recovery.ErrForked):
		return model.ReasonSourceTruncated
	case errors.Is(err, logread.ErrLost):
		return model.ReasonPlanLost
	case errors.Is(err, offsetsync.ErrDiverged), errors.Is(err, recovery.ErrMismatch), errors.Is(err, errTailLost):
		return model.ReasonDiverged
	}
	return model.ReasonNone
}

// check returns the comparison of a recovered tail with the source.
func (op *opener) check(e *entry, tail offsetsync.Tailed) recovery.Check {
	return recovery.Check{
		Comparer: recovery.Comparer{Src: e.src, Dst: e.dst, Codecs: op.codecs,
			From: e.lane.srcPart(), To: e.part, Rules: recovery.RulesOf(op.tuning().Rules, e.lane.id.Topic, e.state.Map)},
		State: e.state, Tail: tail, Accepted: op.accepted(e.state.Opening.Term.N),
	}
}
