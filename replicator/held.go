package replicator

import (
	"context"
	"math"
	"slices"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
)

// Only a link with transactions: whole uses this file. Its lanes hold a transactional batch, and all after it, until a cut includes
// that batch. They hold it in memory, because Kafka Streams may delete it from the source meanwhile.

// Cuts says how far lanes may send transactional batches.
type Cuts interface {
	// Limit returns the source offset below which they may. It is called under a lane's lock.
	Limit(source kafka.Part) int64
	// Changed returns a channel that is closed when limits change.
	Changed() <-chan struct{}
}

func (l *lane) limit() int64 {
	if l.m.opt.Cuts == nil {
		return math.MaxInt64
	}
	return l.m.opt.Cuts.Limit(l.srcPart())
}

// heldFrom returns HeldFrom for a new opening.
func (lk *link) heldFrom(o offsetsync.Opening) *int64 {
	switch {
	case lk.opt.Cuts == nil || o.Provisional:
		return nil
	case o.Closed == nil || o.Anew || o.Recreated:
		return new(int64)
	}
	return &o.Origin.Src
}

// firstHeld returns the index of the first batch that must wait.
func firstHeld(batches []*outgoing, limit int64) int {
	if i := slices.IndexFunc(batches, func(o *outgoing) bool { return o.transactional && o.srcTo > limit }); i >= 0 {
		return i
	}
	return len(batches)
}

// holdLocked takes the prepared batches that must wait, and returns the others. A held batch gets memory of its own, and does not
// count against the link's window, so that it delays no other lane.
func (l *lane) holdLocked(prepared []*outgoing) []*outgoing {
	if l.m.opt.Cuts == nil {
		return prepared
	}
	n := 0
	if len(l.send.held) == 0 {
		n = firstHeld(prepared, l.limit())
	}
	for _, o := range prepared[n:] {
		raw := slices.Clone(o.raw)
		o.drop()
		o.raw = raw
		o.buf = newBuffer(l.m.budget, o.size())
		l.m.budget.held.Add(o.size())
	}
	l.send.held = append(l.send.held, prepared[n:]...)
	return prepared[:n]
}

// releaseHeldLocked moves the held batches below a limit to the send queue, and reports whether there were any.
func (l *lane) releaseHeldLocked(limit int64) bool {
	n := firstHeld(l.send.held, limit)
	for _, o := range l.send.held[:n] {
		l.m.budget.held.Add(-o.size())
		l.addBufferedLocked(o.size())
	}
	l.send.queue = append(l.send.queue, l.send.held[:n]...)
	l.send.held = slices.Delete(l.send.held, 0, n)
	return n > 0
}

// mayHoldMore keeps most of the budget for the lanes that a cut may be waiting for.
func (b *Budget) mayHoldMore() bool { return b.held.Load() < b.limit.Load()/4 }

// waitsForCutLocked reports whether the lane would have to hold what it fetches next.
func (l *lane) waitsForCutLocked() bool {
	return len(l.send.held) > 0 || l.fetch.discardedTo > l.fetch.next && l.fetch.discardedTo > l.limit()
}

func (l *lane) holdsTooMuchLocked() bool { return l.waitsForCutLocked() && !l.m.budget.mayHoldMore() }

// endBeforeHeld shortens a chunk while there is no memory to hold its batches, and reports whether nothing is left of it.
func (l *lane) endBeforeHeld(c *chunk) bool {
	if l.m.opt.Cuts == nil || l.m.budget.mayHoldMore() {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	size, limit := 0, l.limit()
	for h := range batch.Split(c.raw) {
		if h.Transactional() && !h.Control() && h.Next() > max(limit, c.from) {
			l.source.transactional = true
			l.fetch.discardedTo = h.Next()
			c.raw = c.raw[:size]
			return size == 0
		}
		size += h.Size()
	}
	return false
}

// followCuts releases held batches until ctx ends.
func (m *Manager) followCuts(ctx context.Context) {
	for {
		changed := m.opt.Cuts.Changed()
		m.senders.wake(xslices.Filter(m.all(), (*lane).followCut)...)
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

func (l *lane) followCut() (released bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	released = len(l.send.held) > 0 && l.releaseHeldLocked(l.limit())
	if released {
		l.m.mergers.mergeAheadLocked(l)
	}
	if (released || l.fetch.discardedTo > l.fetch.next) && l.fetch.via != nil {
		l.fetch.via.signal()
	}
	return released
}
