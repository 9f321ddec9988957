package service

import (
	"testing"
	"time"
)

func TestSchedule_Due(t *testing.T) {
	t.Parallel()
	now := time.Now()
	ago := func(d time.Duration) time.Time { return now.Add(-d) }
	const week = 7 * 24 * time.Hour
	for name, c := range map[string]struct {
		every       time.Duration
		last, tried time.Time
		want        bool
	}{
		"switched off":                     {0, time.Time{}, ago(week), false},
		"the first, right after a start":   {week, time.Time{}, ago(time.Minute), false},
		"the first":                        {week, time.Time{}, ago(drillAgain), true},
		"somebody made one":                {week, ago(time.Hour), ago(week), false},
		"the last one is years ahead":      {week, ago(-200 * week), ago(week), true},
		"a week later":                     {week, ago(week), ago(week), true},
		"right after one without a report": {week, ago(week), ago(time.Minute), false},
	} {
		s := schedule{retry: drillAgain, every: func() time.Duration { return c.every }, last: func() time.Time { return c.last }}
		if got := s.due(c.tried, now); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
