package replicator

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/loglimit"
	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/flow"
	"lockstep/replicator/term"
)

// link holds what all workers of a manager share: the options, both clusters, the state topic and the lanes.
type link struct {
	environment
	opt     Options
	log     *slog.Logger
	now     func() time.Time
	store   *offsetsync.Store // writes the state topic
	view    *offsetsync.View  // the state topic as far as it was read; Barrier reads to its end
	codecs  *batch.Codecs
	metrics *Metrics
	budget  *Budget
	terms   *terms
	stress  bool // see stressed

	srcLeaders, dstLeaders *kafka.Leaders

	load       flow.Load
	tuned      atomic.Pointer[Tuning]
	way        atomic.Value // term.Way of the newest seal; the sealer's own cannot be read while it works
	closing    atomic.Bool  // no further lanes are taken
	opening    atomic.Int64 // groups of lanes that are being opened or repaired
	padding    atomic.Int64 // turns of padding that are being written or deleted
	logLimit   logLimiter
	suspension *suspendGuard // while Run runs

	work     context.Context // the context of all loops and tasks
	stopWork context.CancelCauseFunc
	tasks    sync.WaitGroup // goroutines other than the loops of Run
	fatal    chan error

	offers sync.Mutex // held while lanes are started, so that code which has stored a pause and then holds it sees every lane

	lanesMu sync.Mutex // guards the fields below; taken before a lane's lock
	lanes   map[model.Lane]*lane
	inOrder []*lane // see all
	newLane func(Assignment) *lane

	purgeLines loglimit.Limiter[model.Lane] // see storeGap
}

func newLink(opt Options, codecs *batch.Codecs, store *offsetsync.Store) *link {
	lk := &link{
		opt: opt, log: opt.Logger.With("link", opt.Link), now: opt.Now, store: store, view: opt.View, codecs: codecs, metrics: opt.Metrics,
		budget: opt.Budget, stress: stressed(), fatal: make(chan error, 1), lanes: make(map[model.Lane]*lane),
		srcLeaders: kafka.NewLeaders(opt.Source, kafka.LeadersOptions{}),
		dstLeaders: kafka.NewLeaders(opt.Target, kafka.LeadersOptions{PerPartition: targetLeaderAge}),
	}
	lk.work, lk.stopWork = context.WithCancelCause(context.Background())
	lk.terms = newTerms(lk)
	lk.load.Budget = opt.Budget
	return lk
}

// laneFor returns the lane of an assignment, and creates it unless it is found. While the manager drains, it creates none and
// returns nil.
func (lk *link) laneFor(a Assignment) (l *lane, found bool) {
	lk.lanesMu.Lock()
	defer lk.lanesMu.Unlock()
	if l, found = lk.lanes[a.Lane]; found || lk.closing.Load() {
		return l, found
	}
	l = lk.newLane(a)
	lk.lanes[a.Lane] = l
	return l, false
}

func (lk *link) lane(id model.Lane) *lane {
	lk.lanesMu.Lock()
	defer lk.lanesMu.Unlock()
	return lk.lanes[id]
}

// all returns the lanes, sorted, in a slice that the caller may change. Several loops call it every second, so the order is
// cached: an added lane shows in the length, and code that removes a lane resets inOrder.
func (lk *link) all() []*lane {
	lk.lanesMu.Lock()
	defer lk.lanesMu.Unlock()
	return lk.allLocked()
}

func (lk *link) allLocked() []*lane {
	if len(lk.inOrder) != len(lk.lanes) {
		lk.inOrder = slices.SortedFunc(maps.Values(lk.lanes), compareLanes)
	}
	return slices.Clone(lk.inOrder)
}

// byPart indexes the lanes that want accepts by their source or target partition. It also returns those partitions, in the
// lanes' order.
func byPart(lanes []*lane, part func(*lane) kafka.Part, want func(*lane) bool) (found map[kafka.Part]*lane, parts []kafka.Part) {
	found = make(map[kafka.Part]*lane)
	for _, l := range lanes {
		if want(l) {
			p := part(l)
			found[p] = l
			parts = append(parts, p)
		}
	}
	return found, parts
}

