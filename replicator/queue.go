package replicator

import (
	"context"
	"iter"
	"sync"
)

// queue hands lanes to workers. It holds a lane at most once; a lane that is pushed while a worker has it is queued again. Its
// lock is a leaf: no other lock is taken under it.
type queue struct {
	mu    sync.Mutex // guards the two fields below
	items []*lane
	in    map[*lane]struct{}

	ready chan struct{} // holds a token while items may be waiting
}

func newQueue() *queue {
	return &queue{in: make(map[*lane]struct{}), ready: make(chan struct{}, 1)}
}

// push adds lanes at the end, except those that are waiting already.
func (q *queue) push(lanes ...*lane) {
	q.mu.Lock()
	for _, l := range lanes {
		if _, ok := q.in[l]; !ok {
			q.in[l] = struct{}{}
			q.items = append(q.items, l)
		}
	}
	q.mu.Unlock()
	q.signal()
}

// pop takes the first lane, if there is one.
func (q *queue) pop() (*lane, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.items) == 0 {
		return nil, false
	}
	l := q.items[0]
	q.items = withoutFirst(q.items)
	delete(q.in, l)
	if len(q.items) > 0 {
		q.signal() // another worker may take the next one
	}
	return l, true
}

func (q *queue) empty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.items) == 0
}

// wait returns the next lane, or false when ctx has ended.
func (q *queue) wait(ctx context.Context) (*lane, bool) {
	for {
		if l, ok := q.pop(); ok {
			return l, true
		}
		select {
		case <-q.ready:
		case <-ctx.Done():
			return nil, false
		}
	}
}

// groups yields all waiting lanes at once, each time there are some, until ctx ends.
func (q *queue) groups(ctx context.Context) iter.Seq[[]*lane] {
	return func(yield func([]*lane) bool) {
		for {
			if first, ok := q.wait(ctx); !ok || !yield(append([]*lane{first}, q.drain()...)) {
				return
			}
		}
	}
}

// drain takes all lanes.
func (q *queue) drain() []*lane {
	q.mu.Lock()
	defer q.mu.Unlock()
	out := q.items
	q.items = nil
	clear(q.in)
	return out
}

func (q *queue) signal() {
	select {
	case q.ready <- struct{}{}:
	default:
	}
}

// withoutFirst clears and removes the first item, which could otherwise keep a whole fetch response in memory. A slice that
// becomes empty keeps its capacity, so that steady traffic allocates nothing for it.
func withoutFirst[T any](items []T) []T {
	clear(items[:1])
	if len(items) == 1 {
		return items[:0]
	}
	return items[1:]
}
