package replicator

import (
	"context"
	"slices"
	"strings"
	"sync"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/recovery"
	"lockstep/replicator/term"
)

// This file keeps the seals of a link that preserves offsets from shifting them, and notes why they are shifted anyway.

// shiftState is what the lane's next opening must know to keep its offsets equal, or to say why they differ.
type shiftState struct {
	mu *sync.Mutex // lane.mu

	hole       model.ShiftCause // the opening has ended at a hole of this kind, so the next one is ordinary
	fallback   model.ShiftCause // why the next opening fills no holes
	unusedSeal *unusedSeal
}

// resetLocked clears what a new opening has used.
func (s *shiftState) resetLocked() {
	s.hole = ""
	s.fallback = ""
	s.unusedSeal = nil
}

func (s *shiftState) keepSeal(seal *unusedSeal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unusedSeal = seal
}

// confirmSealsNeeded queues the lanes again that another worker has opened since their state was read, and returns the others.
func (op *opener) confirmSealsNeeded(ctx context.Context, es []*entry) []*entry {
	if !op.opt.PreserveOffsets {
		return es
	}
	return slices.DeleteFunc(op.readState(ctx, es), func(e *entry) bool {
		outdated := e.found && !op.refreshState(e)
		if outdated {
			op.retryLater(e.lane, model.ReasonSuperseded, errOpenedFirst.Error())
		}
		return outdated
	})
}

// sparesSeal reports whether a lane starts its new term without a marker, because no older term can write to its mirror.
func (op *opener) sparesSeal(e *entry) bool {
	st := &e.state
	switch {
	case !op.opt.PreserveOffsets || !e.found:
		return false
	case e.carriesOut(model.OrderRebuild): // into a new topic
		return e.end == 0 && (st.Cursor.Dst > 0 || !recovery.SameTarget(st.Opening.Identity, e.ident))
	case e.repositioned:
		return false
	case st.Opening.Fills && st.Clean: // it ended between markers and their batch
		return e.end > st.Cursor.Dst
	}
	return st.Opening.Idle() && e.end >= st.Cursor.Src && e.end >= st.Cursor.Dst
}

// unusedSeal is a seal whose recovery has failed, as it does while the source partition has no leader. The next attempt needs no other.
type unusedSeal struct {
	term.Outcome
	part  kafka.Part
	by    model.Term
	nonce string // of the opening that it ended
}

func (e *entry) keepSeal() {
	e.lane.shift.keepSeal(&unusedSeal{e.sealed, e.part, e.term, e.state.Opening.Nonce})
}

// endsInSeal reports whether the mirror's last batch is an unused seal of term t, and no election can have replaced it.
func (e *entry) endsInSeal(t model.Term) bool {
	s := e.unusedSeal
	return s != nil && s.by == t && s.part == e.part && s.nonce == e.state.Opening.Nonce && s.Marker+1 == e.end && max(0, s.LeaderEpoch) == e.dstEpoch
}

// matchSeals queues the lanes of a failback for another seal while their source has a few more markers, and returns the others.
func (op *opener) matchSeals(_ context.Context, es []*entry) []*entry {
	return slices.DeleteFunc(es, func(e *entry) bool {
		missing := e.next.Origin.Src - e.next.Origin.Dst
		matches := op.opt.PreserveOffsets && e.state.Opening.Idle() && e.marker >= 0 && !e.repositioned && !e.next.Provisional
		if !matches || missing <= 0 || missing >= model.MaxMatchedSeals {
			return false
		}
		op.openQ.push(e.lane)
		return true
	})
}

// noteShifts makes the entries' next openings dense, or else says in them why offsets differ and whether they fill holes.
func (op *opener) noteShifts(ctx context.Context, es []*entry) {
	refused := sync.OnceValue(func() bool { return op.markers.RefusesMarkers(ctx) })
	for _, e := range es {
		o := &e.next
		if !op.opt.PreserveOffsets || o.Provisional {
			continue
		}
		o.Dense = o.Continued || o.Origin.Src == o.Origin.Dst && e.hole == "" && e.fallback == ""
		if o.Dense {
			continue
		}
		o.ShiftCause = e.shiftCause()
		o.Fills = e.fallback == "" && o.Origin.Src-o.Origin.Dst <= e.fillable() && !refused()
	}
}

// maxCatchUp is how many markers a lane that has passed holes without any writes to become equal again. It copies nothing meanwhile.
const maxCatchUp = 100_000

// fillable returns by how much the mirror may end below the lane's source offset, for the lane to fill that and later holes.
func (e *entry) fillable() int64 {
	switch {
	case e.beginsCopy(), e.carriesOut(model.OrderAccept), strings.HasPrefix(e.state.Opening.Term.Owner, offsetsync.FailbackOwner):
		return model.MaxMarkers
	case !e.found:
		return 0
	case e.shiftBefore().By >= 0:
		return model.MaxMarkers
	case e.next.ShiftCause == model.ShiftHoles, e.next.ShiftCause == model.ShiftFailback:
		return maxCatchUp
	}
	return 0
}

// shiftBefore returns the shift at the end of the lane's last opening.
func (e *entry) shiftBefore() model.Shift {
	before := e.state
	before.Cursor = e.next.Closed.Cursor
	return before.Shift()
}

// atGap reports whether the offsets that the mirror lacks at the next opening are those of a recorded gap.
func (e *entry) atGap() bool {
	return slices.ContainsFunc(e.state.Gaps, func(g model.Gap) bool { return g.From <= e.next.Origin.Src && e.next.Origin.Dst < g.To })
}

// shiftCause returns what first made the lane's offsets differ.
func (e *entry) shiftCause() model.ShiftCause {
	o := &e.next
	switch {
	case e.beginsCopy() && o.Origin.Dst < o.Origin.Src:
		return model.ShiftNotPadded
	case e.beginsCopy(), e.carriesOut(model.OrderAccept):
		return model.ShiftAhead
	case !e.found:
		return model.ShiftAdopted
	}
	switch shift, end := e.shiftBefore(), o.Closed.Cursor; {
	case e.fallback != "" && e.atGap():
		return model.ShiftGap
	case e.fallback != "":
		return e.fallback
	case shift.By != 0:
		return shift.Cause
	case e.hole != "":
		return e.hole
	case o.Origin.Src < end.Src:
		return model.ShiftTruncated
	case o.Origin.Src > end.Src:
		return model.ShiftGap
	case e.foreign:
		return model.ShiftForeign
	case o.Origin.Src > o.Origin.Dst:
		return model.ShiftHoles
	}
	return model.ShiftSeal
}
