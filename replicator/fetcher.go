package replicator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/failpoint"
	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/replicator/internal/flow"
)

const (
	// fetcherLanes is how many lanes share a fetch session: brokers spend time per session partition on every poll.
	fetcherLanes = 256
	// longPoll and shortPoll are a fetch request's maximum wait. A request cannot be interrupted, so the wait is short while a
	// lane is omitted only briefly.
	longPoll  = 500 * time.Millisecond
	shortPoll = 5 * time.Millisecond
	// quietPoll is the wait of a fetcher that is full of quiet lanes. Records end it at once, and no lane is added meanwhile.
	quietPoll = 3 * time.Second
	// shortIdleWait replaces shortPoll when no lane is to be fetched. Unlike a request, that wait can be interrupted.
	shortIdleWait = 50 * time.Millisecond
	// minFetchBytes is requested even when the budget is nearly used up.
	minFetchBytes = 64 << 10
)

// fetcher reads from one source broker for up to 256 lanes, over a connection of its own: a broker serves one request
// of a connection at a time.
type fetcher struct {
	pool   *fetchers
	broker int32
	extra  bool // an additional connection for lanes that the first one limited; it ends when it is idle

	mu    sync.Mutex // guards lanes
	lanes map[*lane]struct{}

	wake    chan struct{}
	stale   atomic.Bool // the client and the fetch session have stalled, and must be replaced
	blocked atomic.Bool // the fetcher waits for memory or for the link's rate limit, so its lanes get no responses
	// inQuietPoll keeps lanes from being added during a quietPoll, even if one has left.
	inQuietPoll atomic.Bool

	usage    flow.Usage
	throttle flow.Throttle

	// Only the goroutine of run uses the fields below.
	client         *kgo.Client
	session        *kafka.Session
	window         flow.FetchWindow
	rack           string                  // "" while one of its lanes has to stay at the leader
	pollNotedAt    time.Time               // see notePoll
	emptyResponses int                     // responses in a row without any partition, since updateSession
	requested      map[*lane]*sessionEntry // the lanes in the fetch session
	byPart         map[kafka.Part]*sessionEntry
}

func (f *fetcher) hasRoom() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.lanes) < fetcherLanes && !f.inQuietPoll.Load()
}

func (f *fetcher) all() []*lane {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Collect(maps.Keys(f.lanes))
}

func (f *fetcher) add(l *lane) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.lanes) >= fetcherLanes {
		return false
	}
	f.lanes[l] = struct{}{}
	f.signal()
	return true
}

func (f *fetcher) remove(l *lane) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.lanes, l)
}

