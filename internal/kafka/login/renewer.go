package login

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

const (
	fetchTimeout = 10 * time.Second
	// minPause lies between two fetches, however many connections log in. After failures it doubles up to maxPause, for as
	// long as the old credentials are valid.
	minPause = time.Second
	maxPause = 30 * time.Second
	// renewalWait is how long a login with valid credentials waits for a fetch that has begun. A session ends with the
	// credentials that began it, so new ones are worth a short wait; but the wait holds up all requests to that broker.
	renewalWait = time.Second
	// minSession is the end of a lifetime that is not used. The client library logs in again a second before a session ends, and
	// brokers reject two logins within a second, with an error that hides why there are no newer credentials.
	minSession = 2 * time.Second
)

// lease is credentials with their time limits.
type lease[T any] struct {
	value   T
	expires time.Time // zero is never
	renewAt time.Time
}

// expiring returns a lease that is renewed after two thirds of its lifetime. The rest is the outage that it survives.
func expiring[T any](value T, expires time.Time) lease[T] {
	lifetime := time.Until(expires)
	return lease[T]{value, expires.Add(-min(minSession, lifetime/4)), time.Now().Add(lifetime / 3 * 2)}
}

// renewer shares credentials between connections. From its first use until close, it renews them before they expire.
type renewer[T any] struct {
	fetch func(context.Context) (lease[T], error)
	log   *slog.Logger
	onUse bool // only get renews

	mu       sync.Mutex // guards the fields below
	current  *lease[T]  // nil before the first success
	err      error      // of the last fetch
	failures int        // in a row
	began    time.Time  // the last fetch
	ended    time.Time
	early    time.Time     // the last fetch that a rejection caused
	fetching chan struct{} // closed when the fetch in progress ends; nil if there is none
	cancel   context.CancelFunc
	timer    *time.Timer
	closed   bool
}

// get returns valid credentials, or why there are none.
func (r *renewer[T]) get(ctx context.Context) (value T, err error) {
	r.mu.Lock()
	if !r.validLocked() || r.onUse && time.Now().After(r.current.renewAt) {
		r.startLocked()
	}
	fetching := r.fetching
	var giveUp <-chan time.Time
	if fetching != nil && r.validLocked() {
		giveUp = time.After(time.Until(r.began.Add(renewalWait)))
	}
	r.mu.Unlock()
	for fetching != nil {
		select {
		case <-fetching:
			fetching = nil
		case <-giveUp:
			if value, ok := r.valid(); ok {
				return value, nil
			}
		case <-ctx.Done():
			return value, ctx.Err()
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.validLocked() || r.err == nil && r.current != nil: // what has just arrived is for the broker to judge
		return r.current.value, nil
	case r.err == nil:
		return value, context.Canceled // closed before its first use
	}
	return value, r.err
}

func (r *renewer[T]) valid() (value T, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.validLocked() {
		return value, false
	}
	return r.current.value, true
}

// last returns the newest credentials, valid or not.
func (r *renewer[T]) last() (value T) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.current == nil {
		return value
	}
	return r.current.value
}

func (r *renewer[T]) validLocked() bool {
	return r.current != nil && (r.current.expires.IsZero() || time.Now().Before(r.current.expires))
}

// renew starts a fetch, unless there has just been one.
func (r *renewer[T]) renew() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.startLocked()
}

// rejected starts a fetch ahead of time. It does so rarely, since the cause is more often the configuration, and tokens can cost money.
func (r *renewer[T]) rejected() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.early) >= maxPause {
		if r.startLocked(); r.fetching != nil {
			r.early = time.Now()
		}
	}
}

func (r *renewer[T]) startLocked() {
	if r.closed || r.fetching != nil || time.Since(r.ended) < minPause {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), fetchTimeout)
	r.fetching, r.cancel, r.began = make(chan struct{}), cancel, time.Now()
	go func() {
		defer cancel()
		r.finish(r.fetch(ctx))
	}()
}

func (r *renewer[T]) finish(l lease[T], err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	close(r.fetching)
	r.fetching, r.ended, r.err = nil, time.Now(), err
	if r.closed {
		return
	}
	pause := time.Until(l.renewAt)
	if err == nil {
		if r.failures > 0 && r.current != nil {
			r.log.Info("credentials renewed", "failed_attempts", r.failures)
		}
		r.current, r.failures = &l, 0
	} else {
		if r.failures == 0 && r.validLocked() {
			r.log.Warn("credentials could not be renewed; the current ones are used while they are valid", "error", err)
		}
		pause = min(minPause<<min(r.failures, 5), maxPause)
		r.failures++
	}
	if r.timer != nil {
		r.timer.Stop()
	}
	if r.validLocked() && !r.onUse { // otherwise the next login fetches
		r.timer = time.AfterFunc(max(pause, minPause), r.renew)
	}
}

func (r *renewer[T]) close() {
	r.mu.Lock()
	r.closed = true
	if r.timer != nil {
		r.timer.Stop()
	}
	fetching, cancel := r.fetching, r.cancel
	r.mu.Unlock()
	if fetching != nil {
		cancel()
		<-fetching
	}
}
