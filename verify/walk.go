package verify

import (
	"bytes"
	"cmp"
	"context"
	"errors"

	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
)

// errLimit ends a walk at the byte limit.
var errLimit = errors.New("the byte limit is reached")

// stepsPerCheck is after how many steps a walk reports its progress and checks for cancellation.
const stepsPerCheck = 256

// walk compares two logs in their order. It trusts the offset map as long as the records agree with it. Where they do not, it
// aligns the logs by their contents (see resync), so that one lost record is one finding.
type walk struct {
	l *lane
	m *offsetsync.Map
	// mappedOnly ignores the records that m lacks. repeat is set in the later passes over a compacted lane, which only collect suspects.
	mappedOnly, repeat bool
	keys               *suspects // nil unless the lane is compared by key

	src, dst side
	at       point // all before it is compared
	counted  int64 // the source offset up to which progress is reported
	// shifted is set while equal records are not where the map says, and explained once a finding accounts for that.
	shifted, explained bool

	// The results of the last lookups in m, and the offsets that were looked up.
	srcSpan, dstSpan model.Span
	asked            point
}

func newWalk(l *lane, m *offsetsync.Map) *walk { return &walk{l: l, m: m} }

// compare walks through one segment.
func (w *walk) compare(ctx context.Context, s segment) (err error) {
	w.src = side{log: w.l.srcLog, admit: w.admitSource, entries: w.src.entries[:0]}
	w.dst = side{log: w.l.dstLog, admit: w.admitTarget, entries: w.dst.entries[:0]}
	w.at, w.counted, w.shifted = s.from, s.from.src, false
	w.src.open(ctx, Range{s.from.src, s.to.src})
	w.dst.open(ctx, Range{s.from.dst, s.to.dst})
	defer func() {
		w.src.close()
		w.dst.close()
		w.progress(s)
	}()
	w.l.found.separate()
	for steps, more := 1, true; more; steps++ {
		if more, err = w.step(ctx); err != nil {
			return err
		}
		if steps%stepsPerCheck == 0 {
			if w.progress(s); ctx.Err() != nil {
				return context.Cause(ctx)
			}
		}
		if more && w.l.run.limited() && w.at.src < s.to.src && !w.l.judgesKeys() && !w.mappedOnly {
			return errLimit
		}
	}
	w.at = point{max(w.at.src, s.to.src), max(w.at.dst, s.to.dst)}
	return nil
}

func (w *walk) progress(s segment) {
	if at := min(w.at.src, s.to.src); at > w.counted && !w.repeat && !w.mappedOnly {
		w.l.run.done.Add(at - w.counted)
		w.counted = at
	}
}

// step compares at least one record, and reports false at the end of the segment.
func (w *walk) step(ctx context.Context) (more bool, err error) {
	done := false
	switch {
	case len(w.src.queue()) > 0:
	case w.l.rules != nil: // an identical batch may be one that was not masked
		done, err = w.skipWithheld()
	case len(w.dst.queue()) == 0:
		done, err = w.identicalBatches(ctx)
	}
	if done || err != nil {
		return true, err
	}
	if err := cmp.Or(w.src.fill(1), w.dst.fill(1)); err != nil {
		return false, err
	}
	s, d := w.src.first(), w.dst.first()
	switch {
	case s == nil && d == nil:
		return false, nil
	case w.aligned(s, d):
		for ; w.aligned(s, d); s, d = w.src.first(), w.dst.first() {
			w.pair()
		}
		return true, nil
	case w.l.out.ByKey && !w.shifted && (s == nil || d == nil || s.copy != d.offset):
		return true, w.byMap(ctx, s, d) // compaction makes this common
	}
	return true, w.resync(ctx)
}

func (w *walk) aligned(s, d *entry) bool {
	return s != nil && d != nil && (w.shifted || s.copy == d.offset) && s.equal(d)
}

// identicalBatches passes over the next batch of both sides if they hold the same bytes at the offsets that the map gives.
func (w *walk) identicalBatches(ctx context.Context) (bool, error) {
	if err := cmp.Or(w.src.peek(), w.dst.peek()); err != nil {
		return false, err
	}
	s, d := &w.src.pending, &w.dst.pending
	if !w.src.holdsWhole(s) || !w.dst.holdsWhole(d) || s.Count != d.Count || s.Codec() != d.Codec() || s.BaseTimestamp != d.BaseTimestamp ||
		w.copyOf(s.BaseOffset) != d.BaseOffset || s.Next() > w.srcSpan.Src+w.srcSpan.N || !bytes.Equal(s.Raw[batch.HeaderSize:], d.Raw[batch.HeaderSize:]) {
		return false, nil
	}
	if err := cmp.Or(w.src.log.damaged(batch.VerifyCRC(s.Header, s.Raw)), w.dst.log.damaged(batch.VerifyCRC(d.Header, d.Raw))); err != nil {
		return false, err
	}
	if w.keys.remain() {
		if err := w.keys.clearBatch(ctx, w.src.log, *s, 0); err != nil {
			return false, err
		}
	}
	w.equal(int64(s.Count))
	w.at, w.shifted = point{s.Next(), d.Next()}, false
	*s, *d = batchAt{}, batchAt{}
	return true, nil
}

