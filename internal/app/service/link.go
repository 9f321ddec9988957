package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/checkpoint/mm2"
	"lockstep/config"
	"lockstep/failover"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/pause"
	"lockstep/internal/feature/pending"
	"lockstep/internal/feature/readers"
	"lockstep/internal/feature/repartition"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/schemas"
	"lockstep/internal/statelog"
	"lockstep/replicator"
	"lockstep/replicator/batch"
	"lockstep/topicsync"
	"lockstep/topicsync/configs"
	"lockstep/topicsync/trim"
)

// link connects the components of one configured link on a node: the replicator, topic sync, group sync and the state topic.
// newLink constructs them, and run runs them.
type link struct {
	standby.State
	cfg          config.Link // at the link's start; reloaded values are held by their users
	log          *slog.Logger
	src          *kafka.Cluster
	dstID        string // the target's cluster id when the link began
	clients      *standby.Pool
	manager      *replicator.Manager
	copier       *repartition.Copier
	readers      *readers.Watcher
	syncer       *topicsync.Syncer
	configSync   *configs.Part
	keeper       *topicsync.Keeper
	cuts         *pending.Keeper // nil without transactions: whole
	trimmer      *trim.Trimmer
	groups       *checkpoint.Syncer
	mirror       *mm2.Writer     // nil: nothing is written for readers of MirrorMaker 2
	registry     *schemas.Syncer // nil without two registries
	facts        verdictFacts
	verified     verifyTotals
	verifying    chan struct{}              // holds an element during a scheduled step or a requested run
	requested    chan func(context.Context) // see runRequested
	followed     atomic.Bool                // View has been started for copying, or to watch the old source
	node         config.Node
	alarms       *checkpoint.Alarms
	clusters     map[string]config.Cluster // of the configuration, for drills, which have clients of their own
	placement    placement
	refreshing   sync.Mutex            // held during a refresh
	firstRefresh *Refresh              // see Mode.Refresh
	period       model.Period          // see Mode.Period
	ready        atomic.Bool           // the first pass over the topics is done
	waits        atomic.Pointer[error] // why the link cannot start yet, if known
	neverRan     atomic.Bool           // while it waits: the target has no state topic

	selection atomic.Pointer[config.Link]       // which topics are selected now
	intruder  atomic.Pointer[failover.Intruder] // the first record that was written to the source after a failover
	late      atomic.Pointer[[]checkpoint.Row]  // see watchLateCommits
	losses    atomic.Pointer[[]api.Loss]        // see countLosses
	found     atomic.Pointer[[]linkFinding]     // by the newest check of the state topic
	lacks     atomic.Pointer[[]kafka.Lack]      // requests that the clusters do not offer; set by check
	stateLost atomic.Pointer[error]             // set once the state topic is gone
	drilling  atomic.Pointer[api.DrillProgress] // nil unless this node runs a drill
	verifyRun atomic.Pointer[verifyRun]         // the latest verification that was requested here

	// Only passes over the topics use these.
	continuous bool            // the link runs until it is stopped, not once
	abandoned  map[string]bool // the mirrors that Abandon has handled
}

