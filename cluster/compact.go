package cluster

import (
	"context"
	"time"

	"lockstep/internal/base/pause"
)

const (
	// maxLog is how many bytes the log may grow beyond maxTrailing before a snapshot, unless the last snapshot is larger. The
	// bbolt file reuses free pages but never shrinks, so frequent snapshots keep it small.
	maxLog = 1 << 20
	// maxTrailing is how many bytes of entries are retained after a snapshot, for followers that lag a little.
	maxTrailing = 512 << 10
	// maxAge is the longest time between snapshots of a changing log. It limits the replay at a restart.
	maxAge = 10 * time.Minute
)

// compact takes a snapshot whenever the log is too large or too old, or the newest snapshot is damaged, until ctx ends. Raft's
// own trigger counts entries, so a few large ones could fill the disk first.
func (n *Node) compact(ctx context.Context) error {
	snapshotAt, applied := time.Now(), n.raft.AppliedIndex()
	checked := time.Now()
	for pause.For(ctx, n.o.Timing.Look) {
		damage := error(nil)
		if time.Since(checked) > n.o.Timing.Compare {
			checked = time.Now()
			damage = n.disk.checkSnapshot()
		}
		changed := n.raft.AppliedIndex() > applied
		switch {
		case damage != nil:
			n.log.Warn("the newest snapshot cannot be read; replacing it with a new snapshot", "error", damage)
		case changed && (time.Since(snapshotAt) > maxAge || n.logTooLarge()):
		default:
			continue
		}
		snapshotAt, applied = time.Now(), n.raft.AppliedIndex()
		n.trySnapshot(ctx)
	}
	return ctx.Err()
}

// logTooLarge reports whether a snapshot would free more than maxLog bytes of the log, and more than the last snapshot took to write.
func (n *Node) logTooLarge() bool {
	grown := n.disk.log.bytes() - maxTrailing
	return grown > maxLog && grown > n.disk.snapshotBytes()
}

// trySnapshot takes a snapshot and only logs a failure. It returns early if ctx ends, because Raft does not respond while it
// waits for disk space.
func (n *Node) trySnapshot(ctx context.Context) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := n.snapshot(); err != nil {
			n.log.Debug("no snapshot was taken", "error", err)
		}
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// snapshot has Raft store the view, and truncate the log to its newest maxTrailing bytes.
func (n *Node) snapshot() error {
	rc := n.raft.ReloadableConfig()
	rc.TrailingLogs = n.disk.log.entriesWithin(maxTrailing)
	if err := n.raft.ReloadConfig(rc); err != nil {
		return err
	}
	return n.await(n.raft.Snapshot())
}

// bytes returns the total size of the log's entries.
func (l *raftLog) bytes() (sum int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.sizes {
		sum += s.bytes
	}
	return sum
}

// entriesWithin returns how many of the newest entries fit into the given size.
func (l *raftLog) entriesWithin(bytes int64) (n uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := len(l.sizes) - 1; i >= 0; i-- {
		if bytes -= l.sizes[i].bytes; bytes < 0 {
			break
		}
		n++
	}
	return n
}
