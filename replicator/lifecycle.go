package replicator

import (
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/orders"
)

// This file holds a lane's phases, their transitions, and what each allows. No other file assigns a field of lifecycle, which
// TestLifecycle_OnlyItsFileAssigns checks. DESIGN.md draws the state machine.
//
// A lane first starts when topic sync offers it. To be paused or given up, it departs: it drains (starts nothing new and awaits
// its responses), stores its cursor if that is a clean end, and is released. A clean end is a cursor after which no batch can
// still be written, so that the next start needs no seal. landing.exact says that a stopped lane has one.

// phase is where a lane is in its life. A phase that is "due" ends when the lane's requests in flight have their responses.
// The order of the constants matters: the methods below test ranges.
type phase int

const (
	phaseWaiting   phase = iota // it was not offered yet, or its target topic is being created
	phaseOpening                // it is queued for the opener, or is being opened
	phaseCopying                // the only phase that sends
	phaseRepairDue              // a batch failed, and can be sent again in the same term
	phaseRepairing              // the target's headers are read to see which batches were written
	phaseReopenDue              // it needs another opening: in a new term, unless it is dense
	phaseFenced                 // as phaseReopenDue, but the link may have a newer owner
	phaseStopDue
	phaseStopped // until an operator acts, or the cause is gone
	phasePaused
	phaseClosed // another node has it, or its topic is no longer replicated
)

// open reports whether the lane has an opening that it copies in.
func (p phase) open() bool { return phaseCopying <= p && p <= phaseFenced }

// changing reports whether the lane leaves the phase without a command or an offer, once its requests have their responses.
func (p phase) changing() bool { return phaseRepairDue <= p && p <= phaseStopDue }

// keepsBuffers reports whether what the lane fetches now can still be sent.
func (p phase) keepsBuffers() bool { return phaseCopying <= p && p <= phaseRepairing }

func (p phase) stopped() bool { return p == phaseStopDue || p == phaseStopped }

// released reports whether the lane was drained, and waits to be resumed or offered again.
func (p phase) released() bool { return p == phasePaused || p == phaseClosed }

func (p phase) active() bool { return !p.stopped() && !p.released() }

// lifecycle is a lane's phase, and how it is shown.
type lifecycle struct {
	mu *sync.Mutex // lane.mu

	phase             phase
	draining          bool       // the lane starts nothing new, in any phase
	departure         *departure // its state once it has drained; nil when the whole manager drains
	restartAfterDrain bool

	state  model.State // follows the phase; an active lane also shows retrying, draining or finished
	reason model.Reason
	detail string
	skipTo int64 // the source offset after the records that stopped the lane; 0: no skip is suggested
	since  time.Time
}

// mayOpenLocked reports whether the opener is to work on the lane.
func (lc *lifecycle) mayOpenLocked() bool { return lc.phase == phaseOpening && !lc.draining }

// mayFetchLocked reports whether the lane wants more records. It also does during a repair, but not once it has met a
// record that cannot be sent (a refusal).
func (l *lane) mayFetchLocked() bool {
	return l.phase.keepsBuffers() && !l.draining && !l.stopAt.ended() && l.prepare.refusal == nil
}

// mayPrepareLocked reports whether a worker may take the lane's oldest chunk. A chunk may have to wait for a schema or, if it
// was fetched by topic name, for the check that the topic was not recreated.
func (l *lane) mayPrepareLocked() bool {
	return l.mayFetchLocked() && !l.prepare.running && len(l.prepare.chunks) > 0 && !l.prepare.chunks[0].waits && l.names.confirmedLocked(&l.prepare.chunks[0])
}

// maySendLocked reports whether the lane has a batch that may be sent now. A batch waits while it is being merged (parts),
// and until its jumps and leader epochs are in the state topic, where recovery needs them.
func (l *lane) maySendLocked() bool {
	return l.runningLocked() && !l.fetch.truncated && len(l.send.queue) > 0 && l.send.queue[0].parts == nil && !l.waitsForPlanLocked() &&
		!l.holes.inFlight && (len(l.send.inflight) == 0 || len(l.send.inflight) < l.send.windowLocked(l.m.senders))
}

// runningLocked reports whether the lane copies, and no other phase is due.
func (lc *lifecycle) runningLocked() bool { return lc.phase == phaseCopying && !lc.draining }

