package recovery

import (
	"testing"

	"lockstep/internal/model"
	"lockstep/offsetsync"
)

func TestCertain_TargetLostItsEnd(t *testing.T) {
	t.Parallel()
	st := offsetsync.LaneState{Map: offsetsync.NewMap(100, 0), Cursor: model.Cursor{Src: 150, Dst: 50, Count: 50, SrcEpoch: -1}}
	if err := st.Map.Append(model.Span{Src: 100, Dst: 0, N: 50}); err != nil {
		t.Fatal(err)
	}
	for end, want := range map[int64]model.Cursor{
		50: {Src: 150, Dst: 50, Count: 50, SrcEpoch: -1},
		30: {Src: 130, Dst: 30, Count: 30, SrcEpoch: -1},
		0:  {Src: 100, Dst: 0, Count: 0, SrcEpoch: -1},
	} {
		if got := Certain(st, end); got != want {
			t.Errorf("end %d: %+v, want %+v", end, got, want)
		}
	}
	st.Opening.Origin = model.Cursor{Src: 140, Dst: 40, Count: 0} // the newest opening is young, and goes altogether
	st.Cursor.Count = 10
	if got := Certain(st, 30); got.Count != 0 || got.Src != 130 || got.Dst != 30 {
		t.Errorf("before the newest opening: %+v", got)
	}
}
