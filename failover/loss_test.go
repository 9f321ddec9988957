package failover

import (
	"testing"

	"lockstep/internal/model"
)

//lockstep:race
func TestAftermath_OfATopicDeletedBeforeItsFirstCopy(t *testing.T) {
	for end, want := range map[int64]uncertainty{-1: tailExpired, 0: certain, 3: tailExpired} {
		l := Lane{Lane: model.Lane{Topic: "orders"}, Readable: -1, Extra: true, Seen: Sighting{Reason: model.ReasonSourceDeleted}}
		var a Aftermath
		a.addLanes([]Lane{l}, model.FailoverRun{}, map[model.Lane]Frozen{l.Lane: {Readable: end}}, nil)
		if got := a.uncertain["orders"]; got != want {
			t.Errorf("last known end offset %d: uncertainty %d, want %d", end, got, want)
		}
	}
}
