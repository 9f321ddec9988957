package failover

import (
	"slices"
	"testing"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

//lockstep:race
func TestReservations_ByWhatIsKnownOfTheSource(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		options      model.FailoverOptions
		seen         Sighting
		listed, want int64
	}{
		"idle":                 {seen: Sighting{End: 100}, want: 1100},
		"busy and behind":      {seen: Sighting{End: 150, Growth: 5000}, want: 5150},
		"in a transaction":     {seen: Sighting{End: 100, Unstable: 40}, want: 1140},
		"too busy":             {seen: Sighting{End: 100, Growth: 900_000}, want: 100_099},
		"reachable":            {seen: Sighting{End: 100, Growth: 50}, listed: 120, want: 170},
		"reachable and copied": {seen: Sighting{End: 100, Growth: 50}, listed: 100, want: 100},
		"planned":              {options: model.FailoverOptions{Planned: true}, seen: Sighting{End: 100, Growth: 50}, want: 100},
		"none":                 {options: model.FailoverOptions{Reserve: new(int64(0))}, seen: Sighting{End: 150}, want: 100},
		"chosen":               {options: model.FailoverOptions{Reserve: new(int64(500_000))}, seen: Sighting{End: 150}, want: 500_150},
	} {
		state := offsetsync.LaneState{Opening: offsetsync.Opening{Fills: true}, Cursor: model.Cursor{Src: 100, Dst: 99}}
		j := job{opts: c.options, observed: Picture{Lanes: []Lane{{Found: true, State: state, Seen: c.seen, Readable: c.seen.End}}}}
		ends := map[kafka.Part]kafka.Offset{}
		if c.listed > 0 {
			ends[kafka.Part{}] = kafka.Offset{Offset: c.listed}
		}
		j.reserve = &reservePlan{lanes: j.reservations(ends)}
		if got := j.reserve.lanes; len(got) != 1 || got[0].To != c.want {
			t.Errorf("%s: got %#v, want it to end at %d", name, got, c.want)
		}
		if warns := len(j.reserveFindings()) > 0; warns != (name == "too busy") {
			t.Errorf("%s: a warning: %t", name, warns)
		}
	}
}

func TestLimitReserve_OneBacklogLeavesTheOthersTheirs(t *testing.T) {
	t.Parallel()
	all := []reservation{{known: 900_000, Wanted: 901_000}, {Wanted: 1000}, {Wanted: 80_000}, {leader: 2, Wanted: 80_000}}
	limitReserve(all, true)
	if got, want := xslices.Map(all, func(r reservation) int64 { return r.To }), []int64{74_500, 1000, 24_500, 80_000}; !slices.Equal(got, want) {
		t.Errorf("the reserves end at %v, want %v", got, want)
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
		if seen.Growth != c.want {
			t.Errorf("report %d has a growth of %d, want %d", i, seen.Growth, c.want)
		}
	}
}