func (f *fetcher) signal() {
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

func (f *fetcher) run(ctx context.Context) {
	defer func() { f.client.Close() }()
	backoff := newBackoff()
	for ctx.Err() == nil {
		if f.extra && f.usage.Spent(&f.pool.load.Source, f.pool.now(), f.pool.stress) {
			f.retire()
			f.endSession(ctx)
			return
		}
		if f.stale.Swap(false) {
			f.reconnect("lanes are behind and receive no records")
		}
		room, ok := f.awaitRoom(ctx)
		if !ok {
			return
		}
		busy, pollShort, unchanged := int64(0), false, f.unchanged()
		if !unchanged {
			busy, pollShort = f.updateSession()
		}
		if len(f.requested) == 0 {
			pause.OrWake(ctx, pollWait(pollShort, shortIdleWait), f.wake) // a lane that is opened, or has room again, ends the wait
			continue
		}
		sent, requested, limit := f.pool.now(), len(f.requested), f.responseLimit(room, busy)
		resp, err := f.poll(ctx, limit, f.beginPoll(unchanged, pollShort))
		f.inQuietPoll.Store(false)
		if err = f.session.Answer(resp, err); err != nil {
			f.emptyResponses = 0
			f.handleFailure(ctx, err, &backoff)
			continue
		}
		backoff.Reset()
		took := f.pool.now().Sub(sent)
		poll := f.handleResponse(resp)
		poll.Lanes = requested
		poll.Limit = int64(limit)
		poll.Took = took
		f.notePoll(sent, resp.ThrottleMillis > 0)
		f.adjustFlow(poll.Size, took, poll.Backlog)
		f.blocked.Store(true)
		f.pool.limit.Wait(ctx, poll.Size)
		f.blocked.Store(false)
		failpoint.Pass("after_fetch")
		if wait := poll.UntilNext(f.pool.now().Sub(sent), f.pool.load.Source.RoundTrip()); wait > 0 {
			pause.OrWake(ctx, wait, f.wake)
		}
	}
}

// endSession frees the session's slot in the broker's fetch session cache. If that fails, the broker evicts the session later.
func (f *fetcher) endSession(ctx context.Context) {
	if req := f.session.End(); req != nil && !f.usage.Failed.Load() {
		ctx, cancel := context.WithTimeout(ctx, kafka.BrokerPatience)
		defer cancel()
		_, _ = f.client.Broker(int(f.broker)).Request(ctx, req)
	}
}

// sessionEntry is a lane's partition and fetch offset in the fetch session.
type sessionEntry struct {
	lane *lane
	part kafka.Part
	gen  uint32
	pos  kafka.Position
}

// quietPolls is how many empty polls in a row may reuse the session without checking the lanes.
const quietPolls = 8

// unchanged reports whether the next poll may skip updateSession. A lane's fetch offset changes only after a response has
// included it, or after it was reopened, which wakes the fetcher. A lane that has stopped stays in the session a little
// longer, as it does while a poll is in flight.
func (f *fetcher) unchanged() bool {
	select {
	case <-f.wake:
		return false
	default:
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.emptyResponses > 0 && f.emptyResponses < quietPolls && len(f.requested) == len(f.lanes)
}

// updateSession sets each lane's current fetch offset in the session, and removes the lanes that must not fetch. It returns
// how many lanes in it have a backlog, and whether an omitted one will be back soon.
func (f *fetcher) updateSession() (busy int64, pollShort bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.emptyResponses = 0
	f.rack = f.pool.opt.Rack
	now := f.pool.now()
	for l, w := range f.requested {
		if _, ok := f.lanes[l]; !ok {
			f.forget(w)
		}
	}
	for l := range f.lanes {
		pos, gen, ok, soon := l.nextFetch()
		pollShort = pollShort || soon
		if f.rack != "" && l.fetch.wantsLeader(now) {
			f.rack = ""
		}
		if ok && l.load.busy.Load() {
			busy++
		}
		want := sessionEntry{lane: l, part: l.srcPart(), gen: gen, pos: pos}
		if w := f.requested[l]; w != nil {
			if ok && *w == want {
				continue
			}
			f.forget(w)
		}
		if ok {
			w := new(want)
			f.requested[l] = w
			f.byPart[w.part] = w
			f.session.Set(w.part, pos)
		}
	}
	return busy, pollShort
}

func (f *fetcher) forget(w *sessionEntry) {
	f.session.Forget(w.part)
	delete(f.requested, w.lane)
	delete(f.byPart, w.part)
}

// pollWait returns short while an omitted lane will be back soon, and otherwise longPoll.
func pollWait(pollShort bool, short time.Duration) time.Duration {
	if pollShort {
		return short
	}
	return longPoll
}

// awaitRoom waits until the process's budget and the link's window allow a fetch, and returns how many bytes. It returns false
// if ctx ends first.
func (f *fetcher) awaitRoom(ctx context.Context) (int64, bool) {
	f.blocked.Store(true)
	defer f.blocked.Store(false)
	for f.pool.load.Room() <= 0 && ctx.Err() == nil {
		pause.OrWake(ctx, shortPoll, f.wake)
	}
	if f.pool.budget.Used() >= f.pool.budget.limit.Load() {
		f.pool.outOfMemory.Set(f.pool.now())
	}
	room, ok := f.pool.budget.awaitRoom(ctx)
	return min(room, f.pool.load.Room()), ok
}

// responseLimit returns a fetch request's max bytes. The fetcher gets a share of room, the free bytes, in proportion to its
// busy lanes and at least an even one. The connection's and the link's windows cap that share.
func (f *fetcher) responseLimit(room, busy int64) int32 {
	room = min(room, f.pool.limit.Burst()) // or the link would copy in bursts, with long pauses for all lanes
	share := max(room/max(1, f.pool.running.Load()), room*busy/max(1, busy, f.pool.load.Busy.Load()))
	return int32(max(minFetchBytes, min(share, f.window.Size(), f.pool.load.Window()/2)))
}

// beginPoll returns how long the next poll may wait. Every poll costs both ends something for each partition, and a link with
// 10,000 idle lanes has forty fetchers.
func (f *fetcher) beginPoll(unchanged, pollShort bool) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	if unchanged && len(f.lanes) == fetcherLanes {
		f.inQuietPoll.Store(true)
		return quietPoll
	}
	return pollWait(pollShort || f.pool.expected.Load() > 0, shortPoll)
}

func (f *fetcher) poll(ctx context.Context, limit int32, wait time.Duration) (*kmsg.FetchResponse, error) {
	if wait == longPoll {
		f.pool.longPolls.Add(1)
		defer f.pool.longPolls.Add(-1)
	}
	req := f.session.Next(wait, limit, !f.pool.opt.ReadUncommitted, f.rack)
	broker := kafka.BrokerOf(ctx, f.client, f.broker)
	reqCtx, cancel := context.WithTimeout(ctx, f.pool.timeout)
	defer cancel()
	resp, err := broker.Request(reqCtx, req)
	if err != nil {
		f.stale.Store(reqCtx.Err() != nil && ctx.Err() == nil)
		f.usage.Failed.Store(true)
		return nil, err
	}
	f.usage.Worked.Store(true)
	fr, ok := resp.(*kmsg.FetchResponse)
	if !ok {
		return nil, errors.New("fetch: unexpected response type")
	}
	return fr, nil
}

// handleFailure reports a failed fetch request to its lanes, and backs off.
func (f *fetcher) handleFailure(ctx context.Context, err error, b *pause.Backoff) {
	if ctx.Err() != nil {
		return
	}
	f.window.Failed()
	_, reason := kafka.Classify(err)
	detail := fmt.Sprintf("source %s: %v", f.pool.opt.Source.BrokerName(f.broker), err)
	for _, w := range f.requested {
		if !w.lane.fetch.movedFrom(f) && !f.pool.leaveReplica(w.lane, "a fetch from the follower failed") {
			w.lane.noteSourceFault(reason, detail)
			f.pool.srcLeaders.Stale(w.lane.srcPart(), -1)
		}
	}
	f.pool.log.Debug("fetch failed", "broker", f.broker, "error", err)
	b.Wait(ctx)
}

// handleResponse passes each partition of a response to its lane. All batches point into one array, which counts against the
// budget until the last of them is acknowledged.
func (f *fetcher) handleResponse(resp *kmsg.FetchResponse) (poll flow.Poll) {
	for _, p := range f.session.Parts(resp) {
		poll.Add(len(p.RecordBatches))
	}
	buf := newBuffer(f.pool.budget, poll.Size)
	defer buf.release()
	var checks []nameCheck
	var fetched []*lane
	for part, p := range f.session.Parts(resp) {
		w, ok := f.byPart[part]
		if !ok {
			continue
		}
		if kafka.Answered(p) {
			f.forget(w) // the session has dropped the partition too
		}
		f.deliver(*w, p, buf)
		if len(p.RecordBatches) > 0 {
			fetched = append(fetched, w.lane)
		}
		poll.Backlog = poll.Backlog || w.lane.unfetched() >= flow.BacklogBytes
		if part.ID.IsZero() && p.ErrorCode == 0 {
			if c, ok := w.lane.startNameCheck(); ok {
				checks = append(checks, c)
			}
		}
	}
	if poll.Scattered() {
		fetched = f.pool.preparers.prepareSmall(fetched)
	}
	if len(fetched) > 0 {
		f.pool.preparers.queue.push(fetched...) // all at once, so that their batches share a produce request
	}
	if len(checks) > 0 {
		f.pool.spawn(func(ctx context.Context) { f.pool.runNameChecks(ctx, checks) })
	}
	if poll.Size == 0 && f.emptyResponses == 0 {
		for _, w := range f.requested {
			if !w.lane.fetch.movedFrom(f) {
				w.lane.fetch.noteEmptyPoll(w.pos.Offset)
			}
		}
	}
	f.emptyResponses++
	if len(resp.Topics) > 0 {
		f.emptyResponses = 0
	}
	f.pool.noteThrottle(sideSource, &f.throttle, resp.ThrottleMillis)
	return poll
}

// adjustFlow sizes the next response, and spreads the lanes if the connection is the limit. More connections do not help against a
// quota or the link's limit.
func (f *fetcher) adjustFlow(size int64, took time.Duration, backlog bool) {
	if size == 0 {
		return
	}
	now := f.pool.now()
	rate, slow := f.window.Done(size, took, f.pool.load.Source.RoundTrip(), backlog)
	f.usage.Bytes.Add(size)
	if !slow && !f.pool.stress || f.throttle.Recent(now) > 0 || f.pool.limit.Reached(now) || f.pool.limit.Below(rate) {
		return
	}
	if f.usage.Limited(rate, slow, now) {
		f.spread(rate)
	}
}

// deliver passes one partition of a fetch response to its lane: an error, a diverging epoch, a preferred read replica, or
// records.
func (f *fetcher) deliver(w sessionEntry, p *kmsg.FetchResponseTopicPartition, buf *buffer) {
	err := kerr.ErrorForCode(p.ErrorCode)
	switch {
	case w.lane.fetch.movedFrom(f): // a former leader or a follower; the lane's new fetcher requests the same offset
	case err != nil:
		f.pool.handlePartitionError(w.lane, w, f.broker, err)
	case kafka.Diverged(p):
		f.pool.leaveReplica(w.lane, "the follower's log has diverged")
		f.pool.startOffsetCheck(w.lane, w)
	case p.PreferredReadReplica >= 0:
		f.readFrom(w.lane, p.PreferredReadReplica)
	case !w.lane.inGeneration(w.gen): // a poll from before the lane was reopened does not show that it can be read now
	default:
		now := f.pool.now()
		w.lane.noteFetchResponse(p.LogStartOffset, p.LastStableOffset, p.HighWatermark, now)
		if len(p.RecordBatches) > 0 {
			w.lane.accept(chunk{gen: w.gen, from: w.pos.Offset, raw: p.RecordBatches, aborted: p.AbortedTransactions, buf: buf.hold(), at: now})
		}
	}
}
