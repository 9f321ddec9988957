package verify

import (
	"lockstep/internal/logscan"
	"lockstep/internal/model"
)

func (l *lane) excuses() logscan.Excuses {
	return logscan.Excuses{Gaps: l.st.Gaps, AdoptedTo: l.st.AdoptedTo, Turned: l.st.Turned, ReportRepairable: true}
}

// excusedOnSource reports whether the state explains that a source record is not in the map.
func (l *lane) excusedOnSource(src int64) bool {
	for p := l.st.Opening.Prior; p != nil; p = p.Earlier {
		if s := p.Where.SpanFrom(src); s.Src == src && s.N > 0 {
			return true
		}
	}
	why := l.excuses().OnSource(src)
	if why == logscan.FailedOver {
		l.beforeFailback(model.SideSource, src)
	}
	return why != logscan.Unexcused
}

// excusedOnTarget reports whether the state explains that a target record is not in the map.
func (l *lane) excusedOnTarget(dst int64, count bool) bool {
	for p := l.st.Opening.Prior; p != nil; p = p.Earlier {
		if s := p.Where.SpanFromTarget(dst); s.Dst == dst && s.N > 0 {
			return true
		}
	}
	why := l.excuses().OnTarget(dst)
	switch {
	case why == logscan.Adopted && count:
		l.adopted++
	case why == logscan.FailedOver:
		l.beforeFailback(model.SideTarget, dst)
	}
	return why != logscan.Unexcused
}

// beforeFailback notes a record from before the last failback that the map lacks.
func (l *lane) beforeFailback(side model.Side, offset int64) {
	n, detail := &l.uncopied, "some records in this range were on one cluster only at the failback, and were left there"
	if !l.account.MayHaveLeft(side, offset) {
		n, detail = &l.forwarded, "a failback has forwarded some records in this range, so the clusters have them in different places"
	}
	n.Reason, n.Detail = FailedOver, detail
	r := &n.Source
	if side == model.SideTarget {
		r = &n.Target
	}
	if r.Len() == 0 {
		r.From = offset
	}
	*r = Range{min(r.From, offset), max(r.To, offset+1)}
}

// mayExcuseTarget is a quick test that is true wherever excusedOnTarget is.
func (l *lane) mayExcuseTarget(dst int64) bool {
	return len(l.st.Gaps) > 0 || l.st.Opening.Prior != nil || dst < max(l.st.AdoptedTo, l.st.Turned.Dst)
}
