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
	if s.Opening.shiftedAt(end) {
		return model.Shift{By: end.Dst - end.Src, Cause: s.Opening.causeOfShift(end)}
	}
	return model.Shift{EqualFrom: max(s.Map.equalFrom(), s.Map.reorderedEqualFrom())}
}

// shiftedAt reports whether the record after a cursor of the opening may get another offset than on the source.
func (o *Opening) shiftedAt(c model.Cursor) bool {
	if !o.Fills {
		return c.Dst != c.Src
	}
	inHole := c.Dst == o.Origin.Dst && o.sealedAtHole()
	return c.Dst > c.Src && !inHole || c.Src-c.Dst > model.MaxMarkers
}

// sealedAtHole reports whether the opening's seal has taken the first offset of a hole, which the lane fetches again.
func (o *Opening) sealedAtHole() bool {
	atHole := o.ShiftCause == model.ShiftHoles || o.ShiftCause == model.ShiftGap
	return atHole && o.Origin.Dst == o.Origin.Src+1 && o.Closed != nil && o.Closed.Cursor.Src == o.Origin.Src && o.Closed.Cursor.Dst == o.Origin.Src
}

// causeOfShift returns why offsets differ at a cursor of the opening, given that they do.
func (o *Opening) causeOfShift(c model.Cursor) model.ShiftCause {
	switch filling := o.Fills && !o.Idle(); {
	case filling && c.Src > c.Dst && o.ShiftCause != model.ShiftGap:
		return model.ShiftTooManyHoles
	case filling && c.Src < c.Dst && (o.Origin.Dst <= o.Origin.Src || o.sealedAtHole()):
		return model.ShiftTakenAhead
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
	case !prev.shiftedAt(end):
		o.Fills = prev.Fills
		o.ShiftCause = model.ShiftSeal
	default:
		o.ShiftCause = prev.causeOfShift(end)
	}
}

// equalFrom returns the offset after the last shifted record, on whichever cluster that is higher, or 0 if there is none. m may be nil.
func (m *Map) equalFrom() int64 {
	if m == nil {
		return 0
	}
	if last, ok := m.Newest(m.shiftedTo() - 1); ok {
		return max(last.Src, last.Dst) + 1
	}
	if m.unmapped != nil {
		return m.spanAtOrAfter(m.start.Src).Src
	}
	return 0
}

// shiftedTo returns the source offset after the last shifted record, which may be below the map's start, or 0.
func (m *Map) shiftedTo() int64 {
	return shiftedThrough(m.shiftedThroughTail(), m.last)
}

func (m *Map) shiftedThroughTail() (to int64) {
	if n := len(m.blocks); n > 0 {
		to = m.blocks[n-1].shiftedTo
	}
	return shiftedThrough(to, m.tail...)
}

func shiftedThrough(to int64, spans ...model.Span) int64 {
	for _, s := range spans {
		if s.N > 0 && s.Src != s.Dst {
			to = s.Src + s.N
		}
	}
	return to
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
