package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/config"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/pause"
	"lockstep/internal/feature/readers"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/internal/schemas"
	"lockstep/internal/statelog"
	"lockstep/replicator"
	"lockstep/replicator/batch"
	"lockstep/topicsync"
)

// link constructs the components and tasks of one configured link on a node, runs them, and collects their reports.
type link struct {
	linkEnv
	clients  *standby.Pool
	how      Mode        // when the link was constructed
	followed atomic.Bool // View has been started for copying, or to watch the old source

	owner, process string            // as in the link's claim and heartbeats; owner is "" until a node has found its cluster
	watchedSince   latest[time.Time] // since when this process could have seen another one copy the link

	// These run on every node.
	startCheck      *startCheck
	stateWatch      *stateWatch
	splitBrainWatch *splitBrainWatch
	readers         *readers.Watcher

	// These run on the leader, again after each election. A restart of the link replaces them.
	topicPasses     *topicPasses
	syncer          *topicsync.Syncer // of topicPasses
	configSync      *configSync
	keeper          *topicsync.Keeper // of configSync
	repartitioning  *repartitioning
	groups          *groupSync
	sinkSearch      *sinkSearch
	mirrorMaker     *mirrorMakerTopics
	schemaSync      *schemaSync
	cutter          *cutter
	refresher       *refresher
	requested       *requestedTasks
	drillRunner     *drillRunner
	verifier        *verifier
	targetWatch     *targetWatch
	addressWatch    *addressWatch
	inventoryKeeper *inventoryKeeper
	lossWatch       *lossWatch // on every node once the whole link is failed over
}

// newLink constructs a link. It sends no requests.
func (n *Node) newLink(cfg config.Link, all *config.Config, how Mode) (_ *link, err error) {
	l := &link{linkEnv: linkEnv{cfg: cfg, log: n.log.With("link", cfg.Name), clusters: all.Clusters, node: n.cfg.Node.ID},
		clients: n.clients, how: how, owner: n.owner(), process: n.process}
	l.watchedSince.Store(time.Now())
	defer func() {
		if err != nil {
			l.close()
		}
	}()
	l.src, err = n.clients.Take(all.ClusterOf(cfg, cfg.Source))
	if err != nil {
		return nil, err
	}
	l.Dst, err = n.clients.Take(all.ClusterOf(cfg, cfg.Target))
	if err != nil {
		return nil, err
	}
	tuning, err := tuningOf(cfg)
	if err != nil {
		return nil, err
	}
	tuning.Rules = n.links.rulesOf(cfg.Name)
	l.State = standby.NewState(l.Dst, cfg.Name, n.log)
	l.cutter = newCutter(&l.linkEnv, how.Once)
	l.readers = readers.NewWatcher(cfg, l.src, l.Dst, l.log)
	l.manager, err = replicator.New(replicator.Options{
		Link: cfg.Name, Source: l.src, Target: l.Dst, Log: l.StateLog, View: l.View, Slices: l.Slices, Owner: l.owner, Process: n.process,
		Budget: n.budget, Metrics: n.metrics, ReadUncommitted: cfg.Isolation == "read_uncommitted", PreserveOffsets: cfg.PreservesOffsets(),
		Limits: l.limits, Remake: l.remake, Refusal: l.refusal, Differs: l.Verified.Differs, Foreign: l.Verified.StoreForeign, Tuning: tuning, Rack: l.src.Rack(), Logger: n.log,
		SyncConfigs: func(ctx context.Context, topic string) error { return l.placement.SyncConfigs(ctx, topic) },
		Adopting:    l.adopting(), TakeOver: how.TakeOver, Wait: how.Wait || n.member != nil, Shared: n.member != nil, Staging: cfg.Staging(), MergeLimit: l.readers.Limit,
		MayClaim: func() bool { return l.joined() == nil }, Idle: l.idle,
		Cuts: l.cutter.followed, Save: rebuildExport{&l.linkEnv, n.cfg.Node.DataDir, func() *rules.Set { return n.links.rulesOf(cfg.Name) }}.save,
	})
	if err != nil {
		return nil, err
	}
	if err := l.newTasks(all, n.log); err != nil {
		return nil, err
	}
	l.placement = &local{Manager: l.manager, remake: l.syncer.Remake, syncConfigs: l.configSync.syncTopic}
	if n.member != nil {
		l.placement = n.member.Place(l.forMember())
	}
	l.newRepartitioning()
	return l, nil
}

// newTasks constructs the tasks that need the manager, or each other.
func (l *link) newTasks(all *config.Config, log *slog.Logger) (err error) {
	e := &l.linkEnv
	l.mirrorMaker = newMirrorMakerTopics(e)
	l.groups, err = newGroupSync(e, l.hasLanes, l.cutter.keeper, l.mirrorMaker.writer)
	if err != nil {
		return err
	}
	l.newTopics(all, log)
	l.startCheck = &startCheck{linkEnv: e}
	l.stateWatch = &stateWatch{linkEnv: e}
	l.splitBrainWatch = &splitBrainWatch{linkEnv: e, keeper: l.keeper}
	l.sinkSearch = &sinkSearch{linkEnv: e, groups: l.groups.Syncer, keeper: l.keeper}
	l.schemaSync = &schemaSync{linkEnv: e, registry: schemas.NewSyncer(all, l.cfg, l.Schemas).Sampling(l.src)}
	l.refresher = &refresher{linkEnv: e, configs: l.configSync.part}
	l.requested = &requestedTasks{link: l.cfg.Name, tasks: make(chan func(context.Context))}
	l.drillRunner = &drillRunner{linkEnv: e}
	l.verifier = &verifier{linkEnv: e, busy: make(chan struct{}, 1)}
	l.targetWatch = &targetWatch{linkEnv: e}
	l.addressWatch = &addressWatch{linkEnv: e}
	l.inventoryKeeper = &inventoryKeeper{linkEnv: e, topics: l.syncer.Topics, groups: l.groups.Last}
	l.lossWatch = &lossWatch{linkEnv: e}
	return nil
}

