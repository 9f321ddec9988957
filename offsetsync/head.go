package offsetsync

import (
	"cmp"
	"slices"

	"lockstep/internal/model"
)

// Head says from where on a mirror holds the source's records.
type Head struct {
	From    int64 // the first source offset
	Deleted bool  // the mirror had earlier records, and deleted them
	Chosen  bool  // an operator had the lane start there
	// AsSource says that the mirror deleted them before a failback, when its applications and its retention decided what it keeps.
	AsSource bool
}

// Head returns the head of a mirror whose log starts at dstStart. startsEarliest says that the link starts new lanes at the
// source's log start. It reports false if that is not known, because the mirror starts with copies that are not mapped.
func (s LaneState) Head(dstStart int64, startsEarliest bool) (Head, bool) {
	retained := s.Map
	_, firstDst := retained.Start()
	if dstStart > firstDst || retained.HasUnmapped() {
		retained = retained.Clone()
		retained.DropBefore(dstStart)
	}
	if retained.HasUnmapped() {
		return Head{}, false
	}
	var h Head
	h.From, _ = retained.Start()
	h.Chosen = slices.ContainsFunc(s.Gaps, func(g model.Gap) bool { return g.Reason == model.GapAdopted && g.To == h.From })
	// The map forgets what the target deleted, so where a link with a later start began can only be inferred.
	untouched := dstStart < firstDst || s.Opening.N == 1 && s.Opening.Origin.Src == h.From
	h.Deleted = dstStart > 0 && (startsEarliest || !untouched) && !h.Chosen
	h.AsSource = h.Deleted && dstStart <= *cmp.Or(s.Opening.TurnedStart, &s.Turned.Dst)
	return h, true
}
