package member

import (
	"testing"
	"time"
)

//lockstep:race
func TestLaneCache_OmitsStaleTotals(t *testing.T) {
	t.Parallel()
	at := time.Unix(1000, 0)
	cache := &laneCache{polled: map[string]map[string]polledLanes{"dr": {"n2": {at: at}}}}
	for age, want := range map[time.Duration]bool{0: true, 5*time.Second - 1: true, 5 * time.Second: false} {
		if _, got := cache.copied("dr", at.Add(age))["n2"]; got != want {
			t.Errorf("a response of age %v is shown: %t, want %t", age, got, want)
		}
	}
}
