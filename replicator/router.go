package replicator

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/internal/flow"
)

// runRouter moves lanes to the fetchers and senders of their partitions' leaders, and keeps them there.
func (m *Manager) runRouter(ctx context.Context) {
	for {
		src, dst := m.srcLeaders.Changed(), m.dstLeaders.Changed()
		m.reroute()
		select {
		case <-src:
		case <-dst:
		case <-ctx.Done():
			return
		}
	}
}

func (m *Manager) reroute() {
	lanes := m.all()
	for _, l := range lanes {
		m.place(l)
	}
	m.watchLeaders(lanes)
	// Leaders are looked up under sendMu by whoever adds to these maps, so nobody is added for a leader that was
	// learnt before this.
	m.sendMu.Lock()
	waiting, unled := m.unrouted, m.unled
	m.unrouted, m.unled = make(map[*lane]struct{}), make(map[parked]struct{})
	m.sendMu.Unlock()
	for l := range waiting {
		m.wakeSender(l)
	}
	back := make(map[*queue][]*lane)
	for p := range unled {
		back[p.queue] = append(back[p.queue], p.lane)
	}
	for q, lanes := range back {
		q.push(lanes...)
	}
}

// place gives an open lane to a fetcher of its source leader, or of the follower that the leader named.
func (m *Manager) place(l *lane) {
	if m.holdReplaced(l) {
		return
	}
	leader, ok := m.srcLeaders.Lookup(l.srcPart())
	if !ok {
		if reason, detail := l.missingLeader(m.srcLeaders, l.srcPart(), "source"); detail != "" {
			l.sourceTrouble(reason, detail)
		}
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	now, broker := l.fetcher(), l.chooseBroker(leader.Broker)
	if now != nil && now.broker == broker {
		now.signal()
		return
	}
	if now != nil {
		now.remove(l)
	}
	f := m.fetcherLocked(broker)
	if l.setFetcher(f); f != nil {
		f.add(l)
	}
}

func (l *lane) fetcher() *fetcher {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fetch.via
}

// leftFetcher reports whether the lane has moved to another fetcher than f.
func (l *lane) leftFetcher(f *fetcher) bool {
	now := l.fetcher()
	return now != nil && now != f
}

// missingLeader returns why Lookup gives no leader for one of the lane's partitions. It returns "" if the leader is only being
// looked up again after a fault, which names the real cause.
func (l *lane) missingLeader(leaders *kafka.Leaders, p kafka.Part, side string) (model.Reason, string) {
	if err := leaders.Missing(p); err != nil {
		_, reason := kafka.Classify(err)
		return reason, err.Error()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.fault.since.IsZero() {
		return model.ReasonNone, ""
	}
	return model.ReasonLeaderUnavailable, "waiting for the " + side + " cluster to name the partition's leader"
}

func (l *lane) setFetcher(f *fetcher) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fetch.via = f
}

// fetcherLocked returns a shard with room for a lane, or starts another one. It returns nil when that fails; the next
// change of leaders tries again.
func (m *Manager) fetcherLocked(broker int32) *fetcher {
	for _, f := range m.fetchers[broker] {
		if !f.extra && f.hasRoom() {
			return f
		}
	}
	return m.startFetcherLocked(broker, false)
}

func (m *Manager) startFetcherLocked(broker int32, extra bool) *fetcher {
	client, err := m.opt.Source.NewFetch()
	if err != nil {
		m.log.Error("start fetcher", "broker", broker, "error", err)
		return nil
	}
	f := &fetcher{m: m, broker: broker, extra: extra, client: client, lanes: make(map[*lane]struct{}), wake: make(chan struct{}, 1),
		session: kafka.NewSession(), asked: make(map[*lane]*wanted), byPart: make(map[kafka.Part]*wanted)}
	m.fetchers[broker] = append(m.fetchers[broker], f)
	m.fetching.Add(1)
	m.tasks.Go(func() {
		defer m.fetching.Add(-1)
		f.run(m.work)
	})
	return f
}

// wakeSender tells the senders of the lanes' target leaders that these lanes may have something to send. It takes no
// lane's lock, so that callers may hold one.
func (m *Manager) wakeSender(lanes ...*lane) {
	m.sendMu.Lock()
	defer m.sendMu.Unlock()
	var at *sender // of the lanes from here on
	first := 0
	for i, l := range lanes {
		s := m.senderLocked(l)
		if s != at && at != nil {
			at.ready.push(lanes[first:i]...)
		}
		if s != at {
			at, first = s, i
		}
	}
	if at != nil {
		at.ready.push(lanes[first:]...)
	}
}

// senderLocked returns the sender of a lane's target leader; without a leader the lane waits for one.
func (m *Manager) senderLocked(l *lane) *sender {
	leader, ok := m.dstLeaders.Lookup(l.dstPart())
	if !ok {
		m.unrouted[l] = struct{}{}
		return nil
	}
	r := route{broker: leader.Broker, slot: l.slot.Load()}
	if s, ok := m.senders[r]; ok {
		return s
	}
	if r.slot == 0 {
		return m.startSenderLocked(r, m.opt.Target.Produce())
	}
	// A client has one produce connection to a broker.
	client, err := m.opt.Target.NewClient("produce")
	if err != nil {
		m.log.Error("open another connection", "broker", r.broker, "error", err)
		l.slot.Store(0)
		return m.senderLocked(l)
	}
	return m.startSenderLocked(r, client)
}

// startSenderLocked starts the sender of a route. The client of an extra connection is closed when its sender ends.
func (m *Manager) startSenderLocked(r route, client *kgo.Client) *sender {
	ctx, cancel := context.WithCancel(m.work)
	s := &sender{m: m, route: r, ready: newQueue(), pipe: kafka.NewPipeline(client, r.broker, flow.MaxRequests), cancel: cancel}
	m.senders[r] = s
	m.tasks.Go(func() {
		if s.run(ctx); r.slot != 0 {
			client.Close()
		}
	})
	return s
}

// name names the sender's broker in a message. s may be nil.
func (s *sender) name() string {
	if s == nil || s.m.opt.Target == nil {
		return "the target leader"
	}
	return "target " + s.m.opt.Target.BrokerName(s.broker)
}

// leave ends a sender; the next batch for its broker starts another one.
func (m *Manager) leave(s *sender) {
	m.sendMu.Lock()
	defer m.sendMu.Unlock()
	if m.senders[s.route] == s {
		delete(m.senders, s.route)
	}
	s.cancel()
}

// leaveAll ends all senders.
func (m *Manager) leaveAll() {
	m.sendMu.Lock()
	defer m.sendMu.Unlock()
	for _, s := range m.senders {
		s.cancel()
	}
	clear(m.senders)
}
