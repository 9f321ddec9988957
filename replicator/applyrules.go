package replicator

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

// keptBytes is how much of the records that rules keep is collected before it is encoded, so that small source batches and
// strict filters still give large batches.
const keptBytes = 512 << 10

// noWait is a cancelled context, with which rules use only the schemas that are cached.
var noWait = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// ruleRun is a batchBuilder's state while it filters and masks one chunk. So that a slow schema registry does not hold up
// other lanes, a preparer stops at a record whose schema is not cached, returns the chunk to the lane and starts awaitSchema.
type ruleRun struct {
	topic     *rules.Topic
	counts    model.RuleStatus
	countedTo int64         // see ruleState.countedTo
	waitsFor  *batch.Record // the record whose schema must be fetched; nil: none
	found     rules.Found   // the fields that masks found in the last record
	missing   bool          // the run ended at a schema that lacks a mask's field

	kept   *keptRecords
	first  batch.Header  // of the batch that the first kept record is from
	before prepareCursor // the builder's cursor before that batch
}

// keptRecords are copies of records, which outlive the decompressed batches that they are from.
type keptRecords struct {
	records []batch.Record
	headers []batch.RecordHeader
	data    []byte
	masked  rules.Buffers // hold a record until it is added
}

func (k *keptRecords) add(r *batch.Record) {
	r.Key = k.copy(r.Key)
	r.Value = k.copy(r.Value)
	from := len(k.headers)
	for _, h := range r.Headers {
		k.headers = append(k.headers, batch.RecordHeader{Key: k.copy(h.Key), Value: k.copy(h.Value)})
	}
	r.Headers = k.headers[from:]
	k.records = append(k.records, *r)
}

// copy appends b to k.data and returns the copy. Null stays distinct from empty, since a null value is a tombstone.
func (k *keptRecords) copy(b []byte) []byte {
	switch {
	case b == nil:
		return nil
	case len(b) == 0:
		return []byte{}
	}
	k.data = append(k.data, b...)
	return k.data[len(k.data)-len(b):]
}

// size counts a record's fixed part too, or records without content would have no limit.
func (k *keptRecords) size() int { return len(k.data) + 16*len(k.records) }

func (k *keptRecords) reset() {
	k.records = k.records[:0]
	k.headers = k.headers[:0]
	k.data = k.data[:0]
}

// newRunLocked returns nil for a lane whose records are copied unchanged. s may be nil.
func (s *ruleState) newRunLocked(pool *sync.Pool) *ruleRun {
	if s == nil || s.topic == nil {
		return nil
	}
	kept, ok := pool.Get().(*keptRecords)
	if !ok {
		kept = new(keptRecords)
	}
	masks := s.topic.MaskCounts(nil)
	found := rules.Found{Matched: make([]bool, len(masks)), Buffers: &kept.masked}
	return &ruleRun{topic: s.topic, counts: model.RuleStatus{Masks: masks}, found: found, countedTo: s.countedTo, kept: kept}
}

// halted reports whether the builder must stop before the end of the chunk.
func (w *batchBuilder) halted() bool {
	return w.refusal != nil || w.run != nil && w.run.waitsFor != nil
}

// applyRules collects the records of a batch that the rules keep, up to the first that they cannot decide.
func (w *batchBuilder) applyRules(h batch.Header, b []byte) {
	run := w.run
	if h.Codec() != run.first.Codec() || h.LeaderEpoch != run.first.LeaderEpoch || run.first.BaseOffset < w.singlyTo || run.kept.size() >= keptBytes {
		w.encodeKept()
		if w.refusal != nil {
			return
		}
	}
	had := len(run.kept.records)
	if had == 0 {
		run.first = h
		run.before = w.at
	}
	var failed batch.Record
	var failure error
	err := w.codecs.Visit(b, func(r batch.Record) error {
		if r.Offset >= w.at.src && !w.stop.excludes(r) {
			failure = w.applyTo(noWait, r)
			if failure != nil {
				failed = cloneRecord(r)
			}
		}
		return failure
	})
	if err == nil {
		return
	}
	if failure == nil {
		run.kept.records = run.kept.records[:had]
	}
	w.encodeKept()
	switch {
	case w.refusal != nil: // an earlier record comes first
	case failure == nil:
		w.refuseCorrupt(h, err)
	default:
		w.endBefore(h, failed, failure)
	}
}

func (w *batchBuilder) applyTo(ctx context.Context, r batch.Record) error {
	if r.Offset+1 == w.chunk.waitedTo { // the schema was just fetched but may not be cached, so allow a request
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(w.lane.m.work, rules.RegistryTimeout)
		defer cancel()
	}
	out, outcome, err := w.run.topic.ApplyGuarded(ctx, r, &w.run.found)
	if err != nil {
		return err
	}
	if outcome.Copied() {
		w.run.kept.add(&out)
	}
	w.run.count(&r, outcome)
	return nil
}

