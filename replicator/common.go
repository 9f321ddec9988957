package replicator

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
)

// Common returns the source offset up to which a source still has what was copied of it: the lane's next one, or less when the
// source came back without its newest records, or with others in their place. end is where the source's log ends.
//
// The records themselves decide: from the newest one that was copied back to one that is the same on both sides. Where one side
// has it no more, by compaction, the source's leader epochs do.
func Common(ctx context.Context, src, dst *kafka.Cluster, codecs *batch.Codecs, from, to kafka.Part, st offsetsync.LaneState, start, end int64) (int64, error) {
	next := st.Cursor.Src
	last, ok := st.Map.Newest(next - 1)
	if !ok || last.Src < start {
		return min(next, end), nil
	}
	c := comparer{src, dst, codecs, from, to}
	same, compared, err := c.same(ctx, last.Src, last.Dst)
	switch {
	case err != nil:
		return 0, err
	case same:
		return min(next, end), nil
	case !compared && end > last.Src:
		history := historyOf(st.Cursor, st.Epochs)
		if len(history) == 0 {
			return next, nil // nobody knows better
		}
		f, err := findFork(ctx, src, from, history, next)
		return min(f.common, end), err
	}
	first := dst.ListOffsets(ctx, []kafka.Part{to}, kafka.AtStart, false)[to]
	if first.Err != nil {
		return 0, first.Err
	}
	held := st.Map.Clone()
	held.DropBefore(first.Offset) // what the target has no more cannot be compared, and is no difference
	lo, _ := held.Start()         // below it all is the same, from hi on nothing is
	hi := min(last.Src, end)
	lo = min(max(lo, start), hi)
	for lo < hi {
		mid := lo + (hi-lo)/2
		rec, ok := st.Map.Newest(mid)
		if !ok || rec.Src < lo {
			lo = mid + 1
			continue
		}
		same, _, err := c.same(ctx, rec.Src, rec.Dst)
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

// comparer compares single records of two clusters.
type comparer struct {
	src, dst *kafka.Cluster
	codecs   *batch.Codecs
	from, to kafka.Part
}

// same reports whether a source and a target offset hold the same record, and whether there were two to compare.
func (c comparer) same(ctx context.Context, srcOff, dstOff int64) (same, compared bool, err error) {
	a, ok, err := recordIn(ctx, c.src, c.codecs, c.from, srcOff)
	if !ok || err != nil {
		return false, errors.Is(err, errMarker), but(err, errMarker)
	}
	b, ok, err := recordIn(ctx, c.dst, c.codecs, c.to, dstOff)
	if !ok || err != nil {
		return false, false, but(err, errMarker)
	}
	return sameRecord(a, b), true, nil
}

// recordIn reads one record, if the log still has it. Where a marker stands it returns errMarker.
func recordIn(ctx context.Context, c cluster, codecs *batch.Codecs, p kafka.Part, off int64) (rec batch.Record, found bool, err error) {
	for h, b := range Batches(ctx, c, p, off, off+1) {
		switch {
		case errors.Is(b.Err, kerr.OffsetOutOfRange), errors.Is(b.Err, errShort):
			return rec, false, nil
		case b.Err != nil:
			return rec, false, fmt.Errorf("read a record of %s: %w", c.Name(), b.Err)
		case h.Control() && h.BaseOffset == off:
			return rec, false, errMarker
		case h.Control():
			return rec, false, nil
		}
		err = codecs.Decode(b.Raw, func(r batch.Record) error {
			if r.Offset == off {
				rec, found = r, true
			}
			return nil
		})
		return rec, found, err
	}
	return rec, false, nil
}
