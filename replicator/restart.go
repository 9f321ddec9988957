package replicator

import (
	"context"
	"slices"
	"time"

	"lockstep/internal/model"
)

// restart restarts lanes that stopped for a reason which no longer applies, each as soon as it has nothing in flight.
func (m *Manager) restart(was model.Reason, lanes ...*lane) {
	wait := slices.DeleteFunc(lanes, func(l *lane) bool { return l.restart(was) })
	if len(wait) == 0 {
		return
	}
	m.spawn(func(ctx context.Context) {
		for len(wait) > 0 && m.pause(ctx, releaseLook) {
			wait = slices.DeleteFunc(wait, func(l *lane) bool { return l.restart(was) })
		}
	})
}

// restart restarts the lane. It returns false while the lane has something in flight.
func (l *lane) restart(was model.Reason) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.state != model.StateStopped || l.reason != was || l.control.intent != nil: // something else came first
	case !l.restsLocked():
		return false
	default:
		l.takeUpLocked()
	}
	return true
}

// takeUpLocked reopens a lane that has nothing in flight, or shows it as paused if its topic is. A pause is visible here once
// it is durable, and the code that stored it checks every lane afterwards.
func (l *lane) takeUpLocked() {
	l.control.returns = false
	if p, ok := l.m.holds().of(l.id.Topic); ok {
		l.setLocked(model.StatePaused, pauseReason(p), pauseText(p), l.m.now())
		l.unwantLocked()
		return
	}
	l.reenterLocked()
}

// reenterLocked queues a lane that is not running for the opener, with the topics of the last offer.
func (l *lane) reenterLocked() {
	if l.ident.DstTopic != l.control.offered.DstTopic {
		l.unwantLocked()
	}
	if l.ident.Src.Differs(l.control.offered.Src) || l.reason == model.ReasonRecreated { // the old topic's ends say nothing about the new one's
		l.unknownEndsLocked()
		l.source.points = lagPoints{}
	}
	l.joinsLocked(l.control.offered)
	l.opening.pending, l.landing.exact, l.control.leave, l.draining = true, false, nil, l.m.closing.Load()
	l.fault.since, l.fault.attempts = time.Time{}, 0
	if l.control.intent != nil {
		l.control.intent.waits = false
	}
	l.wantLocked()
	l.setLocked(model.StateOpening, model.ReasonNone, "", l.m.now())
	l.m.openQ.push(l)
}

// atRest reports whether a stopped lane has nothing in flight any more, so that its cursor is final.
func (l *lane) atRest() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.restsLocked()
}

func (l *lane) restsLocked() bool {
	return l.opening.groups == 0 && len(l.send.inflight) == 0 && l.plan.writes == 0 && !l.prepare.running && l.verdict == goOn
}

// restartRestored restarts lanes that stopped because their source topic was recreated, once the state topic knows the new
// topic: Lockstep restored it from its copy and stored where every record is.
func (m *Manager) restartRestored(lanes []*lane) {
	var back []*lane
	for _, l := range lanes {
		if l.restored() {
			back = append(back, l)
		}
	}
	if len(back) > 0 {
		m.restart(model.ReasonRecreated, back...)
	}
}

func (l *lane) restored() bool {
	l.mu.Lock()
	stopped, now, foundAt := l.recreatedLocked(), l.control.offered, l.names.recreatedAt
	l.mu.Unlock()
	if !stopped {
		return false
	}
	st, ok := l.m.view.Lane(l.id)
	was := st.Opening.Identity
	if foundAt > 0 { // found by its records, so the opener compares them again
		return ok && st.Opening.N > foundAt
	}
	return ok && was.Src == now.Src && !was.Src.IsZero() && !was.Dst.Differs(now.Dst)
}

func (l *lane) recreatedLocked() bool {
	return l.state == model.StateStopped && l.reason == model.ReasonRecreated
}

// restartRestoredLater is restartRestored for a caller that holds the lane's lock.
func (l *lane) restartRestoredLater() {
	l.m.spawn(func(context.Context) { l.m.restartRestored([]*lane{l}) })
}