func compareLanes(a, b *lane) int { return a.id.Compare(b.id) }

// fail ends the manager with an error that concerns the whole link.
func (lk *link) fail(err error) {
	select {
	case lk.fatal <- err:
	default:
	}
}

// spawn runs a short task that ends with the manager.
func (lk *link) spawn(f func(context.Context)) {
	lk.run(f)
}

// after calls f once d has passed, unless the manager ends first.
func (lk *link) after(d time.Duration, f func()) {
	lk.spawn(func(ctx context.Context) {
		lk.pause(ctx, d)
		if ctx.Err() == nil {
			f()
		}
	})
}

// newBackoff returns the usual backoff between retries. Its jitter keeps many lanes from retrying at the same moment.
func newBackoff() pause.Backoff {
	return pause.Backoff{First: 20 * time.Millisecond, Max: 2 * time.Second, Jitter: 0.5}
}

// onChange calls f now and whenever the state topic has changed, until ctx ends.
func (lk *link) onChange(ctx context.Context, f func()) {
	for ctx.Err() == nil {
		changed := lk.view.Changed()
		f()
		select {
		case <-changed:
			pause.For(ctx, statePollEvery) // one call covers many changes
		case <-ctx.Done():
		}
	}
}

// every calls f at an interval until ctx ends.
func every(ctx context.Context, d time.Duration, f func(context.Context)) {
	tick := time.NewTicker(d)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			f(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// cluster is what a manager requests of a [kafka.Cluster], apart from the fetching and producing of the copy path. It is
// in the signature of [Headers], so it repeats the methods of logread.Cluster and does not embed that internal type.
type cluster interface {
	Name() string
	ID(ctx context.Context) (string, error)
	ListOffsets(ctx context.Context, parts []kafka.Part, at int64, committed bool) map[kafka.Part]kafka.Offset
	EpochEnds(ctx context.Context, parts map[kafka.Part]int32) map[kafka.Part]kafka.EpochEnd
	DescribeProducers(ctx context.Context, parts []kafka.Part) map[kafka.Part]kafka.Producers
	ReadAt(ctx context.Context, p kafka.Part, off int64, maxBytes int32, committed bool) (kmsg.FetchResponseTopicPartition, error)
	ReadMany(ctx context.Context, reads map[kafka.Part]kafka.Read, committed bool) map[kafka.Part]kafka.Fetched
	ThrottledSince(t time.Time) bool
	Metadata(ctx context.Context, topics ...string) (kafka.Meta, error)
	Cleanups(ctx context.Context, topics []string) map[string]kafka.Cleanup
	DeleteRecords(ctx context.Context, before map[kafka.Part]int64) map[kafka.Part]kafka.Offset
}

// sealer ends older terms on partitions. [term.Sealer] is one.
type sealer interface {
	Seal(ctx context.Context, t model.Term, targets []term.Target) (map[kafka.Part]term.Outcome, term.Way)
}

// markerWriter writes hole markers. [kafka.Cluster] is one.
type markerWriter interface {
	WriteMarkers(ctx context.Context, leader int32, all []*kafka.Marking)
	RefusesMarkers(ctx context.Context) bool
}

// environment holds the calls at which a manager waits while it opens, repairs and checks lanes. The model test
// (world_test.go) replaces it with a simulation, and chooses at each call what happens meanwhile.
type environment struct {
	src, dst cluster
	markers  markerWriter
	sealer   sealer                                                                      // set once this instance owns the link, because the way to seal is stored
	produce  func(ctx context.Context, p kafka.Part, raw []byte) (base int64, err error) // for padding
	// run starts a short task, pause is [pause.For].
	run    func(task func(context.Context))
	pause  func(context.Context, time.Duration) bool
	atOnce int // lanes that share requests; see logread.InRounds
}
