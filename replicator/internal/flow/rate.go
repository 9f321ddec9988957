package flow

import (
	"context"
	"math"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// burstsPerSecond divides one second's bytes into bursts. One burst bounds both the limiter's bucket and the fetch responses
// that are requested at one time. Responses are counted only when they arrive, so a link can briefly exceed its limit by both.
const burstsPerSecond = 4

// RateLimit bounds the bytes per second that a link fetches.
type RateLimit struct {
	limiter *rate.Limiter
	Waited  Moment // when the limit last delayed a fetcher

	mu                 sync.Mutex // guards the fields below, and changes of limiter
	perSecond          int64
	shared             bool
	ownLanes, allLanes int
}

// NewRateLimit returns a limit that allows everything.
func NewRateLimit() *RateLimit { return &RateLimit{limiter: rate.NewLimiter(rate.Inf, 0)} }

// Set changes the limit; 0 means unlimited. A shared limit applies to all processes together.
func (r *RateLimit) Set(bytesPerSecond int64, shared bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.perSecond, r.shared = bytesPerSecond, shared
	r.applyLocked()
}

// Share records how many lanes this process runs (own) and the link has (all). The process gets that fraction of a shared limit.
func (r *RateLimit) Share(own, all int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ownLanes, r.allLanes = own, all
	r.applyLocked()
}

func (r *RateLimit) applyLocked() {
	limit := float64(r.perSecond)
	if limit <= 0 {
		r.limiter.SetLimit(rate.Inf)
		return
	}
	if r.shared && r.allLanes > 0 {
		limit *= float64(max(1, r.ownLanes)) / float64(r.allLanes)
	}
	r.limiter.SetBurst(max(1, int(limit/burstsPerSecond)))
	r.limiter.SetLimit(rate.Limit(limit))
}

// Wait counts n fetched bytes, and waits until they are allowed. It waits for at most one burst at a time, so that a new limit
// applies soon.
func (r *RateLimit) Wait(ctx context.Context, n int64) {
	for n > 0 && r.limiter.Limit() != rate.Inf {
		part := min(n, int64(r.limiter.Burst()))
		if r.limiter.Tokens() < float64(part) {
			r.Waited.Set(time.Now()) // the limiter's clock
		}
		switch err := r.limiter.WaitN(ctx, int(part)); {
		case err == nil:
			n -= part
		case part <= int64(r.limiter.Burst()):
			return // ctx has ended
		} // otherwise the burst was lowered concurrently: retry with a smaller part
	}
}

// Burst returns the most bytes that should be requested at one time.
func (r *RateLimit) Burst() int64 {
	if r.limiter.Limit() == rate.Inf {
		return math.MaxInt64
	}
	return int64(r.limiter.Burst())
}

// Reached reports whether a fetcher had to wait for the limit within SlowShown.
func (r *RateLimit) Reached(now time.Time) bool { return r.Waited.Within(now, SlowShown) }

// Below reports whether the limit is no higher than a rate.
func (r *RateLimit) Below(bytesPerSecond int64) bool {
	return r.limiter.Limit() <= rate.Limit(bytesPerSecond)
}
