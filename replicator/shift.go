package replicator

import (
	"context"
	"slices"

	"lockstep/internal/model"
	"lockstep/replicator/internal/recovery"
)

// This file keeps the seals of a link that preserves offsets from shifting them, and notes why they are shifted anyway.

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
	}
	return st.Opening.Idle() && !e.repositioned && e.end == st.Cursor.Src && e.end >= st.Cursor.Dst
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

// noteShift makes the entry's next opening dense, or says in it why it is not.
func (op *opener) noteShift(e *entry) {
	o := &e.next
	if !op.opt.PreserveOffsets || o.Provisional {
		return
	}
	o.Dense = o.Continued || o.Origin.Src == o.Origin.Dst && e.hole == ""
	if !o.Dense {
		o.ShiftCause = e.shiftCause()
	}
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
	before := e.state
	before.Cursor = o.Closed.Cursor
	switch shift := before.Shift(); {
	case shift.By != 0:
		return shift.Cause
	case e.hole != "":
		return e.hole
	case o.Origin.Src < before.Cursor.Src:
		return model.ShiftTruncated
	case o.Origin.Src > before.Cursor.Src:
		return model.ShiftGap
	case e.foreign:
		return model.ShiftForeign
	}
	return model.ShiftSeal
}
