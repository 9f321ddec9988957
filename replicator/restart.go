package replicator

import (
	"context"
	"slices"

	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// restart restarts lanes that stopped for a reason which no longer applies, each as soon as it has nothing in flight.
func (lk *link) restart(was model.Reason, lanes ...*lane) {
	wait := slices.DeleteFunc(lanes, func(l *lane) bool { return l.restart(was) })
	if len(wait) == 0 {
		return
	}
	lk.spawn(func(ctx context.Context) {
		for len(wait) > 0 && lk.pause(ctx, drainPollEvery) {
			wait = slices.DeleteFunc(wait, func(l *lane) bool { return l.restart(was) })
		}
	})
}

// restart resumes the lane if it is still stopped for the reason was. It returns false if the caller must try again, because
// the lane has something in flight.
func (l *lane) restart(was model.Reason) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case !l.phase.stopped() || l.reason != was || l.control.intent != nil: // another restart or command came first
	case !l.atRestLocked():
		return false
	default:
		l.resumeLocked()
	}
	return true
}

// useOfferedLocked gives a lane that is not open the topics of the last offer.
func (l *lane) useOfferedLocked() {
	if l.ident.DstTopic != l.control.offered.DstTopic {
		l.m.untrackLeadersLocked(l)
	}
	if l.ident.Src.Differs(l.control.offered.Src) || l.reason == model.ReasonRecreated { // the old topic's offsets say nothing about the new one's
		l.source.forgetLocked()
		l.source.points = lagPoints{}
	}
	l.setTopicsLocked(l.control.offered)
}

// atRest reports whether a stopped lane has nothing in flight any more, so that its cursor is final.
func (l *lane) atRest() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.atRestLocked()
}

// restartRestored restarts lanes that stopped because their source topic or mirror was recreated, once the state topic knows
// the new topic: Lockstep restored it, and stored where every record is.
func (m *Manager) restartRestored(lanes []*lane) {
	m.restart(model.ReasonRecreated, xslices.Filter(lanes, m.sourceRestored)...)
	m.restart(model.ReasonTargetLost, xslices.Filter(lanes, m.mirrorRestored)...)
}

// mirrorRestored reports whether a lane has lost its mirror, and a discarded failover has reopened it in the one that is offered now.
func (m *Manager) mirrorRestored(l *lane) bool {
	l.mu.Lock()
	lost, was, offered := l.mirrorLostLocked(), l.ident.Dst, l.control.offered.Dst
	l.mu.Unlock()
	return lost && was.Differs(offered) && m.view.Mapped(l.id).Identity.Dst == offered
}

func (l *lane) mirrorLostLocked() bool {
	return l.phase.stopped() && l.reason == model.ReasonTargetLost && l.control.intent == nil
}

// sourceRestored reports whether a lane stopped for a recreated source topic, and an opening for the new topic was stored
// since.
func (m *Manager) sourceRestored(l *lane) bool {
	l.mu.Lock()
	stopped, offered, foundAt := l.recreatedLocked(), l.control.offered, l.names.recreatedAt
	l.mu.Unlock()
	if !stopped {
		return false
	}
	st, ok := m.view.Lane(l.id)
	was := st.Opening.Identity
	if foundAt > 0 { // found by its records, so the opener compares them again
		return ok && st.Opening.N > foundAt
	}
	return ok && was.Src == offered.Src && !was.Src.IsZero() && !was.Dst.Differs(offered.Dst)
}

// restartRestoredLater is restartRestored for a caller that holds the lane's lock.
func (m *Manager) restartRestoredLater(l *lane) {
	m.spawn(func(context.Context) { m.restartRestored([]*lane{l}) })
}
