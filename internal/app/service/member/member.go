package member

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/cluster"
	"lockstep/config"
	"lockstep/internal/base/pause"
	"lockstep/internal/model"
)

// Member is a node's part in a cluster of several. A node that works alone has none.
type Member struct {
	node       *cluster.Node
	leadership *leadership
	cache      *laneCache
	log        *slog.Logger
	peerMux    atomic.Pointer[http.ServeMux]     // handles other nodes' requests; nil until ServeCalls
	digest     atomic.Pointer[map[string]string] // hashes of the configuration that this node runs with
	leaving    atomic.Bool
	stopped    chan struct{} // closed when node.Run has returned and err is set
	err        error
	stop       context.CancelFunc
}

// Options configure a Member.
type Options struct {
	Config   *config.Config
	Digest   map[string]string // of Config; see config.Config.Digest
	Version  string
	Log      *slog.Logger
	Registry prometheus.Registerer
	OwnLanes func(link string) []model.LaneStatus // returns the lanes that this node copies or has copied
}

// Start opens the peer port and the Raft data, and runs the node in the background until End.
func Start(ctx context.Context, opts Options) (*Member, error) {
	c := opts.Config.Members
	m := &Member{leadership: newLeadership(), log: opts.Log, stopped: make(chan struct{})}
	digest := opts.Digest
	m.digest.Store(&digest)
	o := cluster.Options{
		Member: cluster.Member{ID: opts.Config.Node.ID, API: opts.Config.API.Listen, Version: opts.Version, Config: digest, File: digest},
		Dir:    filepath.Join(opts.Config.Node.DataDir, "cluster"), Listen: c.Listen, Peers: c.Addresses(), Logger: opts.Log,
		Serving: http.HandlerFunc(m.servePeer),
	}
	if c.TLS != nil {
		o.TLS = &cluster.TLS{CAFile: c.TLS.CAFile, CertFile: c.TLS.CertFile, KeyFile: c.TLS.KeyFile}
	}
	if c.Secret.IsSet() {
		o.Secrets = c.Secrets
	}
	var err error
	m.node, err = cluster.Start(ctx, o)
	if err != nil {
		return nil, err
	}
	opts.Registry.MustRegister(m.node.Collector())
	m.node.Lead(m.lead)
	m.cache = &laneCache{node: m.node, ownLanes: opts.OwnLanes, fetch: func(ctx context.Context, member, link string) ([]model.LaneStatus, error) {
		return callMember[[]model.LaneStatus](ctx, m, member, link, "lanes", nil)
	}}
	var nodeCtx context.Context
	nodeCtx, m.stop = context.WithCancel(context.WithoutCancel(ctx)) // the node must outlive the links
	go func() {
		defer close(m.stopped)
		m.err = m.node.Run(nodeCtx)
	}()
	return m, nil
}

// Run calls work, and cancels it when ctx has ended and the lanes are handed over. It then stops the node. Cancelling hard
// cuts the handover short. links and inForce return the names of the running links and the active configuration.
func (m *Member) Run(ctx, hard context.Context, links func() []string, inForce func() *config.Config, work func(context.Context) error) error {
	// The links outlive ctx, because their lanes are handed over first.
	workCtx, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	go func() {
		select {
		case <-ctx.Done():
			m.handOver(hard)
		case <-m.stopped: // the Raft data is unusable: stop cleanly, and End returns the cause
		case <-workCtx.Done():
		}
		stop()
	}()
	var wg sync.WaitGroup
	wg.Go(func() { m.WhileLeader(workCtx, func(ctx context.Context) { m.cache.run(ctx, links) }) })
	wg.Go(func() { m.WhileLeader(workCtx, func(ctx context.Context) { m.withdrawRemovedLinks(ctx, inForce) }) })
	err := work(workCtx)
	stop()
	wg.Wait()
	return errors.Join(err, m.End(hard, err == nil))
}

// WhileLeader calls fn each time this node becomes the leader, until ctx ends. The context of fn ends with the leadership.
func (m *Member) WhileLeader(ctx context.Context, fn func(context.Context)) {
	_ = m.leadership.whileLeader(ctx, func(ctx context.Context) error { fn(ctx); return nil })
}

