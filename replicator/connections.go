package replicator

import (
	"context"
	"slices"
	"time"

	"lockstep/replicator/internal/flow"
)

// spread moves lanes of the fetcher to extra ones. It is called between two polls.
func (f *fetcher) spread(rate int64) {
	m := f.m
	m.mu.Lock()
	defer m.mu.Unlock()
	var extra []*fetcher
	var others [][]*lane
	open := 0
	for _, o := range m.fetchers[f.broker] {
		if !o.extra {
			continue
		}
		if open++; o != f {
			extra, others = append(extra, o), append(others, o.all())
		}
	}
	for _, mv := range flow.PlanSpread(f.all(), others, (*lane).backlog, m.load.Source.CanOpen(open, rate, m.now(), m.stress)) {
		if mv.To == len(extra) {
			o := m.startFetcherLocked(f.broker, true)
			if o == nil {
				return
			}
			extra = append(extra, o)
		}
		f.handOverLocked(mv.Lane, extra[mv.To])
	}
}

// handOverLocked moves a lane to another fetcher, unless that is full or the lane was released meanwhile. The manager's lock is held.
func (f *fetcher) handOverLocked(l *lane, to *fetcher) {
	if !to.add(l) {
		return
	}
	l.mu.Lock()
	ours := l.fetch.via == f
	if ours {
		l.fetch.via = to
	}
	l.mu.Unlock()
	if ours {
		f.remove(l)
	} else {
		to.remove(l)
	}
}

// retire takes an extra fetcher out of service and gives its lanes back. It is called between two polls.
func (f *fetcher) retire() {
	m := f.m
	m.mu.Lock()
	m.fetchers[f.broker] = slices.DeleteFunc(m.fetchers[f.broker], func(o *fetcher) bool { return o == f })
	defer m.mu.Unlock()
	for _, l := range f.all() {
		to := m.fetcherLocked(f.broker)
		if to == nil {
			l.setFetcher(nil) // the next change of leaders places it
			continue
		}
		f.handOverLocked(l, to)
	}
}

// runSpreader moves lanes between the connections to the target. One goroutine does all of it, so that no lane is moved to a
// connection that is being closed.
func (m *Manager) runSpreader(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case s := <-m.crowded:
			m.spreadSends(s)
		case <-tick.C:
			m.retireSenders()
		case <-ctx.Done():
			return
		}
	}
}

// spreadSends moves lanes of a sender to extra ones. Each sends its next batch there once all before it are acknowledged.
func (m *Manager) spreadSends(s *sender) {
	lanes := m.lanesBySlot(s.broker)
	var slots []int32 // of the other extra connections: first those that are in use
	var others [][]*lane
	for slot := int32(1); slot <= flow.MaxExtra; slot++ {
		if slot != s.slot && len(lanes[slot]) > 0 {
			slots, others = append(slots, slot), append(others, lanes[slot])
		}
	}
	inUse := len(slots)
	for slot := int32(1); slot <= flow.MaxExtra; slot++ {
		if slot != s.slot && len(lanes[slot]) == 0 {
			slots = append(slots, slot)
		}
	}
	canOpen := m.load.Target.CanOpen(flow.MaxExtra-(len(slots)-inUse), s.usage.Rate.Load(), m.now(), m.stress)
	for _, mv := range flow.PlanSpread(lanes[s.slot], others, (*lane).backlog, canOpen) {
		mv.Lane.slot.Store(slots[mv.To])
		m.wakeSender(mv.Lane)
	}
}

// lanesBySlot returns the lanes that a target broker leads, by the connection that they are to use.
func (m *Manager) lanesBySlot(broker int32) (lanes [flow.MaxExtra + 1][]*lane) {
	for _, l := range m.all() {
		if leader, ok := m.dstLeaders.Lookup(l.dstPart()); ok && leader.Broker == broker {
			slot := l.slot.Load()
			lanes[slot] = append(lanes[slot], l)
		}
	}
	return lanes
}

// retireSenders gives the lanes of spent extra connections back, and closes each once its last response has come.
func (m *Manager) retireSenders() {
	for _, s := range m.extraSenders() {
		if !s.retiring && !s.usage.Spent(&m.load.Target, m.now(), m.stress) {
			continue
		}
		lanes := m.lanesBySlot(s.broker)[s.slot]
		if s.retiring && len(lanes) > 0 && !s.usage.Failed.Load() {
			s.retiring = false // it is needed again
			continue
		}
		s.retiring = true
		for _, l := range lanes {
			l.slot.Store(0)
		}
		m.wakeSender(lanes...)
		if !slices.ContainsFunc(m.all(), s.owes) {
			m.leave(s)
		}
	}
}

func (m *Manager) extraSenders() (extra []*sender) {
	m.sendMu.Lock()
	defer m.sendMu.Unlock()
	for _, s := range m.senders {
		if s.slot != 0 {
			extra = append(extra, s)
		}
	}
	return extra
}

// owes reports whether the lane has a batch in flight on the sender's connection.
func (s *sender) owes(l *lane) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.send.via == s && len(l.send.inflight) > 0
}
