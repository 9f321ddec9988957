package replicator

import (
	"context"
	"runtime/debug"
	"slices"

	"lockstep/internal/base/failpoint"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/merge"
)

// A partition takes five batches per round trip, whatever their size. So a lane that has more waiting than that joins its
// small batches. Merging works on batches that are numbered and planned already: it changes where batches end, never which
// record has which sequence, and so needs nothing from the state topic. A batch that was sent is never merged, because a
// broker recognises a retry only by its exact sequence range.
//
// In lane.send.queue, each merge has a placeholder without bytes until a worker has done it.

// mergeRuleLocked returns which batches the lane merges now, and up to what size. It returns false if merging is off, or all
// queued batches can be in flight at once.
func (ms *mergers) mergeRuleLocked(l *lane) (merge.Rule, bool) {
	if len(l.send.queue) < 2 {
		return merge.Rule{}, false
	}
	window := maxInFlight
	if l.m.senders.mayExpire(l.send.queue[0].maxTS) {
		window = 1
	}
	if len(l.send.inflight)+len(l.send.queue) <= window && !ms.stress {
		return merge.Rule{}, false
	}
	now := ms.now()
	largest, zstd := ms.largestMergedLocked(l)
	return merge.Inputs{
		Window: window, RoundTrip: ms.load.Target.RoundTrip(), Busy: ms.load.Busy.Load(), Cores: ms.cores, Largest: int64(largest), LargestZstd: int64(zstd),
		Replicated: ms.dstLeaders.Replicated(l.dstPart()),
		Throttled:  l.send.via != nil && l.send.via.throttle.Recent(now) > 0,
		Losing:     l.load.fallingBehind && l.throttledLocked(now) == "", LosingRate: l.load.fallingBehindRate,
	}.Rule(), largest > 0
}

// MergeLimit bounds the merged batches of a topic for the sake of its consumers.
type MergeLimit struct {
	Bytes         int32  // 0: nothing is merged
	Cause, Remedy string // why Bytes is below the usual limit, and how to raise it; "" if it is not
}

func (ms *mergers) mergeLimit(topic string) MergeLimit {
	if ms.opt.MergeLimit == nil {
		return MergeLimit{Bytes: merge.MaxBytes}
	}
	return ms.opt.MergeLimit(topic)
}

func (ms *mergers) largestMergedLocked(l *lane) (size, zstd int32) {
	return merge.Largest(l.limits, ms.mergeLimit(l.id.Topic).Bytes, l.send.mergeCap)
}

// fittingLocked returns how many batches at the front of os go into one merge. It ends at a hole that still needs markers.
func (l *lane) fittingLocked(r merge.Rule, os []*outgoing) int {
	size := int64(0)
	for i, o := range os {
		size += int64(len(o.raw))
		if o.final || !r.Takes(o.raw) || size > r.Total || l.holes.dueLocked(o, l.landing.cursor) > l.holes.dueLocked(os[0], l.landing.cursor) {
			return i
		}
	}
	return len(os)
}

// mergeAheadLocked starts every merge that more batches could not make larger, so that several cores work ahead of the sender.
// The newest batches wait for more, or for their turn.
func (ms *mergers) mergeAheadLocked(l *lane) {
	rule, ok := ms.mergeRuleLocked(l)
	if !ok {
		return
	}
	from := len(l.send.queue)
	for from > 0 && !l.send.queue[from-1].final {
		from--
	}
	kept, rest := l.send.queue[:from], l.send.queue[from:]
	for n := l.fittingLocked(rule, rest); n < len(rest); n = l.fittingLocked(rule, rest) {
		o := rest[0]
		if n >= 2 {
			o = l.send.startMergeLocked(rest[:n])
			ms.queue.push(l)
		}
		kept = append(kept, o)
		rest = rest[max(n, 1):]
	}
	kept = append(kept, rest...)
	clear(l.send.queue[len(kept):])
	l.send.queue = kept
}

// mergeFrontLocked queues a merge of the batches that are next to be sent, and reports whether it did.
func (ms *mergers) mergeFrontLocked(l *lane) bool {
	rule, ok := ms.mergeRuleLocked(l)
	if !ok || !l.mergeFrontByLocked(rule) {
		return false
	}
	ms.queue.push(l)
	return true
}

// mergeFrontByLocked starts a merge at the front of the send queue, if the rule allows one. It takes no batch that would delay
// the first.
func (l *lane) mergeFrontByLocked(rule merge.Rule) bool {
	n := l.fittingLocked(rule, l.send.queue)
	for n > 0 && l.plan.holdsBackLocked(l.send.queue[n-1], l.send.queue[0], l.prepare.at.epochs) {
		n--
	}
	if n < 2 {
		return false
	}
	l.send.queue[n-1] = l.send.startMergeLocked(l.send.queue[:n])
	clear(l.send.queue[:n-1])
	l.send.queue = l.send.queue[n-1:]
	return true
}

