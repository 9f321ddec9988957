package checkpoint

import (
	"time"

	"lockstep/internal/base/xslices"
)

// momentToEvict returns the index of the least useful moment in ms, which is sorted oldest first. That is the oldest if it is
// beyond historyRetention. Otherwise the oldest and newest stay, and it is the one whose neighbours have the smallest ratio of
// ages, so that the spacing grows with age and the whole week is covered. Unusual moments go first only if there are more than
// keepUnusual.
func momentToEvict(ms []moment, now time.Time) int {
	if now.Sub(ms[0].at) > historyRetention {
		return 0
	}
	unusualCount := xslices.Count(ms, func(m moment) bool { return m.unusual })
	inner := len(ms) - 2
	if i := densest(ms, now, unusualCount > keepUnusual); i > 0 {
		return i
	}
	if i := densest(ms, now, unusualCount <= keepUnusual); i > 0 {
		return i
	}
	return min(1, max(inner, 0))
}

// densest returns the index of the moment whose neighbours have the smallest ratio of ages, among the unusual or among the
// ordinary ones. It returns 0 if there is none between the first and the last.
func densest(ms []moment, now time.Time, wantUnusual bool) int {
	age := func(i int) float64 { return max(0, now.Sub(ms[i].at).Seconds()) + momentInterval.Seconds() }
	best, least := 0, 0.0
	for i := 1; i < len(ms)-1; i++ {
		if ms[i].unusual != wantUnusual {
			continue
		}
		if ratio := age(i-1) / age(i+1); best == 0 || ratio < least {
			best, least = i, ratio
		}
	}
	return best
}
