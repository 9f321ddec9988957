package service

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime/debug"
	"time"

	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"golang.org/x/sync/errgroup"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/cluster"
	"lockstep/config"
	"lockstep/failover/drill"
	"lockstep/internal/app/apitls"
	"lockstep/internal/app/console"
	"lockstep/internal/app/service/member"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/pause"
	"lockstep/internal/model"
	"lockstep/internal/schemas"
	"lockstep/replicator"
	"lockstep/snapshot"
	"lockstep/topicsync"
	"lockstep/verify"
)

// Node is one running process: its clients, its links and its listeners.
type Node struct {
	cfg       *config.Config // at the start; the reloader has the active one
	rules     ruleSets       // of cfg
	log       *slog.Logger
	opts      Options
	home      *cluster.Home
	clients   *standby.Pool
	links     *links
	snaps     *snapshots
	archives  *archives
	overviews overviews
	stored    storedReader
	reload    *reloader
	tokens    *tokens
	registry  *prometheus.Registry
	budget    *replicator.Budget
	metrics   *replicator.Metrics
	process   string
	member    *member.Member // nil on a node that works alone
	identity  string         // of the cluster that member belongs to
}

// Options are a node's inputs besides its configuration.
type Options struct {
	Version  string
	Logger   *slog.Logger
	SetLevel func(config.Log)  // is called with each reloaded configuration
	SignIn   func(link string) // if set, and there are no api.tokens, gets a link that signs the console in; it must not log it
}

// Mode says how a node runs: the flags of the same names.
type Mode struct {
	Once, TakeOver, Wait, Adopt bool
	Refresh                     *Refresh     // nil except in lockstep links refresh
	Period                      model.Period // --from and --to, with Once
}

// New creates a node and locks its data directory. It sends no requests to brokers.
func New(set *Settings, o Options) (*Node, error) {
	cfg, rules, err := openUsable(set.First, o.Logger)
	if err != nil {
		return nil, err
	}
	set.First = cfg
	home, err := cluster.Open(cfg.Node.DataDir)
	if err != nil {
		if errors.Is(err, cluster.ErrInUse) {
			return nil, model.Refused(err)
		}
		return nil, err
	}
	renewToken(cfg, o.Logger)
	return newNode(set, o, rules, home), nil
}

func newNode(set *Settings, o Options, rules ruleSets, home *cluster.Home) *Node {
	cfg, log := set.First, o.Logger
	holdHeapFloor()
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent)
	}
	n := &Node{cfg: cfg, rules: rules, log: log, opts: o, home: home, registry: prometheus.NewRegistry(), process: uuid.NewString()[:8],
		clients: standby.NewPool(log), budget: replicator.NewBudget(heldBytes(cfg))}
	n.registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), buildInfo(o.Version), n.bufferGauge())
	n.metrics = replicator.NewMetrics(n.registry)
	n.links = newLinks(n)
	n.registry.MustRegister(replicator.NewCollector(cfg.Metrics.PerLane, n.links.ownStatus))
	n.registry.MustRegister(checkpoint.NewCollector(n.links.groups), topicsync.NewCollector(n.links.topics), linkCollector{n.links}, drill.NewCollector(n.links.drills))
	n.registry.MustRegister(verify.NewCollector(n.links.verifications), schemas.NewCollector(n.links.schemaStatuses))
	n.snaps, n.archives = &snapshots{n: n, cfg: newTaskConfig(cfg)}, newArchives(n)
	n.registry.MustRegister(snapshot.NewCollector(n.snaps.status), archiveCollector{n.archives})
	n.reload = newReloader(set, n.apply, n.registry, log)
	n.tokens = newTokens(cfg, log)
	n.reload.local = n.tokens.apply
	log.Info("lockstep starts", "version", o.Version, "owner", home.ID, "links", len(cfg.Links))
	return n
}

func buildInfo(version string) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "lockstep_build_info", Help: "Always 1; the version is a label.",
		ConstLabels: prometheus.Labels{"version": version}}, func() float64 { return 1 })
}

func (n *Node) bufferGauge() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "lockstep_buffer_bytes", Help: "Bytes of fetch responses held now; limits.buffer_bytes bounds them."},
		func() float64 { return float64(n.budget.Used()) })
}

