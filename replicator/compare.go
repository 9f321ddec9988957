package replicator

import (
	"context"
	"errors"
	"fmt"
	"math"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/rules"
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
	return comparer{e.src, e.dst, m.codecs, e.lane.srcPart(), e.part, e.copyRules()}.same(ctx, srcOff, dstOff)
}

// copyRules say how the copies of a lane follow from the source's records. The zero value is for unchanged copies.
type copyRules struct {
	topic *rules.Topic
	from  int64 // copies of lower source offsets were made under rules that are not known, and cannot be compared
}

// rulesOf returns how the copies in a map were made, as far as the present rules of their link tell.
func rulesOf(set *rules.Set, topic string, m *offsetsync.Map) copyRules {
	if m == nil {
		return copyRules{}
	}
	fingerprint, from := m.Rules()
	t, ok := set.Matching(topic, fingerprint)
	if !ok {
		from = math.MaxInt64
	}
	return copyRules{t, from}
}

func (e *entry) copyRules() copyRules {
	return rulesOf(e.lane.m.tuning().Rules, e.lane.id.Topic, e.state.Map)
}

// errRegistry says that a comparison needs a schema which cannot be fetched now.
var errRegistry = errors.New("apply the rules to a source record")

// digest returns the digest that the copy of a source record has; that of a record which is not copied equals no other. ok is
// false if it is not known. That includes a record that is unreadable now: the registry may have lost its schema.
func (c copyRules) digest(ctx context.Context, r batch.Record) (_ digest, ok bool, err error) {
	switch {
	case r.Offset < c.from:
		return digest{}, false, nil
	case c.topic == nil:
		return digestOf(r), true, nil
	}
	ctx, cancel := context.WithTimeout(ctx, registryTimeout)
	defer cancel()
	switch out, outcome, err := c.topic.ApplyGuarded(ctx, r, nil); {
	case temporary(err):
		return digest{}, false, fmt.Errorf("%w: %w", errRegistry, err)
	case err != nil, outcome == rules.Dropped:
		return digest{}, false, nil
	case outcome.Copied():
		return digestOf(out), true, nil
	}
	return digest{}, true, nil
}

// but returns an error unless it is the given one.
func but(err, not error) error {
	if errors.Is(err, not) {
		return nil
	}
	return err
}

// digest stands for a record's key, value and headers.
type digest = logscan.Digest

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
		err := m.digestBatch(ctx, copyRules{}, b.Raw, func(off int64, d digest) {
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

// digestBatch calls each for the records of a batch whose digest is known.
func (m *Manager) digestBatch(ctx context.Context, c copyRules, raw []byte, each func(int64, digest)) error {
	return m.codecs.Decode(raw, func(r batch.Record) error {
		d, ok, err := c.digest(ctx, r)
		if ok {
			each(r.Offset, d)
		}
		return err
	})
}

func digestOf(r batch.Record) digest {
	r.Timestamp = -1 // it is not compared, and no record has the zero digest
	return logscan.DigestOf(r)
}

// Common returns the source offset up to which a source still has what was copied of it: the lane's next one, or less when the
// source came back without its newest records, or with others in their place. end is where the source's log ends.
//
// The records themselves decide: from the newest one that was copied back to one that is the same on both sides. Where one side
// has it no more, by compaction, or where rules changed the copies, the source's leader epochs do.
func Common(ctx context.Context, src, dst *kafka.Cluster, codecs *batch.Codecs, from, to kafka.Part, st offsetsync.LaneState, start, end int64) (int64, error) {
	return CommonUnder(ctx, nil, src, dst, codecs, from, to, st, start, end)
}

// CommonUnder is Common for a link whose present rules are set.
func CommonUnder(ctx context.Context, set *rules.Set, src, dst *kafka.Cluster, codecs *batch.Codecs, from, to kafka.Part, st offsetsync.LaneState, start, end int64) (int64, error) {
	next := st.Cursor.Src
	last, ok := st.Map.Newest(next - 1)
	if !ok || last.Src < start {
		return min(next, end), nil
	}
	c := comparer{src, dst, codecs, from, to, rulesOf(set, from.Topic, st.Map)}
	byEpochs := func() (int64, error) {
		history := logread.History(st.Cursor, st.Epochs)
		if len(history) == 0 {
			return min(next, end), nil // nothing else is known
		}
		f, err := logread.FindFork(ctx, src, from, history, next)
		if kafka.Unsupported(err) {
			return min(next, end), nil
		}
		return min(f.Common, end), err
	}
	same, compared, err := c.same(ctx, last.Src, last.Dst)
	switch {
	case err != nil:
		return 0, err
	case same:
		return min(next, end), nil
	case !compared && end > last.Src, last.Src < c.rules.from:
		return byEpochs()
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
	if c.rules.from > lo {
		lo = min(c.rules.from, hi)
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
	src, dst logread.Cluster
	codecs   *batch.Codecs
	from, to kafka.Part
	rules    copyRules
}

// same reports whether a target offset holds the copy of a source offset's record, and whether there were two to compare.
func (c comparer) same(ctx context.Context, srcOff, dstOff int64) (same, compared bool, err error) {
	src, ok, err := logread.RecordAt(ctx, c.src, c.codecs, c.from, srcOff)
	if !ok || err != nil {
		return false, errors.Is(err, logread.ErrMarker), but(err, logread.ErrMarker)
	}
	want, ok, err := c.rules.digest(ctx, src) // the record itself would keep its fetch response in memory while the target is read
	if !ok {
		return false, false, err
	}
	dst, ok, err := logread.RecordAt(ctx, c.dst, c.codecs, c.to, dstOff)
	if !ok || err != nil {
		return false, false, but(err, logread.ErrMarker) // the record was trimmed away, and its term ended
	}
	return digestOf(dst) == want, true, nil
}
