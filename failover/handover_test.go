package failover

import (
	"testing"
	"time"

	"lockstep/internal/feature/handover"
	"lockstep/internal/model"
)

func TestLane_Source(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for name, c := range map[string]struct {
		seen Sighting
		want handover.Source
	}{
		"busy":             {Sighting{End: 150, Growth: 5000}, handover.Source{End: 150, Rate: 500, Unseen: time.Minute}},
		"in a transaction": {Sighting{End: 100, Unstable: 40}, handover.Source{End: 140, Unseen: time.Minute}},
		"seen once":        {Sighting{End: 100, NoRate: true}, handover.Source{End: 100, Unseen: time.Minute, Unknown: true}},
		"never seen":       {Sighting{End: -1}, handover.Source{Unseen: time.Minute, Unknown: true}},
		"deleted":          {Sighting{End: 100, Growth: 5000, Reason: model.ReasonSourceDeleted}, handover.Source{End: 100}},
	} {
		var l Lane
		c.seen.Topic, c.seen.At = "t", now.Add(-time.Minute)
		l.see(c.seen)
		if got := l.source(now); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

// One broker of the source is cut off. The others respond, and the lane has not failed yet.
func TestSighting_KeepsItsRateWhileItsEndIsOld(t *testing.T) {
	t.Parallel()
	told := time.Now().UTC().Truncate(time.Second)
	seen := Sighting{Topic: "t", End: 100, Growth: 6000, At: told}
	for n := range 30 {
		status := model.LaneStatus{Lane: model.Lane{Topic: "t"}, State: model.StateCopying, Readable: 100, SrcEnd: 100, Told: told}
		seen = sightingOf(&status, seen, true, told.Add(time.Duration(2+n)*time.Second))
		seen.At = seen.Told
	}
	if seen.Growth != 6000 || !seen.At.Equal(told) {
		t.Errorf("got a growth of %d at %s, want 6000 at %s", seen.Growth, seen.At, told)
	}
}

func TestSighting_KeepsItsRateWhileTheSourceIsDown(t *testing.T) {
	t.Parallel()
	now, seen := time.Now(), Sighting{}
	for i, c := range []struct {
		after     time.Duration
		end       int64
		reachable bool
		want      int64
	}{
		{0, 5000, true, 0}, {2 * time.Second, 6200, true, 6000}, {15 * time.Second, 6200, true, 4500},
		{time.Minute, 6200, false, 4500}, {time.Hour, -1, false, 4500},
	} {
		now = now.Add(c.after)
		seen = sightingOf(&model.LaneStatus{Lane: model.Lane{Topic: "t"}, State: model.StateCopying, Readable: c.end, SrcEnd: c.end}, seen, c.reachable, now)
		seen.At = now
		if seen.Growth != c.want || seen.NoRate != (i == 0) {
			t.Errorf("report %d has a growth of %d (unmeasured: %t), want %d", i, seen.Growth, seen.NoRate, c.want)
		}
	}
}
