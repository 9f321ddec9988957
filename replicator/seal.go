package replicator

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"lockstep/internal/base/failpoint"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/term"
)

// endTerms gives lanes a new term and seals their older ones. It returns the entries that are sealed, and those that continue
// without a marker (see withoutSeal and sparesSeal).
func (op *opener) endTerms(ctx context.Context, es []*entry) []*entry {
	above := uint64(0)
	for _, e := range es {
		above = max(above, e.termAbove, e.state.Opening.Term.N)
	}
	t, err := op.terms.forOpening(ctx, above)
	if err != nil {
		return op.retryOrStopAll(es, "start a term", err)
	}
	sealed, err := op.seal(ctx, t, slices.DeleteFunc(slices.Clone(es), func(e *entry) bool { return op.sparesSeal(e) || e.endsInSeal(t) }))
	if err != nil {
		return op.retryOrStopAll(es, "store seals", err)
	}
	failpoint.Pass("after_seal")
	for _, e := range es {
		if e.endsInSeal(t) {
			sealed[e.part] = e.unusedSeal.Outcome
		}
	}
	if err := op.confirmOwnership(ctx); err != nil {
		return op.retryOrStopAll(es, "read the state topic", err)
	}
	return slices.DeleteFunc(es, func(e *entry) bool { return !op.termEnded(e, t, sealed[e.part]) })
}

// seal fences the lanes' older terms with markers of t, and stores the outcomes. A lane counts as sealed only if its marker was seen.
func (op *opener) seal(ctx context.Context, t model.Term, es []*entry) (map[kafka.Part]term.Outcome, error) {
	if len(es) == 0 {
		return map[kafka.Part]term.Outcome{}, nil
	}
	plans := make([]sealPlan, len(es))
	for i, e := range es {
		plans[i] = planSeal(e.lane.id, e.part, e.state, t, nil)
	}
	if err := announceSeals(ctx, op.store, t, plans, op.sealWay(), op.now()); err != nil {
		return nil, err
	}
	// A failover that ends a lane without a marker has either read the announcement, or its stop is read here.
	if err := op.confirmOwnership(ctx); err != nil {
		return nil, err
	}
	if pauses := op.pauses(); slices.ContainsFunc(es, func(e *entry) bool { return pauses.Final(e.lane.id.Topic) }) {
		return nil, errors.New("a failover has stopped one of the topics") // that topic's lanes drain, and the others retry
	}
	failpoint.Pass("before_seal")
	out, way := sealAll(ctx, op.sealer, t, plans)
	op.way.Store(way)
	return out, confirmSeals(ctx, op.store, t, plans, out, way, op.now())
}

// sealPlan lists the markers that one lane needs.
type sealPlan struct {
	lane   model.Lane
	target term.Target
	// under has one term for each producer id that the lane may still be opened with, since a marker fences only its own id. The
	// first is the term of the lane's last opening.
	under []model.Term
}

// planSeal finds the producer ids under which term t must seal a lane:
//   - the id of the lane's last opening;
//   - t's own id, since another worker may have taken a term with it and not written here yet;
//   - the ids of the known terms that are not older than the lane's.
//
// Older terms cannot open the lane any more: only the first successor of an opening is valid, and its term is never older.
func planSeal(id model.Lane, p kafka.Part, st offsetsync.LaneState, t model.Term, known []model.Term) sealPlan {
	last := st.Opening.Term
	e := sealPlan{lane: id, target: term.Target{Part: p, From: st.Cursor.Dst, Ends: last}, under: []model.Term{last}}
	has := map[int64]bool{t.PID: true}
	if last.N > 0 && last.PID != t.PID {
		has[last.PID] = true
		e.under = append(e.under, model.Term{}) // the zero term means t's own id
	}
	for _, k := range known {
		if k.N >= last.N && !has[k.PID] {
			has[k.PID] = true
			e.under = append(e.under, k)
		}
	}
	return e
}

// sealAll seals lanes under all their producer ids, one id of each lane at a time. A lane is sealed only if every marker
// succeeds. Its outcome has the leader's producer state for the first id, and the last marker, which no batch of an older term
// follows.
func sealAll(ctx context.Context, s sealer, t model.Term, plans []sealPlan) (map[kafka.Part]term.Outcome, term.Way) {
	out, way := s.Seal(ctx, t, nextTargets(plans, 0, nil))
	for i := 1; ; i++ {
		targets := nextTargets(plans, i, out)
		if len(targets) == 0 {
			return out, way
		}
		more, w := s.Seal(ctx, t, targets)
		way = w
		for p, o := range more {
			o.Was = out[p].Was
			out[p] = o
		}
	}
}

