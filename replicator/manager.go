package replicator

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"lockstep/internal/base/grace"
	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/slicelog"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/flow"
	"lockstep/replicator/internal/merge"
	"lockstep/replicator/term"
)

// Options are what a Manager needs. Zero values of the last group mean defaults.
type Options struct {
	Link           string
	Source, Target *kafka.Cluster
	Log            *statelog.Log
	View           *offsetsync.View
	Slices         *slicelog.Log // without it, relative times and the ends of lanes are not stored
	Owner          string        // the lockstep cluster that owns the link
	Process        string        // drawn at process start; part of the state topic's keys
	Budget         *Budget
	Metrics        *Metrics
	// Limits reads what a target topic accepts; it is called again before a lane stops for them. Optional.
	Limits func(ctx context.Context, topic string) (batch.Limits, error)
	// SyncConfigs syncs a source topic's configs to its mirror now, before a lane stops for them. Errors are retried. Optional.
	SyncConfigs func(ctx context.Context, topic string) error
	// Remake has a source topic's target topic made again, or made to grow, although it is not the one that was copied to:
	// an operator ordered it. Its lanes are offered afterwards. Optional.
	Remake func(topic string)
	// Refusal returns why the link may not write the mirror of a source topic. It is called under a lane's lock. Optional.
	Refusal func(topic string) Refusal
	// MergeLimit bounds the merged batches of a source topic. It is called under a lane's lock. Optional.
	MergeLimit func(topic string) MergeLimit
	// Differs reports whether a verification found a mismatch in a lane's mirror, which allows its rebuild. Optional.
	Differs func(model.Lane) bool
	// Foreign stores that other producers wrote to mirrors. It may get the same records twice. Optional.
	Foreign func(context.Context, map[model.Lane]model.Foreign) error

	Adopting Adopting

	TakeOver bool // claim the link at once, whoever owns it
	Wait     bool // stand by while another instance owns the link
	Shared   bool // other workers of this owner have lanes of the link too
	Staging  bool // other producers are expected to write to the mirrors, and are not reported

	ReadUncommitted bool
	Tuning          Tuning // to begin with; see Tune
	Rack            string
	Logger          *slog.Logger
	Now             func() time.Time
}

// Manager runs the copy plane of one link.
type Manager struct {
	environment
	opt    Options
	log    *slog.Logger
	now    func() time.Time
	store  *offsetsync.Store
	view   *offsetsync.View
	codecs *batch.Codecs
	way    atomic.Value // term.Way of the newest seal; the sealer's own is not to be had while it works
	terms  *terms
	budget *Budget

	kept        sync.Pool     // of *keptRecords
	mergeCodecs *batch.Codecs // decode no more than one merge may hold
	load        flow.Load
	fetching    atomic.Int64 // fetchers that run
	crowded     chan *sender // connections that ask for their lanes to be spread
	cpu         flow.CPUMeter
	cores       int         // that merges may use
	outOfMemory flow.Moment // a fetcher waited for the budget
	stress      bool        // see stressed

	metrics         *Metrics
	delay           prometheus.Observer // of metrics, for this link
	limit           *flow.RateLimit
	tuned           atomic.Pointer[Tuning]
	keeps           atomic.Bool // the claim outlives Run
	hadStop         atomic.Bool // the link has or had a stop_at
	mirrorsByName   atomic.Bool // a lane was opened whose mirror has no id
	uncheckedLogged atomic.Bool // see noteUnchecked
	followers       atomic.Bool // a source leader has named a follower to fetch from
	producerExpiry  time.Duration
	fetchPatience   time.Duration
	srcLeaders      *kafka.Leaders
	dstLeaders      *kafka.Leaders

	prepareQ, openQ, repairQ, checkQ *queue
	mergeQ, recheckQ                 *queue
	planQs                           [statelog.Partitions]*queue
	matchSlots                       chan struct{} // holds an element for each comparison that runs
	flushNow                         chan struct{}
	flushing                         chan struct{} // held while cursors are being stored
	unstored                         grace.Failure // of storing cursors; guarded by flushing
	closing                          atomic.Bool   // no further lanes are taken
	opening                          atomic.Int64  // groups of lanes that are being opened or repaired

	// work is the life of everything that runs; tasks counts what is neither of the loops in Run.
	work       context.Context
	stopWork   context.CancelCauseFunc
	tasks      sync.WaitGroup
	fatal      chan error
	owned      chan struct{} // closed once the link is ours
	standby    atomic.Pointer[Standby]
	logLimit   logLimiter
	suspension *suspendGuard // while Run runs

	offers sync.Mutex // held while lanes are taken up; who has made a pause durable and then holds it sees every lane

	mu       sync.Mutex // guards the maps below; taken before a fetcher's lock and a lane's, never while holding one
	lanes    map[model.Lane]*lane
	inOrder  []*lane // see all
	removed  removedCounts
	fetchers map[int32][]*fetcher
	ordering map[string]bool // subjects of orders that are being carried out

	sendMu   sync.Mutex // guards the maps below; a leaf, so that it may be taken under a lane's lock
	senders  map[route]*sender
	unrouted map[*lane]struct{}  // may have something to send, and no leader
	unled    map[parked]struct{} // wait for a leader before they can be opened or repaired

	deletions deletionAlarm
	source    replacement
}

