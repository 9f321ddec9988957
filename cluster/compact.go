package cluster

import (
	"context"
	"time"

	"lockstep/internal/base/pause"
)

const (
	// maxLog is how large the log may become before a snapshot takes its place. The file has room for what was deleted and never
	// shrinks, so that small steps keep it small.
	maxLog = 1 << 20
	// maxTrailing is how much of the log stays behind a snapshot, for members that are a little behind.
	maxTrailing = 512 << 10
	// maxAge bounds how long a start has to carry out entries again, however few there are.
	maxAge = 10 * time.Minute
)

// compact keeps the log small: Raft counts entries, and few large ones would fill a disk before it took a snapshot. It returns
// when ctx ends.
func (n *Node) compact(ctx context.Context) error {
	snapshotAt, applied := time.Now(), n.raft.AppliedIndex()
	checked := time.Now()
	for pause.For(ctx, n.o.Timing.Look) {
		damage := error(nil)
		if time.Since(checked) > n.o.Timing.Compare {
			checked, damage = time.Now(), n.disk.checkSnapshot()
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

// logTooLarge reports whether the log has grown by more than a snapshot costs.
func (n *Node) logTooLarge() bool {
	grown := n.disk.log.bytes() - maxTrailing
	return grown > maxLog && grown > n.disk.snapshotBytes()
}

// trySnapshot takes a snapshot, and returns when it is taken, could not be or ctx ends: while Raft waits for space it does not answer.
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

// snapshot has Raft write the view, and forget the entries before it but for the newest.
func (n *Node) snapshot() error {
	rc := n.raft.ReloadableConfig()
	rc.TrailingLogs = n.disk.log.entriesWithin(maxTrailing)
	if err := n.raft.ReloadConfig(rc); err != nil {
		return err
	}
	return n.await(n.raft.Snapshot())
}

// bytes returns how many bytes the entries of the log have.
func (l *raftLog) bytes() (sum int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.sizes {
		sum += s.bytes
	}
	return sum
}

// entriesWithin returns how many of the newest entries have so many bytes together.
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
