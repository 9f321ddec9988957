package waiting

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// Optional work is what a command can do without, such as preparing for clients that keep running. It must never be why the command
// times out, so all of it together gets half of the command's time.

// budget is the time that the optional work of one command has left.
type budget struct {
	deadline time.Time // the command's

	mu      sync.Mutex    // guards the fields below
	left    time.Duration // at since
	since   time.Time
	running int // work that overlaps counts once
}

type budgetKey struct{}

// ShareTime gives [Optional] half of the time until ctx's deadline, also in derived contexts that outlast it. It does nothing if ctx has
// no deadline, or shares its time already.
func ShareTime(ctx context.Context) context.Context {
	deadline, ok := ctx.Deadline()
	if !ok || ctx.Value(budgetKey{}) != nil {
		return ctx
	}
	return context.WithValue(ctx, budgetKey{}, &budget{deadline: deadline, left: time.Until(deadline) / 2})
}

// Optional returns the context for one piece of optional work. It ends after limit, or earlier under [ShareTime]. Until done is called,
// no wait exceeds the limit of ctx's tracker. The caller turns a failure into a warning at most.
func Optional(ctx context.Context, limit time.Duration) (_ context.Context, done func()) {
	b, _ := ctx.Value(budgetKey{}).(*budget)
	t := From(ctx)
	share := b.begin(limit)
	t.addOptional(1)
	ctx, cancel := context.WithTimeoutCause(ctx, share, shareError{share: share, shortened: share < limit})
	return ctx, sync.OnceFunc(func() {
		cancel()
		t.addOptional(-1)
		b.end()
	})
}

// finishMargin is the time that [AtMost] leaves for the rest of a command.
const finishMargin = 10 * time.Second

// AtMost returns how long a wait may take on which the command's exit code depends. Unlike optional work, it gets all of limit if
// that leaves time to finish before the deadline that [ShareTime] has seen.
func AtMost(ctx context.Context, limit time.Duration) time.Duration {
	b, _ := ctx.Value(budgetKey{}).(*budget)
	if b == nil || time.Now().After(b.deadline) { // a service's run outlives its request
		return limit
	}
	left := time.Until(b.deadline)
	return min(limit, max(left/2, left-finishMargin))
}

// begin returns how long a piece may take. It leaves time for later pieces, and most of it for the work that is needed.
func (b *budget) begin(limit time.Duration) time.Duration {
	if b == nil {
		return limit
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.chargeLocked()
	b.running++
	untilDeadline := time.Until(b.deadline)
	if untilDeadline < 0 { // a service's run outlives its request
		return limit
	}
	return max(0, min(limit, b.left/2, untilDeadline/4))
}

func (b *budget) end() {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.chargeLocked()
	b.running--
}

func (b *budget) chargeLocked() {
	now := time.Now()
	if b.running > 0 {
		b.left -= now.Sub(b.since)
	}
	b.since = now
}

func (t *Tracker) addOptional(n int) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.optional += n
}

// shareError is the cause of a context that [Optional] has ended.
type shareError struct {
	share     time.Duration
	shortened bool
}

func (e shareError) Error() string {
	if e.shortened {
		return fmt.Sprintf("not done within %s, its share of --timeout", e.share.Round(10*time.Millisecond))
	}
	return fmt.Sprintf("not done within %s", e.share)
}

func (shareError) Unwrap() error { return context.DeadlineExceeded }
