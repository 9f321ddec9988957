package recovery

import (
	"context"

	"lockstep/internal/kafka"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/logread"
)

// Common returns the source offset up to which a source log with the given bounds still has what was copied of it.
//
// The records themselves decide: from the newest one that was copied back to one that is the same on both sides. Where one side
// has it no more, by compaction, or where rules changed the copies, the source's leader epochs do.
func (c Comparer) Common(ctx context.Context, st offsetsync.LaneState, start, end int64) (int64, error) {
	next := st.Cursor.Src
	last, ok := st.Map.Newest(next - 1)
	if !ok || last.Src < start {
		return min(next, end), nil
	}
	byEpochs := func() (int64, error) {
		history := logread.History(st.Cursor, st.Epochs)
		if len(history) == 0 {
			return min(next, end), nil // nothing else is known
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
	retained.DropBefore(dstStart.Offset) // what the target has no more cannot be compared, and is no difference
	lo, _ := retained.Start()            // below it all is the same, from hi on nothing is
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
