package kafka

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"
)

const (
	// directPatience is how long requests wait for a check, at most. It allows for one lost packet.
	directPatience = 2 * time.Second
	// directCheckPause lies between two checks while the proxy serves the requests.
	directCheckPause = 5 * time.Second
)

var errStillConnecting = errors.New("no response yet")

// directRoute knows whether one server accepts direct connections. It finds out with connections that carry no request, and that
// no request has to wait for to their end: a firewall may drop their packets.
type directRoute struct {
	mu         sync.Mutex // guards the fields below
	works      bool
	failure    error // why it does not work; nil if that is not known
	failed     time.Time
	proxyWorks bool         // since the failure, so that requests need not wait for a check
	running    *directCheck // nil if there is none
	// refused says that the server accepts direct connections and admits only the proxy, so that a check would mislead.
	refused        bool
	proxyRefusal   error // why the proxy did not help with the last refusal
	proxyRefusedAt time.Time
}

type directCheck struct {
	began  time.Time
	done   chan struct{}
	cancel context.CancelFunc
	err    error // set before done is closed
}

// wait returns the check's result, or earlier if ctx ends first.
func (c *directCheck) wait(ctx context.Context, earlier error) error {
	select {
	case <-c.done:
		return c.err
	case <-ctx.Done():
		return earlier
	}
}

// check returns nil if a request should go directly, and else why not. It uses at most a third of the time that ctx has left.
func (r *directRoute) check(ctx context.Context, dial func(context.Context) (net.Conn, error)) error {
	r.mu.Lock()
	if !r.works && r.running == nil && (!r.proxyWorks || !r.refused && time.Since(r.failed) >= directCheckPause) {
		r.startLocked(dial)
	}
	running, known, decided := r.running, r.knownLocked(), r.works || r.proxyWorks
	r.mu.Unlock()
	if decided {
		return known
	}
	ctx, cancel := context.WithTimeout(ctx, patienceWithin(ctx, directPatience-time.Since(running.began)))
	defer cancel()
	return running.wait(ctx, known)
}

// patienceWithin shortens a wait to a third of the time that ctx has left.
func patienceWithin(ctx context.Context, patience time.Duration) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return min(patience, time.Until(deadline)/3)
	}
	return patience
}

// await is check without a limit of its own, and starts none.
func (r *directRoute) await(ctx context.Context) error {
	r.mu.Lock()
	running, known := r.running, r.knownLocked()
	r.mu.Unlock()
	if running == nil {
		return known
	}
	return running.wait(ctx, known)
}

func (r *directRoute) knownLocked() error {
	if !r.works && r.failure == nil {
		return errStillConnecting
	}
	return r.failure
}

func (r *directRoute) startLocked(dial func(context.Context) (net.Conn, error)) {
	ctx, cancel := context.WithCancel(context.Background())
	c := &directCheck{began: time.Now(), done: make(chan struct{}), cancel: cancel}
	r.running = c
	go func() {
		defer close(c.done)
		defer cancel()
		conn, err := dial(ctx)
		if err == nil {
			defer conn.Close()
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.running, c.err = nil, err
		if ctx.Err() == nil {
			r.works, r.failure, r.failed = err == nil, err, time.Now()
		}
	}()
}

// lost notes that a direct request has failed, so that the next one needs a check. why is nil if the connection may not be the cause.
func (r *directRoute) lost(why error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.works, r.proxyWorks, r.failure, r.failed = false, false, why, time.Now()
	r.refused = false
}

// refusedDirectly notes that a request has worked only through the proxy.
func (r *directRoute) refusedDirectly(why error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.works, r.proxyWorks, r.failure, r.failed = false, true, why, time.Now()
	r.refused = true
}

// forgetRefusal lets the checks start again, after a response that may be the proxy's own.
func (r *directRoute) forgetRefusal() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refused = false
}

func (r *directRoute) refusedBothWays(proxyErr error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.proxyRefusal = proxyErr
	r.proxyRefusedAt = time.Now()
}

// recentProxyRefusal returns the error of refusedBothWays for proxyRetryPause.
func (r *directRoute) recentProxyRefusal() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.proxyRefusedAt) >= proxyRetryPause {
		return nil
	}
	return r.proxyRefusal
}

func (r *directRoute) noteProxy(works bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.proxyWorks = works
}

// stop ends a running check.
func (r *directRoute) stop() {
	r.mu.Lock()
	running := r.running
	r.mu.Unlock()
	if running != nil {
		running.cancel()
		<-running.done
	}
}
