package archive

import (
	"testing"
	"time"
)

func TestRates_AreThePeakOfTheLastCommits(t *testing.T) {
	t.Parallel()
	const id RunID = 1
	began := time.Unix(1000, 0)
	for name, c := range map[string]struct {
		ends     []int64 // in commits that are ten seconds apart
		change   func([]*commit)
		want     float64
		measured bool
	}{
		"steady":                   {ends: []int64{5000, 6000, 7000}, want: 100, measured: true},
		"just started":             {ends: []int64{5000, 5000, 5000, 8000}, want: 300, measured: true},
		"just stopped":             {ends: []int64{5000, 9000, 9000}, want: 200, measured: true},
		"idle":                     {ends: []int64{5000, 5000}, measured: true},
		"one commit":               {ends: []int64{5000}},
		"the writer has caught up": {ends: []int64{10, 5000, 5010}, change: func(cs []*commit) { cs[0].Behind = map[RunID]string{id: "slow"} }, want: 1, measured: true},
		"the writer is behind":     {ends: []int64{10, 20}, change: func(cs []*commit) { cs[1].Behind = map[RunID]string{id: "slow"} }},
		"behind a transaction":     {ends: []int64{50, 50}, change: func(cs []*commit) { cs[1].Open = map[RunID]OpenTransaction{id: {To: 550}} }, want: 50, measured: true},
	} {
		var commits []*commit
		var next int64
		for i, end := range c.ends {
			commits = append(commits, &commit{Head: Head{Time: began.Add(time.Duration(i) * 10 * time.Second)}, Extents: []extent{{Run: id, From: next, Offsets: end - next}}})
			next = end
		}
		if c.change != nil {
			c.change(commits)
		}
		s := State{Head: commits[len(commits)-1].Head, Runs: map[RunID]*Run{id: {Next: next, Began: began}}}
		if got, measured := s.rates(commits)[id]; got != c.want || measured != c.measured {
			t.Errorf("%s: got %v (measured: %t), want %v (%t)", name, got, measured, c.want, c.measured)
		}
	}
}