// New returns a manager; Run starts it. It does no I/O.
func New(opt Options) (*Manager, error) {
	if opt.Logger == nil {
		opt.Logger = slog.New(slog.DiscardHandler)
	}
	if opt.Now == nil {
		opt.Now = time.Now
	}
	codecs, err := batch.NewCodecs(batch.MaxDecompressed)
	if err != nil {
		return nil, fmt.Errorf("set up codecs: %w", err)
	}
	m := newManager(opt, codecs, offsetsync.NewStore(opt.Log, opt.View, opt.Process))
	if m.mergeCodecs, err = batch.NewCodecs(merge.MaxDecoded); err != nil {
		return nil, fmt.Errorf("set up codecs: %w", err)
	}
	m.src, m.dst, m.atOnce, m.cores = opt.Source, opt.Target, lanesPerRound, runtime.GOMAXPROCS(0)
	m.pause = pause.For
	m.run = func(task func(context.Context)) { m.tasks.Go(func() { task(m.work) }) }
	return m, nil
}

// newManager returns a manager without an environment.
func newManager(opt Options, codecs *batch.Codecs, store *offsetsync.Store) *Manager {
	m := &Manager{
		opt: opt, log: opt.Logger.With("link", opt.Link), now: opt.Now, codecs: codecs, budget: opt.Budget, metrics: opt.Metrics,
		view: opt.View, store: store, producerExpiry: defaultExpiry, fetchPatience: fetchPatience,
		srcLeaders: kafka.NewLeaders(opt.Source, kafka.LeadersOptions{}),
		dstLeaders: kafka.NewLeaders(opt.Target, kafka.LeadersOptions{PerPartition: targetLeaderAge}),
		prepareQ:   newQueue(), planQs: newPlanQs(), openQ: newQueue(), repairQ: newQueue(), checkQ: newQueue(), recheckQ: newQueue(),
		mergeQ: newQueue(), mergeCodecs: codecs, crowded: make(chan *sender, flow.MaxExtra+1), stress: stressed(),
		flushNow: make(chan struct{}, 1), flushing: make(chan struct{}, 1), fatal: make(chan error, 1), owned: make(chan struct{}),
		lanes: make(map[model.Lane]*lane), senders: make(map[route]*sender), fetchers: make(map[int32][]*fetcher),
		unrouted: make(map[*lane]struct{}), unled: make(map[parked]struct{}), ordering: make(map[string]bool),
		matchSlots: make(chan struct{}, MatchesAtOnce), cores: 1,
	}
	m.delay = m.metrics.delay.WithLabelValues(opt.Link)
	m.work, m.stopWork = context.WithCancelCause(context.Background())
	m.terms = newTerms(m)
	m.source.changed = make(chan struct{})
	m.limit, m.load.Budget = flow.NewRateLimit(), opt.Budget
	m.Tune(opt.Tuning)
	return m
}

// drainTime bounds how long a stop waits for answers.
const drainTime = 20 * time.Second