// spanning returns an outgoing without bytes for the records of consecutive batches.
func spanning(parts []*outgoing) *outgoing {
	first, last := parts[0], parts[len(parts)-1]
	o := &outgoing{lane: first.lane, count: first.count, n: last.count + last.n - first.count, srcFrom: first.srcFrom, srcTo: last.srcTo,
		srcEnd: last.srcEnd, srcEpoch: last.srcEpoch, maxTS: first.maxTS, form: formMerge, needPlan: last.needPlan, fetched: first.fetched, final: true}
	for _, p := range parts {
		o.maxTS = max(o.maxTS, p.maxTS)
	}
	return o
}

// mergers does the merges that lanes have queued.
type mergers struct {
	*link
	queue  *queue
	codecs *batch.Codecs // decode no more than one merge may hold
	cores  int           // how many CPU cores merges may use
}

// serve does merges, one lane's after another's. Several run side by side, also on one lane.
func (ms *mergers) serve(ctx context.Context) {
	for ctx.Err() == nil {
		if l, ok := ms.queue.wait(ctx); ok {
			ms.mergeNext(l)
		}
	}
}

// mergeJob is a worker's own copy of what a merge needs: the lane may drop its buffers at any time.
type mergeJob struct {
	placeholder *outgoing
	gen         uint32
	raws        [][]byte
	limits      batch.Limits
}

// mergeNext is mergeOldest, and wakes the lane's sender if it can send now.
func (ms *mergers) mergeNext(l *lane) bool {
	merged := ms.mergeOldest(l)
	if merged && l.sendable() {
		l.m.senders.wake(l)
	}
	return merged
}

// mergeOldest does the lane's oldest merge that no worker has. It returns false when there is none.
func (ms *mergers) mergeOldest(l *lane) bool {
	job, ok := ms.takeMerge(l)
	if ok {
		ms.finishMerge(l, job, ms.join(l.id, job))
		failpoint.Pass("after_merge")
	}
	return ok
}

func (ms *mergers) takeMerge(l *lane) (mergeJob, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.send.merges) == 0 {
		return mergeJob{}, false
	}
	o := l.send.merges[0]
	l.send.merges = slices.Delete(l.send.merges, 0, 1)
	if len(l.send.merges) > 0 {
		ms.queue.push(l)
	}
	job := mergeJob{placeholder: o, gen: l.gen, raws: make([][]byte, len(o.parts)), limits: ms.limitsNow(l.limits)}
	job.limits.MaxBytes, job.limits.ZstdBytes = ms.largestMergedLocked(l)
	if job.limits.MaxBytes == 0 { // turned off since the merge was queued
		job.raws = nil
		return job, true
	}
	for i, p := range o.parts {
		job.raws[i] = p.raw
	}
	return job, true
}

// join merges a job's batches, without the lane's lock. After a panic it returns nil, so they are sent unmerged.
func (ms *mergers) join(id model.Lane, job mergeJob) (results []merge.Result) {
	defer func() {
		if r := recover(); r != nil {
			ms.log.Error("merging panicked, so the batches are sent as they are; please report this bug", "lane", id.String(),
				"panic", phrase.Panic(r), "stack", string(debug.Stack()))
		}
	}()
	return merge.Join(ms.codecs, job.raws, job.limits)
}

// finishMerge replaces the merge's placeholder with the results, unless the lane dropped its buffers meanwhile.
func (ms *mergers) finishMerge(l *lane, job mergeJob, results []merge.Result) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if job.gen != l.gen {
		return
	}
	parts := job.placeholder.parts
	last := parts[len(parts)-1]
	last.srcEnd, last.srcEpoch = job.placeholder.srcEnd, job.placeholder.srcEpoch // lane.advanceLocked may have moved them during the merge
	var done []*outgoing
	next := 0
	for _, r := range results {
		done = append(append(done, parts[next:r.From]...), ms.replaceLocked(l, parts[r.From:r.To], r.Raw))
		next = r.To
	}
	done = append(done, parts[next:]...)
	for _, o := range done {
		o.final = true
	}
	at := slices.Index(l.send.queue, job.placeholder)
	l.send.queue = slices.Replace(l.send.queue, at, at+1, done...)
}

// replaceLocked numbers a merged batch and releases the batches that it was made of.
func (ms *mergers) replaceLocked(l *lane, parts []*outgoing, raw []byte) *outgoing {
	o := spanning(parts)
	batch.Stamp(raw, l.opening.term.PID, l.opening.term.Epoch, model.Seq(o.count))
	o.raw = raw
	o.buf = newBuffer(ms.budget, int64(len(raw)))
	o.maxTS = batch.MaxTimestamp(raw)
	change := o.size()
	for _, p := range parts {
		change -= p.size()
		p.drop()
	}
	l.load.addLocked(change, l.fetch.via)
	return o
}
