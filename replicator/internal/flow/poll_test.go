package flow

import (
	"testing"
	"time"
)

func TestPoll_UntilNext(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		lanes, small, large   int
		backlog               bool
		took, roundTrip, want time.Duration
	}{
		"no records":                    {lanes: 256},
		"few lanes":                     {lanes: 12, small: 1},
		"many lanes":                    {lanes: 256, small: 1, want: 20 * ms},
		"many lanes, a slow poll":       {lanes: 256, small: 1, took: 15 * ms, want: 5 * ms},
		"a record after a quiet period": {lanes: 256, small: 1, took: 70 * ms},
		"some active lanes":             {lanes: 256, small: 30, took: 5 * ms, want: 30 * ms},
		"all lanes active":              {lanes: 256, small: 256, took: 5 * ms, want: 80 * ms},
		"a distant source":              {lanes: 256, small: 256, took: 75 * ms, roundTrip: 70 * ms, want: 10 * ms},
		"a backlog":                     {lanes: 256, small: 256, backlog: true},
		"a heavy lane":                  {lanes: 256, small: 30, large: 100_000, want: 20 * ms},
		"a full response":               {lanes: 256, small: 255, large: 240_000, want: 20 * ms},
	} {
		p := Poll{Lanes: c.lanes, Limit: 500_000, Took: c.took, Backlog: c.backlog}
		p.Add(c.large)
		for range c.small {
			p.Add(1000)
		}
		if got := p.UntilNext(c.took, c.roundTrip); got != c.want {
			t.Errorf("%s: waits %s, want %s", name, got, c.want)
		}
	}
}
