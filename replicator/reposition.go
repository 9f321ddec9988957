package replicator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/failpoint"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/logread"
	"lockstep/replicator/internal/orders"
	"lockstep/replicator/internal/recovery"
)

// intent is an operator's command for a lane's next opening. The opener carries it out, because only there is the lane's cursor
// certain. It is not stored: its effects become durable in an order that the next start understands without it.
//
//   - skip, and retry after a gap: gap, then opening. After a crash in between, the lane is where it was. Repeating the command
//     writes the same gap, which counts once.
//   - rebuild: gap, marker, opening, deletion, then the first record. The process that starts the lane next deletes what is below
//     the opening's origin first (see emptyTargets).
//   - accept and adopt: marker, gap, opening. Before the opening the lane is unchanged, and after it the command is done.
//     An adopt that has matched records stores its map first, which counts only with that opening.
type intent struct {
	kind        model.OrderKind
	reason      string        // the operator's free text
	stoppedFor  refusal       // why the lane was stopped
	wasRunning  bool          // the lane was retrying or copying, and was stopped for this command
	opening     uint64        // the lane's newest opening before the command; a newer one has carried it out
	to          int64         // skip: the source offset to resume at
	afterGap    bool          // retry: resume after what the source has deleted
	from        int64         // adopt, refresh: the timestamp or special offset for ListOffsets
	logStart    int64         // adopt: the source's log start offset; what is not copied from there on is a gap
	adoption    *adoption     // adopt: the match to resume after; nil: at from
	automatic   bool          // adopt: no command waits for it
	savedTo     *int64        // rebuild: the target offset up to which records were exported; nil if none need to be
	refresh     bool          // rebuild: it is a refresh
	awaitsTopic bool          // rebuild: until the lane is offered with a target topic that is not the lost one
	lost        model.TopicID // rebuild: the id of the target topic that is to be replaced
	storedGap   model.Gap     // the gap that an earlier attempt has stored
	result      chan error    // gets one value: nil once the lane has started, or why it did not
}

// stopError is the result of a command whose lane has stopped again.
func stopError(r model.Reason, detail string) error {
	return fmt.Errorf("stopped as %s: %s", r, detail)
}

// leaveOpener records that the opener has finished a group of lanes.
func leaveOpener(es []*entry) {
	for _, e := range es {
		e.lane.mu.Lock()
		e.lane.opening.groups--
		e.lane.mu.Unlock()
	}
}

// restartWith queues a stopped lane for the opener with an intent. It returns false if the lane is no longer stopped. A lane whose
// target topic must be created first waits for its next offer.
func (l *lane) restartWith(it *intent, needsTopic bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.phase != phaseStopped || l.control.intent != nil {
		return false
	}
	l.control.intent = it
	l.send.corrupt = 0
	l.send.serverErrors = 0
	l.send.sequenceErrors = 0
	l.prepare.singlyTo = 0
	l.fetch.corrupt, l.fetch.errors = 0, 0
	it.awaitsTopic = needsTopic && l.control.offered.Dst == it.lost
	if it.awaitsTopic { // false if another worker has created the topic meanwhile
		l.awaitTopicLocked()
		return true
	}
	l.restartLocked()
	return true
}

// withdraw cancels an intent whose command has timed out. The lane is opened without it, or returns to its stopped state.
func (l *lane) withdraw(it *intent) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.control.intent != it {
		return
	}
	l.control.intent = nil
	if it.awaitsTopic {
		l.stopLocked(it.stoppedFor.reason, it.stoppedFor.detail)
	}
}

// intentApplies reports whether an entry's intent still applies. The command of a withdrawn intent has reported failure, so the
// lane is queued again without it. So is a lane whose source topic has lost its id meanwhile.
func (op *opener) intentApplies(e *entry) bool {
	e.lane.mu.Lock()
	defer e.lane.mu.Unlock()
	applies := (e.intent == nil || e.lane.control.intent == e.intent) && e.lane.ident.Src == e.ident.Src
	if !applies {
		op.openQ.push(e.lane)
	}
	return applies
}

// offsetQuery returns the timestamp or special offset to list on the source, or false if the intent needs none.
func (it *intent) offsetQuery() (at int64, ok bool) {
	switch {
	case it == nil, it.adoption != nil:
		return 0, false
	case it.kind == model.OrderAdopt, it.refresh:
		return it.from, true
	case it.kind == model.OrderRebuild, it.kind == model.OrderAccept, it.afterGap:
		return kafka.AtStart, true
	}
	return 0, false
}

