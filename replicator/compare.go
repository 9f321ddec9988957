package replicator

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/logread"
)

// match compares the last record that a recovery found on the target with the source's, when both logs still have it.
// It is a check of the whole chain of plan, headers and landing against the records themselves; a difference stops the
// lane as diverged.
func (m *Manager) match(ctx context.Context, e *entry, tail offsetsync.Tailed) error {
	_, err := m.matched(ctx, e, tail)
	return err
}

// matched is match, and reports whether there were two records to compare.
func (m *Manager) matched(ctx context.Context, e *entry, tail offsetsync.Tailed) (compared bool, err error) {
	if tail.Cursor.Count <= e.state.Opening.Origin.Count {
		return false, nil
	}
	srcOff := offsetsync.PlanSrc(e.state.Plan, e.state.Opening.Origin, tail.Cursor.Count-1)
	dstOff := tail.Cursor.Dst - 1
	same, compared, err := m.same(ctx, e, srcOff, dstOff)
	if err == nil && compared && !same {
		err = fmt.Errorf("%w: source offset %d and target offset %d", errMismatch, srcOff, dstOff)
	}
	return compared, err
}

// same reports whether a source and a target record are the same. Where a log does not have its record any more, nothing
// can be compared.
func (m *Manager) same(ctx context.Context, e *entry, srcOff, dstOff int64) (same, compared bool, err error) {
	src, ok, err := logread.RecordAt(ctx, e.src, m.codecs, e.lane.srcPart(), srcOff)
	if err != nil || !ok {
		return false, errors.Is(err, logread.ErrMarker), but(err, logread.ErrMarker)
	}
	want := digestOf(src) // the record itself would keep its fetch response in memory while the target is read
	dst, ok, err := logread.RecordAt(ctx, e.dst, m.codecs, e.part, dstOff)
	if err != nil || !ok {
		return false, false, but(err, logread.ErrMarker) // the record was trimmed away, and its term ended
	}
	return digestOf(dst) == want, true, nil
}

// but returns an error unless it is the given one.
func but(err, not error) error {
	if errors.Is(err, not) {
		return nil
	}
	return err
}

// digest stands for a record's key, value and headers.
type digest [sha256.Size]byte

// digests reads the records of a log in [from, to), by offset. A log that begins inside a batch still shows the whole of
// it; where the records below its start stood may have been guessed, so nothing is compared with them.
func (m *Manager) digests(ctx context.Context, c logread.Cluster, p kafka.Part, from, to int64) (map[int64]digest, error) {
	out := make(map[int64]digest)
	for h, b := range logread.Batches(ctx, c, p, from, to) {
		if b.Err != nil {
			return out, b.Err
		}
		if h.Control() {
			continue
		}
		err := m.digestBatch(b.Raw, func(off int64, d digest) {
			if from <= off && off < to {
				out[off] = d
			}
		})
		if err != nil {
			return out, err
		}
	}
	return out, nil
}

func (m *Manager) digestBatch(raw []byte, each func(int64, digest)) error {
	return m.codecs.Decode(raw, func(r batch.Record) error {
		each(r.Offset, digestOf(r))
		return nil
	})
}

func digestOf(r batch.Record) digest {
	var b []byte
	add := func(part []byte) {
		n := int64(len(part))
		if part == nil {
			n = -1
		}
		b = append(binary.BigEndian.AppendUint64(b, uint64(n)), part...)
	}
	add(r.Key)
	add(r.Value)
	for _, h := range r.Headers {
		add(h.Key)
		add(h.Value)
	}
	return sha256.Sum256(b)
}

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
		history := logread.History(st.Cursor, st.Epochs)
		if len(history) == 0 {
			return next, nil // nobody knows better
		}
		f, err := logread.FindFork(ctx, src, from, history, next)
		if kafka.Unsupported(err) {
			return min(next, end), nil
		}
		return min(f.Common, end), err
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
	a, ok, err := logread.RecordAt(ctx, c.src, c.codecs, c.from, srcOff)
	if !ok || err != nil {
		return false, errors.Is(err, logread.ErrMarker), but(err, logread.ErrMarker)
	}
	b, ok, err := logread.RecordAt(ctx, c.dst, c.codecs, c.to, dstOff)
	if !ok || err != nil {
		return false, false, but(err, logread.ErrMarker)
	}
	return logscan.SameContent(a, b), true, nil
}
