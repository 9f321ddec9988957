package offsetsync

import (
	"cmp"
	"slices"

	"lockstep/internal/model"
)

// Head describes the start of a mirror: the first source offset that it covers, and why it has no earlier records.
type Head struct {
	From    int64 // the first source offset
	Deleted bool  // the mirror had earlier records, and deleted them
	Chosen  bool  // an operator had the lane start there
	// AsSource means that the records were deleted before a failback, while this topic was the one that applications used.
	AsSource bool
}

// Head returns the head of a mirror whose log start offset is dstStart. startsEarliest means that the link starts new lanes at
// the source's log start offset. Head reports false if the mirror starts with unmapped copies.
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
	// The map drops records that the target deleted, so without startsEarliest the lane's first offset can only be inferred.
	untouched := dstStart < firstDst || s.Opening.N == 1 && s.Opening.Origin.Src == h.From
	h.Deleted = dstStart > 0 && (startsEarliest || !untouched) && !h.Chosen
	h.AsSource = h.Deleted && dstStart <= *cmp.Or(s.Opening.TurnedStart, &s.Turned.Dst)
	return h, true
}
