package difference

import (
	"math"
	"sort"

	"lockstep/internal/model"
)

// mappedTo returns the offset of one side below which the offset map is true.
func (l Lane) mappedTo(side model.Side) int64 {
	switch {
	case !l.describes():
		return 0
	case l.Common == nil || *l.Common >= l.State.Cursor.Src:
		return math.MaxInt64
	case side == model.SideSource:
		return *l.Common
	}
	return l.State.Map.SpanFrom(*l.Common).Dst
}

// outdatesMap reports whether the map has copies of a difference's records that the other cluster does not.
func outdatesMap(d model.Difference) bool {
	return d.Reason == model.DiffersByMismatch || d.Reason == model.DiffersByDeletion
}

// copiesWithin counts the records in a difference's range that both clusters have in the same order.
func (l Lane) copiesWithin(d model.Difference) int64 {
	m, to := l.State.Map, min(d.To, l.mappedTo(d.Side))
	switch {
	case d.From >= to:
		return 0
	case d.Side == model.SideSource:
		return m.Records(m.SpanFrom(d.From).Dst, m.SpanFrom(to).Dst)
	}
	return m.Records(d.From, to)
}

// hasCopy reports whether both clusters have the record at an offset of a difference's range.
func (l Lane) hasCopy(d model.Difference, offset int64) (copied bool) {
	switch {
	case offset >= l.mappedTo(d.Side) || outdatesMap(d):
	case d.Side == model.SideSource:
		_, copied = l.State.Map.Copy(offset)
	default:
		_, copied = l.State.Map.Original(offset)
	}
	return copied
}

// pastCopies returns the first offset of a difference, from an offset on, that may have no copy.
func (l Lane) pastCopies(d model.Difference, from int64) int64 {
	if from >= d.To || !l.hasCopy(d, from) {
		return from
	}
	return from + int64(sort.Search(int(d.To-from), func(i int) bool {
		return l.copiesWithin(model.Difference{Side: d.Side, From: from, To: from + int64(i) + 1}) <= int64(i)
	}))
}

// WithoutForwarded splits differences of the source around the records that the last failback has forwarded, which both clusters have.
func (l Lane) WithoutForwarded(list List) (parts List) {
	var forwarded List
	if l.describes() {
		for _, s := range l.State.Map.PriorSpans() {
			if s.Src < l.mappedTo(model.SideSource) {
				forwarded = append(forwarded, model.Difference{Side: model.SideSource, From: s.Src, To: s.Src + s.N})
			}
		}
	}
	for _, d := range list {
		parts = append(parts, forwarded.uncovered(d)...)
	}
	return parts
}