// repositions reports whether an entry must be sealed, and then resumed where the command says. It is false once an opening
// has carried out the command.
func (it *intent) repositions(e *entry, owner string) bool {
	if it == nil || e.found && it.carriedOutBy(e.state.Opening) {
		return false
	}
	was := e.state.Opening.Identity
	switch it.kind {
	case model.OrderAdopt:
		return !e.found && !it.startsEmpty()
	case model.OrderRebuild:
		return e.found
	case model.OrderAccept:
		return e.found && e.otherSource() && recovery.SameTarget(was, e.ident)
	case model.OrderSkip:
		back := it.to < e.state.Cursor.Src
		return e.found && !was.Src.Differs(e.ident.Src) && recovery.SameTarget(was, e.ident) && (back || !e.clean(owner) || e.state.Opening.Dense) // a seal takes a skipped offset
	case model.OrderRetry:
		return it.afterGap && e.found && !was.Src.Differs(e.ident.Src) && recovery.SameTarget(was, e.ident) && !e.clean(owner)
	case model.OrderPause, model.OrderResume:
	}
	return false
}

// otherSource reports whether the source topic is known to be another one than was copied.
func (e *entry) otherSource() bool {
	return e.newSource || e.state.Opening.Identity.Src.Differs(e.ident.Src)
}

// remainderText says up to which source offset a truncated target still has the lane's records.
func remainderText(st offsetsync.LaneState, end int64) string {
	if st.Map == nil {
		return ""
	}
	return fmt.Sprintf("; what is left of them reaches up to source offset %d", recovery.Certain(st, end).Src)
}

// listIntentOffsets lists the source offsets that operators' commands need. A lane whose leader does not respond is queued again.
func (op *opener) listIntentOffsets(ctx context.Context, es []*entry) (ok []*entry) {
	var parts []kafka.Part
	var ats []int64
	for _, e := range es {
		if at, needs := e.intent.offsetQuery(); needs {
			parts = append(parts, e.srcPart())
			ats = append(ats, at)
		}
	}
	got := op.slicer.listOffsets(ctx, parts, ats)
	for _, e := range es {
		o := got[e.srcPart()] // the zero value for those that need none
		if o.Err != nil {
			op.retryOrStop(e.lane, "query the source leader for the offset to resume at", o.Err)
			continue
		}
		e.from = o.Offset
		ok = append(ok, e)
	}
	return ok
}

func (e *entry) srcPart() kafka.Part {
	return kafka.Part{Topic: e.lane.id.Topic, ID: e.ident.Src, Partition: e.lane.id.Partition}
}

// applyCleanSkip applies a skip, or a retry after a gap, to a lane that ended cleanly. Its cursor is certain, so it stays in
// its term. It returns false if the lane cannot be opened now.
func (op *opener) applyCleanSkip(ctx context.Context, e *entry) bool {
	it := e.intent
	if it == nil || e.state.Opening.N > it.opening {
		return true
	}
	to := e.state.Cursor.Src
	switch {
	case it.kind == model.OrderSkip:
		to = it.to
	case it.afterGap:
		to = max(to, e.from)
	}
	return to == e.state.Cursor.Src || op.skip(ctx, e, op.src, e.state.Cursor, to)
}

// skip moves the next opening's origin from at to another source offset, and records the gap. After an operator's skip the
// opening keeps the source's leader epochs, so that a later truncation is found. It drops them if the lane had stopped for a
// truncated source or with an uncertain cursor (see cleanReason): the operator then overrides the comparison of the logs.
func (op *opener) skip(ctx context.Context, e *entry, src logread.Cluster, at model.Cursor, to int64) bool {
	var epochs []model.EpochStart
	var err error
	if was := e.intent.stoppedFor.reason; e.intent.kind == model.OrderSkip && cleanReason(was) && was != model.ReasonSourceTruncated {
		history := e.state.SentEpochs(at.Src)
		if history == nil && at.Count == e.state.Cursor.Count {
			history = logread.History(e.state.Cursor, e.state.Epochs)
		}
		epochs, err = recovery.SkippedEpochs(ctx, src, e.srcPart(), history, at.Src, to)
	}
	if errors.Is(err, recovery.ErrTruncated) {
		e.lane.control.finishIntent(e.intent, fmt.Errorf("%w, so nothing was skipped; the lane resumes where the logs diverge", err))
		op.openQ.push(e.lane)
		return false
	}
	if err != nil {
		op.retryOrStop(e.lane, "query the source leader for its epochs", err)
		return false
	}
	e.next.Origin.Src = to
	e.next.Origin.SrcEpoch = logread.NewestEpoch(epochs)
	e.next.Epochs = epochs
	return op.recordGap(ctx, e, skipGap(e, at, to))
}

