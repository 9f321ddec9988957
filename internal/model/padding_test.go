package model

import "testing"

func TestPaddingOf_ChangesOnlyWhenALaneAdvances(t *testing.T) {
	t.Parallel()
	pads := func(partition int32, detail string) LaneStatus {
		return LaneStatus{Lane: Lane{Topic: "orders", Partition: partition}, Reason: ReasonPadding, Detail: detail}
	}
	if got := PaddingOf([]LaneStatus{{Detail: "no leader"}}); got != (PaddingProgress{}) {
		t.Errorf("no lane pads, and the progress is %+v", got)
	}
	was := PaddingOf([]LaneStatus{pads(0, "at 5"), pads(1, "at 7")})
	if want := "orders/0: at 5 (1 of 2 lanes that pad)"; was.Text != want {
		t.Errorf("the text is %q, want %q", was.Text, want)
	}
	if PaddingOf([]LaneStatus{pads(1, "at 7"), pads(0, "at 5")}) != was {
		t.Error("another order counts as progress")
	}
	if PaddingOf([]LaneStatus{pads(0, "at 5"), pads(1, "at 8")}) == was {
		t.Error("the progress of the second lane does not count")
	}
}