// count adds a record's outcome to the counts, unless the record was counted before.
func (r *ruleRun) count(rec *batch.Record, o rules.Outcome) {
	if rec.Offset < r.countedTo {
		return
	}
	r.countedTo = rec.Offset + 1
	rules.Count(&r.counts, rec, o, &r.found)
}

// encodeKept makes batches of the collected records. If the target would reject one, the builder's cursor goes back to before them.
func (w *batchBuilder) encodeKept() {
	run := w.run
	if run == nil || len(run.kept.records) == 0 {
		return
	}
	later := w.refusal
	w.refusal = nil
	w.encodeAll(run.kept.records, run.first)
	run.kept.reset()
	if w.refusal == nil {
		w.refusal = later
		return
	}
	w.at.src = run.before.src
	w.at.srcEpoch = run.before.srcEpoch
	w.at.epochs = run.before.epochs
}

// endBefore ends the chunk before a record of batch h to which the rules could not be applied.
func (w *batchBuilder) endBefore(h batch.Header, r batch.Record, err error) {
	if r.Offset > h.BaseOffset {
		w.advance(h, r.Offset)
	}
	if p, ok := errors.AsType[*rules.PanicError](err); ok {
		w.lane.m.log.Error("bug in Lockstep: applying a rule panicked; please report it", "lane", w.lane.id.String(), "source_offset", r.Offset,
			"panic", p.What, "stack", p.Stack)
		w.refuse(model.ReasonInternal, 0, fmt.Sprintf("source offset %d: %v", r.Offset, p))
	} else if u, ok := errors.AsType[*mask.Unreadable](err); ok && len(u.Missing) > 0 {
		w.run.missing = true
		w.refuse(model.ReasonUnreadable, 0, fmt.Sprintf("source offset %d: %v", r.Offset, err))
	} else if ok {
		w.refuse(model.ReasonUnreadable, r.Offset+1, fmt.Sprintf("source offset %d: %v; --to %d skips the record", r.Offset, err, r.Offset+1))
	} else {
		w.run.waitsFor = &r
	}
}

func cloneRecord(r batch.Record) batch.Record {
	r.Key = bytes.Clone(r.Key)
	r.Value = bytes.Clone(r.Value)
	r.Headers = slices.Clone(r.Headers)
	for i, h := range r.Headers {
		r.Headers[i] = batch.RecordHeader{Key: bytes.Clone(h.Key), Value: bytes.Clone(h.Value)}
	}
	return r
}

// finishRunLocked adds a builder's counts to the lane's. If a record waits for a schema, it puts the chunk back and fetches
// the schema.
func (ps *preparers) finishRunLocked(l *lane, w *batchBuilder) {
	s, run := l.rules, w.run
	s.counts.Add(run.counts)
	s.countedTo = run.countedTo
	s.missing = run.missing
	if run.waitsFor == nil {
		return
	}
	c := w.chunk
	c.waits = true
	c.waitedTo = run.waitsFor.Offset + 1
	c.buf = c.buf.hold()
	l.prepare.chunks = slices.Insert(l.prepare.chunks, 0, c)
	l.load.addLocked(int64(len(c.raw)), l.fetch.via)
	r := *run.waitsFor
	ps.spawn(func(ctx context.Context) { ps.awaitSchema(ctx, l, c.gen, r) })
}

// awaitSchema applies the rules to a record until the error is not temporary, and then has the lane's oldest chunk prepared again.
func (ps *preparers) awaitSchema(ctx context.Context, l *lane, gen uint32, r batch.Record) {
	for b := newBackoff(); ctx.Err() == nil; ps.pause(ctx, b.Next()) {
		l.mu.Lock()
		topic := l.rules.topic
		l.mu.Unlock()
		reqCtx, cancel := context.WithTimeout(ctx, requestTimeout)
		_, _, err := topic.ApplyGuarded(reqCtx, r, nil)
		cancel()
		if !ps.schemaStillMissing(l, gen, r.Offset, err) {
			return
		}
	}
}

// schemaStillMissing records the result of an attempt of awaitSchema, and reports whether another attempt is needed.
func (ps *preparers) schemaStillMissing(l *lane, gen uint32, off int64, err error) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case gen != l.gen || !l.phase.open():
		return false
	case rules.Temporary(err):
		l.fault.atSource = false // a successful fetch does not end this fault
		l.noteFaultLocked(model.ReasonRegistry, fmt.Sprintf("source offset %d: %v", off, err), ps.now())
		return true
	case l.fault.activeLocked() && l.fault.cause.reason == model.ReasonRegistry:
		l.clearFaultLocked(ps.now())
	}
	l.prepare.chunks[0].waits = false
	ps.queue.push(l)
	return false
}
