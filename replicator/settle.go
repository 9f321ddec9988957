package replicator

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// take returns the next batch for a sender, or nil if there is none, the window is full or markers or a merge come first. All batches
// that a lane has in flight go through one sender, because only there do responses come in the order of sending.
func (l *lane) take(s *sender) *outgoing {
	l.mu.Lock()
	defer l.mu.Unlock()
	otherSender := l.slot.Load() != s.slot || len(l.send.inflight) > 0 && l.send.via != s
	if !l.maySendLocked() || otherSender {
		return nil
	}
	if l.holes.dueLocked(l.send.queue[0], l.landing.cursor) > 0 {
		l.m.filler.queue.push(l)
		return nil
	}
	if l.m.mergers.mergeFrontLocked(l) {
		return nil
	}
	return l.send.takeLocked(s, l.m.now())
}

// sendable reports whether the lane has a batch ready. take may still return none, for a merge or to another sender.
func (l *lane) sendable() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.maySendLocked()
}

// settle processes the response for one batch. A lane's responses come in the order of sending. The caller wakes the sender.
func (l *lane) settle(o *outgoing, base int64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.send.inflight = slices.Delete(l.send.inflight, 0, 1) // at most five; the slice keeps its capacity
	if err == nil && len(l.send.failed) == 0 && base >= l.landing.cursor.Dst {
		l.landLocked(o, base)
	} else {
		l.send.failed = append(l.send.failed, o)
		if kafka.Outcome(err) != kafka.OutcomeNotWritten {
			l.send.inDoubtTo = max(l.send.inDoubtTo, o.count+o.n)
		}
		l.handleFailureLocked(o, base, err)
	}
	l.proceedLocked()
}

// landLocked moves the cursor past a batch that the target has written.
func (l *lane) landLocked(o *outgoing, base int64) {
	if base > l.landing.cursor.Dst {
		l.landing.unsaved = append(l.landing.unsaved, model.Landing{Count: o.count, Dst: base})
	}
	if base > l.landing.cursor.Dst && base != l.holes.endLocked(l.landing.cursor) {
		l.m.mirrors.inspect(l, l.landing.cursor.Dst, base)
	}
	l.holes.landedLocked(o.n)
	l.landing.advanceLocked(o, base)
	l.target.end = max(l.target.end, l.landing.cursor.Dst)
	l.send.acknowledgeLocked(o)
	l.target.belowMinISR = ""
	l.load.addLocked(-o.size(), l.fetch.via)
	l.m.senders.delay.Observe(l.m.now().Sub(o.fetched).Seconds())
	o.drop()
	if l.phase.open() && (l.state != model.StateCopying || l.fault.activeLocked()) {
		l.clearFaultLocked(l.m.now())
	}
	if l.landing.copied.sinceSave >= saveBytes {
		l.m.recorder.flushSoon()
	}
}

// handleFailureLocked decides what a failed batch means for its lane. Only the first failure counts: the batches after it are rejected
// because of it.
func (l *lane) handleFailureLocked(o *outgoing, base int64, err error) {
	if l.phase != phaseCopying {
		return
	}
	l.send.failures++
	detail := fmt.Sprintf("batch of source offsets %d to %d: %v", o.srcFrom, o.srcTo-1, err)
	if o.n == 1 {
		detail = fmt.Sprintf("record at source offset %d: %v", o.srcFrom, err)
	}
	switch {
	case err == nil: // the base offset is below the cursor: the broker took the batch for a duplicate of another
		l.needSealLocked()
		l.m.log.Warn("target acknowledged a batch at an older offset", "lane", l.id.String(), "dst", base, "dst_next", l.landing.cursor.Dst)
	case errors.Is(err, errOtherWriter):
		l.needReopenLocked()
	case errors.Is(err, kerr.OutOfOrderSequenceNumber), errors.Is(err, kerr.UnknownProducerID):
		l.handleSequenceErrorLocked(fmt.Sprintf("%s (sequence %d, target offset %d)", detail, model.Seq(o.count), l.landing.cursor.Dst))
	case errors.Is(err, kerr.InvalidProducerEpoch), errors.Is(err, kerr.ProducerFenced):
		l.markFencedLocked()
	case errors.Is(err, kerr.MessageTooLarge), errors.Is(err, kerr.RecordListTooLarge):
		code, _ := errors.AsType[*kerr.Error](err)
		l.handleTooLargeLocked(o, code)
	case errors.Is(err, kerr.CorruptMessage) && o.form == formMerge: // suggest no skip: it would leave out intact batches too
		l.handleCorruptLocked(0, detail)
	case errors.Is(err, kerr.CorruptMessage):
		l.handleCorruptLocked(o.srcTo, detail)
	default:
		l.handleOtherErrorLocked(o, err, detail)
	}
}