// awaitsResponseLocked reports whether the lane has batches or markers in flight.
func (l *lane) awaitsResponseLocked() bool { return len(l.send.inflight) > 0 || l.holes.inFlight }

// atRestLocked reports whether no request, worker or opener can change the lane's cursor any more.
func (l *lane) atRestLocked() bool {
	return !l.phase.changing() && l.opening.groups == 0 && !l.awaitsResponseLocked() && l.plan.writes == 0 && !l.prepare.running
}

// drainedLocked reports whether every produce request and plan write has a response, so that nothing can be written later.
func (l *lane) drainedLocked() bool {
	return l.draining && l.phase == phaseCopying && !l.awaitsResponseLocked() && len(l.send.failed) == 0 && l.plan.writes == 0 &&
		!l.prepare.running && !l.send.inDoubtLocked(l.landing.cursor)
}

func (lc *lifecycle) currentPhase() phase {
	lc.mu.Lock()
	defer lc.mu.Unlock()
	return lc.phase
}

// drainingOrStopped reports whether the lane must not be opened, because it is draining or stopped.
func (lc *lifecycle) drainingOrStopped() bool {
	lc.mu.Lock()
	defer lc.mu.Unlock()
	return lc.draining || lc.phase.stopped()
}

// retryingLocked reports whether the lane has been failing for so long that its fetcher should not wait for it.
func (lc *lifecycle) retryingLocked() bool { return lc.state == model.StateRetrying }

// currentCause returns why the lane is stopped or retrying.
func (lc *lifecycle) currentCause() refusal {
	lc.mu.Lock()
	defer lc.mu.Unlock()
	return refusal{reason: lc.reason, detail: lc.detail}
}

// pausingLocked reports whether the lane is still draining for a pause.
func (lc *lifecycle) pausingLocked() bool {
	return lc.departure != nil && lc.departure.state == model.StatePaused
}

// pausedOrDeletedLocked reports whether the lane is paused, or its source topic is gone. A failover still promotes its mirror.
func (lc *lifecycle) pausedOrDeletedLocked() bool {
	return lc.phase == phasePaused || lc.phase == phaseStopped && lc.reason == model.ReasonSourceDeleted
}

func (lc *lifecycle) recreatedLocked() bool {
	return lc.phase.stopped() && lc.reason == model.ReasonRecreated
}

// startLocked puts a new lane into phaseOpening. The caller queues it.
func (l *lane) startLocked() {
	l.m.trackLeadersLocked(l)
	l.enterLocked(phaseOpening, model.StateOpening, model.ReasonNone, "")
}

// restartLocked queues a waiting, stopped or released lane for the opener, with the topics of the last offer.
func (l *lane) restartLocked() {
	l.useOfferedLocked()
	l.landing.exact = false
	l.departure = nil
	l.draining = l.m.closing.Load()
	l.fault.since, l.fault.attempts = time.Time{}, 0
	if l.control.intent != nil {
		l.control.intent.awaitsTopic = false
	}
	l.startLocked()
	l.m.opener.openQ.push(l)
}

// resumeLocked restarts a lane that has nothing in flight, unless its topic is paused. No pause is missed: one that is not
// visible here yet is applied to every lane once it has been read from the state topic.
func (l *lane) resumeLocked() {
	l.restartAfterDrain = false
	if p, ok := l.m.pauses().Of(l.id.Topic); ok {
		l.pauseLocked(p)
		return
	}
	l.restartLocked()
}

// pauseLocked pauses a lane that is not open. An open one drains first.
func (l *lane) pauseLocked(p model.Pause) {
	l.enterLocked(phasePaused, model.StatePaused, orders.PauseReason(p), orders.PauseText(p))
	l.m.untrackLeadersLocked(l)
}

// awaitTopicLocked has a stopped lane wait for the offer of a new target topic.
func (l *lane) awaitTopicLocked() {
	l.fault.since, l.fault.attempts = time.Time{}, 0
	l.enterLocked(phaseWaiting, model.StateWaiting, model.ReasonNone, "its target topic is being created")
}

// begin starts copying at a stored opening's origin. A lane that was stopped meanwhile stays stopped, with a clean end there.
func (l *lane) begin(o offsetsync.Opening) {
	l.mu.Lock()
	l.resetLocked(o)
	if l.phase.stopped() {
		l.phase = phaseStopped
		l.landing.exact = cleanReason(l.reason)
		l.mu.Unlock()
		return
	}
	l.phase = phaseCopying
	l.clearFaultLocked(l.m.now())
	l.mu.Unlock()
	l.m.fetchers.place(l)
}