// newLink constructs a link. It sends no requests.
func (n *Node) newLink(cfg config.Link, all *config.Config, how Mode) (_ *link, err error) {
	l := &link{cfg: cfg, log: n.log.With("link", cfg.Name), clients: n.clients, firstRefresh: how.Refresh, period: how.Period,
		verifying: make(chan struct{}, 1), requested: make(chan func(context.Context))}
	defer func() {
		if err != nil {
			l.close()
		}
	}()
	l.src, err = n.clients.Take(all.Clusters[cfg.Source])
	if err != nil {
		return nil, err
	}
	l.Dst, err = n.clients.Take(all.Clusters[cfg.Target])
	if err != nil {
		return nil, err
	}
	tuning, err := tuningOf(cfg)
	if err != nil {
		return nil, err
	}
	tuning.Rules = n.links.rulesOf(cfg.Name)
	l.State = standby.NewState(l.Dst, cfg.Name, n.log)
	l.clusters = all.Clusters
	l.node = n.cfg.Node
	l.readers = readers.NewWatcher(cfg, l.src, l.Dst, l.log)
	l.manager, err = replicator.New(replicator.Options{
		Link: cfg.Name, Source: l.src, Target: l.Dst, Log: l.StateLog, View: l.View, Slices: l.Slices, Owner: n.owner(), Process: n.process,
		Budget: n.budget, Metrics: n.metrics, ReadUncommitted: cfg.Isolation == "read_uncommitted", PreserveOffsets: cfg.PreservesOffsets(),
		Limits: l.limits, Remake: l.remake, Refusal: l.refusal, Differs: l.Verified.Differs, Foreign: l.Verified.StoreForeign, Tuning: tuning, Rack: l.src.Rack(), Logger: n.log,
		SyncConfigs: func(ctx context.Context, topic string) error { return l.placement.SyncConfigs(ctx, topic) },
		Adopting:    l.adopting(how), TakeOver: how.TakeOver, Wait: how.Wait, Shared: n.member != nil, Staging: cfg.Staging(), MergeLimit: l.readers.Limit,
		Cuts: l.newCuts(how.Once),
	})
	if err != nil {
		return nil, err
	}
	if err := l.newGroups(cfg); err != nil {
		return nil, err
	}
	l.newTopics(cfg, all, n.log)
	l.syncer.UseClaims(l.Claims)
	l.registry = schemas.NewSyncer(all, cfg, l.Schemas).Sampling(l.src)
	l.placement = &local{Manager: l.manager, remake: l.syncer.Remake, syncConfigs: l.syncConfigs}
	if n.member != nil {
		l.placement = n.member.Place(l.forMember())
	}
	l.newRepartitioning()
	return l, nil
}

// retune applies the configuration changes that need no restart of the link.
func (l *link) retune(cfg config.Link, all []config.Link) error {
	tuning, err := tuningOf(cfg)
	if err != nil {
		return err
	}
	if err := l.retuneGroups(cfg); err != nil {
		return err
	}
	tuning.Rules = l.manager.Rules()
	l.manager.Tune(tuning)
	l.readers.SetLink(cfg)
	l.syncer.SetLink(cfg, all)
	l.configSync.Forget()
	l.keeper.Wake()
	return nil
}

func tuningOf(cfg config.Link) (replicator.Tuning, error) {
	t := replicator.Tuning{PauseOnGap: cfg.OnGap == "pause", BytesPerSecond: cfg.Limits.BytesPerSecond, SharedLimit: !cfg.Allows().LimitPerNode}
	err := tuneSlice(&t, cfg)
	return t, err
}

// close releases the link's clients. The link may be partly constructed.
func (l *link) close() {
	if l.StateLog != nil {
		l.StateLog.Close()
	}
	l.clients.Give(l.src)
	l.clients.Give(l.Dst)
}

// run reads the state topic, claims the link and copies until ctx ends.
func (l *link) run(ctx, hard context.Context, once bool) error {
	if err := l.prepare(ctx, once); err != nil || ctx.Err() != nil {
		return l.wrap(err)
	}
	// The view stops after the copying, which needs it to the end. If the view fails, the copying stops too: without the state
	// topic, this instance would not notice that another has claimed the link.
	following, stopFollowing := context.WithCancel(context.WithoutCancel(ctx))
	defer stopFollowing()
	copying, stopCopying := context.WithCancel(ctx)
	defer stopCopying()
	followed := l.View.Start(following)
	l.followed.Store(true)
	var g errgroup.Group
	g.Go(func() error {
		defer stopCopying()
		if err := followed(); following.Err() == nil && !l.loseState(l.StateLog.Deleted(copying)) {
			l.abortIfTruncated(err)
			return fmt.Errorf("follow the state topic: %w", err)
		}
		return nil
	})
	g.Go(func() error {
		defer stopCopying()
		l.watchState(copying)
		return nil
	})
	g.Go(func() error {
		defer stopFollowing()
		return l.copy(copying, hard, once)
	})
	err := g.Wait()
	switch lost := l.stateLost.Load(); {
	case lost == nil && errors.Is(err, statelog.ErrTruncated):
		return l.wrap(cmp.Or(l.restoreCommands(ctx, l.commands()), err))
	case lost == nil:
		return l.wrap(err)
	case once:
		return l.wrap(model.Refused(standby.StateLostAdvice(l.cfg.Name).Wrap(*lost)))
	}
	// The link stays, so that status shows the loss, and neither a supervisor nor a reload starts it with an empty state topic.
	<-ctx.Done()
	return nil
}

