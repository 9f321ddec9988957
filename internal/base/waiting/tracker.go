package waiting

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A wait is reported within reportAfter + checkEvery + causeTime, which must stay below five seconds.
	reportAfter = 3 * time.Second
	checkEvery  = 200 * time.Millisecond
	causeTime   = time.Second
	// firstReportAfter is when a command that has spent most of its time in short waits reports one of them. It has the same bound.
	firstReportAfter = reportAfter + 3*checkEvery
	// briefWait is how long after its latest request a command counts as working, unless a wait has a known cause.
	briefWait = time.Second
	// Reports of the same thing are repeatFirst apart at first, and then twice as far each time, up to repeatMax.
	repeatFirst = 10 * time.Second
	repeatMax   = time.Minute
	// timedOutFor is how long a wait that hit its deadline explains a timeout. Storing an interrupted run takes part of it.
	timedOutFor = 30 * time.Second
)

// Options configure a Tracker.
type Options struct {
	// Report is given the description of a wait that takes long. Optional.
	Report func(description string, waited time.Duration)
	// Working is called when a command takes long although nothing blocks it, with its progress if that is known. Optional.
	Working func(progress string, took time.Duration)
	// Limit is how long one wait may last without progress. 0 is no limit.
	Limit time.Duration
}

// LimitError is the cause of a context that a Tracker has ended.
type LimitError struct {
	Limit       time.Duration
	Description string
}

// Error implements error.
func (e *LimitError) Error() string {
	return fmt.Sprintf("gave up after waiting %s for %s", e.Limit, e.Description)
}

// Unwrap makes the error a timeout.
func (e *LimitError) Unwrap() error { return context.DeadlineExceeded }

// Tracker watches the waits of one command: it reports slow ones and enforces the limit. A nil Tracker does nothing.
type Tracker struct {
	report  func(string, time.Duration)
	working func(string, time.Duration)
	stopped atomic.Bool
	repeats map[string]repeat // by what is waited for; only the tracker's goroutine uses it

	mu         sync.Mutex // guards the fields below, and those of the waits
	open       map[*Wait]struct{}
	limit      time.Duration
	muted      int
	optional   int  // pieces of optional work in progress, which have limits of their own
	spoke      bool // there has been a report or a prompt
	timedOut   *Wait
	timedOutAt time.Time
	begunAt    time.Time // of the latest wait
	advancedAt time.Time
	progress   string // from Advanced
}

// repeat says when something may be reported again.
type repeat struct {
	at    time.Time
	delay time.Duration
}

type trackerKey struct{}

// Track returns a context whose waits are reported, and which ends with a [LimitError] when one exceeds the limit. After stop
// has returned, nothing is reported. stop does not end the context.
func Track(ctx context.Context, o Options) (_ context.Context, stop func()) {
	t := &Tracker{report: o.Report, working: o.Working, limit: o.Limit, open: make(map[*Wait]struct{}), repeats: make(map[string]repeat)}
	running, cancel := context.WithCancel(Untracked(ctx))
	ctx, giveUp := context.WithCancelCause(context.WithValue(ctx, trackerKey{}, t))
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := t.run(running); err != nil {
			giveUp(err)
		}
	})
	return ctx, func() {
		t.stopped.Store(true)
		cancel()
		wg.Wait()
	}
}

// From returns the tracker of ctx, or nil.
func From(ctx context.Context) *Tracker {
	t, _ := ctx.Value(trackerKey{}).(*Tracker)
	return t
}

// Untracked returns a context whose waits are neither reported nor limited.
func Untracked(ctx context.Context) context.Context {
	return context.WithValue(ctx, trackerKey{}, (*Tracker)(nil))
}

// Begin is the function [Begin] for code that has no context.
func (t *Tracker) Begin(what string, cause Cause) *Wait {
	if t == nil || t.stopped.Load() {
		return nil
	}
	return t.begin(&Wait{what: what, cause: cause})
}

func (t *Tracker) begin(w *Wait) *Wait {
	if t == nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	w.tracker, w.since, t.open[w] = t, time.Now(), struct{}{}
	t.begunAt = w.since
	return w
}

// TimedOut describes the wait that a deadline has just ended, or that was just reported; "" if there is none.
func (t *Tracker) TimedOut(ctx context.Context) string {
	t.mu.Lock()
	w, text := t.timedOut, ""
	if w == nil || time.Since(t.timedOutAt) > timedOutFor {
		w = nil
	} else {
		text = w.reported
	}
	t.mu.Unlock()
	if w != nil && text == "" {
		ended, cancel := context.WithCancel(Untracked(ctx))
		cancel() // the clients may be closed by now
		text, _ = w.describe(ended)
	}
	return text
}

