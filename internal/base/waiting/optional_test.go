package waiting

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

// exhaust does optional work that never finishes, and returns how long it took.
func exhaust(ctx context.Context, limit time.Duration) time.Duration {
	began := time.Now()
	ctx, done := Optional(ctx, limit)
	defer done()
	<-ctx.Done()
	return time.Since(began)
}

//lockstep:race
func TestOptional_Shares(t *testing.T) {
	t.Parallel()
	const s = time.Second
	for name, c := range map[string]struct {
		timeout, needed time.Duration // needed work comes first
		limits, want    []time.Duration
	}{
		"enough time":             {time.Hour, 0, []time.Duration{30 * s, 15 * s}, []time.Duration{30 * s, 15 * s}},
		"half for all":            {32 * s, 0, []time.Duration{15 * s, 15 * s, 15 * s, 15 * s}, []time.Duration{8 * s, 4 * s, 2 * s, s}},
		"unused time is left":     {32 * s, 0, []time.Duration{2 * s, 15 * s}, []time.Duration{2 * s, 7 * s}},
		"close to the deadline":   {32 * s, 28 * s, []time.Duration{15 * s}, []time.Duration{s}},
		"the caller has given up": {32 * s, 33 * s, []time.Duration{15 * s}, []time.Duration{15 * s}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
				defer cancel()
				ctx = context.WithoutCancel(ShareTime(ctx))
				<-time.After(c.needed)
				var got []time.Duration
				for _, limit := range c.limits {
					got = append(got, exhaust(ctx, limit))
				}
				if diff := cmp.Diff(c.want, got); diff != "" {
					t.Error(diff)
				}
			})
		})
	}
}

func TestAtMost_LeavesTimeToFinish(t *testing.T) {
	t.Parallel()
	const s = time.Second
	for timeout, want := range map[time.Duration]time.Duration{time.Hour: 50 * s, 60 * s: 50 * s, 30 * s: 20 * s, 10 * s: 5 * s, -s: 50 * s} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			if got := AtMost(ShareTime(ctx), 50*s); got != want {
				t.Errorf("with a timeout of %s, a wait gets %s, want %s", timeout, got, want)
			}
		})
	}
}

func TestOptional_OverlappingWorkCountsOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 32*time.Second)
		defer cancel()
		ctx = ShareTime(ctx)
		_, done := Optional(ctx, time.Minute)
		exhaust(ctx, time.Minute)
		done()
		if got := exhaust(ShareTime(ctx), time.Minute); got != 4*time.Second {
			t.Errorf("the next piece got %s, want 4s", got)
		}
	})
}

func TestOptional_SuspendsTheLimitOfWaits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := Track(t.Context(), Options{Limit: time.Second})
		defer stop()
		defer Begin(ctx, "a broker", nil).End(ctx)
		if took := exhaust(ctx, 3100*time.Millisecond); ctx.Err() != nil {
			t.Errorf("the command ended after %s: %v", took, context.Cause(ctx))
		}
		<-ctx.Done()
		if _, ok := errors.AsType[*LimitError](context.Cause(ctx)); !ok {
			t.Errorf("a wait that outlasts the optional work ended with %v", context.Cause(ctx))
		}
	})
}
