package replicator

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/pause"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// A refresh is a rebuild that starts at the topic's start, records no gap, and needs no stopped lane. The caller has checked that the
// link is a staging link, has stored the order's period, and has made compacted mirrors accept DeleteRecords.

// refreshSubjects returns this process's lanes of an order's topics.
func (m *Manager) refreshSubjects(o model.Order) []*lane {
	return m.sorted(func(p laneSnapshot) bool {
		return slices.Contains(o.Topics, p.lane.Topic) && p.state != model.StateClosed
	})
}

func planRefresh(s *model.OrderStep, o model.Order, p laneSnapshot) {
	switch {
	case neverByOrder(p) != "":
		s.Refused = neverByOrder(p)
	case otherTopics(p.reason) && p.reason != model.ReasonTargetLost && p.reason != model.ReasonRecreated:
		s.Refused = "the target topic is not this link's: " + model.Remedy(p.reason, p.lane)
	case p.src.Err != nil:
		s.Refused = unknownEnds("source", p.src.Err)
	case p.mustRemake() && p.reason == model.ReasonTargetLost:
	case p.dst.Err != nil:
		s.Refused = unknownEnds("target", p.dst.Err)
	case !errors.Is(p.denied, kerr.PolicyViolation):
		s.Refused = undeletable(p)
	}
	s.Does = "empties the target partition and copies it again"
	if !o.Period.IsZero() {
		s.Does = model.RefreshesPeriod
	}
}

// giveRefresh hands a lane the intent to be refreshed, as soon as it can take one. waits is as in give.
func (m *Manager) giveRefresh(ctx context.Context, o model.Order, l *lane, p laneSnapshot) (it *intent, waits bool, err error) {
	it = &intent{kind: model.OrderRebuild, refresh: true, from: m.startOffset(l.id.Topic, false), reason: o.Reason, opening: p.stored.Opening.N,
		was: l.stoppedFor(), answer: make(chan error, 1)}
	if waits = p.reason == model.ReasonTargetLost && (p.mustRemake() || p.now.Dst.Differs(p.dstID)); waits {
		if m.opt.Remake == nil {
			return nil, false, errors.New("this process does not create target topics")
		}
		it.lost = p.now.Dst
	}
	for !l.interrupt(it) {
		if l.currentPhase().stopped() && l.atRest() {
			return it, waits, m.handOver(l, it, waits)
		}
		if l.currentPhase().released() {
			return nil, false, errReleased
		}
		if !pause.For(ctx, releaseLook) {
			return nil, false, fmt.Errorf("the lane is still being opened or repaired: %w", context.Cause(ctx))
		}
	}
	return it, false, nil
}

// interrupt gives an intent to a lane that is running or queued for the opener. A running one is reopened once its requests have
// their responses.
func (l *lane) interrupt(it *intent) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.control.intent != nil || l.draining || l.opening.groups > 0:
		return false
	case l.phase == phaseOpening:
		l.control.intent = it
	case l.phase == phaseCopying:
		l.control.intent = it
		l.reopenLocked()
	default:
		return false
	}
	return true
}

// refreshes reports whether the intent is a refresh. it may be nil.
func (it *intent) refreshes() bool { return it != nil && it.refresh }

// takenBy reports whether an opening has carried out the intent. A lane that is refreshed may have been opened as usual since the order.
func (it *intent) takenBy(o offsetsync.Opening) bool {
	return o.N > it.opening && (o.Anew || !it.refresh)
}
