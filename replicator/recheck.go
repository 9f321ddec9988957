package replicator

import (
	"cmp"
	"context"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/batch"
)

// A record that the mirror's configs do not allow was allowed on the source, perhaps by a change that has not reached the mirror
// or the lane yet. So the topic is synced and its limits are read again before the lane stops.

const (
	// recheckTries are needed to stop a lane. One is not enough: the broker that describes a topic may lag behind the partition's leader.
	recheckTries = 2
	recheckPause = time.Second
)

// recheckState counts the checks for the record at the lane's cursor.
type recheckState struct {
	at     int64 // a source offset
	done   int   // checks that succeeded at that offset
	failed bool  // the last check failed, and is not counted
	queued bool
}

// awaitsRecheckLocked reports whether a lane must not stop for a reason yet, and if so queues it for a check.
func (mc *mirrorChecks) awaitsRecheckLocked(l *lane, r model.Reason) bool {
	byConfig := r == model.ReasonTooLarge || r == model.ReasonTimestampRefused || r == model.ReasonMissingKey || r == model.ReasonRefused
	if !byConfig || mc.opt.Limits == nil {
		return false
	}
	if l.recheck.at != l.landing.cursor.Src {
		l.recheck = recheckState{at: l.landing.cursor.Src}
	}
	switch {
	case l.recheck.queued:
	case l.recheck.done >= recheckTries:
		l.recheck = recheckState{} // so that the checks start over after an operator's retry
		return false
	case l.recheck.done > 0 || l.recheck.failed:
		mc.after(recheckPause, func() { mc.recheckQ.push(l) })
	default:
		mc.recheckQ.push(l)
	}
	l.recheck.queued = true
	return true
}

// handleRejectedLocked handles a record that the target rejected. After each check it is sent again unchanged, since only the leader
// knows which configs it applies.
func (mc *mirrorChecks) handleRejectedLocked(l *lane, r model.Reason, next int64, detail string) {
	if mc.awaitsRecheckLocked(l, r) {
		l.needRepairLocked()
		return
	}
	l.needStopLocked(r, next, detail)
}

// runRechecks checks the queued lanes until ctx ends, those of one topic together.
func (mc *mirrorChecks) runRechecks(ctx context.Context) {
	for waiting := range mc.recheckQ.groups(ctx) {
		for topic, lanes := range xslices.Group(waiting, func(l *lane) string { return l.id.Topic }) {
			limits, err := mc.syncedLimits(ctx, topic, lanes[0].dstPart().Topic)
			for _, l := range lanes {
				mc.finishRecheck(l, limits, err)
			}
		}
	}
}

// syncedLimits syncs a topic's configs and returns its mirror's limits. These are nil if reading them failed temporarily, and
// empty if it failed permanently, so that the broker decides. Any returned error is worth a retry.
func (mc *mirrorChecks) syncedLimits(ctx context.Context, topic, mirror string) (_ *batch.Limits, syncErr error) {
	if mc.opt.SyncConfigs != nil {
		request, cancel := context.WithTimeout(ctx, requestTimeout)
		syncErr = mc.opt.SyncConfigs(request, topic)
		cancel()
	}
	limits, err := mc.readLimits(ctx, mirror)
	if err != nil && kafka.Retriable(err) {
		return nil, cmp.Or(syncErr, err)
	}
	return &limits, syncErr
}

// finishRecheck continues a lane after a check. It may have been stopped or reopened meanwhile.
func (mc *mirrorChecks) finishRecheck(l *lane, limits *batch.Limits, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.recheck.queued = false
	l.recheck.failed = err != nil
	if err == nil {
		l.recheck.done++
	}
	if !l.phase.open() {
		return
	}
	if limits != nil {
		l.setTargetLimitsLocked(*limits)
	}
	refused := l.prepare.refusal
	if err != nil && (refused != nil || l.phase == phaseRepairing) {
		l.fault.atSource = false
		l.noteFaultLocked(model.ReasonNetwork, "the mirror's configs do not allow a record, and syncing them failed: "+err.Error(), mc.now())
	}
	switch {
	case l.phase == phaseRepairing:
		l.m.opener.repairQ.push(l)
	case l.runningLocked() && refused != nil && refused.limits != l.limits:
		l.needReopenLocked()
	}
	l.proceedLocked()
}
