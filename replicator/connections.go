package replicator

import (
	"context"
	"slices"
	"time"

	"lockstep/replicator/internal/flow"
)

// runSpreader moves lanes from a saturated connection to extra connections to the same target broker, and back when those are
// idle. One goroutine does both, so that no lane is moved to a connection that is being closed.
func (ss *senders) runSpreader(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case s := <-ss.crowded:
			ss.spread(s)
		case <-tick.C:
			ss.retire()
		case <-ctx.Done():
			return
		}
	}
}

// spread moves some of a sender's lanes to extra connections. A lane changes over once its batches in flight are acknowledged.
func (ss *senders) spread(s *sender) {
	lanes := ss.lanesBySlot(s.broker)
	var slots []int32 // of the other extra connections: first those that are in use
	var others [][]*lane
	for slot := int32(1); slot <= flow.MaxExtra; slot++ {
		if slot != s.slot && len(lanes[slot]) > 0 {
			slots = append(slots, slot)
			others = append(others, lanes[slot])
		}
	}
	inUse := len(slots)
	for slot := int32(1); slot <= flow.MaxExtra; slot++ {
		if slot != s.slot && len(lanes[slot]) == 0 {
			slots = append(slots, slot)
		}
	}
	canOpen := ss.load.Target.CanOpen(flow.MaxExtra-(len(slots)-inUse), s.usage.Rate.Load(), ss.now(), ss.stress)
	for _, mv := range flow.PlanSpread(lanes[s.slot], others, (*lane).backlog, canOpen) {
		mv.Lane.slot.Store(slots[mv.To])
		ss.wake(mv.Lane)
	}
}

// lanesBySlot returns the lanes that a target broker leads, by the connection that they are to use.
func (ss *senders) lanesBySlot(broker int32) (lanes [flow.MaxExtra + 1][]*lane) {
	for _, l := range ss.all() {
		if leader, ok := ss.dstLeaders.Lookup(l.dstPart()); ok && leader.Broker == broker {
			slot := l.slot.Load()
			lanes[slot] = append(lanes[slot], l)
		}
	}
	return lanes
}

// retire moves the lanes of idle or failed extra connections back to the first one, and closes each after its last response.
func (ss *senders) retire() {
	for _, s := range ss.extra() {
		if !s.retiring && !s.usage.Spent(&ss.load.Target, ss.now(), ss.stress) {
			continue
		}
		lanes := ss.lanesBySlot(s.broker)[s.slot]
		if s.retiring && len(lanes) > 0 && !s.usage.Failed.Load() {
			s.retiring = false // the connection is needed again
			continue
		}
		s.retiring = true
		for _, l := range lanes {
			l.slot.Store(0)
		}
		ss.wake(lanes...)
		if !slices.ContainsFunc(ss.all(), s.hasInFlight) {
			ss.disconnect(s)
		}
	}
}

func (ss *senders) extra() (extra []*sender) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, s := range ss.byRoute {
		if s.slot != 0 {
			extra = append(extra, s)
		}
	}
	return extra
}

// hasInFlight reports whether the lane has a batch in flight on the sender's connection.
func (s *sender) hasInFlight(l *lane) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.send.via == s && len(l.send.inflight) > 0
}
