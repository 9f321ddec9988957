package replicator

import (
	"sync"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// retryingAfter is how long a fault lasts before the lane is shown as retrying.
const retryingAfter = 10 * time.Second

// faultState is an error that the lane retries.
type faultState struct {
	mu *sync.Mutex // lane.mu

	since      time.Time // zero while there is no error
	cause      refusal
	attempts   int  // failed attempts to open or repair the lane
	atSource   bool // the error is on the source, so a successful fetch ends it
	noData     bool // the lane is behind, and fetches return nothing
	hangingTxn bool // the lane shows that an open transaction holds the last stable offset
}

// clearLocked ends the fault. Its cause is kept.
func (s *faultState) clearLocked() {
	s.since = time.Time{}
	s.attempts = 0
	s.atSource = false
	s.noData = false
	s.hangingTxn = false
}

func (s *faultState) activeLocked() bool { return !s.since.IsZero() }

// causeLocked returns why a lane retries. belowMinISR, unless it is "", describes a target partition with too few in-sync
// replicas, and replaces or extends the errors that this can cause.
func (s *faultState) causeLocked(belowMinISR string) (model.Reason, string) {
	c := s.cause
	if belowMinISR == "" || s.atSource {
		return c.reason, c.detail
	}
	switch c.reason {
	case model.ReasonMinISR, model.ReasonLeaderUnavailable, model.ReasonNetwork:
		return model.ReasonMinISR, belowMinISR
	case model.ReasonStateTopic, model.ReasonUnsealed:
		return c.reason, c.detail + "; " + belowMinISR
	default:
		return c.reason, c.detail
	}
}

// missingLeader returns why Lookup gives no leader for one of the lane's partitions. It returns "" if the leader is only being
// looked up again after a fault, which names the real cause. awaited says what the lane waits for while the first lookup runs.
func (s *faultState) missingLeader(leaders *kafka.Leaders, p kafka.Part, awaited string) (model.Reason, string) {
	if err := leaders.Missing(p); err != nil {
		_, reason := kafka.Classify(err)
		return reason, err.Error()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.activeLocked() {
		return model.ReasonNone, ""
	}
	return model.ReasonLeaderUnavailable, "waiting for " + awaited
}

// clearFaultLocked ends a fault, and shows the lane as copying, draining or finished.
func (l *lane) clearFaultLocked(now time.Time) {
	l.fault.clearLocked()
	if d := l.departure; d != nil {
		l.reportLocked(model.StateDraining, d.reason, d.detail, now)
		return
	}
	if !l.m.slicer.showFinishedLocked(l, now) {
		l.reportLocked(model.StateCopying, model.ReasonNone, "", now)
	}
}

// idleFaultLocked returns the reason of a fault that neither a fetch nor a batch will end, since the lane has nothing to send.
// It returns ReasonNone if there is no such fault.
func (l *lane) idleFaultLocked() model.Reason {
	idle := l.phase == phaseCopying && len(l.send.queue) == 0 && !l.awaitsResponseLocked() && l.prepare.refusal == nil
	if !idle || !l.fault.activeLocked() || l.fault.atSource {
		return model.ReasonNone
	}
	return l.fault.cause.reason
}

// endStateFaultLocked ends an idle lane's fault once no write to the state topic holds the lane back.
func (l *lane) endStateFaultLocked() {
	if l.idleFaultLocked() == model.ReasonStateTopic && l.plan.writes == 0 {
		l.clearFaultLocked(l.m.now())
	}
}

// endLeaderFaultLocked ends an idle lane's fault once its target leader has responded.
func (l *lane) endLeaderFaultLocked() {
	if r := l.idleFaultLocked(); r != model.ReasonNone && r != model.ReasonStateTopic && r != model.ReasonRegistry {
		l.clearFaultLocked(l.m.now())
	}
}

// endTxnFaultLocked ends the fault of a hanging transaction, once that no longer holds the last stable offset.
func (l *lane) endTxnFaultLocked(now time.Time) {
	if l.fault.hangingTxn && l.phase.open() {
		l.clearFaultLocked(now)
	}
}

// noteFaultLocked records an error that is retried. The lane shows as retrying once it has lasted for retryingAfter.
func (l *lane) noteFaultLocked(r model.Reason, detail string, now time.Time) {
	if !l.fault.activeLocked() {
		l.fault.since = now
	}
	r, detail = l.explainUnsealedLocked(r, detail)
	l.fault.cause = refusal{reason: r, detail: detail}
	l.showLastingFaultLocked(now)
}

// showLastingFaultLocked shows the lane as retrying once its fault has lasted for retryingAfter.
func (l *lane) showLastingFaultLocked(now time.Time) {
	if l.fault.activeLocked() && now.Sub(l.fault.since) >= retryingAfter {
		reason, detail := l.fault.causeLocked(l.target.belowMinISR)
		l.reportLocked(model.StateRetrying, reason, detail, now)
	}
}

// checkOverdue checks whether a fault has lasted, or the response to a batch or to a write of its jumps is late.
func (l *lane) checkOverdue(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.fault.activeLocked() && l.awaitsResponseLocked() && now.Sub(l.send.sentAt) > retryingAfter && l.throttledLocked(now) == "" {
		l.fault.since = l.send.sentAt
		l.fault.cause = refusal{reason: model.ReasonLeaderUnavailable, detail: l.send.via.name() + " does not respond to a produce request"}
	}
	switch {
	case !l.waitsForPlanLocked():
		l.plan.awaitedSince = time.Time{}
	case l.plan.awaitedSince.IsZero():
		l.plan.awaitedSince = now
	case !l.fault.activeLocked() && now.Sub(l.plan.awaitedSince) > retryingAfter:
		l.fault.since = l.plan.awaitedSince
		l.fault.cause = refusal{reason: model.ReasonStateTopic, detail: "the target has not acknowledged a write to the state topic"}
	}
	l.showLastingFaultLocked(now)
}

// noteSourceFault records an error that keeps the lane from fetching. It does not replace an error on the target.
func (l *lane) noteSourceFault(r model.Reason, detail string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.names.fetchFailed = true
	if !l.phase.open() || l.stopAt.ended() || l.fault.activeLocked() && !l.fault.atSource {
		return
	}
	l.fault.atSource = true
	l.noteFaultLocked(r, detail, l.m.now())
}

func (l *lane) noteFault(r model.Reason, detail string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.phase.active() && !l.control.awaitsTopicLocked() {
		l.noteFaultLocked(r, detail, l.m.now())
	}
}