// nextTargets returns the i-th marker of each lane whose earlier markers have succeeded.
func nextTargets(plans []sealPlan, i int, out map[kafka.Part]term.Outcome) (targets []term.Target) {
	for _, e := range plans {
		if i < len(e.under) && (i == 0 || out[e.target.Part].Sealed()) {
			e.target.Ends = e.under[i]
			targets = append(targets, e.target)
		}
	}
	return targets
}

// announceSeals stores that lanes are about to be sealed.
func announceSeals(ctx context.Context, store *offsetsync.Store, t model.Term, plans []sealPlan, way term.Way, at time.Time) error {
	seals := make([]offsetsync.Seal, len(plans))
	for i, e := range plans {
		seals[i] = offsetsync.Seal{Lane: e.lane, Term: t, DstTopic: e.target.Topic, Marker: -1, LeaderEpoch: -1, Way: string(way), At: at}
	}
	return store.PutSeal(ctx, seals...)
}

// confirmSeals stores the seals whose markers were seen, and which lanes the target offers no seal for.
func confirmSeals(ctx context.Context, store *offsetsync.Store, t model.Term, plans []sealPlan, out map[kafka.Part]term.Outcome, way term.Way, at time.Time) error {
	var seals []offsetsync.Seal
	for _, e := range plans {
		if o := out[e.target.Part]; o.Sealed() {
			seals = append(seals, offsetsync.Seal{Lane: e.lane, Term: t, DstTopic: e.target.Topic, Confirmed: true,
				Marker: o.Marker, LeaderEpoch: o.LeaderEpoch, Way: string(way), At: at})
		} else if errors.Is(o.Err, term.ErrNoSeal) {
			seals = append(seals, offsetsync.Seal{Lane: e.lane, Term: t, DstTopic: e.target.Topic, Marker: -1, LeaderEpoch: -1, Way: wayWithoutSeal(o.Err), At: at})
		}
	}
	return store.PutSeal(ctx, seals...)
}

// wayWithoutSeal returns the stored way for an error that is term.ErrNoSeal.
func wayWithoutSeal(err error) string {
	switch {
	case errors.Is(err, kafka.ErrMarkersOff):
		return kafka.SealOff
	case errors.Is(err, kafka.ErrMarkersRejected):
		return kafka.SealRejected
	}
	return string(term.WayNone)
}

// RejectsMarkers reports whether a lane's mirror has rejected a seal, and has not accepted one since.
func RejectsMarkers(view *offsetsync.View, id model.Lane) bool {
	for _, s := range slices.Backward(view.Seals(id)) {
		if s.Confirmed || s.Way == kafka.SealRejected {
			return !s.Confirmed
		}
	}
	return false
}

// sealWay returns how this link writes markers, or the zero value while that is unknown.
func (lk *link) sealWay() term.Way {
	w, _ := lk.way.Load().(term.Way)
	return w
}

// SealWay returns how a link writes markers, by its newest seal that was confirmed or not allowed. A link must not mix the ways.
// After a seal that markers: none has prevented, the way is unknown again.
func SealWay(view *offsetsync.View) term.Way {
	newest, way := uint64(0), term.WayUnknown
	for _, id := range view.SealedLanes() {
		for _, s := range view.Seals(id) {
			if (s.Confirmed || s.Way == string(term.WayNone) || s.Way == kafka.SealOff) && s.Term.N >= newest {
				newest = s.Term.N
				way = term.Way(s.Way)
			}
		}
	}
	if way == kafka.SealOff {
		return term.WayUnknown
	}
	return way
}

// maxSealBackoff is the longest pause between two attempts to seal a lane.
const maxSealBackoff = 10 * time.Second

