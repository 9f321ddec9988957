package replicator

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/kafka"
	"lockstep/replicator/internal/flow"
)

// senders keeps a sender for each connection to a target leader, and wakes the one that a lane has batches for. A route names
// a connection by broker and slot: slot 0 uses the shared client, and higher slots are extra connections for busy lanes.
type senders struct {
	*link
	crowded        chan *sender        // saturated senders, some of whose lanes should move to extra connections
	delay          prometheus.Observer // from a batch's fetch to its acknowledgement
	producerExpiry time.Duration
	requests       atomic.Uint64 // numbers the produce requests, so that none takes two batches of a lane

	mu       sync.Mutex // guards the maps below; may be taken under a lane's lock, never the reverse
	byRoute  map[route]*sender
	unrouted map[*lane]struct{} // lanes that may have batches to send, but no target leader
}

func newSenders(lk *link) *senders {
	return &senders{link: lk, crowded: make(chan *sender, flow.MaxExtra+1), delay: lk.metrics.delay.WithLabelValues(lk.opt.Link),
		producerExpiry: defaultExpiry, byRoute: make(map[route]*sender), unrouted: make(map[*lane]struct{})}
}

// wake queues lanes that may have batches to send at the senders of their target leaders. It takes no lane's lock, so that
// callers may hold one.
func (ss *senders) wake(lanes ...*lane) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	var at *sender // the sender of lanes[first:i]
	first := 0
	for i, l := range lanes {
		s := ss.senderLocked(l)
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

// wakeUnrouted retries the lanes that had no target leader. No lane misses a new leader: senderLocked looks it up under ss.mu,
// so it either finds the leader or has added the lane to unrouted before this call.
func (ss *senders) wakeUnrouted() {
	ss.mu.Lock()
	waiting := ss.unrouted
	ss.unrouted = make(map[*lane]struct{})
	ss.mu.Unlock()
	for l := range waiting {
		ss.wake(l)
	}
}

// senderLocked returns the sender of a lane's target leader; without a leader the lane waits for one.
func (ss *senders) senderLocked(l *lane) *sender {
	leader, ok := ss.dstLeaders.Lookup(l.dstPart())
	if !ok {
		ss.unrouted[l] = struct{}{}
		return nil
	}
	r := route{broker: leader.Broker, slot: l.slot.Load()}
	if s, ok := ss.byRoute[r]; ok {
		return s
	}
	if r.slot == 0 {
		return ss.startLocked(r, ss.opt.Target.Produce())
	}
	// A client has one produce connection to a broker, so an extra connection needs its own client.
	client, err := ss.opt.Target.NewClient("produce")
	if err != nil {
		ss.log.Error("open another connection", "broker", r.broker, "error", err)
		l.slot.Store(0)
		return ss.senderLocked(l)
	}
	return ss.startLocked(r, client)
}

// startLocked starts the sender of a route. The client of an extra connection is closed when its sender ends.
func (ss *senders) startLocked(r route, client *kgo.Client) *sender {
	ctx, cancel := context.WithCancel(ss.work)
	s := &sender{pool: ss, route: r, ready: newQueue(), pipe: kafka.NewPipeline(client, r.broker, flow.MaxRequests), cancel: cancel}
	ss.byRoute[r] = s
	ss.tasks.Go(func() {
		s.run(ctx)
		if r.slot != 0 {
			client.Close()
		}
	})
	return s
}

// name names the sender's broker in a message. s may be nil.
func (s *sender) name() string {
	if s == nil || s.pool.opt.Target == nil {
		return "the target leader"
	}
	return "target " + s.pool.opt.Target.BrokerName(s.broker)
}

// disconnect ends a sender; the next batch for its broker starts another one.
func (ss *senders) disconnect(s *sender) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if ss.byRoute[s.route] == s {
		delete(ss.byRoute, s.route)
	}
	s.cancel()
}

// disconnectAll ends all senders.
func (ss *senders) disconnectAll() {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, s := range ss.byRoute {
		s.cancel()
	}
	clear(ss.byRoute)
}

// defaultExpiry is Kafka's default of producer.id.expiration.ms.
const defaultExpiry = 24 * time.Hour

// learnExpiry reads after how long, by record timestamps, the target forgets a producer. If that fails it uses Kafka's default.
func (ss *senders) learnExpiry(ctx context.Context) {
	ss.producerExpiry = defaultExpiry
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	text, ok, err := ss.opt.Target.BrokerConfig(ctx, "producer.id.expiration.ms")
	if err != nil {
		ss.log.Warn("producer.id.expiration.ms of the target is not known; assuming Kafka's default of one day", "error", err)
		return
	}
	if ms, err := strconv.ParseInt(text, 10, 64); ok && err == nil && ms > 0 {
		ss.producerExpiry = time.Duration(min(ms, int64(365*24*time.Hour/time.Millisecond))) * time.Millisecond
	}
}

// mayExpire reports whether a record timestamp, in milliseconds, is so old that the target may expire the producer which wrote
// it, and then not recognise a retry as a duplicate. Half the expiry leaves a margin.
func (ss *senders) mayExpire(ts int64) bool {
	return ss.now().UnixMilli()-ts > ss.producerExpiry.Milliseconds()/2
}
