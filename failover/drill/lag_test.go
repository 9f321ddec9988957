package drill

import (
	"testing"

	"lockstep/internal/model"
	"lockstep/offsetsync"
)

//lockstep:race
func TestSourceAt_CountsNoHoleMarkerAsARecord(t *testing.T) {
	t.Parallel()
	// Source offsets 10 to 14 are a hole, and the mirror has their markers and two records.
	st := offsetsync.LaneState{Opening: offsetsync.Opening{Fills: true}, Cursor: model.Cursor{Src: 10, Dst: 10, Count: 10}, Plan: []model.Jump{{Count: 10, Src: 15}}}
	if got := sourceAt(st, 17); got != 17 {
		t.Errorf("the copy has reached source offset %d, want 17", got)
	}
}