// run reports slow waits until ctx ends, or until it returns the error of one that exceeds the limit.
func (t *Tracker) run(ctx context.Context) error {
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	began, balance := time.Now(), 0 // checks that found a wait, less those that found none
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
		slow, limit := t.slow()
		t.reportDue(ctx, slow)
		t.reportProgress(began)
		if w := t.unreported(); w == nil {
			balance--
		} else if balance++; balance > 0 && time.Since(began) >= firstReportAfter {
			t.reportFirst(ctx, w, began)
		}
		if i := slices.IndexFunc(slow, func(s slowWait) bool { return s.exceeds }); i >= 0 {
			if err := t.confirm(ctx, slow[i], limit); err != nil {
				return err
			}
		}
	}
}

// unreported returns the oldest wait of a command that has not reported any yet, or nil.
func (t *Tracker) unreported() (oldest *Wait) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.spoke || t.report == nil {
		return nil
	}
	for w := range t.open {
		if oldest == nil || w.since.Before(oldest.since) {
			oldest = w
		}
	}
	return oldest
}

// reportFirst reports a wait that is not slow itself: many short ones in a row leave a command silent too.
func (t *Tracker) reportFirst(ctx context.Context, w *Wait, began time.Time) {
	asking, cancel := context.WithTimeout(ctx, causeTime)
	defer cancel()
	t.mu.Lock()
	brief := time.Since(t.begunAt) < briefWait
	t.mu.Unlock()
	switch text, cause := w.describe(asking); {
	case ctx.Err() != nil, t.isMuted(), cause == "" && t.advancing():
	case cause == "" && brief && t.working != nil:
		t.working("", time.Since(began))
	default:
		t.report(text, time.Since(began))
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.spoke = true
}

// slowWait is a wait as one check found it.
type slowWait struct {
	wait        *Wait
	since       time.Time
	exceeds     bool // the limit
	text, cause string
}

// slow returns the waits that are to be reported or exceed the limit, the oldest first.
func (t *Tracker) slow() (out []slowWait, limit time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for w := range t.open {
		waited := time.Since(w.since)
		if exceeds := t.limit > 0 && t.optional == 0 && waited >= t.limit && !w.unlimited; t.muted == 0 && (exceeds || waited >= reportAfter) {
			out = append(out, slowWait{wait: w, since: w.since, exceeds: exceeds})
		}
	}
	slices.SortFunc(out, func(a, b slowWait) int { return a.since.Compare(b.since) })
	return out, t.limit
}

// confirm returns the error for a wait that exceeds the limit, unless that changed while its cause was looked up.
func (t *Tracker) confirm(ctx context.Context, s slowWait, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, causeTime)
	defer cancel()
	text, _ := s.wait.describe(ctx)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.limit == 0 || t.muted > 0 || t.optional > 0 || t.stopped.Load() || s.wait.since != s.since {
		return nil
	}
	return &LimitError{Limit: limit, Description: text}
}

// reportDue reports the oldest wait for each thing. A cause that an older wait has named is not repeated.
func (t *Tracker) reportDue(ctx context.Context, slow []slowWait) {
	if t.report == nil {
		return
	}
	var due []slowWait
	for _, s := range slow {
		if time.Since(s.since) >= reportAfter && t.takeTurn(s.wait.what) {
			due = append(due, s)
		}
	}
	if len(due) == 0 {
		return
	}
	asking, cancel := context.WithTimeout(ctx, causeTime)
	defer cancel()
	var wg sync.WaitGroup
	for i := range due {
		wg.Go(func() { due[i].text, due[i].cause = due[i].wait.describe(asking) })
	}
	wg.Wait()
	for i, s := range due {
		named := s.cause != "" && slices.ContainsFunc(due[:i], func(older slowWait) bool { return strings.Contains(older.cause, s.cause) })
		if !named && (s.cause != "" || !t.advancing()) && ctx.Err() == nil && !t.isMuted() {
			t.report(s.text, time.Since(s.since))
			t.mu.Lock()
			t.spoke = true
			t.timedOut, t.timedOutAt = s.wait, time.Now() // a wait on a connection does not know the deadline that ends it
			t.mu.Unlock()
		}
	}
}

// takeTurn reports whether something may be reported now, and if so delays its next report.
func (t *Tracker) takeTurn(what string) bool {
	now, r := time.Now(), t.repeats[what]
	if now.Before(r.at) {
		return false
	}
	delay := min(cmp.Or(2*r.delay, repeatFirst), repeatMax)
	t.repeats[what] = repeat{now.Add(delay), delay}
	return true
}

func (t *Tracker) isMuted() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.muted > 0
}