// handleOtherErrorLocked handles the remaining produce errors. If one record may have caused the error, the batch's records are
// sent one by one to find it. Other permanent errors stop the lane, and temporary ones lead to a repair or a new term.
func (l *lane) handleOtherErrorLocked(o *outgoing, err error, detail string) {
	action, reason := kafka.Classify(err)
	if errors.Is(err, kerr.InvalidRecord) && o.n == 1 {
		if size := l.m.codecs.Oversized(o.raw, l.limits); size != "" {
			detail = fmt.Sprintf("record at source offset %d takes %s (%s)", o.srcFrom, size, kerr.InvalidRecord.Message)
		} else if l.limits.Compacted {
			reason = model.ReasonMissingKey
		}
	}
	switch {
	case action == kafka.Stop && rejectedForOneRecord(err) && o.n > 1,
		errors.Is(err, kerr.UnknownServerError) && l.send.countServerErrorLocked(l.landing.cursor.Src) && o.srcTo > l.prepare.singlyTo:
		l.prepare.singlyTo = o.srcTo
		l.needReopenLocked()
		return
	case action == kafka.Stop && rejectedForOneRecord(err):
		l.m.mirrors.handleRejectedLocked(l, reason, o.srcFrom+1, detail)
		return
	case action == kafka.Stop:
		l.needStopLocked(reason, 0, detail)
		return
	}
	l.fault.atSource = false // a fetch does not end this fault
	l.noteFaultLocked(reason, explainDenied(err, "WRITE", l.ident.DstTopic, l.m.dst.Name(), detail), l.m.now())
	if kafka.Outcome(err) == kafka.OutcomeUnknown && (l.send.producerMayExpireLocked(l.m.senders) || l.m.senders.mayExpire(o.maxTS)) {
		l.needReopenLocked() // the broker may have forgotten the sequence, so sending again could write it twice
		return
	}
	l.needRepairLocked()
	if action == kafka.Refresh {
		l.m.dstLeaders.Stale(l.dstPart(), -1)
	}
}

// rejectedForOneRecord reports whether one record causes this error for its whole batch. If the records are sent one by one,
// only that one is rejected, so an operator's skip loses no other.
func rejectedForOneRecord(err error) bool {
	return errors.Is(err, kerr.InvalidTimestamp) || errors.Is(err, kerr.InvalidRecord)
}

// sequenceTries is after how many sequence errors in a row even a dense lane is sealed.
const sequenceTries = 3

// handleSequenceErrorLocked handles a sequence error: first by reading the target's headers, then by a new term, then by stopping.
func (l *lane) handleSequenceErrorLocked(detail string) {
	l.send.sequenceErrors++
	switch {
	case l.send.sequenceErrors == 1:
		l.needRepairLocked()
		if l.holes.written > 0 && !l.draining { // after a marker of a producer that it had forgotten, a broker expects sequence 0
			l.m.drainer.restartCleanlyLocked(l, "the target has forgotten its producer")
		}
	case l.send.sequenceErrors < sequenceTries:
		l.needReopenLocked()
	case l.send.sequenceErrors == sequenceTries:
		l.needSealLocked()
	default:
		l.needStopLocked(model.ReasonDiverged, 0, detail)
	}
}

func (l *lane) handleTooLargeLocked(o *outgoing, code *kerr.Error) {
	if o.n == 1 {
		detail := fmt.Sprintf("record at source offset %d takes %d bytes, more than the target accepts (%s)", o.srcFrom, len(o.raw), code.Message)
		l.m.mirrors.handleRejectedLocked(l, model.ReasonTooLarge, o.srcFrom+1, detail)
		return
	}
	// Batches are cut differently in a new opening.
	l.needReopenLocked()
	if o.form == formMerge {
		// A broker that recompresses (compression.type) applies its limit to the result. Only merges become smaller then: a
		// large record that it accepts must not stop the lane.
		l.send.mergeCap = max(1, int32(len(o.raw)/3))
		return
	}
	l.opening.rejectedSize = int32(len(o.raw)) // the topic accepts less than was read from its configs
}

// corruptTries is how many attempts in all a corrupt batch gets before the lane stops.
const corruptTries = 3

// handleCorruptLocked reopens the lane, so that a corrupt batch is fetched again, and stops it after corruptTries. next is as
// skipTo in needStopLocked.
func (l *lane) handleCorruptLocked(next int64, detail string) {
	l.send.countErrorsAtLocked(l.landing.cursor.Src)
	l.send.corrupt++
	if l.send.corrupt >= corruptTries {
		l.needStopLocked(model.ReasonCorrupt, next, detail)
		return
	}
	l.needReopenLocked()
}

// cleanReason reports whether a lane that stopped for this reason still knows for certain what it copied.
func cleanReason(r model.Reason) bool {
	switch r {
	case model.ReasonDiverged, model.ReasonTargetLost, model.ReasonPlanLost, model.ReasonSuperseded, model.ReasonInternal:
		return false
	}
	return true
}

// stopAtRefusalLocked stops the lane once everything before a record that cannot be sent has been acknowledged.
func (l *lane) stopAtRefusalLocked() {
	if l.prepare.refusal == nil || len(l.send.queue)+len(l.send.cut.held) > 0 || l.prepare.running {
		return
	}
	r := *l.prepare.refusal
	if r.hole != "" {
		l.sealAtHoleLocked(r.hole)
		return
	}
	if r.reason == model.ReasonUnreadable && l.departure != nil {
		return // the next opening may have other rules
	}
	if r.reason == model.ReasonCorrupt && !r.final {
		l.handleCorruptLocked(r.next, r.detail)
		return
	}
	if !l.m.mirrors.awaitsRecheckLocked(l, r.reason) {
		l.needStopLocked(r.reason, r.next, r.detail)
	}
}

// saveBytes is how much a lane copies before its cursor is stored without waiting for the timer.
const saveBytes = 64 << 20
