package schemas

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/base/waiting"
)

const (
	// rateLimitTimeout is how long a request waits while the registry accepts no request of its kind.
	rateLimitTimeout = 2 * time.Minute
	// maxRetryAfter bounds the effect of a wrong header.
	maxRetryAfter = 10 * time.Minute
)

var errRateLimit = errors.New("its rate limit is reached (HTTP 429)")

// rateLimit pauses all reads, or all writes, of a client when the registry asks for that.
type rateLimit struct {
	mu       sync.Mutex // guards the fields below
	until    time.Time  // the end of the latest pause
	accepted time.Time  // the latest response other than 429
	rejected int        // pauses since then
}

func (l *rateLimit) state() (until, accepted time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.until, l.accepted
}

// pausedSince reports whether requests had to wait at any time after t.
func (l *rateLimit) pausedSince(t time.Time) bool {
	until, _ := l.state()
	return until.After(t)
}

// wait returns when a request that began at the given time may be sent. It fails at once if that would be too late.
func (l *rateLimit) wait(ctx context.Context, began time.Time, w *waiting.Wait) error {
	for {
		until, accepted := l.state()
		left := time.Until(until)
		if left <= 0 {
			return nil
		}
		if accepted.After(began) {
			began = accepted
			w.Progress()
		}
		if deadline, ok := ctx.Deadline(); ok && until.After(deadline) || until.Sub(began) > rateLimitTimeout {
			return fmt.Errorf("%w for another %s", errRateLimit, left.Round(100*time.Millisecond))
		}
		if w.Because(errRateLimit.Error()); !pause.For(ctx, left) {
			return fmt.Errorf("%w: %w", errRateLimit, context.Cause(ctx))
		}
	}
}

// observe starts the pause that a response asks for.
func (l *rateLimit) observe(status int, h http.Header) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	delay := requestedDelay(h, now)
	switch {
	case status != http.StatusTooManyRequests:
		l.accepted, l.rejected = now, 0
	case delay == 0 && !now.Before(l.until): // requests that were rejected together count once
		delay = pause.Backoff{First: 100 * time.Millisecond, Max: 5 * time.Second, Jitter: 0.2}.Delay(l.rejected)
		l.rejected++
	}
	if until := now.Add(delay); delay > 0 && until.After(l.until) {
		l.until = until
	}
}

// requestedDelay reads Retry-After, or else the headers with which Confluent Cloud says that no request is left until a reset.
func requestedDelay(h http.Header, now time.Time) time.Duration {
	if sent, err := http.ParseTime(h.Get("Date")); err == nil {
		now = sent // the clocks may differ
	}
	text := h.Get("Retry-After")
	for _, prefix := range []string{"X-RateLimit-", "RateLimit-"} {
		if text == "" && h.Get(prefix+"Remaining") == "0" {
			text = h.Get(prefix + "Reset")
		}
	}
	var seconds float64
	if at, err := http.ParseTime(text); err == nil {
		seconds = at.Sub(now).Seconds()
	} else if seconds, _ = strconv.ParseFloat(text, 64); seconds > 1e9 { // some gateways send a Unix time
		seconds -= float64(now.Unix())
	}
	if seconds > 0 {
		return time.Duration(min(seconds, maxRetryAfter.Seconds()) * float64(time.Second))
	}
	return 0
}