// skipGap returns the gap of resuming at another source offset. That offset is lower only if the source lost records that the
// target has.
func skipGap(e *entry, at model.Cursor, to int64) model.Gap {
	g := model.Gap{Lane: e.lane.id, From: at.Src, To: to, Reason: byRetention}
	if e.intent.kind == model.OrderSkip {
		g.Reason = "skipped: " + cmp.Or(strings.TrimSpace(e.intent.reason), "no reason given")
	}
	if to < at.Src {
		g.From, g.To = to, at.Src
		g.DstFrom = e.state.Map.Translate(to).Offset
		g.DstTo = at.Dst
	}
	return g
}

// recordGap makes a lost range durable before the lane passes it.
func (op *opener) recordGap(ctx context.Context, e *entry, g model.Gap) bool {
	if g == e.intent.storedGap {
		return true // an earlier attempt has stored it
	}
	if !op.intentApplies(e) {
		return false
	}
	if err := op.storeGap(ctx, g); err != nil {
		op.retryOrStop(e.lane, "record the gap", err)
		return false
	}
	e.intent.storedGap = g
	return true
}

// openingAfterSeal sets the next opening of a sealed lane: at its recovered cursor, or where an operator's command says.
func (op *opener) openingAfterSeal(ctx context.Context, e *entry) bool {
	if !e.repositioned && !e.sealsPadding {
		return op.recoverCursor(ctx, e)
	}
	end, err := sealedEnd(ctx, e)
	if err != nil {
		op.retryOrStop(e.lane, "query the target leader for the end offset", err)
		return false
	}
	if !e.repositioned {
		e.next = op.paddingAfterSeal(e, end)
		return true
	}
	if e.intent.adoption != nil {
		return op.openAdopted(ctx, e, end)
	}
	e.next = op.view.First(offsetsync.Opening{Lane: e.lane.id, Term: e.term, Identity: e.ident, Origin: model.Cursor{Src: e.from, Dst: end, SrcEpoch: -1}})
	if !e.found { // adopted
		return e.from <= e.intent.logStart || op.recordGap(ctx, e, model.Gap{Lane: e.lane.id, From: e.intent.logStart, To: e.from, Reason: model.GapAdopted})
	}
	closed, err := op.previousEnd(ctx, e, end, e.sealed.Was)
	if err != nil {
		op.recoveryFailed(e, err)
		return false
	}
	prev := e.state.Opening
	e.next.N = prev.N + 1
	e.next.Prev = prev.Nonce
	e.next.Closed = &closed
	switch e.intent.kind {
	case model.OrderRebuild:
		return op.rebuild(ctx, e)
	case model.OrderAccept:
		at := closed.Cursor.Src
		e.next.Recreated = e.newSource
		return op.recordGap(ctx, e, model.Gap{Lane: e.lane.id, From: at, To: at, Reason: "recreated: what the old topic held behind this offset is unknown"})
	case model.OrderSkip, model.OrderRetry, model.OrderAdopt, model.OrderPause, model.OrderResume:
	}
	return op.skipAfterSeal(ctx, e, closed.Cursor)
}

// previousEnd returns how far the lane's last opening certainly got. It uses the batch headers or, if they are missing or do
// not fit, the stored cursor, limited to the records that the target still has. If the target was truncated and other
// producers wrote in that place, the end is unknown (errTailLost), and the lane can only be rebuilt.
func (op *opener) previousEnd(ctx context.Context, e *entry, end int64, was *kafka.Producer) (offsetsync.Closed, error) {
	st, ok := op.view.Lane(e.lane.id)
	if !ok || st.Opening.Nonce != e.state.Opening.Nonce {
		return offsetsync.Closed{}, errors.New("another start of the lane was stored while this one was in progress")
	}
	e.state = st
	if !recovery.SameTarget(st.Opening.Identity, e.ident) {
		return offsetsync.Closed{Cursor: st.Cursor}, nil // the old mirror is gone
	}
	if recovery.LostEnd(st, e.end) {
		return offsetsync.Closed{Cursor: recovery.Certain(st, e.end)}, nil
	}
	tail, err := logread.Tail(ctx, e.dst, e.part, st, e.start, end, was)
	if err == nil && e.intent.kind != model.OrderRebuild && e.intent.kind != model.OrderAccept {
		if err = op.checkTail(ctx, e, tail, end); err == nil {
			_, err = op.check(e, tail).Matched(ctx)
		}
	}
	switch {
	case errors.Is(err, logread.ErrLost), errors.Is(err, offsetsync.ErrDiverged), errors.Is(err, recovery.ErrMismatch):
		return offsetsync.Closed{Cursor: st.Cursor}, nil
	case err != nil:
		return offsetsync.Closed{}, err
	}
	return offsetsync.Closed{Cursor: tail.Cursor, Landings: tail.Landings}, nil
}

