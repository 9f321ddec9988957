package orders

import (
	"testing"

	"lockstep/internal/model"
	"lockstep/replicator/internal/logread"
)

func TestShifts_NotWhereMarkersReach(t *testing.T) {
	t.Parallel()
	for to, want := range map[int64]bool{10: true, 11: false, 111: false, 112: true} {
		if got := Shifts(model.Order{Kind: model.OrderSkip, To: to}, Snapshot{Dst: logread.Bounds{End: 10}}, 100); got != want {
			t.Errorf("skip to %d: got %v", to, got)
		}
	}
}

func TestShifts_ByCommand(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		order            model.Order
		srcStart, dstEnd int64
		want             bool
	}{
		"skip of one record":       {model.Order{Kind: model.OrderSkip, To: 11}, 0, 10, false},
		"skip of two records":      {model.Order{Kind: model.OrderSkip, To: 12}, 0, 10, true},
		"recreated source":         {model.Order{Kind: model.OrderAccept}, 0, 10, true},
		"rebuild in place":         {model.Order{Kind: model.OrderRebuild}, 10, 10, true},
		"rebuild that can pad":     {model.Order{Kind: model.OrderRebuild}, 50, 10, false},
		"rebuild into a new topic": {model.Order{Kind: model.OrderRebuild}, 0, 0, false},
		"retry":                    {model.Order{Kind: model.OrderRetry}, 0, 10, false},
	} {
		if got := Shifts(c.order, Snapshot{Src: logread.Bounds{Start: c.srcStart}, Dst: logread.Bounds{End: c.dstEnd}}, 0); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
