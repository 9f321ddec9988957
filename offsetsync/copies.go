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
		if at.N == 0 { // a mark: search before it
			src = at.Src - 1
			continue
		}
		d := min(src-at.Src, at.N-1)
		s := model.Span{Src: at.Src + d, Dst: at.Dst + d, N: 1}
		return s, s.Src >= m.start.Src && s.Dst >= m.start.Dst
	}
}

// Copy returns the target offset of the record at source offset src, or false if the map has no copy of it. Translate may
// return a lower offset for the same record, so that a consumer does not skip the out-of-order records of a [Prior].
func (m *Map) Copy(src int64) (dst int64, ok bool) {
	if t, ok := m.prior.translate(src); ok && t.Kind == Exact {
		return t.Offset, true
	}
	s, ok := m.Newest(src)
	return s.Dst, ok && s.Src == src
}

// Original returns the source offset of the record at target offset dst, or false if the map has no copied record there.
func (m *Map) Original(dst int64) (src int64, ok bool) {
	if part, src := m.prior.findByDst(dst); part != nil {
		return src, true
	}
	at, _ := m.find(dst, byDst)
	d := dst - at.Dst
	return at.Src + d, d < at.N && dst >= m.start.Dst
}

// SpanFrom returns the first run of copied records at or after source offset src. If there is none, it returns the map's end
// as a span of no records. Records in a Prior are not covered.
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
