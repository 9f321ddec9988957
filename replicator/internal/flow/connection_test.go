package flow

import (
	"slices"
	"testing"
	"time"
)

func TestPlanSpread(t *testing.T) {
	t.Parallel()
	lanes := func(n int, backlog int64) []int64 { return slices.Repeat([]int64{backlog}, n) }
	const busy, some, none = 1 << 30, 3 << 10, 0
	for name, c := range map[string]struct {
		from    []int64
		others  [][]int64
		canOpen int
		want    []int // lanes that go to each connection
	}{
		"busy lanes are split evenly":           {from: lanes(16, busy), canOpen: 3, want: []int{4, 4, 4}},
		"no more connections than lanes":        {from: lanes(2, busy), canOpen: 3, want: []int{1}},
		"a lane that is alone stays":            {from: lanes(1, busy), canOpen: 3},
		"a busy lane leaves the quiet ones":     {from: slices.Concat(lanes(500, some), lanes(1, busy)), canOpen: 3, want: []int{1}},
		"quiet lanes that fill a connection":    {from: slices.Concat(lanes(7, some), lanes(20, none)), canOpen: 1, want: []int{4}},
		"at the cap the least loaded take them": {from: lanes(6, busy), others: [][]int64{lanes(5, busy), lanes(2, busy)}, want: []int{0, 2}},
		"an even load stays":                    {from: lanes(3, busy), others: [][]int64{lanes(2, busy)}},
		"nowhere to go":                         {from: lanes(3, busy)},
	} {
		var got []int
		for _, mv := range PlanSpread(c.from, c.others, func(backlog int64) int64 { return backlog }, c.canOpen) {
			for len(got) <= mv.To {
				got = append(got, 0)
			}
			got[mv.To]++
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: connections get %v lanes, want %v", name, got, c.want)
		}
	}
}

func TestCanOpen_NotBeyondTheCapNorOnANarrowLine(t *testing.T) {
	t.Parallel()
	var p Path
	now := time.Unix(1000, 0)
	for _, c := range []struct {
		extra int
		rate  int64
		want  int
	}{{0, 2e6, 3}, {MaxExtra - 1, 2e6, 1}, {MaxExtra, 2e6, 0}, {0, 500e3, 1}, {0, 300e3, 0}} {
		if got := p.CanOpen(c.extra, c.rate, now, false); got != c.want {
			t.Errorf("with %d extra connections at %d bytes a second, %d more may be opened, want %d", c.extra, c.rate, got, c.want)
		}
	}
	if p.Refused.Set(now); p.CanOpen(0, 2e6, now, false) != 0 {
		t.Error("connections may be opened right after one was refused")
	}
}
