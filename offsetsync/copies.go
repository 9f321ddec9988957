package offsetsync

import "lockstep/internal/model"

// Newest returns the last copied record at or before source offset src, as a span of one. It reports false when the map
// holds none.
func (m *Map) Newest(src int64) (model.Span, bool) {
	for {
		at, _ := m.find(src, bySrc)
		if at.N < 0 {
			return model.Span{}, false
		}
		if at.N == 0 { // a mark: what is before it ends there
			src = at.Src - 1
			continue
		}
		d := min(src-at.Src, at.N-1)
		s := model.Span{Src: at.Src + d, Dst: at.Dst + d, N: 1}
		return s, s.Src >= m.start.Src && s.Dst >= m.start.Dst
	}
}

// Copy returns where the copy of the record at source offset src stands, which is not always where Translate lets a group go
// on: see Prior. It reports false when the map knows of no copy.
func (m *Map) Copy(src int64) (dst int64, ok bool) {
	if t, ok := m.prior.translate(src); ok && t.Kind == Exact {
		return t.Offset, true
	}
	s, ok := m.Newest(src)
	return s.Dst, ok && s.Src == src
}

// Original returns which record of the source the one at target offset dst is the copy of. It reports false when the map does
// not know it as one.
func (m *Map) Original(dst int64) (src int64, ok bool) {
	if part, src := m.prior.findByDst(dst); part != nil {
		return src, true
	}
	at, _ := m.find(dst, byDst)
	d := dst - at.Dst
	return at.Src + d, d < at.N && dst >= m.start.Dst
}

// SpanFrom returns the first copied records at or after source offset src, as far as they are consecutive on both sides. If there
// are none, it returns the map's end as a span of no records. Records in a Prior are not covered.
func (m *Map) SpanFrom(src int64) model.Span { return m.spanAtOrAfter(max(src, m.start.Src)) }

// SpanFromTarget is SpanFrom for a target offset.
func (m *Map) SpanFromTarget(dst int64) model.Span {
	dst = max(dst, m.start.Dst)
	at, next := m.find(dst, byDst)
	if d := dst - at.Dst; d < at.N {
		return model.Span{Src: at.Src + d, Dst: dst, N: at.N - d}
	}
	return m.skipMarks(next)
}
