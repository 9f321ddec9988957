package flow

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestRateLimit_LimitChangesWhileItIsFelt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := NewRateLimit()
		began := time.Now()
		took := func() time.Duration {
			defer func() { began = time.Now() }()
			return time.Since(began)
		}
		r.Set(0, false)
		r.Wait(t.Context(), 1<<30)
		if d := took(); d != 0 {
			t.Errorf("without a limit a GiB took %s", d)
		}
		r.Set(100, false)
		r.Wait(t.Context(), 1000)
		if d := took(); d < 8*time.Second || d > 10*time.Second {
			t.Errorf("1000 bytes took %s at 100 a second, with a second's worth at once", d)
		}
		done := make(chan struct{})
		go func() {
			defer close(done)
			r.Wait(t.Context(), 1000)
		}()
		synctest.Wait()
		r.Set(10, false) // what was asked for with the larger burst is more than this one allows
		synctest.Wait()
		r.Set(0, false)
		<-done
		if d := took(); d > 2*time.Second {
			t.Errorf("the limit was lifted, and the rest took %s", d)
		}
	})
}

func TestRateLimit_NodesShareTheLimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for shared, want := range map[bool]time.Duration{true: 30 * time.Second, false: 10 * time.Second} {
			r := NewRateLimit()
			r.Set(3000, shared)
			r.Share(4, 12)
			began := time.Now()
			r.Wait(t.Context(), 30_000)
			if d := time.Since(began); d < want*95/100 || d > want*105/100 {
				t.Errorf("with a third of the lanes and shared %t, ten seconds' bytes took %s, want %s", shared, d, want)
			}
		}
	})
}

func TestRateLimit_LimitEndsWithItsContext(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := NewRateLimit()
		r.Set(1, false)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		began := time.Now()
		r.Wait(ctx, 1<<30)
		if d := time.Since(began); d > time.Minute {
			t.Errorf("it went on for %s", d)
		}
	})
}
