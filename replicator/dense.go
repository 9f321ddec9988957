package replicator

import (
	"context"
	"errors"
	"slices"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/logread"
)

// A seal takes an offset, so a lane with equal offsets recovers without one. Its opening is dense: it passes no hole, so every
// writer gives a sequence to the same source offset, and the broker takes each sequence once. DESIGN.md has the rules.

// denseState is whether the lane's opening is dense, and what decides when the next one is.
type denseState struct {
	active    bool      // see offsetsync.Opening.Dense
	continued bool      // see offsetsync.Opening.Continued
	since     time.Time // when the lane began to copy in its opening, or last filled a hole
	holeSeals int       // how many openings of this process have ended at a hole
}

// resetLocked starts an opening.
func (s *denseState) resetLocked(o offsetsync.Opening, now time.Time) {
	s.active = o.Dense
	s.continued = o.Continued
	s.since = now
}

// mayContinue reports whether a lane that would be sealed may stay in its term, as far as its stored state shows.
func (op *opener) mayContinue(e *entry) bool {
	st := &e.state
	return op.opt.PreserveOffsets && e.found && (st.Opening.Dense || e.unchanged()) && st.Opening.Term.N > e.termAbove &&
		st.Cursor.Src == st.Cursor.Dst && e.end >= st.Cursor.Dst
}

// continueDense opens lanes in the terms that they have. It returns those that need a seal after all.
func (op *opener) continueDense(ctx context.Context, es []*entry) (unsealed []*entry) {
	// Storing the same opening again is of no use while the replicas lag.
	stalled := func(e *entry) bool { return e.state.Opening.Continued && e.state.Opening.Origin.Dst == e.end }
	replicated := runStages(ctx, xslices.Filter(es, stalled), op.awaitReplicas)
	es = runStages(ctx, append(slices.DeleteFunc(es, stalled), replicated...), op.readState)
	errs := make([]error, len(es))
	logread.InRounds(ctx, op.src, op.dst, op.atOnce, len(es), func(i int, src, dst logread.Cluster) {
		e := es[i]
		e.src, e.dst = src, dst
		errs[i] = op.continueAtEnd(ctx, e)
		e.src, e.dst = nil, nil
	})
	var ready []*entry
	for i, e := range es {
		switch err := errs[i]; {
		case err == nil:
			ready = append(ready, e)
		case errors.Is(err, errOpenedFirst):
			op.retryLater(e.lane, model.ReasonSuperseded, err.Error())
		case errors.Is(err, errNeedsSeal), contradiction(err) != model.ReasonNone:
			e.lane.opening.setUnsealed(true)
			unsealed = append(unsealed, e)
		default:
			op.recoveryFailed(e, err)
		}
	}
	runStages(ctx, ready, op.storeOpenings, op.awaitReplicas, op.begin)
	return unsealed
}

// errNeedsSeal says that a term cannot be continued with equal offsets.
var errNeedsSeal = errors.New("the term needs a seal")

// continueAtEnd sets an opening at the mirror's listed end, if all offsets before it hold the source's records. The state topic was
// read after that listing, so it has their leader epochs.
func (op *opener) continueAtEnd(ctx context.Context, e *entry) error {
	if !op.refreshState(e) {
		return errOpenedFirst
	}
	prev := e.state.Opening
	e.end = max(e.end, e.state.Cursor.Dst) // the earlier writer may still run
	var was *kafka.Producer
	if e.start > e.state.Cursor.Dst {
		if p, ok := op.dst.DescribeProducers(ctx, []kafka.Part{e.part})[e.part].Find(prev.Term.PID); ok {
			was = &p
		}
	}
	tail, err := logread.Tail(ctx, e.dst, e.part, e.state, e.start, e.end, was)
	if err != nil {
		return err
	}
	if tail.Cursor.Dst < e.end || tail.Cursor.Src != tail.Cursor.Dst {
		return errNeedsSeal
	}
	e.end = tail.Cursor.Dst
	if err := op.checkTail(ctx, e, tail, e.end); err != nil {
		return err
	}
	if err := op.sameSourceAfter(ctx, e, tail); err != nil {
		return err
	}
	on, err := op.resumePoint(ctx, e, tail)
	if err != nil {
		return err
	}
	if on.From.Src != e.end {
		return errNeedsSeal
	}
	e.next = offsetsync.Opening{Lane: prev.Lane, N: prev.N + 1, Prev: prev.Nonce, Term: prev.Term, Identity: e.ident,
		Origin: model.Cursor{Src: e.end, Dst: e.end, Count: tail.Cursor.Count, SrcEpoch: on.From.SrcEpoch}, Epochs: on.Epochs,
		Closed: &offsetsync.Closed{Cursor: on.Closed, Landings: tail.Landings}, Continued: !e.unchanged()}
	e.next.Term.Owner = op.opt.Owner
	return nil
}

