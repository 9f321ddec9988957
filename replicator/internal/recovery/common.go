package recovery

import (
	"context"

	"lockstep/internal/kafka"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/logread"
)

// Common returns the source offset up to which a source log with the bounds start and end still has the records that were copied.
//
// It compares the newest copied record and, if that does not match, finds the last match by binary search. The source's leader
// epochs decide instead where compaction has removed the newest record from either log, or the copies' rules are unknown.
func (c Comparer) Common(ctx context.Context, st offsetsync.LaneState, start, end int64) (int64, error) {
	next := st.Cursor.Src
	last, ok := st.Map.Newest(next - 1)
	if !ok || last.Src < start {
		return min(next, end), nil
	}
	byEpochs := func() (int64, error) {
		history := logread.History(st.Cursor, st.Epochs)
		if len(history) == 0 {
			return min(next, end), nil // no epoch shows a truncation
		}
		f, err := logread.FindFork(ctx, c.Src, c.From, history, next)
		if kafka.Unsupported(err) {
			return min(next, end), nil
		}
		return min(f.Common, end), err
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
		same, _, err := c.Same(ctx, rec.Src, rec.Dst)
		if err != nil {
			return 0, err
		}
		if same {
			lo = mid + 1
		} else {
			hi = rec.Src
		}
	}
	return lo, nil
}
