package kafka

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// hedgeAfter is the delay before a request that any broker can serve is also sent to a second broker.
const hedgeAfter = 300 * time.Millisecond

// hedged calls ask, and up to twice more while no response has come. The client library picks another broker each time, but
// may pick a hung one again by its configured address. hedged returns the first good response, or the last error.
func hedged[T any](ctx context.Context, ask func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		t   T
		err error
	}
	answers := make(chan answer, mostAsked)
	start := func() {
		t, err := ask(ctx)
		answers <- answer{t, err}
	}
	go start()
	late := time.NewTimer(hedgeAfter)
	defer late.Stop()
	for asked, got := 1, 0; ; {
		select {
		case <-late.C:
			if asked++; asked < mostAsked {
				late.Reset(hedgeAfter)
			}
			go start()
		case a := <-answers:
			if got++; a.err == nil || got == asked {
				return a.t, a.err
			}
		}
	}
}

// firstResponse sends a request to the first broker, and to the next whenever one fails or has not responded after delay. It
// returns the first good response, or the last error. Brokers that were overtaken or timed out are avoided for a while.
func firstResponse[T any](ctx context.Context, r *roster, brokers []int32, delay time.Duration, ask func(context.Context, int32) (T, error)) (T, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type response struct {
		t    T
		from int32
		err  error
	}
	responses := make(chan response, len(brokers))
	late := time.NewTimer(delay)
	defer late.Stop()
	var pending []int32 // in the order of sending
	for {
		if len(brokers) > 0 && (ctx.Err() == nil || len(pending) == 0) {
			broker := brokers[0]
			brokers, pending = brokers[1:], append(pending, broker)
			late.Reset(delay)
			go func() {
				t, err := ask(ctx, broker)
				responses <- response{t, broker, err}
			}()
		}
		select {
		case <-late.C:
		case got := <-responses:
			if got.err == nil {
				r.avoid(pending[:slices.Index(pending, got.from)]...)
				return got.t, nil
			}
			err := withCause(ctx, got.err)
			if isTimeout(err) {
				r.avoid(got.from)
			}
			if pending = without(pending, got.from); len(pending) == 0 && (len(brokers) == 0 || ctx.Err() != nil) {
				return got.t, err
			}
		}
	}
}

// anyLiveBroker sends a request of the admin client that changes nothing to a broker that is neither fenced nor known to hang.
// Where there is no choice, ask gets AnyBroker.
func anyLiveBroker[T any](ctx context.Context, c *Cluster, ask func(context.Context, int32) (T, error)) (T, error) {
	if c.roster.size() < 2 {
		return ask(ctx, AnyBroker)
	}
	discover(ctx, c.admin, func(*kgo.Broker) bool { return true })
	const delay = 2 * time.Second // the response may be large
	return firstResponse(ctx, &c.roster, c.roster.candidates(), delay, ask)
}
