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
// It compares the newest copied record and, if that does not match, searches for the last match. The source's leader epochs decide
// instead if the copies' rules are unknown, or if compaction has removed that record and the newest one in both logs matches.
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
	case last.Src < c.Rules.knownFrom:
		return byEpochs()
	}
	hi := min(last.Src, end)
	if !compared && end > last.Src {
		common, err := byEpochs()
		if err != nil {
			return 0, err
		}
		// Epochs miss a source that was restored from a backup, and has written other records in the same epoch.
		hi = c.newestMismatch(ctx, st.Map, start, min(common, last.Src))
		if hi < 0 {
			return common, ctx.Err()
		}
	}
	lo, err := c.firstRetained(ctx, st.Map, start)
	if err != nil {
		return 0, err
	}
	lo = min(lo, hi)
	if c.Rules.knownFrom > lo {
		lo = min(c.Rules.knownFrom, hi)
		common, err := byEpochs()
		if err != nil || common < lo {
			return common, err
		}
	}
	return c.search(ctx, st.Map, lo, hi, findFork)
}

// firstRetained returns the first source offset that neither log has deleted. Earlier records cannot be compared, and are no mismatch.
func (c Comparer) firstRetained(ctx context.Context, m *offsetsync.Map, srcStart int64) (int64, error) {
	dstStart := c.Dst.ListOffsets(ctx, []kafka.Part{c.To}, kafka.AtStart, false)[c.To]
	if dstStart.Err != nil {
		return 0, dstStart.Err
	}
	retained := m.Clone()
	retained.DropBefore(dstStart.Offset)
	first, _ := retained.Start()
	return max(first, srcStart), nil
}

// newestMismatch returns the source offset of the newest record below hi that both logs have, if it differs. It returns -1 if that
// matches, or none can be read. The search starts at hi with growing steps, since such a record is usually near.
func (c Comparer) newestMismatch(ctx context.Context, m *offsetsync.Map, srcStart, hi int64) int64 {
	lo, err := c.firstRetained(ctx, m, max(srcStart, c.Rules.knownFrom))
	if err != nil {
		return -1
	}
	mismatch := int64(-1)
	for step := int64(1); lo < hi; step = min(4*step, hi-lo) {
		from := max(lo+(hi-lo)/2, hi-step)
		at, same, err := c.compareNext(ctx, m, from-1, hi)
		switch {
		case err != nil:
			return mismatch
		case at < 0:
			hi = from
		case same:
			lo = at + 1
			mismatch = -1
		default:
			lo = at + 1
			mismatch = at
		}
	}
	return mismatch
}

// search bisects logs that match below source offset lo, and not from hi on. A record that cannot be compared is common only if
// a later one matches below the fork that the leader epochs show: too high a result would lose records.
func (c Comparer) search(ctx context.Context, m *offsetsync.Map, lo, hi int64, findFork func() (int64, error)) (int64, error) {
	for lo < hi {
		mid := lo + (hi-lo)/2
		rec, ok := m.Newest(mid)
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
			mid, same, err = c.compareNext(ctx, m, rec.Src, hi)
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
// its source offset, or -1 if it finds none. Each log skips what the other lacks, so a hole's size does not matter.
// The target is read first: after a failover it has more holes, and it is usually nearer.
func (c Comparer) compareNext(ctx context.Context, m *offsetsync.Map, src, srcEnd int64) (_ int64, same bool, _ error) {
	from := src + 1
	for range maxSkips {
		dstNext, err := c.firstRecord(ctx, c.Dst, c.To, m.SpanFrom(from).Dst, m.SpanFrom(srcEnd).Dst)
		rec := m.SpanFromTarget(dstNext)
		if err != nil || rec.Src >= srcEnd {
			return -1, false, err
		}
		same, compared, err := c.Same(ctx, rec.Src, rec.Dst)
		if err != nil || compared {
			return rec.Src, same, err
		}
		from, err = c.firstRecord(ctx, c.Src, c.From, rec.Src+1, srcEnd)
		if err != nil {
			return -1, false, err
		}
	}
	return -1, false, nil
}

// firstRecord returns the offset of a log's first record in [from, to), or to.
func (c Comparer) firstRecord(ctx context.Context, cl logread.Cluster, p kafka.Part, from, to int64) (int64, error) {
	log := logscan.Log{Cluster: cl, Part: p, Codecs: c.Codecs, Isolation: logscan.Uncommitted, FetchBytes: logread.OneBatchFetch}
	for r, err := range log.Records(ctx, from, to) {
		if !logread.Outside(err) {
			return r.Offset, err
		}
	}
	return to, nil
}
