package replicator

import (
	"context"
	"sync"
	"sync/atomic"
)

// Budget bounds the bytes of fetch responses, and of rebuilt and merged batches, that the process buffers over all links. Only
// fetchers wait for room, so it can be exceeded, as by one large response: a batch is never cut.
type Budget struct {
	limit atomic.Int64
	used  atomic.Int64
	held  atomic.Int64 // the part of used that waits for cuts

	mu    sync.Mutex    // guards freed
	freed chan struct{} // closed and replaced by wake
}

// NewBudget returns a budget of the given size.
func NewBudget(bytes int64) *Budget {
	b := &Budget{freed: make(chan struct{})}
	b.limit.Store(bytes)
	return b
}

// SetLimit changes the size of a budget in use. Bytes above a smaller limit are released as their batches are acknowledged.
func (b *Budget) SetLimit(bytes int64) {
	b.limit.Store(bytes)
	b.wake()
}

// Limit returns the size of the budget.
func (b *Budget) Limit() int64 { return b.limit.Load() }

// Used returns the bytes held now.
func (b *Budget) Used() int64 { return b.used.Load() }

// awaitRoom waits until the budget has free bytes and returns how many. It returns false if ctx ends first.
func (b *Budget) awaitRoom(ctx context.Context) (int64, bool) {
	for {
		b.mu.Lock()
		freed := b.freed
		b.mu.Unlock()
		if n := b.limit.Load() - b.used.Load(); n > 0 {
			return n, true
		}
		select {
		case <-freed:
		case <-ctx.Done():
			return 0, false
		}
	}
}

func (b *Budget) reserve(n int64) { b.used.Add(n) }

func (b *Budget) release(n int64) {
	before, limit := b.used.Add(-n)+n, b.limit.Load()
	if before >= limit && before-n < limit {
		b.wake()
	}
}

// wake unblocks all calls of awaitRoom.
func (b *Budget) wake() {
	b.mu.Lock()
	defer b.mu.Unlock()
	close(b.freed)
	b.freed = make(chan struct{})
}

// buffer counts one fetch response, or one rebuilt or merged batch, against the budget. A response's batches point into the
// same array, so its bytes are free only when the last batch has been acknowledged or dropped.
type buffer struct {
	budget *Budget
	size   int64
	refs   atomic.Int32
}

// newBuffer takes size bytes; the caller holds the first reference.
func newBuffer(b *Budget, size int64) *buffer {
	b.reserve(size)
	buf := &buffer{budget: b, size: size}
	buf.refs.Store(1)
	return buf
}

func (b *buffer) hold() *buffer {
	b.refs.Add(1)
	return b
}

func (b *buffer) release() {
	if b.refs.Add(-1) == 0 {
		b.budget.release(b.size)
	}
}
