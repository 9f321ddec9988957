package failover

import (
	"testing"
	"time"

	"lockstep/internal/model"
)

func TestSighting_Waited(t *testing.T) {
	t.Parallel()
	ago := func(seconds int) time.Time { return t0.Add(-time.Duration(seconds) * time.Second) }
	running := Sighting{End: 100, Lag: 15, At: ago(1)}
	restarted := Sighting{End: 100, Lag: 15, At: ago(1), AtLeast: true, ArrivedAfter: ago(90)}
	stopped := Sighting{End: 90, At: ago(90)}
	for name, c := range map[string]struct {
		seen      Sighting
		timestamp time.Time
		want      float64
	}{
		"a node saw old records arrive":       {running, ago(86400), 16},
		"arrived before a restart":            {restarted, ago(77), 77},
		"old records before a restart":        {restarted, ago(86400), 90},
		"no timestamp before a restart":       {restarted, time.Time{}, 90},
		"a wrong timestamp before a restart":  {restarted, ago(-3600), 90},
		"a clock that is a little ahead":      {restarted, ago(14), 16},
		"older than the lane":                 {Sighting{End: 100, Lag: 15, At: ago(1), AtLeast: true}, ago(86400), -1},
		"no node runs":                        {stopped, ago(77), 77},
		"old records while no node runs":      {stopped, ago(86400), 90},
		"a wrong timestamp, and no node runs": {stopped, ago(-3600), 90},
		"the source never reported its end":   {Sighting{End: -1, At: ago(1)}, ago(77), 77},
		"never seen":                          {Sighting{}, ago(77), 77},
		"never seen, and no timestamp":        {Sighting{}, time.Time{}, -1},
	} {
		if got := c.seen.waited(90, t0, func() time.Time { return c.timestamp }); got != c.want {
			t.Errorf("%s: %v seconds, want %v", name, got, c.want)
		}
	}
}

// The lag counts from the same time after a second restart, and after the source has failed.
//
//lockstep:race
func TestSightings_LagOutlastsRestarts(t *testing.T) {
	t.Parallel()
	l := &topic{}
	r := l.reader()
	s := NewSightings(r, l)
	for _, step := range []struct {
		at, readable int64
		lag          float64
		atLeast      bool
		want         float64
	}{
		{at: 0, readable: 90, lag: 2, want: 2},
		{at: 3600, readable: -1, want: 2},
		{at: 3601, readable: 100, lag: 1, atLeast: true, want: 3603},
		{at: 7200, readable: -1, want: 3603},
		{at: 7201, readable: 110, lag: 1, atLeast: true, want: 7203},
		{at: 7210, readable: 120, lag: 3, want: 3},
	} {
		x := status("orders", 0, step.readable)
		x.LagSeconds, x.LagAtLeast = step.lag, step.atLeast
		if err := s.Note(t.Context(), "n1", []model.LaneStatus{x}, true, t0.Add(time.Duration(step.at)*time.Second)); err != nil {
			t.Fatal(err)
		}
		if err := r.Barrier(t.Context()); err != nil {
			t.Fatal(err)
		}
		if seen := s.All("dr")[x.Lane]; seen.lagAt(seen.At) != step.want {
			t.Errorf("after %d s: %v seconds, want %v", step.at, seen.lagAt(seen.At), step.want)
		}
	}
}

//lockstep:race
func TestRisks_LowerBoundIsNotTheLag(t *testing.T) {
	t.Parallel()
	r := risks(picture(lane("orders", 0), lane("orders", 1, func(l *Lane) {
		l.Lag, l.Seen = -1, Sighting{End: 100, Lag: 15, At: t0.Add(-time.Second), AtLeast: true}
	})))[0]
	if r.Seconds != nil || r.SecondsAtLeast == nil || *r.SecondsAtLeast != 16 {
		t.Errorf("seconds %v, at least %v; want only a bound of 16", r.Seconds, r.SecondsAtLeast)
	}
}
