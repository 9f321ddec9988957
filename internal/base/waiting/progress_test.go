package waiting

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"lockstep/internal/base/pause"
)

func TestTracker_ReportsProgressInsteadOfWaits(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		requests int
		each     time.Duration
		cause    Cause
		advance  func(context.Context)
		want     []string
	}{
		"short requests":       {30, 310 * time.Millisecond, nil, func(context.Context) {}, []string{"working "}},
		"slow fetches":         {2, 4100 * time.Millisecond, nil, func(ctx context.Context) { Advanced(ctx, "half") }, []string{"working half"}},
		"a live progress line": {2, 4100 * time.Millisecond, nil, func(ctx context.Context) { Advanced(ctx, "") }, nil},
		"a broker is down":     {2, 4100 * time.Millisecond, brokerDown, func(ctx context.Context) { Advanced(ctx, "") }, []string{"cluster b: broker 2 is down"}},
		"progress stops":       {1, 20 * time.Second, nil, func(ctx context.Context) { Advanced(ctx, "") }, []string{"cluster b"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var got []string
			ctx, stop := Track(t.Context(), Options{
				Report:  func(what string, _ time.Duration) { got = append(got, what) },
				Working: func(line string, _ time.Duration) { got = append(got, "working "+line) },
			})
			for range c.requests {
				c.advance(ctx)
				w := Begin(ctx, "cluster b", c.cause)
				pause.For(ctx, c.each)
				w.End(ctx)
			}
			stop()
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("%s: %s", name, diff)
			}
		})
	}
}
