package replicator

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"runtime"
	"time"

	"golang.org/x/sync/errgroup"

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
	// Remake recreates a source topic's mirror, or adds partitions to a recreated one, for an operator's rebuild. The topic's
	// lanes are offered afterwards. Optional.
	Remake func(topic string)
	// Refusal returns why the link may not write the mirror of a source topic. It is called under a lane's lock. Optional.
	Refusal func(topic string) Refusal
	// MergeLimit bounds the merged batches of a source topic. It is called under a lane's lock. Optional.
	MergeLimit func(topic string) MergeLimit
	// Differs reports whether a verification found a mismatch in a lane's mirror, which allows its rebuild. Optional.
	Differs func(model.Lane) bool
	// Save exports the records that only some mirrors have, before a rebuild deletes them. It adds that to the lanes' steps, and changes
	// nothing in a dry run. After an error no lane is rebuilt. Optional.
	Save func(context.Context, model.Order, []Rebuilding) error
	// Foreign stores that other producers wrote to mirrors. It may get the same records twice. Optional.
	Foreign func(context.Context, map[model.Lane]model.Foreign) error

	// Cuts holds back transactional batches: see held.go. Optional.
	Cuts Cuts

	// MayClaim reports whether this process could copy the link now. Until then it leaves the link to other instances. Optional.
	MayClaim func() bool
	// Idle reports whether this process copies nothing although the link may have lanes, for its heartbeats. Optional.
	Idle func() bool

	Adopting Adopting

	TakeOver bool // claim the link at once, even from an owner that is alive
	Wait     bool // stand by while another instance owns the link
	Shared   bool // other workers of this owner have lanes of the link too
	Staging  bool // other producers are expected to write to the mirrors, and are not reported

	PreserveOffsets bool // records keep their source offsets where possible: see pad.go, dense.go and holes.go
	ReadUncommitted bool
	Tuning          Tuning // the initial value; see Tune
	Rack            string
	Logger          *slog.Logger
	Now             func() time.Time
}

// Manager copies the records of one link. It composes the workers below, and runs their loops. A worker holds only the workers
// that it calls; a lane reaches all of them through the manager.
type Manager struct {
	*link
	owner     *ownership
	source    *sourceGuard
	opener    *opener
	queues    *brokerQueues
	matcher   *matcher
	fetchers  *fetchers
	preparers *preparers
	mergers   *mergers
	senders   *senders
	filler    *holeFiller
	cuts      *cutFollower
	recorder  *recorder
	mirrors   *mirrorChecks
	slicer    *slicer
	drainer   *drainer
	commands  *commands

	cpu       flow.CPUMeter
	deletions deletionAlarm
	removed   removedCounts // guarded by lanesMu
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
	m.mergers.codecs, err = batch.NewCodecs(merge.MaxDecoded)
	if err != nil {
		return nil, fmt.Errorf("set up codecs: %w", err)
	}
	m.src = opt.Source
	m.dst = opt.Target
	m.markers = opt.Target
	m.produce = m.produceAside
	m.atOnce = lanesPerRound
	m.mergers.cores = runtime.GOMAXPROCS(0)
	m.pause = pause.For
	m.run = func(task func(context.Context)) { m.tasks.Go(func() { task(m.work) }) }
	return m, nil
}

// newManager returns a manager without an environment.
func newManager(opt Options, codecs *batch.Codecs, store *offsetsync.Store) *Manager {
	lk := newLink(opt, codecs, store)
	m := &Manager{link: lk}
	lk.newLane = func(a Assignment) *lane { return newLane(m, a, lk.now()) }
	m.source = &sourceGuard{link: lk, changed: make(chan struct{})}
	m.queues = &brokerQueues{link: lk, leaderless: make(map[parked]struct{})}
	m.matcher = &matcher{link: lk, slots: make(chan struct{}, MatchesAtOnce)}
	m.mirrors = &mirrorChecks{link: lk, checkQ: newQueue(), recheckQ: newQueue()}
	m.preparers = &preparers{link: lk, queue: newQueue()}
	m.mergers = &mergers{link: lk, queue: newQueue(), codecs: codecs, cores: 1}
	m.senders = newSenders(lk)
	m.cuts = &cutFollower{link: lk, mergers: m.mergers, senders: m.senders}
	m.fetchers = newFetchers(lk, m.source, m.preparers)
	m.recorder = newRecorder(lk, m.mirrors)
	m.slicer = &slicer{link: lk, recorder: m.recorder}
	m.drainer = &drainer{link: lk, recorder: m.recorder}
	m.filler = &holeFiller{link: lk, drainer: m.drainer, queue: newQueue()}
	m.owner = &ownership{link: lk, source: m.source, senders: m.senders, owned: make(chan struct{})}
	m.opener = &opener{link: lk, source: m.source, matcher: m.matcher, mirrors: m.mirrors, slicer: m.slicer, drainer: m.drainer,
		padder: newPadder(lk),
		openQ:  newQueue(), repairQ: newQueue()}
	m.commands = &commands{link: lk, source: m.source, matcher: m.matcher, recorder: m.recorder, slicer: m.slicer, drainer: m.drainer,
		inProgress: make(map[string]bool)}
	m.Tune(opt.Tuning)
	return m
}

const (
	// drainTimeout bounds how long a shutdown waits for produce responses and openings.
	drainTimeout = 20 * time.Second
	// lastWritesTimeout bounds the writes to the state topic after that, so that a target that is down does not delay the end.
	lastWritesTimeout = 5 * time.Second
)

