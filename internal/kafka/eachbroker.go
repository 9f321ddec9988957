package kafka

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/internal/base/pause"
)

// BrokerPatience is how long to wait for a silent broker once another one has served all its requests. It allows for
// connecting over a slow network with TLS and SASL, because after a cancelled request the connection has to be opened again.
const BrokerPatience = 3 * time.Second

// EachBroker runs ask for each broker concurrently, and waits for all calls. ask must call heard after each response. A
// broker's context is cancelled when the broker has been silent for Options.Timeout, or for patience once another broker's
// call has returned. A patience of 0 turns the second limit off.
func (c *Cluster) EachBroker(ctx context.Context, brokers []int32, patience time.Duration, ask func(ctx context.Context, broker int32, heard func())) {
	var (
		wg      sync.WaitGroup
		through atomic.Bool
	)
	for _, b := range brokers {
		wg.Go(func() {
			ctx, cancel := context.WithCancelCause(ctx)
			beats := make(chan struct{}, 1)
			wg.Go(func() { c.endSilent(ctx, cancel, beats, patience, &through) })
			ask(ctx, b, func() { pause.Wake(beats) })
			through.Store(true)
			cancel(nil)
		})
	}
	wg.Wait()
}

// endSilent applies EachBroker's two limits to one broker: beats signals its responses, and through is set once any broker's
// call has returned. It returns when ctx is done.
func (c *Cluster) endSilent(ctx context.Context, cancel context.CancelCauseFunc, beats <-chan struct{}, patience time.Duration, through *atomic.Bool) {
	if patience <= 0 || patience > c.opts.Timeout {
		patience = c.opts.Timeout
	}
	tick := time.NewTicker(patience / 10)
	defer tick.Stop()
	last := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-beats:
			last = time.Now()
		case <-tick.C:
			silent := time.Since(last)
			if silent >= c.opts.Timeout || silent >= patience && through.Load() {
				cancel(errNoAnswer)
				return
			}
		}
	}
}

// closingTime lets the client discard a broken connection. It reports the error first, so a request that follows at once may get the same one.
const closingTime = 20 * time.Millisecond

// twice runs a read-only request, and repeats it once after a retriable error: brokers close idle connections.
func twice[T any](ctx context.Context, ask func() (T, error)) (T, error) {
	t, err := ask()
	if action, _ := Classify(err); (action == Refresh || action == Retry) && pause.For(ctx, closingTime) {
		t, err = ask()
	}
	if err != nil {
		err = withCause(ctx, err)
	}
	return t, err
}