// Run copies until ctx ends, then drains: it finishes what was sent and stores clean ends. It returns nil after a clean
// end, ErrForced when draining was cut short, an OwnedError when another instance owns the link.
//
// hard ends at once: nothing is waited for any more.
func (m *Manager) Run(ctx, hard context.Context) error {
	defer m.stopWork(errStopped)
	if err := m.own(ctx); err != nil {
		return err
	}
	m.learnExpiry(ctx)
	m.way.Store(SealWay(m.view))
	m.sealer = term.NewSealer(m.opt.Target, m.opt.Link, term.Options{Logger: m.opt.Logger, Way: m.sealWay()})
	m.suspension = newSuspendGuard()
	g, work := errgroup.WithContext(m.work)
	m.loops(work, g)
	var cause error
	select {
	case <-ctx.Done():
	case <-work.Done():
	case cause = <-m.fatal:
		m.drainForFailover(hard, cause)
	}
	clean := cause == nil && work.Err() == nil && m.finish(ctx, hard)
	m.stopWork(errStopped)
	err := g.Wait()
	m.tasks.Wait()
	m.logSuppressed(m.now())
	switch {
	case cause != nil:
		return cause
	case err != nil && !errors.Is(err, context.Canceled) && !errors.Is(err, errStopped):
		return err
	case !clean:
		return ErrForced
	}
	return nil
}

// ErrForced says that a stop did not wait for all answers; the next start seals and recovers the lanes concerned.
var ErrForced = errors.New("stopped before every produce request had a response")

var errStopped = errors.New("stopped")

// finish drains within its time, or until hard ends.
func (m *Manager) finish(ctx, hard context.Context) bool {
	drainCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), drainTime)
	defer cancel()
	defer context.AfterFunc(hard, cancel)()
	clean := m.drain(drainCtx)
	if clean {
		m.disown(drainCtx)
	}
	return clean
}

func (m *Manager) loops(ctx context.Context, g *errgroup.Group) {
	g.Go(func() error { return m.srcLeaders.Run(ctx) })
	g.Go(func() error { return m.dstLeaders.Run(ctx) })
	g.Go(func() error { return m.beat(ctx) })
	g.Go(func() error { return m.guard(ctx) })
	g.Go(func() error { return m.follow(ctx) })
	g.Go(func() error { m.watchSuspension(ctx); return nil })
	g.Go(func() error { m.terms.renewDaily(ctx); return nil })
	for range m.cores {
		g.Go(func() error { m.runPreparer(ctx); return nil })
		g.Go(func() error { m.runMerger(ctx); return nil })
	}
	g.Go(func() error { m.load.Source.Measure(ctx, m.opt.Source, kafka.SendBufferConfig, m.log); return nil })
	g.Go(func() error { m.load.Target.Measure(ctx, m.opt.Target, kafka.ReceiveBufferConfig, m.log); return nil })
	g.Go(func() error { m.runSpreader(ctx); return nil })
	g.Go(func() error { every(ctx, watchEvery, m.watchLoad); return nil })
	for _, q := range m.planQs {
		g.Go(func() error { m.runPlanner(ctx, q); return nil })
	}
	g.Go(func() error { m.runFlusher(ctx); return nil })
	g.Go(func() error { m.runRouter(ctx); return nil })
	g.Go(func() error { m.watchForeign(ctx); return nil })
	g.Go(func() error { every(ctx, trimEvery, m.trim); return nil })
	g.Go(func() error { every(ctx, watchEvery, m.watch); return nil })
	g.Go(func() error { every(ctx, isrEvery, m.watchISRs); return nil })
	g.Go(func() error { every(ctx, watchEvery, m.FinishLanes); return nil })
	g.Go(func() error { every(ctx, lookEach, m.watchEnds); return nil })
	g.Go(func() error { every(ctx, lookEach, m.watchReplicas); return nil })
	g.Go(func() error { every(ctx, quietEvery, m.watchQuiet); return nil })
	g.Go(func() error { every(ctx, mirrorsEvery, m.watchMirrors); return nil })
	g.Go(func() error { every(ctx, compactionEvery, m.watchCompaction); return nil })
	if !m.opt.ReadUncommitted {
		g.Go(func() error { every(ctx, txnEvery, m.watchTransactions); return nil })
	}
	g.Go(func() error { m.runOpener(ctx, m.openQ, m.enter); return nil })
	g.Go(func() error { m.runOpener(ctx, m.repairQ, m.repairWhileLeader); return nil })
	g.Go(func() error { m.runOpener(ctx, m.checkQ, m.checkAll); return nil })
	g.Go(func() error { m.runRechecks(ctx); return nil })
}

