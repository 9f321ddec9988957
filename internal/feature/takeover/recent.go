package takeover

import (
	"context"
	"sync"
	"time"
)

// recentFor is how long lanes share what was read for one of them.
const recentFor = 10 * time.Second

// readTimeout bounds such a read. A checkpoints topic can hold gigabytes.
const readTimeout = 10 * time.Minute

// recent holds the result of a read that is costly and the same for all lanes.
type recent[T any] struct {
	mu      sync.Mutex // guards reading
	reading *reading[T]
}

type reading[T any] struct {
	done  chan struct{} // closed when the fields below are set
	value T
	err   error
	until time.Time
}

// get returns the result of a read that is under way or has just ended, or else calls read.
func (r *recent[T]) get(ctx context.Context, read func(context.Context) (T, error)) (value T, _ error) {
	g, mine := r.join()
	if mine {
		within, cancel := context.WithTimeout(ctx, readTimeout)
		defer cancel()
		began := time.Now()
		g.value, g.err = read(within)
		if g.err == nil {
			g.until = time.Now().Add(max(recentFor, 10*time.Since(began))) // at most a tenth of the time goes to reading
		}
		close(g.done)
	}
	select {
	case <-g.done:
		return g.value, g.err
	case <-ctx.Done():
		return value, context.Cause(ctx)
	}
}

func (r *recent[T]) join() (g *reading[T], mine bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if g = r.reading; g != nil {
		select {
		case <-g.done:
			if time.Now().Before(g.until) {
				return g, false
			}
		default:
			return g, false
		}
	}
	r.reading = &reading[T]{done: make(chan struct{})}
	return r.reading, true
}
