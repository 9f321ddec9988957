package offsetsync

import (
	"strings"

	"lockstep/internal/model"
)

// Prefixes of the owners of terms in which nothing is copied. See also [FailbackOwner].
const (
	FailoverOwner = "failover/"
	DiscardOwner  = "discard/"
)

// Idle reports whether a failover, a failback or a discard stored the opening. Nothing is copied in it.
func (o *Opening) Idle() bool {
	owner := o.Term.Owner
	return strings.HasPrefix(owner, FailoverOwner) || strings.HasPrefix(owner, FailbackOwner) || strings.HasPrefix(owner, DiscardOwner)
}

// Shift compares the lane's target offsets with its source offsets, as far as its map reaches.
func (s LaneState) Shift() model.Shift {
	end := s.Cursor
	if c := s.Opening.Closed; c != nil && strings.HasPrefix(s.Opening.Term.Owner, FailoverOwner) {
		end = c.Cursor // no copy follows a failover's seal
	}
	if end.Dst != end.Src {
		return model.Shift{By: end.Dst - end.Src, Cause: s.Opening.causeOfShift()}
	}
	return model.Shift{EqualFrom: max(s.Map.equalFrom(), s.Map.reorderedEqualFrom())}
}

// causeOfShift returns why offsets differ at the opening's cursor, given that they do.
func (o *Opening) causeOfShift() model.ShiftCause {
	switch {
	case o.Dense: // it began with equal offsets, and passes no hole
		return model.ShiftForeign
	case o.ShiftCause != "":
		return o.ShiftCause
	case o.Adoption != nil:
		return model.ShiftAdopted
	case strings.HasPrefix(o.Term.Owner, FailbackOwner):
		return model.ShiftFailback
	case o.Idle() && o.Anew:
		return model.ShiftAhead
	}
	return model.ShiftMapped
}

// inheritShiftCause keeps the cause of a shift in an opening that continues the copy where prev was ended. It stores nothing for a
// link that maps offsets.
func (o *Opening) inheritShiftCause(prev Opening) {
	preserved := prev.Dense || prev.ShiftCause != ""
	switch end := o.Closed.Cursor; {
	case !preserved || !o.Idle() || o.Anew || strings.HasPrefix(o.Term.Owner, FailbackOwner):
	case end.Src == end.Dst:
		o.ShiftCause = model.ShiftSeal
	default:
		o.ShiftCause = prev.causeOfShift()
	}
}

// equalFrom returns the offset after the last shifted record, on whichever cluster that is higher, or 0 if there is none. m may be nil.
func (m *Map) equalFrom() int64 {
	if m == nil {
		return 0
	}
	for below := m.end.Src; ; {
		last, ok := m.Newest(below - 1)
		switch {
		case !ok && m.unmapped != nil:
			return below
		case !ok:
			return 0
		case last.Src != last.Dst:
			return max(last.Src, last.Dst) + 1
		}
		span, _ := m.find(last.Src, bySrc)
		below = span.Src
	}
}

// reorderedEqualFrom is equalFrom for the records that failbacks left outside the spans, such as a forwarded tail. m may be nil.
func (m *Map) reorderedEqualFrom() int64 {
	if m == nil {
		return 0
	}
	from := m.shiftedBelow
	for p := m.prior; p != nil; p = p.Earlier {
		from = max(from, p.Where.equalFrom())
	}
	return from
}

// Padding returns the provisional opening under which a lane's mirror is being padded, if that is its newest.
func (v *View) Padding(l model.Lane) (Opening, bool) {
	if st, _ := v.storedLane(l); st.Opening.Provisional && st.Opening.PadTo > 0 {
		return st.Opening, true
	}
	return Opening{}, false
}
