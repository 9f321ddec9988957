package replicator

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/flow"
)

// maxLaneFetch bounds a partition's max bytes in a fetch request, so that doubling them cannot overflow.
const maxLaneFetch = 1 << 29

// chunk is one partition's part of a fetch response.
type chunk struct {
	gen     uint32 // lane.gen when the fetch was requested
	from    int64  // the fetch offset; earlier records of the first batch are copied already, or deleted
	raw     []byte
	aborted []kmsg.FetchResponseTopicPartitionAbortedTransaction
	buf     *buffer
	at      time.Time // when the response arrived
	holes   holes
	last    batch.Header // the header of the last whole batch

	waits    bool  // the chunk is not prepared until a schema is fetched
	waitedTo int64 // the source offset after the record that needed the schema
}

// scan walks the batches of a chunk and notes its holes. It returns the offset after the last whole batch, that batch's leader
// epoch, and the size of the largest batch, which is 0 when none is whole.
func (c *chunk) scan() (next int64, epoch int32, largest int64) {
	epoch = -1
	for h := range batch.Split(c.raw) {
		if expected := max(next, c.from); h.BaseOffset > expected {
			c.holes.add(expected, h.BaseOffset)
		}
		if !h.Dense() && h.Magic == 2 && !h.Control() && h.Next() > c.from {
			c.holes.add(max(h.BaseOffset, c.from), h.Next())
		}
		next = h.Next()
		epoch = h.LeaderEpoch
		largest = max(largest, int64(h.Size()))
		c.last = h
	}
	return next, epoch, largest
}

// nextFetch returns what to fetch next, or false if the lane is omitted from the fetch. soon says that it is omitted only
// briefly, so the poll should be short.
func (l *lane) nextFetch() (pos kafka.Position, gen uint32, ok, soon bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.updateBusyLocked()
	switch {
	case l.phase == phaseOpening && !l.retryingLocked() || l.fetch.checkingOffset && l.phase.open():
		return pos, 0, false, true
	case !l.fetch.pauseUntil.IsZero() && l.m.now().Before(l.fetch.pauseUntil):
		return pos, 0, false, l.fetch.pauseShort
	case !l.mayFetchLocked(), l.send.cut.holdsTooMuchLocked(l.fetch.next):
		return pos, 0, false, false
	case l.load.fullLocked():
		l.load.wasFull = true
		return pos, 0, false, !l.retryingLocked()
	}
	return kafka.Position{Offset: l.fetch.next, LeaderEpoch: -1, LastEpoch: l.fetch.epoch, MaxBytes: l.fetch.maxBytes}, l.gen, true, false
}

// accept takes the lane's part of a fetch response and moves the fetch offset past its last complete batch. The chunk holds a
// reference to its buffer. The caller queues the lane for the preparers.
func (l *lane) accept(c chunk) {
	if l.endBeforeHeld(&c) {
		c.buf.release()
		return
	}
	next, epoch, largest := c.scan()
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.gen != l.gen || !l.phase.open() || l.stopAt.ended() {
		c.buf.release()
		return
	}
	if largest == 0 {
		c.buf.release()
		l.fetch.maxBytes = min(l.fetch.maxBytes*2, maxLaneFetch) // the batch did not fit into the response
		l.fetch.idleAt = -1
		return
	}
	if next <= l.fetch.next {
		c.buf.release() // a late response of a former leader; its epoch does not belong to the current fetch offset
		return
	}
	l.fetch.respondedAt = c.at
	l.fetch.errors, l.fetch.corrupt = 0, 0
	l.prepare.chunks = append(l.prepare.chunks, c)
	size := int64(len(c.raw))
	l.load.addLocked(size, l.fetch.via)
	l.load.bytesPerOffset = max(1, size/(next-l.fetch.next))
	l.fetch.next, l.fetch.epoch = next, epoch
	l.names.noteFetchedLocked(c.last)
	l.updateBusyLocked()
	// The limit grows only after large responses, so that a quiet lane's entry in the fetch session does not change. It always has
	// room for a batch like the last: a broker exceeds the limit only for the first partition of a response.
	limit := min(max(flow.LaneFetch, 4*size), l.m.load.FetchSize())
	limit = max(limit, largest+largest/4)
	l.fetch.maxBytes = int32(min(limit, maxLaneFetch))
}

// inGeneration reports whether the lane has not dropped its buffers since it had generation gen.
func (l *lane) inGeneration(gen uint32) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return gen == l.gen
}

// noteFetchResponse records the source's offsets from a successful fetch response.
func (l *lane) noteFetchResponse(start, stable, end int64, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fetch.respondedAt = now
	var unblocked bool
	if l.fetch.replica.inUse {
		unblocked = l.source.raiseLocked(start, stable, end, now)
	} else {
		unblocked = l.source.setLocked(start, stable, end, now)
	}
	if unblocked {
		l.endTxnFaultLocked(now)
	}
	if l.fault.atSource && l.phase == phaseCopying {
		l.clearFaultLocked(now)
	}
}

// reached reports whether the lane has nothing left to copy below end, as far as its polls show. See [Manager.Reached].
func (l *lane) reached(end int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.phase != phaseCopying {
		return false
	}
	if l.stopAt.ended() {
		return l.stopAt.finished
	}
	quiet := l.prepare.refusal == nil && !l.prepare.running && len(l.prepare.chunks) == 0 && l.send.emptyLocked()
	return l.landing.cursor.Src >= end || quiet && l.fetch.idleAt == l.fetch.next && l.source.readableLocked() >= end
}