// prepare checks both clusters and the state topic. It waits for unreachable clusters, unless once is set.
func (l *link) prepare(ctx context.Context, once bool) error {
	var nextRead time.Time
	for said := ""; ; {
		err := l.check(ctx)
		if err == nil {
			err = refusedIf[*statelog.SettingsError](l.StateLog.EnsureFor(ctx, func(ctx context.Context) (statelog.Durability, error) {
				return topicsync.Durability(ctx, l.cfg, l.src)
			}))
		}
		if err == nil {
			err = l.StateLog.CheckWritable(ctx)
		}
		if action, _ := kafka.Classify(err); err == nil || once || model.IsRefused(err) || action == kafka.Stop {
			l.waits.Store(nil)
			return err
		}
		if err.Error() != said && ctx.Err() == nil {
			said = err.Error()
			l.log.Warn("link cannot start yet", "error", err)
		}
		l.waits.Store(new(err))
		if began := time.Now(); !began.Before(nextRead) {
			if err := l.tookOver(ctx); err != nil {
				return err
			}
			nextRead = time.Now().Add(min(50*time.Since(began), 30*time.Second)) // a large state topic is read less often
		}
		if !pause.For(ctx, retryEvery) {
			return nil
		}
	}
}

// tookOver returns an error that carries the stop if the link was failed over. It reads only the target, so that a failover is
// noticed while the source is unreachable.
func (l *link) tookOver(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	exists, err := l.StateLog.Exists(ctx)
	l.neverRan.Store(err == nil && !exists)
	if !exists {
		return nil
	}
	followed := l.View.Start(ctx)
	defer func() { _ = followed() }() // an unreadable state topic is no sign of a failover
	defer cancel()                    // first, or followed would wait for the timeout
	if l.View.Barrier(ctx) == nil {
		if err := l.manager.Superseded(); failoverStop(err) != nil {
			return err
		}
	}
	return nil
}

// retryEvery is the delay between attempts to reach a cluster.
const retryEvery = 2 * time.Second

func (l *link) wrap(err error) error {
	var owned *replicator.OwnedError
	if err == nil || errors.As(err, &owned) { // an OwnedError names the link already
		return err
	}
	return fmt.Errorf("link %s: %w", l.cfg.Name, err)
}

// copy runs the replicator and, once this instance owns the link, the link's other tasks.
func (l *link) copy(until, hard context.Context, once bool) error {
	if err := l.View.Barrier(until); err != nil {
		if until.Err() != nil {
			return nil // stopped before it began
		}
		return fmt.Errorf("read the state topic: %w", err)
	}
	l.logPeriod()
	_, claimed := l.View.Claim()
	l.placement.Begin(l.dstID, claimed)
	if err := l.withhold(until); err != nil {
		if until.Err() != nil {
			return nil
		}
		return fmt.Errorf("check whether the link is active: %w", err)
	}
	until, stop := context.WithCancel(until)
	defer stop()
	var g errgroup.Group
	g.Go(func() error { l.readers.Run(until); return nil })
	g.Go(func() error {
		defer stop()
		err := l.manager.Run(until, hard)
		if errors.Is(err, context.Canceled) && until.Err() != nil {
			return nil // stopped before the link was claimed
		}
		return refusedIf[*replicator.OwnedError](err)
	})
	g.Go(func() error {
		select {
		case <-l.manager.Owned():
		case <-until.Done():
			return nil
		}
		if once {
			defer stop()
			defer l.noteOnce(until)
			defer l.copier.Start(until)()
			defer l.startCutsOnce(until)()
			return l.copyOnceFrom(until)
		}
		var noting sync.WaitGroup
		defer noting.Wait()
		noting.Go(func() { l.noteSource(until) })
		noting.Go(func() { l.watchMovedTopics(until) })
		err := l.attend(until)
		if err != nil {
			stop() // without topic sync the link would seem healthy, whatever happened to its topics
		}
		return clusterChanged(err)
	})
	return g.Wait()
}

// attend runs the link's tasks other than copying until ctx ends. Every node watches the Kafka clusters; keep runs only on a
// single node or on the leader.
func (l *link) attend(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return l.watchClusters(ctx) })
	g.Go(func() error { return l.placement.Run(ctx, l.keep) })
	return g.Wait()
}