// retryInterval is the wait before a command to the cluster is repeated.
const retryInterval = 2 * time.Second

// Identity waits for the cluster's id and returns it. All nodes claim their links under that one id.
func (m *Member) Identity(ctx context.Context) (string, error) {
	for {
		v, changed := m.node.View()
		if v.Cluster != "" {
			return v.Cluster, nil
		}
		select {
		case <-changed:
		case <-m.stopped:
			return "", m.stopError()
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
}

// stopError returns why the node has stopped. m.stopped must be closed.
func (m *Member) stopError() error {
	if m.err == nil {
		return errors.New("this node has stopped taking part in the cluster")
	}
	return fmt.Errorf("join the cluster: %w", m.err)
}

// conflictTimeout is how long a leader may run without the active configuration before it transfers leadership.
const conflictTimeout = 3 * time.Second

// lead runs on the Raft leader. It enables the leader-only tasks while this node has the active configuration, and otherwise
// transfers leadership after conflictTimeout.
func (m *Member) lead(ctx context.Context) error {
	conflictTimer := time.NewTimer(conflictTimeout)
	defer conflictTimer.Stop()
	for ctx.Err() == nil {
		v, changed := m.node.View()
		if self := v.Members[m.node.ID()]; v.Config != nil && maps.Equal(self.Config, v.Config) {
			m.holdLeadership(ctx)
			conflictTimer.Reset(conflictTimeout)
			continue
		}
		select {
		case <-changed:
		case <-conflictTimer.C:
			if err := m.node.PassOn(ctx); err != nil {
				m.log.Info("leadership was not transferred to a node that has the active configuration", "error", err)
			}
			conflictTimer.Reset(conflictTimeout)
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// holdLeadership enables the leader-only tasks until ctx ends or this node no longer agrees with the active configuration.
func (m *Member) holdLeadership(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		defer cancel()
		for ctx.Err() == nil {
			v, changed := m.node.View()
			if !v.Agrees(v.Members[m.node.ID()]) {
				return
			}
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
	}()
	m.leadership.hold(ctx)
}

// Propose publishes the digest of this node's configuration file, and reports whether that configuration is the active one.
func (m *Member) Propose(digest map[string]string) bool {
	v, _ := m.node.View()
	if self := v.Members[m.node.ID()]; !maps.Equal(self.File, digest) {
		m.node.Say(func(me *cluster.Member) { me.File = digest })
	}
	return maps.Equal(v.Config, digest)
}

// SetConfig publishes the digest of the configuration that this node now runs with.
func (m *Member) SetConfig(digest map[string]string) {
	m.digest.Store(&digest)
	m.node.Say(func(me *cluster.Member) { me.Config, me.File = digest, digest })
}

// hasActiveLinkConfig reports whether a node that runs with digest has the cluster's active configuration of a link. The node
// may be assigned lanes before it does, and must not copy them under its own rules or mask key.
func hasActiveLinkConfig(v *cluster.View, digest map[string]string, link string) bool {
	differing := v.Conflict(cluster.Member{File: digest})
	return !slices.ContainsFunc(differing, func(key string) bool { return strings.HasPrefix(key, "links["+link+"]") })
}

// withdrawRemovedLinks withdraws the lanes of links that are not in the active configuration, until ctx ends. Such a link has
// no worker that would ever hand them over.
func (m *Member) withdrawRemovedLinks(ctx context.Context, activeConfig func() *config.Config) {
	for pause.For(ctx, retryInterval) {
		v, _ := m.node.View() // read before the configuration: a link is configured before its lanes are offered
		cfg := activeConfig()
		for k := range v.Topics {
			if _, ok := cfg.Link(k.Link); !ok {
				_ = m.node.Do(ctx, cluster.Command{Withdraw: &cluster.Withdraw{Link: k.Link}}) // the next round retries
				break
			}
		}
	}
}

// The timeouts of a node's shutdown. After the handover, the links get the service's leaveTime to stop.
const (
	moveTime       = 15 * time.Second // for the whole handover
	moveStall      = 3 * time.Second  // the handover is abandoned if no lane moves for this long
	leaderStopTime = 3 * time.Second  // for leader-only tasks to return; meanwhile a dead node's lanes are not reassigned
	lastWord       = 2 * time.Second  // for each command that announces the shutdown
)

// handOver transfers leadership, and has this node's lanes taken over in planned moves. It returns when no lane is left, when
// the moves stall, after moveTime, or when hard ends.
func (m *Member) handOver(hard context.Context) {
	m.leaving.Store(true)
	if m.alone() {
		return
	}
	ctx, cancel := context.WithTimeout(hard, moveTime)
	defer cancel()
	transferCtx, cancelTransfer := context.WithTimeout(ctx, leaderStopTime)
	defer cancelTransfer()
	if err := m.node.PassOn(transferCtx); err != nil {
		m.log.Info("leadership was not transferred", "error", err)
	}
	leaveCtx, cancelLeave := context.WithTimeout(ctx, lastWord)
	err := m.node.Do(leaveCtx, cluster.Command{Leave: m.node.ID()})
	cancelLeave()
	if err != nil {
		m.log.Info("cannot hand over lanes: the cluster does not respond", "error", err)
		return
	}
	countOwn := func() int { v, _ := m.node.View(); return countLanes(v, m.node.ID()) }
	remaining, lastMove := countOwn(), time.Now()
	for remaining > 0 && time.Since(lastMove) < moveStall && pause.For(ctx, 20*time.Millisecond) {
		if count := countOwn(); count != remaining {
			remaining, lastMove = count, time.Now()
		}
	}
	if remaining > 0 {
		m.log.Info("stopping lanes that no node took over", "lanes", remaining)
	}
}

// alone reports whether every other member is draining or leaving, so that none could take lanes over.
func (m *Member) alone() bool {
	v, _ := m.node.View()
	for id, o := range v.Members {
		if id != m.node.ID() && !o.Draining && !o.Leaving {
			return false
		}
	}
	return true
}

// countLanes counts the lanes that a node owns.
func countLanes(v *cluster.View, id string) (n int) {
	v.Each(func(_ model.Lane, _ *cluster.Topic, l cluster.Lane) {
		if l.Owner == id {
			n++
		}
	})
	return n
}

// End stops the node and returns its error. If clean, it first announces that its lanes have stopped, so that they are
// reassigned at once.
func (m *Member) End(hard context.Context, clean bool) error {
	if clean {
		ctx, cancel := context.WithTimeout(hard, lastWord)
		if err := m.node.Do(ctx, cluster.Command{Left: m.node.ID()}); err != nil {
			m.log.Info("cannot announce this node's exit; the other nodes will detect it", "error", err)
		}
		cancel()
	}
	m.stop()
	<-m.stopped
	return m.err
}

// Ready returns nil if the node has joined the cluster and agrees with the active configuration, and otherwise the reason.
func (m *Member) Ready() error {
	if err := m.Joined(); err != nil {
		return err
	}
	v, _ := m.node.View()
	if self := v.Members[m.node.ID()]; !v.Agrees(self) {
		return fmt.Errorf("config_conflict: this node's file differs from the active configuration in %v; the node gets no lanes", v.Conflict(self))
	}
	return nil
}

// Joined returns nil if the node is a member and knows the leader. A node in config_conflict has joined: it votes, and a
// rolling restart ends the conflict only by continuing.
func (m *Member) Joined() error {
	v, _ := m.node.View()
	return checkJoined(v, m.node.ID(), m.node.Leader().ID, m.leaving.Load())
}

// checkJoined returns why the node self has not joined, or nil. leader is "" if none is known.
func checkJoined(v *cluster.View, self, leader string, leaving bool) error {
	_, known := v.Members[self]
	switch {
	case leaving:
		return errors.New("the node is stopping")
	case v.Cluster == "":
		return errors.New("the node has not found its cluster yet: it needs a majority of cluster.peers")
	case leader == "":
		return errors.New("the cluster has no leader: lanes continue on their nodes, and none can move")
	case !known:
		return errors.New("the node is not a member yet")
	}
	return nil
}
