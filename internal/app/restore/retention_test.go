package restore

import (
	"math"
	"testing"
)

func TestExpiresTooEarly_WithinADayOrHalfTheRetention(t *testing.T) {
	t.Parallel()
	const (
		hour = 3_600_000
		day  = 24 * hour
		now  = 20_000 * day
	)
	for name, tc := range map[string]struct {
		timestamp, retention int64
		want                 bool
	}{
		"a day left":            {now - 6*day, 7 * day, false},
		"just under a day left": {now - 6*day - 1, 7 * day, true},
		"half left":             {now - hour, 2 * hour, false},
		"just under half left":  {now - hour - 1, 2 * hour, true},
		"expired":               {now - 8*day, 7 * day, true},
		"in the future":         {now + day, hour, false},
		"no timestamp":          {-1, 7 * day, true},
		"largest retention":     {-1, math.MaxInt64, false},
	} {
		if got := expiresTooEarly(tc.timestamp, tc.retention, now); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}
