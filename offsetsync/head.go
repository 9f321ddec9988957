package offsetsync

import (
	"cmp"
	"slices"

	"lockstep/internal/model"
)

// Head describes the start of a mirror: the first source offset that it covers, and why it has no earlier records. If the
// source has earlier ones, callers use it to tell lost records from a deliberately late start.
type Head struct {
	From    int64 // the first source offset
	Deleted bool  // the mirror had earlier records, and deleted them
	Chosen  bool  // an operator adopted the topic at From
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
	// A log start offset above 0 does not prove that copies were deleted: a lane that need not start at the source's log start may
	// have started at From. Assume so if the log starts before the map or where its padding ended,
	// or if the lane's only opening starts at From.
	untouched := dstStart < firstDst || dstStart == s.Opening.PadTo || s.Opening.N == 1 && s.Opening.Origin.Src == h.From
	h.Deleted = dstStart > 0 && (startsEarliest || !untouched) && !h.Chosen
	h.AsSource = h.Deleted && dstStart <= *cmp.Or(s.Opening.TurnedStart, &s.Turned.Dst)
	return h, true
}
