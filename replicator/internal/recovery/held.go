package recovery

import (
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// SameTarget reports whether two identities can have the same target topic.
func SameTarget(was, now model.Identity) bool {
	return was.DstTopic == now.DstTopic && !was.Dst.Differs(now.Dst)
}

// LostEnd reports whether a lane's target log ends before what was copied, as far as that is stored.
func LostEnd(st offsetsync.LaneState, end int64) bool { return end < st.Cursor.Dst }

// Certain is how far a target log that ends at end still holds what was copied into it. Count is in the newest opening's
// term; it is that opening's origin when nothing of it is left.
func Certain(st offsetsync.LaneState, end int64) model.Cursor {
	if !LostEnd(st, end) || st.Map == nil {
		return st.Cursor
	}
	lost := int64(0)
	for s := range st.Map.Spans() {
		lost += min(s.N, max(0, s.Dst+s.N-end))
	}
	return model.Cursor{Src: st.Map.Invert(end).Offset, Dst: end, Count: max(st.Opening.Origin.Count, st.Cursor.Count-lost), SrcEpoch: -1}
}

// FirstHeld is the first source offset of which a lane's target holds, or held, the record.
func FirstHeld(st offsetsync.LaneState, now model.Identity, dstStart int64) int64 {
	mp := st.Map.Clone()
	if SameTarget(st.Opening.Identity, now) {
		mp.DropBefore(dstStart)
	}
	src, _ := mp.Start()
	return src
}
