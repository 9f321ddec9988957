package flow

import (
	"testing"
	"time"
)

type fixedBudget int64

func (b fixedBudget) Limit() int64 { return int64(b) }

func TestLoad_SizesGrowWithTheRoundTripInsideTheBudget(t *testing.T) {
	t.Parallel()
	l := Load{Budget: fixedBudget(128 << 20)}
	l.Busy.Store(1)
	if l.FetchSize() != LaneFetch {
		t.Errorf("near, a fetch asks for %d bytes", l.FetchSize())
	}
	l.Source.SetRoundTrip(farAway)
	if l.FetchSize() < 8<<20 || l.ShortOfMemory() {
		t.Errorf("far, a fetch asks for %d bytes; short of memory: %v", l.FetchSize(), l.ShortOfMemory())
	}
	l.Target.SetRoundTrip(time.Second)
	for _, limit := range []int64{128 << 20, 8 << 20} {
		l.Budget = fixedBudget(limit)
		if l.Room() > limit || l.LaneShare() > limit || !l.ShortOfMemory() {
			t.Errorf("with a budget of %d the link may hold %d and a lane %d; short of memory: %v", limit, l.Room(), l.LaneShare(), l.ShortOfMemory())
		}
	}
}