// awaitReplicas returns the entries whose leader holds nothing after entry.end, and queues the others again. A leader that has
// forgotten the producer would accept such records a second time.
func (op *opener) awaitReplicas(ctx context.Context, es []*entry) []*entry {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	ends := logread.LogEnds(ctx, op.dst, xslices.Map(es, func(e *entry) kafka.Part { return e.part }))
	return slices.DeleteFunc(es, func(e *entry) bool {
		switch end := ends[e.part]; {
		case end.Err != nil && !kafka.Unsupported(end.Err):
			op.retryOrStop(e.lane, "query the target leader for its log end offset", end.Err)
		case end.End > e.end:
			op.retryLater(e.lane, model.ReasonLeaderUnavailable, "the target leader holds further batches; waiting for its replicas, or for the lane's previous node to stop")
		default:
			return false
		}
		return true
	})
}

// errOtherWriter says that a batch's sequences are in the log, but perhaps with another writer's records. Those differ if that
// writer read the source before a truncation, so a recovery has to compare them.
var errOtherWriter = errors.New("another writer of the term may have been faster")

// checkFirstWriter returns errOtherWriter if a broker took a batch of a continued term for a duplicate. It then responds with the
// first batch's timestamp as appendTime.
func (l *lane) checkFirstWriter(appendTime int64) error {
	if appendTime <= 0 {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.dense.continued && !l.limits.LogAppend {
		return errOtherWriter
	}
	return nil
}

// stopsAtHole ends a dense lane's chunk unless the next source offset is src, and reports whether it did.
func (w *batchBuilder) stopsAtHole(src int64) bool {
	if !w.dense || src == w.at.planSrc {
		return false
	}
	w.refusal = &refusal{hole: model.ShiftHoles}
	return true
}

// maxHoleSeals is how many seals a process writes to keep one lane's ordinary openings equal.
const maxHoleSeals = 100

// matchesSealsLocked reports whether the lane answers each seal in its source with one of its own, for lack of hole markers.
// Failovers and failbacks leave those in plain topics, and a new copy meets them all at once.
func (l *lane) matchesSealsLocked() bool {
	return l.m.opt.PreserveOffsets && !l.holes.fills && l.opening.marker >= 0 && !l.source.transactional && l.dense.holeSeals < maxHoleSeals
}

// stopsAtSeal ends the chunk at a marker that belongs to no transaction and would shift equal offsets, and reports whether it did.
func (w *batchBuilder) stopsAtSeal(h batch.Header) bool {
	if !w.matchesSeals || w.transactional || !h.Control() || h.BaseOffset != w.dstBase+w.at.count {
		return false
	}
	w.refusal = &refusal{hole: model.ShiftHoles}
	return true
}

// sealsBeforeGap reports whether the lane is dense, and then has it sealed once it has sent what it fetched. Only after that is
// the gap certain: another writer may have copied those records.
func (l *lane) sealsBeforeGap(opening uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.dense.active {
		return false
	}
	if l.opening.n == opening && l.phase.open() && len(l.prepare.chunks) == 0 && !l.prepare.running && l.prepare.refusal == nil {
		l.prepare.refusal = &refusal{hole: model.ShiftGap}
		l.proceedLocked()
	}
	return true
}

// sealAtHoleLocked reopens a lane that has copied up to a hole. The seal takes the hole's first offset.
func (l *lane) sealAtHoleLocked(cause model.ShiftCause) {
	if !l.draining {
		l.shift.hole = cause
		l.dense.holeSeals++
		l.needSealLocked()
	}
}

// denseAfter is how long a lane stays in an ordinary opening after a hole. Frequent holes would each cost a seal and a term.
const denseAfter = 10 * time.Minute

// denseAfterPlain replaces denseAfter in a lane that fills holes and has seen no transaction. No later hole would absorb its seal.
const denseAfterPlain = 2 * time.Second

// dueLocked reports whether an ordinary opening has met no hole for long enough to be replaced by a dense one. plain says that the
// lane fills holes and has seen no transaction.
func (s *denseState) dueLocked(plain bool, now time.Time) bool {
	after := denseAfter
	if plain {
		after = denseAfterPlain
	}
	return !s.active && now.Sub(s.since) >= after
}

// makeDense drains and reopens the lanes whose offsets are equal again after a hole.
func (dr *drainer) makeDense(context.Context) {
	d := &departure{state: model.StateOpening, detail: "its offsets are equal again"}
	var draining []*lane
	for _, l := range dr.all() {
		l.mu.Lock()
		equal := l.landing.cursor.Src == l.landing.cursor.Dst
		plain := l.holes.fills && !l.source.transactional
		if equal && l.runningLocked() && !l.send.inDoubtLocked(l.landing.cursor) && l.dense.dueLocked(plain, dr.now()) {
			l.departLocked(d)
			draining = append(draining, l)
		}
		l.mu.Unlock()
	}
	if len(draining) > 0 {
		dr.spawn(func(ctx context.Context) { dr.awaitDrained(ctx, draining, d) })
	}
}
