package replicator

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/internal/kafka"
	"lockstep/replicator/internal/flow"
)

// fetchers keeps each open lane at a fetcher of the broker that it reads from, and handles what their responses report.
type fetchers struct {
	*link
	source    *sourceGuard
	preparers *preparers

	limit       *flow.RateLimit
	timeout     time.Duration // see fetchTimeout
	running     atomic.Int64  // the number of fetchers
	expected    atomic.Int64  // lanes that are about to come from another node; polls are short meanwhile
	longPolls   atomic.Int64  // in flight; a lane that joins their fetcher waits for them
	followers   atomic.Bool   // a source leader has named a follower to fetch from
	outOfMemory flow.Moment   // a fetcher waited for the budget

	mu       sync.Mutex // guards byBroker; taken before a fetcher's lock and a lane's
	byBroker map[int32][]*fetcher
}

func newFetchers(lk *link, source *sourceGuard, p *preparers) *fetchers {
	return &fetchers{link: lk, source: source, preparers: p, limit: flow.NewRateLimit(), timeout: fetchTimeout, byBroker: make(map[int32][]*fetcher)}
}

// place gives a lane to a fetcher of its source leader, or of the follower that the leader named. The lane need not be open:
// nextFetch decides whether it is fetched.
func (fs *fetchers) place(l *lane) {
	if fs.source.stopIfReplaced(l) {
		return
	}
	leader, ok := fs.srcLeaders.Lookup(l.srcPart())
	if !ok {
		if reason, detail := l.fault.missingLeader(fs.srcLeaders, l.srcPart(), "the source cluster to name the partition's leader"); detail != "" {
			l.noteSourceFault(reason, detail)
		}
		return
	}
	fs.mu.Lock()
	defer fs.mu.Unlock()
	current, broker := l.fetch.fetcher(), fs.chooseBroker(l, leader.Broker)
	if current != nil && current.broker == broker {
		current.signal()
		return
	}
	if current != nil {
		current.remove(l)
	}
	f := fs.withRoomLocked(broker)
	l.fetch.setFetcher(f)
	if f != nil {
		f.add(l)
	}
}

// withRoomLocked returns a fetcher with room for a lane, and starts one if needed. It returns nil if that fails; the next
// change of leaders tries again.
func (fs *fetchers) withRoomLocked(broker int32) *fetcher {
	for _, f := range fs.byBroker[broker] {
		if !f.extra && f.hasRoom() {
			return f
		}
	}
	return fs.startLocked(broker, false)
}

func (fs *fetchers) startLocked(broker int32, extra bool) *fetcher {
	client, err := fs.opt.Source.NewFetch()
	if err != nil {
		fs.log.Error("start fetcher", "broker", broker, "error", err)
		return nil
	}
	f := &fetcher{pool: fs, broker: broker, extra: extra, client: client, lanes: make(map[*lane]struct{}), wake: make(chan struct{}, 1),
		session: kafka.NewSession(), requested: make(map[*lane]*sessionEntry), byPart: make(map[kafka.Part]*sessionEntry)}
	fs.byBroker[broker] = append(fs.byBroker[broker], f)
	fs.running.Add(1)
	fs.tasks.Go(func() {
		defer fs.running.Add(-1)
		f.run(fs.work)
	})
	return f
}

// spread moves lanes of the fetcher to extra ones. It is called between two polls.
func (f *fetcher) spread(rate int64) {
	f.pool.mu.Lock()
	defer f.pool.mu.Unlock()
	var extra []*fetcher
	var others [][]*lane
	open := 0
	for _, o := range f.pool.byBroker[f.broker] {
		if !o.extra {
			continue
		}
		open++
		if o != f {
			extra = append(extra, o)
			others = append(others, o.all())
		}
	}
	for _, mv := range flow.PlanSpread(f.all(), others, (*lane).backlog, f.pool.load.Source.CanOpen(open, rate, f.pool.now(), f.pool.stress)) {
		if mv.To == len(extra) {
			o := f.pool.startLocked(f.broker, true)
			if o == nil {
				return
			}
			extra = append(extra, o)
		}
		f.handOverLocked(mv.Lane, extra[mv.To])
	}
}

// handOverLocked moves a lane to another fetcher, unless that is full or the lane was released meanwhile. The caller holds fetchers.mu.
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
	f.pool.mu.Lock()
	f.pool.byBroker[f.broker] = slices.DeleteFunc(f.pool.byBroker[f.broker], func(o *fetcher) bool { return o == f })
	defer f.pool.mu.Unlock()
	for _, l := range f.all() {
		to := f.pool.withRoomLocked(f.broker)
		if to == nil {
			l.fetch.setFetcher(nil) // the next change of leaders places it
			continue
		}
		f.handOverLocked(l, to)
	}
}

// dismiss removes a lane from the fetcher, unless it was placed there again meanwhile.
func (f *fetcher) dismiss(l *lane) {
	f.pool.mu.Lock() // so that no lane is placed meanwhile
	defer f.pool.mu.Unlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fetch.via != f {
		delete(f.lanes, l)
	}
}