// needRepairLocked, needReopenLocked and markFencedLocked make a phase due. The caller then calls proceedLocked.
func (lc *lifecycle) needRepairLocked() { lc.phase = phaseRepairDue }
func (lc *lifecycle) needReopenLocked() { lc.phase = phaseReopenDue }
func (lc *lifecycle) markFencedLocked() { lc.phase = phaseFenced }

// needSealLocked is needReopenLocked, in a new term even if the lane is dense.
func (l *lane) needSealLocked() {
	l.opening.termAbove = l.opening.term.N
	l.needReopenLocked()
}

// finishRepairLocked lets the lane copy again, with one batch in flight until the next acknowledgement. A broker that does not
// know the producer id accepts any first sequence, so a second batch could take the place of a rejected one.
func (l *lane) finishRepairLocked() {
	l.phase = phaseCopying
	l.send.acknowledged = false
}

// reopenLocked has an open lane opened again, as soon as it has nothing in flight.
func (l *lane) reopenLocked() {
	l.needReopenLocked()
	l.proceedLocked()
}

// proceedLocked enters the phase that is due, once the lane has no request in flight. It is called after every response.
// Only a repair does not wait for plan writes, since it stays in the same opening.
func (l *lane) proceedLocked() {
	if l.awaitsResponseLocked() || l.plan.writes > 0 && l.phase != phaseRepairDue {
		return
	}
	if l.phase == phaseCopying && l.fetch.truncated {
		l.needReopenLocked()
	}
	if l.phase == phaseCopying {
		l.stopAtRefusalLocked()
	}
	switch l.phase {
	case phaseRepairDue:
		l.phase = phaseRepairing
		l.send.queue = append(l.send.failed, l.send.queue...)
		l.send.failed = nil
		if !l.recheck.queued { // otherwise the check queues it
			l.m.opener.queueLocked(l, l.m.opener.repairQ)
		}
	case phaseReopenDue, phaseFenced:
		if !l.dense.active || l.phase == phaseFenced {
			l.opening.unsealed = true
			l.opening.termAbove = l.opening.term.N
		}
		l.opening.checkOwner = l.phase == phaseFenced || l.dense.active
		l.dropBuffersLocked()
		l.enterLocked(phaseOpening, model.StateOpening, model.ReasonNone, "")
		l.m.opener.queueLocked(l, l.m.opener.openQ)
	case phaseStopDue:
		l.finishStopLocked()
	case phaseWaiting, phaseOpening, phaseCopying, phaseRepairing, phaseStopped, phasePaused, phaseClosed:
	}
}

// needStopLocked enters phaseStopDue. skipTo is the source offset after the records that an operator can skip, or 0. The
// caller then calls proceedLocked.
func (l *lane) needStopLocked(r model.Reason, skipTo int64, detail string) {
	l.control.finishIntentLocked(l.control.intent, stopError(r, detail))
	l.enterLocked(phaseStopDue, model.StateStopped, r, detail)
	l.skipTo = max(l.skipTo, skipTo)
}

// stop stops the lane in any phase. Batches in flight still get their responses; all others are discarded.
func (l *lane) stop(r model.Reason, detail string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopLocked(r, detail)
}

func (l *lane) stopLocked(r model.Reason, detail string) {
	known := l.phase.open() || l.landing.exact // otherwise the lane stopped uncleanly before, or its recovery has not finished
	l.needStopLocked(r, 0, detail)
	if !l.awaitsResponseLocked() {
		l.finishStopLocked()
		l.landing.exact = l.landing.exact && known
	}
}

// stopQuietly is stop without a line in the log.
func (l *lane) stopQuietly(r model.Reason, detail string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.state = model.StateStopped // only a change of state is logged
	l.reason = r
	l.since = l.m.now()
	l.stopLocked(r, detail)
}

// finishStopLocked releases what a stopped lane holds. If the outcome of every batch is known, its cursor is a clean end, and the
// next start needs no seal.
func (l *lane) finishStopLocked() {
	l.phase = phaseStopped
	l.landing.exact = l.opening.local && !l.send.inDoubtLocked(l.landing.cursor) && l.plan.writes == 0 && cleanReason(l.reason)
	l.dropBuffersLocked()
}

