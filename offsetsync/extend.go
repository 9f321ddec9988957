package offsetsync

import (
	"fmt"

	"lockstep/internal/model"
)

// Extend returns a copy of s that also covers the records that Tail found after the stored cursor. s is not modified. The
// error is s.Fault, or wraps ErrDiverged.
func (s LaneState) Extend(t Tailed) (LaneState, error) {
	if s.Fault != nil {
		return s, s.Fault
	}
	land := s.Landings
	if len(t.Landings) > 0 {
		i := lastAtOrBelow(land, t.Landings[0].Count-1, func(l model.Landing) int64 { return l.Count })
		land = append(append([]model.Landing(nil), land[:i+1]...), t.Landings...)
	}
	m := s.Map.Clone()
	for c := s.Cursor.Count; c < t.Cursor.Count; {
		n := min(t.Cursor.Count, nextJumpCount(s.Plan, c), nextLandingCount(land, c)) - c
		span := model.Span{Src: PlanSrc(s.Plan, s.Opening.Origin, c), Dst: LandDst(land, s.Opening.Origin, c), N: n}
		if err := m.Append(span); err != nil {
			return s, fmt.Errorf("%w: record %d: %w", ErrDiverged, c, err)
		}
		c += n
	}
	if err := m.SetEnd(t.Cursor.Src, t.Cursor.Dst); err != nil {
		return s, fmt.Errorf("%w: %w", ErrDiverged, err)
	}
	s.Map = m
	s.Cursor = t.Cursor
	s.Landings = land
	s.Clean = false
	s.Foreign = t.ForeignAt
	return s, nil
}

// nextJumpCount and nextLandingCount return the count of the first entry after count, or unreachableCount if there is none.
func nextJumpCount(plan []model.Jump, count int64) int64 {
	return nextEntryCount(plan, count, func(j model.Jump) int64 { return j.Count })
}

func nextLandingCount(land []model.Landing, count int64) int64 {
	return nextEntryCount(land, count, func(l model.Landing) int64 { return l.Count })
}

func nextEntryCount[T any](entries []T, count int64, of func(T) int64) int64 {
	if i := lastAtOrBelow(entries, count, of) + 1; i < len(entries) {
		return of(entries[i])
	}
	return unreachableCount
}

// unreachableCount is higher than any lane's count.
const unreachableCount = int64(1) << 62