// take returns the lane of an assignment and whether it was there before. While the manager drains there are no new ones.
func (m *Manager) take(a Assignment) (l *lane, found bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if l, found = m.lanes[a.Lane]; found || m.closing.Load() {
		return l, found
	}
	l = newLane(m, a, m.now())
	m.lanes[a.Lane] = l
	return l, false
}

func (m *Manager) lane(id model.Lane) *lane {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lanes[id]
}

// fail ends the manager with an error that concerns the whole link.
func (m *Manager) fail(err error) {
	select {
	case m.fatal <- err:
	default:
	}
}

// spawn runs a short task that ends with the manager.
func (m *Manager) spawn(f func(context.Context)) {
	m.run(f)
}

// after calls f once d has passed, unless the manager ends first.
func (m *Manager) after(d time.Duration, f func()) {
	m.spawn(func(ctx context.Context) {
		m.pause(ctx, d)
		if ctx.Err() == nil {
			f()
		}
	})
}

// newBackoff is the backoff of all retries here. Its jitter keeps many lanes from retrying at the same moment.
func newBackoff() pause.Backoff {
	return pause.Backoff{First: 20 * time.Millisecond, Max: 2 * time.Second, Jitter: 0.5}
}

// untilDone repeats a state write until it succeeds, showing the lanes that wait for it as in trouble.
func (m *Manager) untilDone(ctx context.Context, what string, r model.Reason, lanes []*lane, f func(context.Context) error) bool {
	b := newBackoff()
	for {
		err := f(ctx)
		if err == nil {
			return true
		}
		if ctx.Err() != nil {
			return false
		}
		for _, l := range lanes {
			l.trouble(r, what+": "+err.Error())
		}
		m.pause(ctx, b.Next())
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

// Abort stops every lane for a reason that concerns the whole link, and makes Run return err without storing anything.
func (m *Manager) Abort(reason model.Reason, err error) {
	m.beginDrain()
	m.standby.Store(nil)
	for _, l := range m.all() {
		if l.currentPhase() != phaseClosed {
			l.stop(reason, err.Error())
		}
	}
	m.fail(err)
}

// all returns the lanes, sorted, in a slice that the caller may change. Several loops call it every second, so the order is kept
// from one call to the next: an added lane shows in the length, and code that removes a lane resets m.inOrder.
func (m *Manager) all() []*lane {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.allLocked()
}

func (m *Manager) allLocked() []*lane {
	if len(m.inOrder) != len(m.lanes) {
		m.inOrder = slices.SortedFunc(maps.Values(m.lanes), compareLanes)
	}
	return slices.Clone(m.inOrder)
}

func compareLanes(a, b *lane) int { return a.id.Compare(b.id) }

// Lanes returns the number of lanes and their statuses, in order, each read when it is yielded. It is for periodic loops, which
// need neither the list that Status builds nor the link's state. The remedy of a paused lane is the general one.
func (m *Manager) Lanes() (int, iter.Seq[model.LaneStatus]) {
	lanes := m.all()
	return len(lanes), func(yield func(model.LaneStatus) bool) {
		now := m.now()
		for _, l := range lanes {
			if !yield(l.status(now)) {
				return
			}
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

// environment holds every call at which a manager waits for something else. The model test replaces it with a simulation, and
// chooses at each call what happens meanwhile.
type environment struct {
	src, dst cluster
	sealer   sealer // set once this instance owns the link, because the way to seal is stored
	// run starts a short task, pause is [pause.For].
	run    func(task func(context.Context))
	pause  func(context.Context, time.Duration) bool
	atOnce int // lanes that share requests; see logread.InRounds

	cleanups cleanups // of the source's topics
}

// defaultExpiry is Kafka's default of producer.id.expiration.ms.
const defaultExpiry = 24 * time.Hour

// learnExpiry reads after how long, by record timestamps, the target forgets a producer. If that fails it uses Kafka's default.
func (m *Manager) learnExpiry(ctx context.Context) {
	m.producerExpiry = defaultExpiry
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	text, ok, err := m.opt.Target.BrokerConfig(ctx, "producer.id.expiration.ms")
	if err != nil {
		m.log.Warn("producer.id.expiration.ms of the target is not known; assuming Kafka's default of one day", "error", err)
		return
	}
	if ms, err := strconv.ParseInt(text, 10, 64); ok && err == nil && ms > 0 {
		m.producerExpiry = time.Duration(min(ms, int64(365*24*time.Hour/time.Millisecond))) * time.Millisecond
	}
}
