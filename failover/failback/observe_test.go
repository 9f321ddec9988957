package failback

import (
	"errors"
	"testing"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// failedOverLane returns orders/0 after a failover, with change applied unless it is nil. Source offsets 100 to 119 were copied to
// 0 to 19, the seal is at 20, and applications have written up to 29. The tail is 120 to 124.
func failedOverLane(t *testing.T, change func(*lane)) *lane {
	t.Helper()
	m := offsetsync.NewMap(100, 0)
	if err := errors.Join(m.Append(model.Span{Src: 100, N: 20}), m.SetEnd(120, 21)); err != nil {
		t.Fatal(err)
	}
	l := &lane{Lane: model.Lane{Link: "dr", Topic: "orders"}, hasState: true, onOldSource: true, onNewSource: true,
		oldPart: kafka.Part{Topic: "orders", ID: model.TopicID{1}}, newPart: kafka.Part{Topic: "primary.orders", ID: model.TopicID{2}},
		state:    offsetsync.LaneState{Map: m, Cursor: model.Cursor{Src: 120, Dst: 21}},
		oldStart: 100, newEnd: 30, divergence: divergence{From: 120, End: 125, Next: 21}}
	l.state.Opening.Term.Owner = "failover/run"
	if change != nil {
		change(l)
	}
	return l
}

//lockstep:race
func TestLane_DivergesAfterTheLastCommonRecord(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		common, newEnd, next, tail int64
		lost, truncated            bool
	}{
		"both logs are intact":           {common: 120, newEnd: 30, next: 21, tail: 5},
		"the old source lost one record": {common: 119, newEnd: 30, next: 19, tail: 6, lost: true},
		"the old source lost all":        {common: 100, newEnd: 30, next: 0, tail: 25, lost: true},
		"the new source lost the seal":   {common: 120, newEnd: 20, next: 20, tail: 5},
		"the new source lost one record": {common: 119, newEnd: 19, next: 19, tail: 6, lost: true, truncated: true},
	} {
		l := failedOverLane(t, func(l *lane) { l.newEnd = c.newEnd })
		l.divergeAt(c.common)
		if l.Next != c.next || l.tailOffsets() != c.tail || l.Lost != c.lost || l.truncated() != c.truncated {
			t.Errorf("%s: got %+v, truncated %v; want %+v", name, l.divergence, l.truncated(), c)
		}
	}
}