// skipAfterSeal resumes a sealed lane at another source offset. Records that the target certainly has are never copied again.
func (op *opener) skipAfterSeal(ctx context.Context, e *entry, at model.Cursor) bool {
	to := e.intent.to
	if e.intent.afterGap {
		to = max(at.Src, e.from)
	}
	if to < at.Src && e.intent.stoppedFor.reason != model.ReasonSourceTruncated {
		it := e.intent
		e.lane.control.finishIntent(it, errors.New(orders.Twice(to, at)))
		if !it.wasRunning {
			e.lane.stop(it.stoppedFor.reason, it.stoppedFor.detail)
			return false
		}
		to = at.Src
		e.intent = nil // the lane keeps retrying at its cursor
	}
	e.next.Origin.Src = to
	return to == at.Src || op.skip(ctx, e, e.src, at, to)
}

// rebuild has the next opening empty the mirror and copy it again. Records that only the mirror still had are recorded as a
// gap, except in a refresh.
func (op *opener) rebuild(ctx context.Context, e *entry) bool {
	holds, err := logread.HoldsRecords(ctx, e.dst, e.part, e.start, e.next.Origin.Dst)
	written, writtenErr := op.writtenSinceSave(ctx, e, e.next.Origin.Dst)
	if err := cmp.Or(err, writtenErr); err != nil {
		op.retryOrStop(e.lane, "read what the target holds", err)
		return false
	}
	if written {
		e.lane.control.finishIntent(e.intent, errStillWritten)
		op.openQ.push(e.lane)
		return false
	}
	e.next.Anew = holds || recovery.SameTarget(e.state.Opening.Identity, e.ident)
	if from := recovery.FirstHeld(e.state, e.ident, e.start); from < e.from && !e.intent.refresh {
		return op.recordGap(ctx, e, model.Gap{Lane: e.lane.id, From: from, To: e.from, Reason: "rebuilt"})
	}
	return true
}

// emptyTargets deletes the target's records below the origin of a rebuild, before the first record is sent. It also runs before an
// opening, in case a process died after storing the rebuild, or the broker has forgotten the deletion. A lane whose records cannot
// be deleted does not continue.
func (op *opener) emptyTargets(ctx context.Context, es []*entry) (ok []*entry) {
	due := make(map[kafka.Part]int64)
	for _, e := range es {
		to, err := op.deleteBelow(ctx, e)
		switch {
		case err != nil:
			op.retryOrStop(e.lane, "read what the target holds", err)
			continue
		case to > 0:
			due[e.part] = to
		}
		ok = append(ok, e)
	}
	if len(due) == 0 {
		return ok
	}
	failpoint.Pass("before_delete")
	reqCtx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	deleted := op.dst.DeleteRecords(reqCtx, due)
	failpoint.Pass("after_delete")
	ready := ok[:0]
	for _, e := range ok {
		d, asked := deleted[e.part]
		if asked && e.intent.refreshes() && errors.Is(d.Err, kerr.PolicyViolation) { // the leader does not have the new cleanup.policy yet
			op.retryLater(e.lane, model.ReasonRefused, "delete the target's records: "+d.Err.Error())
			continue
		}
		if asked && e.intent == nil && e.next.N == 0 && errors.Is(d.Err, kerr.PolicyViolation) {
			e.lane.stop(model.ReasonDiverged, fmt.Sprintf("%v, below offset %d, and a compacted topic refuses to delete them: "+
				"delete the mirror, and rebuild its lanes once they show target_lost", errUndeleted, due[e.part]))
			continue
		}
		if asked && d.Err != nil {
			op.retryOrStop(e.lane, "delete the target's records", d.Err)
			continue
		}
		if asked && (e.next.N == 0 || !e.next.Anew) {
			op.logLimited(event{slog.LevelWarn, "deleted records that a rebuild or a discard had left", "topic", e.lane.id.Topic},
				"topic", e.lane.id.Topic, "partition", e.lane.id.Partition, "dst_from", e.start, "dst_to", due[e.part])
		}
		if asked {
			e.start = max(e.start, due[e.part])
		}
		ready = append(ready, e)
	}
	return ready
}

// deleteBelow returns the offset below which a rebuild must delete the target's records, or 0. It is at most the high
// watermark of a log that has lost the marker, since Kafka rejects a higher one.
func (op *opener) deleteBelow(ctx context.Context, e *entry) (int64, error) {
	o, to := e.next, e.next.Emptied()
	if o.N == 0 {
		o = e.state.Opening
		to = min(o.Emptied(), e.end)
	}
	if e.start >= to || !recovery.SameTarget(o.Identity, e.ident) {
		return 0, nil
	}
	holds, err := logread.HoldsRecords(ctx, op.dst, e.part, e.start, to)
	if !holds || err != nil {
		return 0, err
	}
	return to, nil
}
