package verify

import "lockstep/internal/model"

// excusedOnSource reports whether the state explains that a source record is not in the map.
func (l *lane) excusedOnSource(src int64) bool {
	for _, g := range l.st.Gaps {
		if g.Reason != model.GapTombstones && g.Reason != model.GapMissing && g.From <= src && src < g.To {
			return true
		}
	}
	for p := l.st.Opening.Prior; p != nil; p = p.Earlier {
		if s := p.Where.SpanFrom(src); s.Src == src && s.N > 0 {
			return true
		}
	}
	return src < l.st.Turned.Src && l.neverCopied(&l.uncopied.Source, src)
}

// excusedOnTarget reports whether the state explains that a target record is not in the map.
func (l *lane) excusedOnTarget(dst int64, count bool) bool {
	for _, g := range l.st.Gaps {
		if g.DstFrom <= dst && dst < g.DstTo {
			return true
		}
	}
	for p := l.st.Opening.Prior; p != nil; p = p.Earlier {
		if s := p.Where.SpanFromTarget(dst); s.Dst == dst && s.N > 0 {
			return true
		}
	}
	if dst < l.st.AdoptedTo {
		if count {
			l.adopted++
		}
		return true
	}
	return dst < l.st.Turned.Dst && l.neverCopied(&l.uncopied.Target, dst)
}

// neverCopied adds an offset to one side of l.uncopied, and returns true.
func (l *lane) neverCopied(r *Range, offset int64) bool {
	l.uncopied.Reason, l.uncopied.Detail = FailedOver, "some records in this range were on one cluster only at the failback, and were left there"
	if r.Len() == 0 {
		r.From = offset
	}
	*r = Range{min(r.From, offset), max(r.To, offset+1)}
	return true
}

// mayExcuseTarget is a quick test that is true wherever excusedOnTarget is.
func (l *lane) mayExcuseTarget(dst int64) bool {
	return len(l.st.Gaps) > 0 || l.st.Opening.Prior != nil || dst < max(l.st.AdoptedTo, l.st.Turned.Dst)
}