// Lanes returns the lanes of all links that this node copies.
func (n *Node) Lanes() (out []model.LaneStatus) {
	for _, l := range n.links.ownStatus() {
		out = append(out, l.Lanes...)
	}
	return out
}

// Close closes the clients and unlocks the data directory.
func (n *Node) Close() error {
	n.stored.close()
	n.links.close()
	return n.home.Close()
}

// owner is the name under which this node owns links: its own, or that of the cluster that it belongs to.
func (n *Node) owner() string {
	if n.member != nil {
		return n.identity
	}
	return n.home.ID
}

// start opens the listeners and constructs the links, without running them. A cluster node starts its member instead, and
// workTogether constructs its links.
func (n *Node) start(ctx context.Context, how Mode) (listeners, error) {
	ls, err := n.listen(ctx)
	if err != nil {
		return ls, err
	}
	if len(n.cfg.Members.Peers) > 0 {
		n.member, err = member.Start(ctx, member.Options{Config: n.cfg, Digest: n.rules.digest(n.cfg), Version: n.opts.Version, Log: n.log, Registry: n.registry, OwnLanes: n.links.ownLanes})
	} else {
		err = n.links.make(n.cfg, n.rules, how)
	}
	if err != nil {
		return ls, errors.Join(err, ls.close())
	}
	return ls, nil
}

// apply activates a changed configuration. It returns when every link has applied it, or if ctx ends before they begin to.
func (n *Node) apply(ctx context.Context, next *config.Config, rules ruleSets, what []config.Change) error {
	n.opts.SetLevel(next.Log)
	n.budget.SetLimit(heldBytes(next))
	c := &renewal{cfg: next, rules: rules, what: what, done: make(chan struct{})}
	select {
	case n.links.changes <- c:
	case <-ctx.Done():
		return ctx.Err()
	}
	<-c.done
	n.snaps.retune(next, what)
	n.archives.retune(next, what)
	if n.member != nil {
		n.member.SetConfig(rules.digest(next))
	}
	return nil
}

// listeners are the open ports of a node.
type listeners struct{ api, metrics net.Listener }

func (n *Node) listen(ctx context.Context) (ls listeners, err error) {
	ls.api, err = n.listenAPI(ctx)
	if err != nil {
		return ls, err
	}
	if n.cfg.Metrics.Listen == "" {
		return ls, nil
	}
	ls.metrics, err = api.Listen(ctx, n.cfg.Metrics.Listen)
	if err != nil {
		return ls, errors.Join(fmt.Errorf("metrics.listen: %w", err), ls.close())
	}
	return ls, nil
}

func (n *Node) listenAPI(ctx context.Context) (net.Listener, error) {
	c, listen := n.cfg.API, api.ListenLoopback
	if c.TLS != nil && len(c.TokenList()) > 0 {
		listen = api.Listen
	}
	l, err := listen(ctx, c.Listen)
	if err != nil {
		return nil, fmt.Errorf("api.listen: %w", err)
	}
	if c.TLS == nil {
		return l, nil
	}
	cert, err := apitls.Load(c.TLS.CertFile, c.TLS.KeyFile, n.log)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("api.tls: %w", err), l.Close())
	}
	return cert.Listener(l), nil
}

func (l listeners) close() error {
	var err error
	for _, x := range []net.Listener{l.api, l.metrics} {
		if x != nil {
			err = errors.Join(err, x.Close())
		}
	}
	return err
}

// Run serves the API and copies until ctx ends or, with how.Once, until all existing records are copied. Cancelling hard cuts
// the clean shutdown short. A signal on asked reloads the configuration, except with how.Once.
func (n *Node) Run(ctx, hard context.Context, asked <-chan os.Signal, how Mode) error {
	ls, err := n.start(ctx, how)
	if err != nil {
		return err
	}
	serveCtx, stopServing := context.WithCancel(context.WithoutCancel(ctx))
	defer stopServing()
	serving := n.serve(serveCtx, ls)
	serving.Go(func() error { limitMemory(serveCtx, n.budget.Limit); return nil })
	serving.Go(func() error { n.tokens.watch(serveCtx, n.reload.set); return nil })
	n.announce(ls.api.Addr())
	if n.member == nil {
		err = n.work(ctx, hard, asked, how)
	} else {
		err = n.workTogether(ctx, hard, asked, how)
	}
	stopServing()
	return errors.Join(err, serving.Wait())
}

