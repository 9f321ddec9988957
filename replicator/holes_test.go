package replicator

import (
	"testing"
	"time"

	"lockstep/internal/model"
)

//lockstep:race
func TestMarkersWanted_AheadOnlyForABacklog(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		holes, each, unfetched int64
		waited                 time.Duration
		want                   int64
	}{
		"not behind for long": {5000, 1, 9000, 50 * time.Second, 1},
		"behind":              {5000, 1, 9000, time.Hour, 1000},
		"few holes":           {20, 1, 9000, time.Hour, 1},
		"large holes":         {50, 300, 9000, time.Hour, 900},
		"huge holes":          {50, 3000, 9000, time.Hour, 3000},
		"near the end":        {600, 1, 0, time.Hour, 100},
		"at the end":          {500, 1, 0, time.Hour, 1},
	} {
		l, began := &lane{holes: holeState{fills: true}}, time.Now()
		for i := range c.holes {
			l.send.queue = append(l.send.queue, &outgoing{count: i, n: 1, srcTo: (i + 1) * (c.each + 1)})
		}
		l.source.stable = c.holes*(c.each+1) + c.unfetched
		l.source.points = lagPoints{began: began, points: []lagPoint{{end: l.source.stable}}}
		if got := l.holes.wantedLocked(l.send.queue, l.landing.cursor, &l.source, began.Add(c.waited)); got != c.want {
			t.Errorf("%s: %d markers, want %d", name, got, c.want)
		}
	}
}

func TestMarkerBudget_GrowsWithRecordsAndTime(t *testing.T) {
	t.Parallel()
	now := time.Now()
	s := holeState{spent: model.MaxMarkers, earnedAt: now}
	s.landedLocked(100)
	for _, c := range []struct {
		after time.Duration
		want  int64
	}{{0, 200}, {time.Hour, 833_533}, {48 * time.Hour, model.MaxMarkers}} {
		if got := s.affordableLocked(now.Add(c.after)); got != c.want {
			t.Errorf("after %s: %d markers, want %d", c.after, got, c.want)
		}
	}
}
