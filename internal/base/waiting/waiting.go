// Package waiting lets code that blocks say what it waits for, and lets a command report those waits and give up on them.
//
// A command puts a [Tracker] into its context with [Track]. Without one, [Begin] does nothing, so the service pays nothing.
// Work that a command can do without runs under [Optional], and gets only a share of its time.
// A tracker has one goroutine, which calls the functions of its Options and the waits' causes.
package waiting

import (
	"context"
	"errors"
	"time"
)

// Cause says why a wait takes long; "" if that is not known. It is called from another goroutine, only for a slow wait, and
// also after the wait has ended. It may send requests until ctx ends.
type Cause func(ctx context.Context) string

// Wait is one wait in progress. A nil Wait does nothing.
type Wait struct {
	tracker   *Tracker
	what      string
	cause     Cause
	unlimited bool

	// Guarded by tracker.mu.
	since    time.Time // the start, or the latest progress
	reason   string    // from Because
	reported string    // the latest description
}

// Begin starts a wait for what, a noun such as "cluster backup". cause may be nil. The caller calls End.
func Begin(ctx context.Context, what string, cause Cause) *Wait { return From(ctx).Begin(what, cause) }

// Because sets the reason that is reported before the result of the wait's Cause.
func (w *Wait) Because(reason string) {
	if w == nil {
		return
	}
	w.tracker.mu.Lock()
	defer w.tracker.mu.Unlock()
	w.reason = reason
}

// Progress restarts the wait's clock, for reports and for the limit.
func (w *Wait) Progress() {
	if w == nil {
		return
	}
	w.tracker.mu.Lock()
	defer w.tracker.mu.Unlock()
	w.since = time.Now()
}

// End ends the wait. If ctx is past its deadline, [Tracker.TimedOut] describes this wait.
func (w *Wait) End(ctx context.Context) {
	if w == nil {
		return
	}
	t := w.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, open := t.open[w]; open && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		t.timedOut, t.timedOutAt = w, time.Now()
	}
	delete(t.open, w)
}

// describe returns what the wait is for, and why it takes long.
func (w *Wait) describe(ctx context.Context) (text, cause string) {
	if w.cause != nil {
		cause = w.cause(ctx)
	}
	w.tracker.mu.Lock()
	defer w.tracker.mu.Unlock()
	if w.reason != "" && cause != "" {
		cause = "; " + cause
	}
	cause = w.reason + cause
	w.reported = w.what
	if cause != "" {
		w.reported += ": " + cause
	}
	return w.reported, cause
}

// Mute suspends reports and the limit, as at a prompt. unmute restarts the clocks of the open waits.
func Mute(ctx context.Context) (unmute func()) {
	t := From(ctx)
	if t == nil {
		return func() {}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.muted++
	t.spoke = true
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.muted--
		for w := range t.open {
			w.since = time.Now()
		}
	}
}

// LiftLimit removes the limit for good, where a deadline takes its place. Waits are still reported.
func LiftLimit(ctx context.Context) {
	if t := From(ctx); t != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.limit = 0
	}
}

// BeginUnlimited is Begin for a wait that is reported, but may take any time, such as one for standard input.
func BeginUnlimited(ctx context.Context, what string) *Wait {
	return From(ctx).begin(&Wait{what: what, unlimited: true})
}
