package recovery

import (
	"context"
	"sync"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/logread"
)

// maxSkips limits how often one step of the binary search moves on from a record that cannot be compared.
const maxSkips = 32

// Common returns the source offset up to which a source log with the bounds start and end still has the records that were copied.
//
// It compares the newest copied record and, if that does not match, finds the last match by binary search. The source's leader
// epochs decide instead where compaction has removed the newest record from either log, or the copies' rules are unknown.
// In the search, a record that cannot be compared is common only if a later one matches below the fork that the
// leader epochs show: too high a result would lose records.
func (c Comparer) Common(ctx context.Context, st offsetsync.LaneState, start, end int64) (int64, error) {
	next := st.Cursor.Src
	last, ok := st.Map.Newest(next - 1)
	if !ok || last.Src < start {
		return min(next, end), nil
	}
	findFork := sync.OnceValues(func() (int64, error) { return c.forkByEpochs(ctx, st) })
	byEpochs := func() (int64, error) {
		fork, err := findFork()
		if fork < 0 {
			fork = next // no epoch shows a truncation
		}
		return min(fork, end), err
	}
	same, compared, err := c.Same(ctx, last.Src, last.Dst)
	switch {
	case err != nil:
		return 0, err
	case same:
		return min(next, end), nil
	case !compared && end > last.Src, last.Src < c.Rules.knownFrom:
		return byEpochs()
	}
	dstStart := c.Dst.ListOffsets(ctx, []kafka.Part{c.To}, kafka.AtStart, false)[c.To]
	if dstStart.Err != nil {
		return 0, dstStart.Err
	}
	retained := st.Map.Clone()
	retained.DropBefore(dstStart.Offset) // records deleted from the target cannot be compared, and are no mismatch
	lo, _ := retained.Start()            // the logs match below lo, and not from hi on
	hi := min(last.Src, end)
	lo = min(max(lo, start), hi)
	if c.Rules.knownFrom > lo {
		lo = min(c.Rules.knownFrom, hi)
		common, err := byEpochs()
		if err != nil || common < lo {
			return common, err
		}
	}
	for lo < hi {
		mid := lo + (hi-lo)/2
		rec, ok := st.Map.Newest(mid)
		if !ok || rec.Src < lo {
			lo = mid + 1
			continue
		}
		same, compared, err := c.Same(ctx, rec.Src, rec.Dst)
		if err != nil {
			return 0, err
		}
		if !compared {
			fork, err := findFork()
			if err != nil {
				return 0, err
			}
			hi = min(hi, max(fork, rec.Src)) // after the fork, or without one, records may match by chance
			mid, same, err = c.compareNext(ctx, st.Map, rec.Src, hi)
			if err != nil {
				return 0, err
			}
		}
		if same {
			lo = mid + 1
		} else {
			hi = rec.Src
		}
	}
	return lo, nil
}

// forkByEpochs returns the source offset below which the leader epochs show no truncation, or -1 if there are no epochs.
func (c Comparer) forkByEpochs(ctx context.Context, st offsetsync.LaneState) (int64, error) {
	history := logread.History(st.Cursor, st.Epochs)
	if len(history) == 0 {
		return -1, nil
	}
	f, err := logread.FindFork(ctx, c.Src, c.From, history, st.Cursor.Src)
	if kafka.Unsupported(err) {
		return -1, nil
	}
	return f.Common, err
}

// compareNext compares the first copied record after source offset src and below srcEnd that both logs still have, and returns
// its source offset. same is false if it finds none. Each log skips what the other lacks, so a hole's size does not matter.
func (c Comparer) compareNext(ctx context.Context, m *offsetsync.Map, src, srcEnd int64) (_ int64, same bool, _ error) {
	for range maxSkips {
		srcNext, err := c.firstRecord(ctx, c.Src, c.From, m.SpanFrom(src+1).Src, srcEnd)
		if err != nil {
			return 0, false, err
		}
		dstNext, err := c.firstRecord(ctx, c.Dst, c.To, m.SpanFrom(srcNext).Dst, m.SpanFrom(srcEnd).Dst)
		rec := m.SpanFromTarget(dstNext)
		if err != nil || rec.Src >= srcEnd {
			return 0, false, err
		}
		same, compared, err := c.Same(ctx, rec.Src, rec.Dst)
		if err != nil || compared {
			return rec.Src, same, err
		}
		src = rec.Src
	}
	return 0, false, nil
}

// firstRecord returns the offset of a log's first record in [from, to), or to.
func (c Comparer) firstRecord(ctx context.Context, cl logread.Cluster, p kafka.Part, from, to int64) (int64, error) {
	log := logscan.Log{Cluster: cl, Part: p, Codecs: c.Codecs, Isolation: logscan.Uncommitted}
	for r, err := range log.Records(ctx, from, to) {
		if !logread.Outside(err) {
			return r.Offset, err
		}
	}
	return to, nil
}