// Run copies until ctx ends, then drains: it waits for the batches in flight and stores clean ends. Cancelling hard cuts that
// wait short. Run returns nil after a clean shutdown, ErrForced if the target still owed a response, and an OwnedError if
// another instance owns the link or a failover has stopped it.
func (m *Manager) Run(ctx, hard context.Context) error {
	defer m.stopWork(errStopped)
	if err := m.owner.own(ctx); err != nil {
		return err
	}
	m.senders.learnExpiry(ctx)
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
		m.drainer.drainForFailover(hard, cause)
	}
	clean := cause == nil && work.Err() == nil && m.shutDown(ctx, hard)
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

// ErrForced says that a shutdown did not wait for all produce responses. The next start seals and recovers those lanes.
var ErrForced = errors.New("stopped before every produce request had a response")

var errStopped = errors.New("stopped")

// shutDown drains all lanes until drainTimeout has passed or hard ends, and stores clean ends. A lane that is cut short, or has a
// batch with an unknown outcome, gets none and is sealed at the next start. Unless the target owes a response, shutDown releases
// the claim and returns true.
func (m *Manager) shutDown(ctx, hard context.Context) bool {
	ctx = context.WithoutCancel(ctx)
	limited, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	defer context.AfterFunc(hard, cancel)()
	clean := m.drainer.drain(limited)
	if !clean {
		clean = !m.drainer.awaitsTarget()
		var cancelLast context.CancelFunc
		limited, cancelLast = context.WithTimeout(ctx, lastWritesTimeout)
		defer cancelLast()
	}
	m.drainer.recorder.flush(limited, true)
	if clean {
		m.owner.releaseClaim(limited)
	}
	return clean
}

func (m *Manager) loops(ctx context.Context, g *errgroup.Group) {
	g.Go(func() error { return m.srcLeaders.Run(ctx) })
	g.Go(func() error { return m.dstLeaders.Run(ctx) })
	start := func(loops ...func(context.Context)) {
		for _, loop := range loops {
			g.Go(func() error { loop(ctx); return nil })
		}
	}
	repeat := func(d time.Duration, f func(context.Context)) { start(func(ctx context.Context) { every(ctx, d, f) }) }
	serve := func(q *queue, work func(context.Context, []*lane)) {
		start(func(ctx context.Context) { m.queues.serve(ctx, q, work) })
	}

	start(m.owner.sendHeartbeats, m.owner.guard, m.owner.watchSuspension, m.terms.renewDaily, m.followOtherWorkers, m.runRouter)
	start(m.senders.runSpreader, m.recorder.runFlusher, m.mirrors.watchForeign, m.mirrors.runRechecks)
	start(func(ctx context.Context) { m.load.Source.Measure(ctx, m.opt.Source, kafka.SendBufferConfig, m.log) })
	start(func(ctx context.Context) { m.load.Target.Measure(ctx, m.opt.Target, kafka.ReceiveBufferConfig, m.log) })
	for range m.mergers.cores {
		start(m.preparers.serve, m.mergers.serve)
	}
	for _, q := range m.recorder.planQs {
		start(func(ctx context.Context) { m.recorder.runPlanner(ctx, q) })
	}
	serve(m.opener.openQ, m.opener.open)
	serve(m.opener.repairQ, m.whileLeader(m.opener.repair))
	serve(m.mirrors.checkQ, m.mirrors.checkAll)
	repeat(watchEvery, m.watch)
	repeat(watchEvery, m.watchLoad)
	repeat(watchEvery, m.FinishLanes)
	repeat(listOffsetsEvery, m.fetchers.listSourceOffsets)
	repeat(listOffsetsEvery, m.fetchers.watchReplicas)
	repeat(quietEvery, m.fetchers.watchQuiet)
	repeat(isrEvery, m.senders.watchISRs)
	repeat(trimEvery, m.recorder.trim)
	repeat(mirrorsEvery, m.mirrors.watchMirrors)
	repeat(compactionEvery, m.drainer.watchCompaction)
	if m.opt.PreserveOffsets {
		serve(m.filler.queue, m.whileLeader(m.filler.fill))
		repeat(watchEvery, m.drainer.makeDense)
		repeat(trimEvery, m.mirrors.watchPadding)
	}
	if m.opt.Cuts != nil {
		start(m.cuts.follow)
	}
	if !m.opt.ReadUncommitted {
		repeat(txnEvery, m.fetchers.watchTransactions)
	}
}

// Abort stops every lane for a reason that concerns the whole link, and makes Run return err without storing anything.
func (m *Manager) Abort(reason model.Reason, err error) {
	m.drainer.beginDrain()
	m.owner.standby.Store(nil)
	for _, l := range m.all() {
		if l.currentPhase() != phaseClosed {
			l.stop(reason, err.Error())
		}
	}
	m.fail(err)
}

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
		m.fetchers.place(l)
	}
	m.mirrors.watchLeaders(lanes)
	m.senders.wakeUnrouted()
	m.queues.unpark()
}

// watch shows errors that have lasted, and disconnects from hung brokers.
func (m *Manager) watch(context.Context) {
	now, lanes := m.now(), m.all()
	for _, l := range lanes {
		l.checkOverdue(now)
		l.forgetUnconfirmed(now)
		m.noticeOtherWorker(l, m.view)
		if m.opt.Shared {
			m.removeIfRetired(l)
		}
	}
	m.senders.watchHung(lanes, now)
	m.logSuppressed(now.Add(-logWindow))
}