// termEnded reports whether the outcome of a seal lets the lane continue, and otherwise queues it again. A lane whose older term
// has not ended writes nothing new, however long that takes, except where no marker can ever end it.
func (op *opener) termEnded(e *entry, t model.Term, out term.Outcome) bool {
	e.sealed = out
	switch {
	case out.Sealed():
		e.term, e.marker = t, out.Marker
		if out.LeaderEpoch >= 0 {
			e.dstEpoch = out.LeaderEpoch
		}
		e.lane.opening.setUnsealed(false)
		return true
	case errors.Is(out.Err, term.ErrSuperseded):
		// Either another instance took the link, or the coordinator aborted a transaction that a dead sealer left open. The state
		// topic shows which; in the second case only a newer term succeeds.
		e.lane.opening.requireTermAbove(t.N)
		op.retryLater(e.lane, model.ReasonSuperseded, out.Err.Error())
		return false
	case op.withoutSeal(out), op.sparesSeal(e):
		e.term, e.marker = t, -1
		if errors.Is(out.Err, term.ErrOldID) {
			e.term = termOnOldProducerID(t, e.state.Opening.Term, op.view.Terms())
		}
		e.lane.opening.setUnsealed(false)
		return true
	}
	_, reason := kafka.Classify(out.Err) // every error is retried: a seal never waits for an operator
	op.retryLater(e.lane, reason, out.Err.Error())
	return false
}

// noSeal reports whether the target allows no way to seal. No lane is shown as unsealed then.
func (lk *link) noSeal() bool { return lk.sealWay() == term.WayNone }

// withoutSeal reports whether no marker can end the lane's older term: the target allows no way to seal, or the coordinator
// forgot the term's producer id and direct markers are not allowed. The next batch's higher epoch then fences the term, and
// readRanges finds any batch that it appends before that.
func (op *opener) withoutSeal(out term.Outcome) bool {
	if errors.Is(out.Err, term.ErrOldID) {
		return op.sealWay() != term.WayDirect
	}
	return errors.Is(out.Err, term.ErrNoSeal) || op.noSeal() && errors.Is(out.Err, term.ErrDenied)
}

// termOnOldProducerID returns the term for a lane whose previous producer id no marker can fence. The lane keeps that id, because a batch of
// another id would fence nothing. Its epoch is above all that this link is known to have used, and every opening is stored
// before it is used. When epochs have run out, only the new id is left.
func termOnOldProducerID(t, old model.Term, known []model.Term) model.Term {
	top := old.Epoch
	for _, k := range known {
		if k.PID == old.PID {
			top = max(top, k.Epoch)
		}
	}
	if top == math.MaxInt16 {
		return t
	}
	t.PID, t.Epoch = old.PID, top+1
	return t
}

// explainUnsealedLocked reports an unsealed lane's error as unsealed, because until the seal an older term may still write.
func (l *lane) explainUnsealedLocked(r model.Reason, detail string) (model.Reason, string) {
	if !l.opening.unsealed || l.phase != phaseOpening || r == model.ReasonSuperseded || l.m.noSeal() {
		return r, detail
	}
	since := l.fault.since
	if since.IsZero() {
		since = l.m.now()
	}
	detail = fmt.Sprintf("target %s/%d is not sealed since %s: %s", l.ident.DstTopic, l.id.Partition, since.UTC().Format(time.RFC3339), detail)
	if l.state == model.StateOpening {
		l.reportLocked(model.StateOpening, model.ReasonUnsealed, detail, l.m.now())
	}
	return model.ReasonUnsealed, detail
}

// lookUpUnsealed looks up in the state topic whether a lane that was never opened here needs a seal. It is called while the lane
// has no target leader, when nothing else can be requested.
func (bq *brokerQueues) lookUpUnsealed(l *lane) {
	l.mu.Lock()
	known := l.opening.unsealed || l.opening.n > 0 || l.opening.sealKnown
	l.opening.sealKnown = true
	l.mu.Unlock()
	if known {
		return
	}
	if st, ok := bq.view.Lane(l.id); ok && !st.Opening.Dense && (!st.Clean || st.Opening.Term.Owner != bq.opt.Owner) {
		l.opening.setUnsealed(true)
	}
}

// confirmOwnership reads the state topic to its end, and fails the link if it has another owner or a failover has stopped it.
// After a seal, only this read makes the old worker's plan complete, and shows a new owner before anything is opened.
func (op *opener) confirmOwnership(ctx context.Context) error {
	if err := op.view.Barrier(ctx); err != nil {
		return err
	}
	if err := op.superseded(); err != nil {
		op.fail(err)
		return err
	}
	return nil
}
