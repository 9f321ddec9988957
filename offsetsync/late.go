package offsetsync

import "lockstep/internal/model"

// Late records are those of the opposite link's [Prior], seen after the next failback: the target has them after records that they
// precede on the source. The spans cannot hold them either, so they have a map of their own.

// Late returns the map of those records. It is nil if there are none.
func (m *Map) Late() *Map { return m.late }

// inversePrior returns the late records of the opposite direction, or nil if there are none. m may be nil.
func (m *Map) inversePrior() (late *Map) {
	if m == nil {
		return nil
	}
	var oldestFirst []*Prior
	for p := m.prior; p != nil; p = p.Earlier {
		oldestFirst = append([]*Prior{p}, oldestFirst...)
	}
	for _, p := range oldestFirst {
		for s := range p.Where.Spans() {
			inverse := model.Span{Src: s.Dst, Dst: s.Src, N: s.N}
			if s.N > 0 && (late == nil || late.Append(inverse) != nil) { // one that does not follow is of a log that was restored since
				late = NewMap(inverse.Src, inverse.Dst)
				_ = late.Append(inverse) // it starts there
			}
		}
	}
	return late
}

// translateLate lowers the translation of src to the first late record from src on, if the target has that earlier.
func (m *Map) translateLate(src int64, t Translation) Translation {
	if m.late == nil {
		return t
	}
	s := m.late.SpanFrom(src)
	if t.Kind == BeforeStart && s.N > 0 && s.Src == src && m.unmapped == nil { // the target has that record
		t.Kind = Hole
	}
	return t.lowerTo(s.Dst, s.N > 0, s.Src == src)
}

// invertLate is translateLate for a target offset.
func (m *Map) invertLate(dst int64, t Translation) Translation {
	if m.late == nil {
		return t
	}
	s := m.late.SpanFromTarget(dst)
	return t.lowerTo(s.Src, s.N > 0, s.Dst == dst)
}

func (t Translation) lowerTo(offset int64, found, exact bool) Translation {
	switch {
	case !found || offset >= t.Offset:
		return t
	case exact:
		return Translation{Offset: offset}
	}
	t.Offset = offset
	if t.Kind == Exact { // the result is not that record's own offset
		t.Kind = Hole
	}
	return t
}