// serve starts the API and metrics servers, which run until ctx ends.
func (n *Node) serve(ctx context.Context, ls listeners) *errgroup.Group {
	b := &nodeBackend{n: n, ClusterKeeper: noCluster{}}
	b.FailoverKeeper = runKeeper{b, model.KindFailover}
	o := api.Options{Metrics: n.registry, Log: n.log, Console: console.Handler(), Tokens: n.tokens.current, Changes: new(api.RecentChanges)}
	if n.member != nil {
		b.ClusterKeeper = n.member
		n.member.ServeCalls(api.NewHandler(b, api.Options{Metrics: n.registry, Log: n.log, Peer: true, Changes: o.Changes}), b.memberLink)
		o.Forward = n.member.ToLeader
	}
	serving := new(errgroup.Group)
	serving.Go(func() error { return api.Serve(ctx, ls.api, api.NewHandler(b, o), n.log) })
	if ls.metrics != nil {
		serving.Go(func() error {
			return api.Serve(ctx, ls.metrics, api.MonitoringHandler(b, n.registry, n.log), n.log)
		})
	}
	return serving
}

// work runs the links, archives and snapshots, and reloads the configuration, until ctx ends.
func (n *Node) work(ctx, hard context.Context, asked <-chan os.Signal, how Mode) error {
	if how.Once {
		return n.workOnce(ctx, hard, how)
	}
	reload := func(ctx context.Context) { n.reload.run(ctx, asked) }
	defer parallel.Start(ctx, reload, n.recordTraffic, n.onLeader(n.snaps.run), n.onLeader(n.archives.run))()
	return n.links.run(ctx, hard, how)
}

// workOnce copies and archives what the sources hold now. A failure of one does not stop the other.
func (n *Node) workOnce(ctx, hard context.Context, how Mode) (err error) {
	var archiving errgroup.Group
	if how.Refresh == nil {
		archiving.Go(func() error { return n.archives.once(ctx) })
	}
	if len(n.cfg.Links) > 0 {
		err = n.links.run(ctx, hard, how)
	}
	if how.Refresh == nil {
		err = errors.Join(err, n.cfg.Invalid.Err())
	}
	return errors.Join(err, archiving.Wait())
}

// onLeader limits a task of a cluster node to the times when that node is the leader.
func (n *Node) onLeader(task func(context.Context)) func(context.Context) {
	if n.member == nil {
		return task
	}
	return func(ctx context.Context) { n.member.WhileLeader(ctx, task) }
}

// workTogether is work for a cluster node: it waits for the cluster, copies the lanes assigned to this node, and hands them
// over before it returns.
func (n *Node) workTogether(ctx, hard context.Context, asked <-chan os.Signal, how Mode) error {
	m := n.member
	id, err := n.awaitCluster(ctx, hard, how)
	if err != nil {
		if ctx.Err() != nil {
			err = nil // stopped before it found the others
		}
		return errors.Join(err, m.End(hard, false))
	}
	n.identity, n.reload.agreed = id, m.Propose
	n.log.Info("running as a cluster node", "cluster", id, "node", n.cfg.Node.ID)
	if err := n.links.make(n.cfg, n.rules, how); err != nil {
		return errors.Join(err, m.End(hard, true))
	}
	return m.Run(ctx, hard, n.links.names, n.links.config, func(ctx context.Context) error { return n.work(ctx, hard, asked, how) })
}

// clusterWait is how long a node may look for its cluster before its status shows the links. Most nodes find it sooner.
const clusterWait = 5 * time.Second

// awaitCluster returns the id of the node's cluster. Meanwhile it runs links that cannot be claimed, so that status and metrics show
// whether another process copies them.
func (n *Node) awaitCluster(ctx, hard context.Context, how Mode) (string, error) {
	defer parallel.Start(ctx, func(ctx context.Context) {
		if !pause.For(ctx, clusterWait) {
			return
		}
		defer n.links.clear()
		if n.links.make(n.cfg, n.rules, how) == nil { // an error recurs once there is a cluster
			_ = n.links.run(ctx, hard, how)
			<-ctx.Done()
		}
	})()
	return n.member.Identity(ctx)
}