// retune applies the configuration changes that need no restart of the link.
func (l *link) retune(cfg config.Link, all []config.Link) error {
	tuning, err := tuningOf(cfg)
	if err != nil {
		return err
	}
	set, err := l.groups.configure(cfg)
	if err != nil {
		return err
	}
	l.groups.Tune(set)
	tuning.Rules = l.manager.Rules()
	l.manager.Tune(tuning)
	l.readers.SetLink(cfg)
	l.syncer.SetLink(cfg, all)
	l.configSync.part.Forget()
	l.keeper.Wake()
	return nil
}

// close releases the link's clients. The link may be nil, or partly constructed.
func (l *link) close() {
	if l == nil {
		return
	}
	if l.StateLog != nil {
		l.StateLog.Close()
	}
	l.clients.Give(l.src)
	l.clients.Give(l.Dst)
}

// run reads the state topic, claims the link and copies until ctx ends.
func (l *link) run(ctx, hard context.Context, once bool) error {
	if err := l.startCheck.Run(ctx, once); err != nil || ctx.Err() != nil {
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
		if err := followed(); following.Err() == nil && !l.stateWatch.loseState(l.StateLog.Deleted(copying)) {
			l.stateWatch.abortIfTruncated(err)
			return fmt.Errorf("follow the state topic: %w", err)
		}
		return nil
	})
	g.Go(func() error {
		defer stopCopying()
		l.stateWatch.Run(copying)
		return nil
	})
	g.Go(func() error {
		defer stopFollowing()
		return l.copy(copying, hard, once)
	})
	err := g.Wait()
	switch lost := l.stateWatch.lost.Load(); {
	case lost == nil && errors.Is(err, statelog.ErrTruncated):
		return l.wrap(cmp.Or(l.stateWatch.restoreCommands(ctx, l.stateWatch.commands()), err))
	case lost == nil:
		return l.wrap(err)
	case once:
		return l.wrap(model.Refused(standby.StateLostAdvice(l.cfg.Name).Wrap(*lost)))
	}
	// The link stays, so that status shows the loss, and neither a supervisor nor a reload starts it with an empty state topic.
	<-ctx.Done()
	return nil
}

// retryEvery is the delay between attempts to reach a cluster.
const retryEvery = 2 * time.Second

func (l *link) wrap(err error) error {
	if _, owned := errors.AsType[*replicator.OwnedError](err); err == nil || owned { // an OwnedError names the link already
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
		claim, _ := l.View.Claim()
		l.placement.Begin(l.dstID, claimed || claim.Prev != "") // another instance may have been first
		if once {
			defer stop()
			return l.runOnce(until)
		}
		defer parallel.Start(until, newSourceNotes(&l.linkEnv).Run, l.splitBrainWatch.Run)()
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

// watchClusters checks the identity of both clusters until ctx ends. Another source stops the lanes; another target is
// ErrClusterChanged. A cluster that does not respond shows in the lanes.
func (l *link) watchClusters(ctx context.Context) error {
	for pause.For(ctx, recheckEvery) {
		if id, err := l.Dst.ID(ctx); err == nil && id != l.dstID {
			return fmt.Errorf("check cluster %s: %w: id %s, before %s", l.cfg.Target, topicsync.ErrClusterChanged, id, l.dstID)
		}
		_, _ = l.manager.LookAtSource(ctx)
	}
	return nil
}

// keep runs the leader's tasks until ctx ends: the sync of topics, groups, topic configs, schemas and MirrorMaker 2's topics,
// and the periodic checks.
func (l *link) keep(ctx context.Context) error {
	l.ready.Store(false)
	l.syncer.Reset(l.dstID)
	defer l.groups.CloseLanes()
	defer parallel.Start(ctx, l.targetWatch.Run, l.mirrorMaker.Run, l.schemaSync.Run, l.cutter.Run, l.keepWhenReady)()
	return l.topicPasses.Run(ctx)
}

// keepWhenReady runs the leader's tasks that need the lanes, which are not known before the first pass over the topics.
func (l *link) keepWhenReady(ctx context.Context) {
	for !l.ready.Load() {
		if !pause.For(ctx, 50*time.Millisecond) {
			return
		}
	}
	defer parallel.Start(ctx, l.groups.Run, l.sinkSearch.Run, l.keeper.Run, l.configSync.trimmer.Run, l.drillRunner.Run, l.verifier.Run, l.inventoryKeeper.Run,
		l.verifier.removeNoopMismatches, l.addressWatch.Run, l.refresher.Run, l.requested.Run, l.lossWatch.Run, newStableOffsets(&l.linkEnv).Run)()
	<-ctx.Done()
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
