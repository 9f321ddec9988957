package failover

import (
	"testing"

	"lockstep/internal/model"
)

func TestDifferingTopics_ByLane(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change             func(*Lane)
		planned, unplanned bool
	}{
		"complete":      {func(l *Lane) { l.Readable = 90 }, false, false},
		"behind":        {func(*Lane) {}, false, true},
		"shifted":       {func(l *Lane) { l.State.Cursor.Src = 100 }, true, true},
		"not started":   {func(l *Lane) { l.State.Cursor = model.Cursor{} }, true, true},
		"moved earlier": {func(l *Lane) { l.Moved = true }, false, false},
	} {
		p := Picture{Lanes: []Lane{lane("orders", 0, c.change), lane("orders", 1, func(l *Lane) { l.Readable = 90 })}}
		for planned, want := range map[bool]bool{true: c.planned, false: c.unplanned} {
			if got := differingTopics(&p, model.FailoverOptions{Planned: planned})["orders"]; got != want {
				t.Errorf("%s, planned %t: got %t", name, planned, got)
			}
		}
	}
}

func TestDifferingTopics_PreservedOffsets(t *testing.T) {
	t.Parallel()
	for _, state := range []model.OffsetsState{model.OffsetsEqual, model.OffsetsEqualFrom, model.OffsetsShifted, model.OffsetsPending} {
		p := Picture{Lanes: []Lane{lane("orders", 0, func(l *Lane) { l.State.Cursor.Src++ })}} // after a transaction marker
		p.offsets.compared = &model.Offsets{Topics: []model.TopicOffsets{{Topic: "orders", State: state}}}
		equal, unplanned := state == model.OffsetsEqual, model.FailoverOptions{}
		if got := differingTopics(&p, model.FailoverOptions{Planned: true})["orders"]; got == equal {
			t.Errorf("%s differs: %t", state, got)
		}
		if got := (externalSinks{}).reservedTopics(&p, unplanned)["orders"]; got != equal {
			t.Errorf("%s is reserved: %t", state, got)
		}
		if (externalSinks{noMarkers: true}).reservedTopics(&p, unplanned)["orders"] {
			t.Errorf("%s is reserved without markers", state)
		}
		p.offsets.restore = true
		if (externalSinks{}).reservedTopics(&p, unplanned)["orders"] {
			t.Errorf("%s is reserved in a restore", state)
		}
	}
}
