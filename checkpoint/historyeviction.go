package checkpoint

import (
	"time"

	"lockstep/internal/base/xslices"
)

// momentToEvict returns which of the moments, oldest first, is missed least at a time: one that is older than history goes back,
// or else the one whose neighbours are nearest to each other, measured as the ratio of their ages. So distances grow with
// the age, and the whole week is covered. The oldest and the newest stay. Marked ones go when they are more than half.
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

// densest returns the inner moment, of the marked or of the others, whose neighbours' ages differ least; 0 for none.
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
