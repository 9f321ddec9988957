package statelog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/waiting"
	"lockstep/internal/kafka"
)

// Barrier returns when Follow has delivered every entry that was in the log when Barrier was called. Follow must be running,
// or about to start for the first time; if it stops first, Barrier returns its error. Barrier lists the high watermarks and
// waits for the reader's fetch offsets to reach them. Fetch offsets also advance over offsets that compaction emptied.
func (l *Log) Barrier(ctx context.Context) error {
	wait := l.beginWait(ctx, "a read of")
	defer wait.End(ctx)
	ends, err := l.ends(ctx, wait)
	if err != nil {
		if cause := context.Cause(ctx); cause != nil && !errors.Is(err, cause) {
			err = fmt.Errorf("%w: %w", cause, err)
		}
		return l.errorf("find the end of", err)
	}
	if err := l.follow.await(ctx, ends, wait); err != nil {
		return l.errorf("read", err)
	}
	return nil
}

// FindEnd returns why not every leader lists its high watermark within a second.
func (l *Log) FindEnd(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_, err := l.offsets(ctx, kafka.AtEnd)
	return err
}

// beginWait starts a wait for the state topic; what is "a read of" or "a write to".
func (l *Log) beginWait(ctx context.Context, what string) *waiting.Wait {
	if waiting.From(ctx) == nil {
		return nil
	}
	return waiting.Begin(ctx, fmt.Sprintf("%s state topic %s on cluster %s", what, l.topic, l.dst.Name()), l.dst.TopicsCause(l.topic))
}

// ends lists the high watermarks, and retries transient errors until every leader has responded.
func (l *Log) ends(ctx context.Context, wait *waiting.Wait) ([]int64, error) {
	defer wait.Because("")
	backoff := newBackoff()
	for {
		ends, err := l.offsets(ctx, kafka.AtEnd)
		if err == nil || ctx.Err() != nil || stands(err) {
			return ends, err
		}
		if ended := l.follow.ended(); ended != nil {
			return nil, ended
		}
		if code, ok := errors.AsType[*kerr.Error](err); ok {
			wait.Because(code.Message)
		}
		if !backoff.Wait(ctx) {
			return nil, err
		}
	}
}

// Stats are a Log's values for metrics.
type Stats struct {
	Entries int64         // delivered by the current Follow
	Bytes   int64         // of their keys and values
	Read    time.Duration // from the start of Follow until it had reached the end for the first time; 0 before
}

// Stats returns the values of the current or last Follow.
func (l *Log) Stats() Stats {
	f := &l.follow
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.stats
}

// follower is the read progress that Follow shares with Barrier.
type follower struct {
	mu      sync.Mutex // guards the fields below
	running bool
	err     error   // why the last Follow ended
	pos     []int64 // next offset to deliver, by partition; -1 unknown
	changed chan struct{}
	began   time.Time
	stats   Stats
}

func newFollower() follower {
	return follower{pos: unknownPositions(), changed: make(chan struct{})}
}

func unknownPositions() []int64 {
	return slices.Repeat([]int64{-1}, Partitions)
}

func (f *follower) begin() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.running {
		return false
	}
	f.running, f.err, f.pos, f.began, f.stats = true, nil, unknownPositions(), time.Now(), Stats{}
	return true
}

func (f *follower) end(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.running, f.err = false, err
	f.announceLocked()
}

// ended returns why Follow is over; nil while it runs or has not run yet.
func (f *follower) ended() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.running || f.err == nil {
		return nil
	}
	return f.err
}

// positions returns how far the present or last Follow has read each partition.
func (f *follower) positions() []int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.pos)
}

// deliver sets a partition's next offset. The caller then calls announce to wake the waiters.
func (f *follower) deliver(p int32, pos int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pos[p] = pos
}

func (f *follower) announce() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.announceLocked()
}

func (f *follower) announceLocked() {
	close(f.changed)
	f.changed = make(chan struct{})
}

// delivered records that Follow's callback has returned for entries, and advances the partitions to the offsets in next.
func (f *follower) delivered(next map[int32]int64, entries []Entry, caughtUp bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	moved := false
	for p, pos := range next {
		moved = moved || f.pos[p] != pos
		f.pos[p] = pos
	}
	for _, e := range entries {
		f.stats.Entries++
		f.stats.Bytes += int64(len(e.Key) + len(e.Value))
	}
	if caughtUp {
		f.readLocked()
	}
	if moved {
		f.announceLocked()
	}
}

// await waits until every partition has been read up to its offset in ends.
func (f *follower) await(ctx context.Context, ends []int64, wait *waiting.Wait) error {
	var last []int64
	for {
		if wait != nil { // only progress below ends counts: other partitions may grow while one cannot be read
			now := f.positions()
			for p := range now {
				now[p] = min(now[p], ends[p])
			}
			if !slices.Equal(now, last) {
				wait.Progress()
			}
			last = now
		}
		reached, changed, err := f.look(ends)
		if reached || err != nil {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return f.behind(ends, context.Cause(ctx))
		}
	}
}

// behind adds to an error the first partition that has not been read to its end.
func (f *follower) behind(ends []int64, err error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for p, end := range ends {
		if pos := f.pos[p]; pos >= 0 && pos < end {
			return fmt.Errorf("partition %d is read to offset %d of %d: %w", p, pos, end, err)
		}
	}
	return err
}

// look reports whether every partition has been read up to ends. changed is closed when it is worth checking again.
func (f *follower) look(ends []int64) (reached bool, changed <-chan struct{}, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.running && f.err != nil {
		return false, nil, fmt.Errorf("reading the topic has stopped: %w", f.err)
	}
	reached = f.running && f.reachedLocked(ends)
	if reached {
		f.readLocked()
	}
	return reached, f.changed, nil
}

// readLocked notes when the end was reached for the first time.
func (f *follower) readLocked() {
	if f.stats.Read == 0 {
		f.stats.Read = max(time.Since(f.began), 1)
	}
}

func (f *follower) reachedLocked(ends []int64) bool {
	for p, end := range ends {
		if f.pos[p] < end {
			return false
		}
	}
	return true
}