// drain lets the lane start nothing new, because the manager stops.
func (lc *lifecycle) drain() {
	lc.mu.Lock()
	defer lc.mu.Unlock()
	lc.draining = true
}

// departLocked starts to drain the lane, or changes what it becomes afterwards. Only closing applies to a stopped or closed lane.
func (l *lane) departLocked(d *departure) {
	if d.state != model.StateClosed && (l.phase.stopped() || l.phase == phaseClosed) {
		return
	}
	l.departure = d
	l.draining = true
	l.restartAfterDrain = d.state == model.StateOpening
	if l.phase.open() {
		l.reportLocked(model.StateDraining, d.reason, d.detail, l.m.now())
	}
}

// restartAfterDrainLocked has a departing lane restart once it has drained.
func (lc *lifecycle) restartAfterDrainLocked() { lc.restartAfterDrain = true }

// finishDeparture releases the lane if it has drained. gone says that the caller need not wait for d any longer, and unsaved
// that only the lane's clean end is still to be stored.
func (l *lane) finishDeparture(d *departure) (gone, unsaved bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.departure == d && d.state == model.StateClosed && l.repairsMissingMirrorLocked(l.m.dstLeaders, l.dstPart()) {
		l.stopLocked(model.ReasonTargetLost, "the target partition does not exist any more")
	}
	switch {
	case l.departure != d: // it was restarted, or departs in another way
	case l.phase.stopped() && d.state != model.StateClosed: // an operator has to act first
		l.departure = nil
		l.draining = false
	case !l.atRestLocked():
		return false, false
	case (l.drainedLocked() || l.landing.exact) && (l.landing.cursor != l.landing.saved || !l.landing.savedClean || len(l.landing.unsaved) > 0):
		return false, true
	default:
		l.releaseLocked(d)
	}
	return true, false
}

// repairsMissingMirrorLocked reports whether a repair has long been waiting for a partition that the target does not have. Topic sync
// stops such a lane only while the link selects its topic.
func (lc *lifecycle) repairsMissingMirrorLocked(leaders *kafka.Leaders, mirror kafka.Part) bool {
	return lc.phase == phaseRepairing && lc.retryingLocked() && errors.Is(leaders.Missing(mirror), kerr.UnknownTopicOrPartition)
}

// errReleased is the outcome of an operator's command for a lane that was released first.
var errReleased = errors.New("the lane was paused or released meanwhile")

// releaseLocked ends the departure of a lane that has nothing in flight.
func (l *lane) releaseLocked(d *departure) {
	l.departure = nil
	l.draining = false
	l.landing.exact = false
	l.fetch.checkingOffset = false
	l.fault.since = time.Time{}
	l.control.finishIntentLocked(l.control.intent, errReleased)
	l.enterLocked(d.phase(), d.state, d.reason, d.detail)
	l.dropBuffersLocked()
	if l.phase != phasePaused {
		l.source.forgetLocked() // the source's offsets are no longer listed
	}
	l.m.untrackLeadersLocked(l)
	if l.restartAfterDrain {
		l.resumeLocked()
	}
}

// phase returns the phase of a lane that has departed.
func (d *departure) phase() phase {
	switch d.state {
	case model.StatePaused:
		return phasePaused
	case model.StateClosed:
		return phaseClosed
	case model.StateStopped:
		return phaseStopped
	case model.StateWaiting, model.StateOpening, model.StateCopying, model.StateRetrying, model.StateDraining, model.StateFinished:
	}
	return phaseWaiting
}

// reportLocked shows what an active lane is doing. A stopped or released one keeps the state of its phase.
func (l *lane) reportLocked(s model.State, r model.Reason, detail string, now time.Time) {
	if l.phase.active() {
		l.setStateLocked(s, r, detail, now)
	}
}

func (l *lane) enterLocked(p phase, s model.State, r model.Reason, detail string) {
	l.phase = p
	l.setStateLocked(s, r, detail, l.m.now())
}

// setStateLocked changes the state and logs the change, once.
func (l *lane) setStateLocked(s model.State, r model.Reason, detail string, now time.Time) {
	if l.state == s && (l.reason == r || s == model.StateRetrying) {
		l.reason, l.detail = r, detail // the error may differ from one attempt to the next
		return
	}
	from := l.state
	l.state = s
	l.reason = r
	l.detail = detail
	l.since = now
	l.skipTo = 0
	l.m.logStateLocked(l, from)
}
