package recovery

import (
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// SameTarget reports whether two identities can have the same target topic.
func SameTarget(was, now model.Identity) bool {
	return was.DstTopic == now.DstTopic && !was.Dst.Differs(now.Dst)
}

// LostEnd reports whether the target has lost copied records: its end offset is below the lane's stored cursor.
func LostEnd(st offsetsync.LaneState, end int64) bool { return end < st.Cursor.Dst }

// Certain returns the stored cursor, moved back to the target's end offset if the target has lost records. Count refers to the
// newest opening's term, and is that opening's origin if none of its records remain.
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

// FirstHeld returns the first source offset whose copy the target still holds. If the target topic was replaced, it is the
// first one in the offset map.
func FirstHeld(st offsetsync.LaneState, now model.Identity, dstStart int64) int64 {
	mp := st.Map.Clone()
	if SameTarget(st.Opening.Identity, now) {
		mp.DropBefore(dstStart)
	}
	src, _ := mp.Start()
	return src
}
