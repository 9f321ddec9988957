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

// cutState is the batches of a lane that wait for a cut.
type cutState struct {
	cuts   Cuts // nil: the link has none
	budget *Budget
	topics *topicState

	held        []*outgoing // those after sendState.queue
	discardedTo int64       // the end of the batch at which shortenLocked last ended a chunk
}

func (s *cutState) limit() int64 {
	if s.cuts == nil {
		return math.MaxInt64
	}
	return s.cuts.Limit(s.topics.srcPart())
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
func (s *cutState) holdLocked(prepared []*outgoing) []*outgoing {
	if s.cuts == nil {
		return prepared
	}
	n := 0
	if len(s.held) == 0 {
		n = firstHeld(prepared, s.limit())
	}
	for _, o := range prepared[n:] {
		raw := slices.Clone(o.raw)
		o.drop()
		o.raw = raw
		o.buf = newBuffer(s.budget, o.size())
		s.budget.held.Add(o.size())
	}
	s.held = append(s.held, prepared[n:]...)
	return prepared[:n]
}

// releaseLocked moves the held batches below a limit to the end of queue, and returns that.
func (s *cutState) releaseLocked(queue []*outgoing, limit int64) []*outgoing {
	n := firstHeld(s.held, limit)
	for _, o := range s.held[:n] {
		s.budget.held.Add(-o.size())
	}
	queue = append(queue, s.held[:n]...)
	s.held = slices.Delete(s.held, 0, n)
	return queue
}

// mayHoldMore keeps most of the budget for the lanes that a cut may be waiting for.
func (b *Budget) mayHoldMore() bool { return b.held.Load() < b.limit.Load()/4 }

// waitsLocked reports whether the lane would have to hold what it fetches from srcNext on.
func (s *cutState) waitsLocked(srcNext int64) bool {
	return len(s.held) > 0 || s.discardedTo > srcNext && s.discardedTo > s.limit()
}

func (s *cutState) holdsTooMuchLocked(srcNext int64) bool {
	return s.waitsLocked(srcNext) && !s.budget.mayHoldMore()
}

// shortOfMemory reports whether there is no memory to hold further batches. It needs no lock.
func (s *cutState) shortOfMemory() bool { return s.cuts != nil && !s.budget.mayHoldMore() }

// shortenLocked ends a chunk before the first batch that would have to be held, and reports whether it has one.
func (s *cutState) shortenLocked(c *chunk) bool {
	size, limit := 0, s.limit()
	for h := range batch.Split(c.raw) {
		if h.Transactional() && !h.Control() && h.Next() > max(limit, c.from) {
			s.discardedTo = h.Next()
			c.raw = c.raw[:size]
			return true
		}
		size += h.Size()
	}
	return false
}

// releaseHeldLocked moves the held batches below a limit to the send queue, and reports whether there were any.
func (l *lane) releaseHeldLocked(limit int64) bool {
	queued := len(l.send.queue)
	l.send.queue = l.send.cut.releaseLocked(l.send.queue, limit)
	for _, o := range l.send.queue[queued:] {
		l.load.addLocked(o.size(), l.fetch.via)
	}
	return len(l.send.queue) > queued
}

// endBeforeHeld shortens a chunk while there is no memory to hold its batches, and reports whether nothing is left of it.
func (l *lane) endBeforeHeld(c *chunk) bool {
	if !l.send.cut.shortOfMemory() {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.send.cut.shortenLocked(c) {
		return false
	}
	l.source.transactional = true
	return len(c.raw) == 0
}

// cutFollower hands held batches to the mergers and senders once a cut includes them.
type cutFollower struct {
	*link
	mergers *mergers
	senders *senders
}

// follow releases held batches until ctx ends.
func (cf *cutFollower) follow(ctx context.Context) {
	for {
		changed := cf.opt.Cuts.Changed()
		cf.senders.wake(xslices.Filter(cf.all(), cf.release)...)
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// release queues the lane's batches that the newest cut includes, and reports whether there were any.
func (cf *cutFollower) release(l *lane) (released bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	cut := &l.send.cut
	released = len(cut.held) > 0 && l.releaseHeldLocked(cut.limit())
	if released {
		cf.mergers.mergeAheadLocked(l)
	}
	if (released || cut.discardedTo > l.fetch.next) && l.fetch.via != nil {
		l.fetch.via.signal()
	}
	return released
}
