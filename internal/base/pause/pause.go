// Package pause has waits that end with their context, and the backoff between retries.
package pause

import (
	"context"
	"math/rand/v2"
	"time"
)

// For returns true after d, or false as soon as ctx has ended.
func For(ctx context.Context, d time.Duration) bool { return OrWake(ctx, d, nil) }

// OrWake is For that also returns as soon as it receives from wake.
func OrWake(ctx context.Context, d time.Duration, wake <-chan struct{}) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-wake:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// Wake sends to a channel without blocking. With room for one element, any number of calls wake its receiver once.
func Wake(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

// Outlast returns a context that ends some time after ctx, so that work in progress can finish. It then has the given cause, which may
// be nil.
func Outlast(ctx context.Context, by time.Duration, cause error) (context.Context, context.CancelFunc) {
	later, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		if For(later, by) {
			cancel(cause)
		}
	})
	return later, func() { stop(); cancel(nil) }
}

// Backoff is a delay between retries that doubles from First up to Max.
type Backoff struct {
	First, Max time.Duration
	// Jitter moves each delay at random by up to this share in either direction, so that many callers do not retry at once.
	Jitter float64

	retries int
}

// Delay returns the delay before a retry, counted from 0, for callers that keep the count themselves.
func (b Backoff) Delay(retry int) time.Duration {
	d := b.First
	for ; retry > 0 && d < b.Max; retry-- {
		d *= 2
	}
	d = min(d, b.Max)
	return d + time.Duration(float64(d)*b.Jitter*(2*rand.Float64()-1))
}

// Next returns the delay before the next retry, and counts that retry.
func (b *Backoff) Next() time.Duration {
	b.retries++
	return b.Delay(b.retries - 1)
}

// Wait is [For] with the next delay.
func (b *Backoff) Wait(ctx context.Context) bool { return For(ctx, b.Next()) }

// Reset starts again at First.
func (b *Backoff) Reset() { b.retries = 0 }

// Poll paces a loop that polls: at a fixed interval, and with a backoff while its requests fail.
type Poll struct{ backoff Backoff }

// maxPollDelay bounds the backoff of a Poll.
const maxPollDelay = 2 * time.Second

// NewPoll returns a Poll with the given interval.
func NewPoll(every time.Duration) *Poll {
	return &Poll{Backoff{First: every, Max: max(every, maxPollDelay)}}
}

// Wait is [For] with the delay that follows a poll whose error was err.
func (p *Poll) Wait(ctx context.Context, err error) bool {
	if err == nil {
		p.backoff.Reset()
	}
	return p.backoff.Wait(ctx)
}