// holdsWhole reports whether a batch lies in the segment, has a record at each offset, and has the timestamps in its records.
func (s *side) holdsWhole(b *batchAt) bool {
	return b.Dense() && !b.LogAppend() && !s.beyond && s.offsets.From <= b.BaseOffset && b.Next() <= s.offsets.To
}

func (w *walk) equal(n int64) {
	if !w.repeat {
		w.l.out.Records += n
		w.l.found.separate()
	}
}

// pair takes the first entries of both sides as the same record.
func (w *walk) pair() {
	s, d := &w.src.entries[w.src.head], &w.dst.entries[w.dst.head]
	w.src.head++
	w.dst.head++
	w.at, w.shifted = point{s.offset + 1, d.offset + 1}, s.copy != d.offset
	if w.keys.remain() {
		w.keys.clear(s.Key)
	}
	switch {
	case w.repeat || s.beyond:
	case s.withheld:
		w.l.found.extra(*d, s.offset)
	case !s.equal(d):
		w.l.found.changed(s, d, s.differences(d))
	case w.shifted && !w.explained:
		w.l.found.changed(s, d, offsetField)
	default:
		w.equal(1)
	}
}

// byMap takes the entry that the map has no counterpart for.
func (w *walk) byMap(ctx context.Context, s, d *entry) error {
	if d == nil || s != nil && s.copy < d.offset {
		return w.sourceOnly(ctx, true)
	}
	return w.targetOnly(ctx, true)
}

// sourceOnly takes the source's first entry as one that the target lacks, perhaps through compaction.
func (w *walk) sourceOnly(ctx context.Context, compaction bool) error {
	s := &w.src.entries[w.src.head]
	w.src.head++
	w.at.src = s.offset + 1
	if s.beyond || s.withheld {
		return nil
	}
	if w.l.out.ByKey && compaction && s.Key != 0 {
		return w.keys.sourceOnly(ctx, s)
	}
	w.explained = true
	if !w.repeat {
		w.l.found.missing(*s, w.at.dst)
	}
	return nil
}

// targetOnly is sourceOnly for the target. Compaction does not explain a record that the link never wrote.
func (w *walk) targetOnly(ctx context.Context, compaction bool) error {
	d := &w.dst.entries[w.dst.head]
	w.dst.head++
	w.at.dst = d.offset + 1
	if d.beyond {
		return nil
	}
	if w.l.out.ByKey && compaction && d.Key != 0 && (w.shifted || w.isCopy(d.offset)) {
		return w.keys.targetOnly(ctx, d)
	}
	w.explained = true
	if !w.repeat {
		w.l.found.extra(*d, w.at.src)
	}
	return nil
}

func (w *walk) admitSource(e *entry, b *batchAt) bool {
	// Below Turned the source holds the copies, which the program before an adoption may have written.
	e.copy, e.untimed = w.copyOf(e.offset), b.LogAppend() && e.offset < w.l.st.Turned.Src
	return e.copy >= 0 || !w.mappedOnly && (e.beyond || !w.l.excusedOnSource(e.offset))
}

func (w *walk) admitTarget(e *entry, b *batchAt) bool {
	if (w.l.run.link.Staging || e.noop) && !w.l.run.own[b.PID] && !w.isCopy(e.offset) {
		return false
	}
	e.untimed = b.LogAppend() && e.offset < w.l.st.AdoptedTo
	if !w.mappedOnly && (e.beyond || !w.l.mayExcuseTarget(e.offset)) {
		return true
	}
	return w.isCopy(e.offset) || !w.mappedOnly && !w.l.excusedOnTarget(e.offset, !w.repeat)
}

// copyOf returns the target offset of a source record, -1 if the map has none. It leaves the record's span in w.srcSpan.
func (w *walk) copyOf(src int64) int64 {
	if src < w.asked.src || src >= w.srcSpan.Src+w.srcSpan.N {
		w.srcSpan, w.asked.src = w.m.SpanFrom(src), src
	}
	if d := src - w.srcSpan.Src; 0 <= d && d < w.srcSpan.N {
		return w.srcSpan.Dst + d
	}
	return -1
}

// isCopy reports whether the map has a record at a target offset.
func (w *walk) isCopy(dst int64) bool {
	if dst < w.asked.dst || dst >= w.dstSpan.Dst+w.dstSpan.N {
		w.dstSpan, w.asked.dst = w.m.SpanFromTarget(dst), dst
	}
	return w.dstSpan.Dst <= dst && dst < w.dstSpan.Dst+w.dstSpan.N
}
