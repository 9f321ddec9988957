package login

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

var errDown = errors.New("down")

// issuer hands out ascending numbers that last an hour.
type issuer struct {
	*renewer[int64]
	calls      atomic.Int64
	down, hung atomic.Bool
}

func newIssuer(t *testing.T) *issuer {
	s := &issuer{}
	s.renewer = &renewer[int64]{log: slog.New(slog.DiscardHandler), fetch: func(ctx context.Context) (lease[int64], error) {
		n := s.calls.Add(1)
		if s.hung.Load() {
			<-ctx.Done()
		}
		if s.down.Load() || ctx.Err() != nil {
			return lease[int64]{}, errDown
		}
		return expiring(n, time.Now().Add(time.Hour)), nil
	}}
	t.Cleanup(s.close)
	return s
}

// pass lets time pass in the test's bubble.
func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func (s *issuer) gives(t *testing.T, want int64, wantErr error) {
	t.Helper()
	if got, err := s.get(t.Context()); got != want || !errors.Is(err, wantErr) {
		t.Errorf("get = %d, %v; want %d, %v", got, err, want, wantErr)
	}
}

//lockstep:race
func TestRenewer_ConnectionsShareOneFetch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newIssuer(t)
		var wg sync.WaitGroup
		for range 100 {
			wg.Go(func() { s.gives(t, 1, nil) })
		}
		wg.Wait()
		pass(39 * time.Minute)
		s.gives(t, 1, nil)
		pass(2 * time.Minute)
		if s.last() != 2 {
			t.Error("not renewed without a login")
		}
		s.rejected()
		s.gives(t, 3, nil)
		pass(maxPause - time.Second)
		s.rejected()
		s.gives(t, 3, nil)
		s.close()
		if pass(24 * time.Hour); s.calls.Load() != 3 {
			t.Errorf("%d fetches, want none after close", s.calls.Load())
		}
	})
}

func TestRenewer_OutageDoesNotBreakValidCredentials(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newIssuer(t)
		s.gives(t, 1, nil)
		s.down.Store(true)
		for range (time.Hour-minSession)/time.Second - 1 {
			pass(time.Second)
			s.gives(t, 1, nil)
		}
		pass(time.Second)
		s.gives(t, 0, errDown)
		if n := s.calls.Load(); n < 10 || n > 50 {
			t.Errorf("%d fetches in an outage of 20 minutes", n)
		}
		pass(time.Minute)
		before := s.calls.Load()
		for range 100 {
			s.gives(t, 0, errDown)
		}
		s.down.Store(false)
		pass(minPause)
		s.gives(t, before+2, nil)
	})
}

//lockstep:race
func TestRenewer_ServerThatHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newIssuer(t)
		takes := func(limit time.Duration, want int64, wantErr error) {
			t.Helper()
			start := time.Now()
			if s.gives(t, want, wantErr); time.Since(start) != limit {
				t.Errorf("get took %s, want %s", time.Since(start), limit)
			}
		}
		takes(0, 1, nil)
		s.hung.Store(true)
		pass(40 * time.Minute)
		takes(renewalWait, 1, nil)
		takes(0, 1, nil)
		pass(time.Hour)
		takes(fetchTimeout, 0, errDown)
	})
}