// keep runs the leader's tasks until ctx ends: the sync of topics, groups, topic configs, schemas and MirrorMaker 2's topics,
// and the periodic checks.
func (l *link) keep(ctx context.Context) error {
	l.ready.Store(false)
	l.syncer.Reset(l.dstID)
	defer l.groups.CloseLanes()
	var others sync.WaitGroup
	defer others.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	others.Go(func() { l.watchTarget(ctx) })
	others.Go(func() { l.keepMirror(ctx) })
	others.Go(func() { l.keepSchemas(ctx) })
	others.Go(func() { l.keepCuts(ctx) })
	others.Go(func() {
		for !l.ready.Load() { // before the first pass over the topics, the lanes are not known
			if !pause.For(ctx, 50*time.Millisecond) {
				return
			}
		}
		for _, task := range []func(context.Context){l.groups.Run, l.keepSinks, l.keeper.Run, l.trimmer.Run, l.keepDrills, l.keepVerified, l.keepInventory,
			l.removeNoopMismatches, l.watchAddresses, l.keepRestored, l.runRequested, l.watchLateCommits, l.keepStableOffsets} {
			others.Go(func() { task(ctx) })
		}
	})
	return l.keepTopics(ctx)
}

// clusterChanged marks err as refused if it says that a cluster was replaced while the link ran.
func clusterChanged(err error) error {
	if errors.Is(err, topicsync.ErrClusterChanged) {
		return model.Refused(fmt.Errorf("%w; the next start checks source and target again", err))
	}
	return err
}

// refusedIf marks err as refused if it is an E.
func refusedIf[E error](err error) error {
	if _, ok := errors.AsType[E](err); ok {
		return model.Refused(err)
	}
	return err
}

// check verifies that source and target are reachable and are different clusters. It records the target's cluster id, and
// checks which requests the brokers support.
func (l *link) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	src, err := l.src.ID(ctx)
	if err != nil {
		return l.unreachable(ctx, l.cfg.Source, err)
	}
	dst, err := l.Dst.ID(ctx)
	if err != nil {
		return l.unreachable(ctx, l.cfg.Target, err)
	}
	if src == dst {
		return l.refuseSameID(ctx)
	}
	l.dstID = dst
	return l.checkRequests(ctx)
}

func (l *link) refuseSameID(ctx context.Context) error {
	src, err := l.src.Metadata(ctx)
	if err != nil {
		return l.unreachable(ctx, l.cfg.Source, err)
	}
	dst, err := l.Dst.Metadata(ctx)
	if err != nil {
		return l.unreachable(ctx, l.cfg.Target, err)
	}
	return model.Refused(kafka.ExplainSameID(l.cfg.Source, l.cfg.Target, src, dst))
}

// Offer implements topicsync.Lanes.
func (l *link) Offer(ctx context.Context, _ string, ready []topicsync.Ready) error {
	defer l.keeper.Wake() // sync the configs and ACLs of new topics at once
	return l.placement.Offer(ctx, ready)
}

// Gone implements topicsync.Lanes.
func (l *link) Gone(ctx context.Context, lanes []model.Lane, why model.Reason) {
	l.placement.Gone(ctx, lanes, why)
}

// leaveTime bounds how long Leave waits for lanes to stop.
const leaveTime = 20 * time.Second

// Leave implements topicsync.Lanes.
func (l *link) Leave(ctx context.Context, topics []string) {
	ctx, cancel := context.WithTimeout(ctx, leaveTime)
	defer cancel()
	l.placement.Leave(ctx, topics)
}

// limits reads a target topic's current limits on batches.
func (l *link) limits(ctx context.Context, topic string) (batch.Limits, error) {
	limits, errs := topicsync.ReadLimits(ctx, l.Dst, []string{topic})
	return limits[topic].Batch(), errs[topic]
}

// remake requests that a topic's mirror be recreated, on an operator's command.
func (l *link) remake(topic string) {
	ctx, cancel := context.WithTimeout(context.Background(), standby.RequestTimeout)
	defer cancel()
	l.placement.Remake(ctx, topic)
}

// refusal returns why the link may not write the mirror of a topic.
func (l *link) refusal(topic string) replicator.Refusal {
	r, mirror := l.Claims.Refused(topic)
	if r == nil {
		return replicator.Refusal{}
	}
	return replicator.Refusal{Reason: r.Reason, Detail: r.Detail, DstTopic: mirror}
}

// owned reports whether this instance has claimed the link.
func (l *link) owned() bool {
	select {
	case <-l.manager.Owned():
		return true
	default:
		return false
	}
}
