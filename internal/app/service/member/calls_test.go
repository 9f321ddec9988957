package member

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"lockstep/internal/model"
)

// A lane's status survives the JSON encoding between nodes.
func TestLaneStatus_TravelsWhole(t *testing.T) {
	t.Parallel()
	want := []model.LaneStatus{{Lane: model.Lane{Link: "dr", Topic: "orders", Partition: 3}, DstTopic: "copy", State: model.StateStopped, Reason: model.ReasonGap,
		Detail: "d", Since: time.Date(2026, 11, 30, 1, 2, 3, 4, time.UTC), Remedy: "r", Term: 1, Opening: 2, Cursor: model.Cursor{Src: 3, Dst: 4, Count: 5, SrcEpoch: 6},
		SrcStart: 7, SrcStable: 8, SrcEnd: 9, Readable: -1, DstEnd: 10, Records: 11, Bytes: 12, LagSeconds: 13.5, Node: "n1", Moved: "lost"}}
	b, err := json.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	var got []model.LaneStatus
	if err := json.Unmarshal(b, &got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-sent +received:\n%s", diff)
	}
}
