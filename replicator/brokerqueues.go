package replicator

import (
	"context"
	"slices"
	"sync"

	"lockstep/internal/kafka"
)

// brokerQueues groups the lanes that wait for an opening, a repair or a check by their target leader. Each broker has a worker of its
// own, so that one that hangs delays no lane of another.
type brokerQueues struct {
	*link
	mu         sync.Mutex // guards leaderless, and is held while a lane's leader is looked up; a leaf
	leaderless map[parked]struct{}
}

// serve passes the lanes of a queue to work until ctx ends.
func (bq *brokerQueues) serve(ctx context.Context, q *queue, work func(context.Context, []*lane)) {
	var running sync.WaitGroup
	defer running.Wait()
	brokers := make(map[int32]*queue)
	for waiting := range q.groups(ctx) {
		for broker, lanes := range bq.byTargetLeader(q, waiting) {
			own, ok := brokers[broker]
			if !ok {
				own = newQueue()
				brokers[broker] = own
				running.Go(func() { bq.serveBroker(ctx, own, work) })
			}
			own.push(lanes...)
		}
	}
}

// serveBroker works through one broker's lanes.
func (bq *brokerQueues) serveBroker(ctx context.Context, q *queue, work func(context.Context, []*lane)) {
	for lanes := range q.groups(ctx) {
		slices.SortFunc(lanes, compareLanes) // metadata is requested by topic, so a group should span few topics
		for group := range slices.Chunk(lanes, openGroup) {
			bq.opening.Add(1)
			work(kafka.SkipSilent(ctx), group) // the group may have lanes of a source broker that hangs
			bq.opening.Add(-1)
		}
	}
}

// byTargetLeader groups lanes by the broker that leads their target partition. A lane without a known leader is queued again
// when leaders change.
func (bq *brokerQueues) byTargetLeader(q *queue, lanes []*lane) map[int32][]*lane {
	at := make(map[int32][]*lane)
	for _, l := range lanes {
		if bq.stillRefused(l) {
			continue
		}
		if leader, ok := bq.leaderOrPark(l, q); ok {
			at[leader.Broker] = append(at[leader.Broker], l)
		}
	}
	return at
}

// parked is a lane that waits for a leader, and the queue that it returns to. One lane may be parked for several queues.
type parked struct {
	lane  *lane
	queue *queue
}

// leaderOrPark looks up a lane's target leader; without one, the lane comes back to q when leaders change.
func (bq *brokerQueues) leaderOrPark(l *lane, q *queue) (kafka.Leader, bool) {
	bq.mu.Lock()
	leader, ok := bq.dstLeaders.Lookup(l.dstPart())
	if !ok {
		bq.leaderless[parked{l, q}] = struct{}{}
	}
	bq.mu.Unlock()
	if !ok {
		bq.lookUpUnsealed(l)
		// The text stays until the work has ended, and that may wait for either cluster.
		if reason, detail := l.fault.missingLeader(bq.dstLeaders, l.dstPart(), "the partition's leader on the target or the source"); detail != "" {
			l.noteFault(reason, detail)
		}
	}
	return leader, ok
}

// unpark queues the parked lanes again, after leaders have changed.
func (bq *brokerQueues) unpark() {
	bq.mu.Lock()
	leaderless := bq.leaderless
	bq.leaderless = make(map[parked]struct{})
	bq.mu.Unlock()
	back := make(map[*queue][]*lane)
	for p := range leaderless {
		back[p.queue] = append(back[p.queue], p.lane)
	}
	for q, lanes := range back {
		q.push(lanes...)
	}
}
