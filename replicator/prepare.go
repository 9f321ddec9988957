package replicator

import (
	"context"
	"fmt"
	"runtime/debug"
	"sync"

	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// preparers turns fetched chunks into numbered batches.
type preparers struct {
	*link
	queue    *queue
	kept     sync.Pool // of *keptRecords
	cleanups cleanups  // of the source's topics
}

// serve prepares the chunks of queued lanes until ctx ends. Several run side by side, so that one lane's expensive batch
// delays no other lane.
func (ps *preparers) serve(ctx context.Context) {
	for ctx.Err() == nil {
		// One chunk at a time, so that a busy lane keeps no worker from the others.
		if l, ok := ps.queue.wait(ctx); ok && ps.prepareNext(l) && l.prepare.hasChunks() {
			ps.queue.push(l)
		}
	}
}

// prepareNext is prepareChunk, and wakes the lane's sender.
func (ps *preparers) prepareNext(l *lane) bool {
	prepared := ps.prepareChunk(l)
	if prepared {
		l.m.senders.wake(l)
	}
	return prepared
}

// prepareChunk turns the lane's oldest chunk into batches. It returns false if mayPrepareLocked forbids that, or the chunk's
// holes must first be checked for expired tombstones.
func (ps *preparers) prepareChunk(l *lane) bool {
	l.mu.Lock()
	if !l.mayPrepareLocked() {
		l.mu.Unlock()
		return false
	}
	if !ps.holesHarmlessLocked(l, &l.prepare.chunks[0]) {
		ps.checkHolesLocked(l)
		l.mu.Unlock()
		return false
	}
	c := l.prepare.chunks[0]
	l.prepare.chunks = withoutFirst(l.prepare.chunks)
	l.prepare.running = true
	w := &batchBuilder{lane: l, term: l.opening.term, at: l.prepare.at, limits: ps.limitsNow(l.limits), codecs: ps.codecs,
		chunk: c, singlyTo: l.prepare.singlyTo, prior: l.opening.prior, dense: l.dense.active, fills: l.holes.fills,
		matchesSeals: l.matchesSealsLocked(), dstBase: l.landing.cursor.Dst - l.landing.cursor.Count}
	w.run = l.rules.newRunLocked(&ps.kept)
	w.stop = l.stopAt.cutter()
	l.mu.Unlock()

	w.buildOrRefuse()
	if w.run != nil {
		w.run.kept.reset()
		ps.kept.Put(w.run.kept)
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	l.prepare.running = false
	ps.queuePreparedLocked(l, w)
	c.buf.release()
	return true
}

// buildOrRefuse is build, but turns a panic into a refusal, so that a bug stops only one lane.
func (w *batchBuilder) buildOrRefuse() {
	before := w.at
	defer func() {
		r := recover()
		if r == nil {
			return
		}
		w.lane.m.log.Error("bug in Lockstep: processing a batch panicked; please report it", "lane", w.lane.id.String(), "source_offset", w.at.src,
			"panic", phrase.Panic(r), "stack", string(debug.Stack()))
		for _, o := range w.out {
			o.drop()
		}
		// Discard the partial result.
		w.out = nil
		w.jumps = nil
		w.at = before
		w.refuse(model.ReasonInternal, 0, fmt.Sprintf("bug in Lockstep while processing the records from source offset %d on: %s", before.src, phrase.Panic(r)))
	}()
	w.build()
	w.encodeKept()
}

// queuePreparedLocked queues the batches that a worker made of a chunk, unless the lane dropped its buffers meanwhile.
func (ps *preparers) queuePreparedLocked(l *lane, w *batchBuilder) {
	if w.chunk.gen != l.gen {
		for _, o := range w.out {
			o.drop()
		}
		return
	}
	ready := l.send.cut.holdLocked(w.out)
	change := -int64(len(w.chunk.raw))
	for _, o := range ready {
		change += o.size()
	}
	l.load.addLocked(change, l.fetch.via)
	if w.run != nil {
		ps.finishRunLocked(l, w)
	}
	l.send.queue = append(l.send.queue, ready...)
	l.prepare.at = w.at
	l.prepare.refusal = w.refusal
	if w.stop.found && w.refusal == nil {
		l.stopAt = &stopState{at: w.stop.at, end: -1, expected: -1, cut: true} // stop_at may have changed meanwhile
	}
	l.source.caughtUp.hasRecords = l.source.caughtUp.hasRecords || len(w.out) > 0
	l.source.transactional = l.source.transactional || w.transactional
	l.source.producers = l.source.producers.Union(w.producers)
	if len(w.jumps) > 0 || len(w.at.epochs) > l.plan.epochsTaken {
		l.plan.pending = append(l.plan.pending, w.jumps...)
		l.m.recorder.planQ(l).push(l)
	}
	l.advanceLocked()
	l.endStateFaultLocked() // a gap before the chunk has been stored
	l.m.mergers.mergeAheadLocked(l)
	l.proceedLocked()
}

// advanceLocked moves the cursor over prepared source offsets that hold nothing to copy, such as markers. While batches are
// unacknowledged it extends the last of them instead, so that the cursor moves with its acknowledgement.
func (l *lane) advanceLocked() {
	if last := l.send.lastLocked(); last != nil {
		if l.prepare.at.src >= last.srcEnd { // otherwise preparing has stopped inside a source batch, whose epoch may be newer
			last.srcEnd = l.prepare.at.src
			last.srcEpoch = l.prepare.at.srcEpoch
		}
		return
	}
	l.landing.cursor.Src = max(l.landing.cursor.Src, l.prepare.at.src)
	l.landing.cursor.SrcEpoch = l.prepare.at.srcEpoch
}
