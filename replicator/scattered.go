package replicator

import (
	"lockstep/replicator/internal/flow"
	"lockstep/replicator/internal/merge"
)

// prepareSmall handles a scattered fetch response: one with a few records each for many lanes. It prepares and merges the
// small chunks in the caller's goroutine, and returns the lanes that are left for the workers. A produce request takes only
// one batch of a partition, so merging, and waking the senders once at the end, lets the lanes of a target broker share one request.
func (ps *preparers) prepareSmall(lanes []*lane) (rest []*lane) {
	prepared := make([]*lane, 0, len(lanes))
	for _, l := range lanes {
		if l.hasSmallChunk() && ps.prepareChunk(l) {
			l.m.mergers.mergeWaiting(l)
			prepared = append(prepared, l)
		}
		if l.prepare.hasChunks() {
			rest = append(rest, l)
		}
	}
	if len(prepared) > 0 {
		prepared[0].m.senders.wake(prepared...)
	}
	return rest
}

// hasSmallChunk reports whether the lane's oldest chunk takes too little time to be worth a worker.
func (l *lane) hasSmallChunk() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.prepare.chunks) == 0 || l.rules != nil && l.rules.topic != nil {
		return false
	}
	c := &l.prepare.chunks[0]
	return len(c.raw) < flow.SmallShare && (c.last.Passable(c.from) || c.last.Control())
}

// mergeWaiting merges the small batches that are next to be sent, even if the lane's window has room for them.
func (ms *mergers) mergeWaiting(l *lane) {
	l.mu.Lock()
	started := false
	if len(l.send.queue) >= 2 {
		largest, _ := ms.largestMergedLocked(l)
		started = l.mergeFrontByLocked(merge.WithoutBacklog(int64(largest)))
	}
	l.mu.Unlock()
	if started {
		ms.mergeOldest(l)
	}
}
