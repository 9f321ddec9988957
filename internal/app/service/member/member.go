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
	peerMux    atomic.Pointer[http.ServeMux]     // what other members ask this one
	digest     atomic.Pointer[map[string]string] // of the settings that this node works by
	unsecured  bool                              // see config.Members.Unsecured
	leaving    atomic.Bool
	stopped    chan struct{} // closed when the node has ended; then err is set
	err        error
	stop       context.CancelFunc
}

// Options are what a member needs of the service.
type Options struct {
	Config   *config.Config
	Digest   map[string]string // of Config; see config.Config.Digest
	Version  string
	Log      *slog.Logger
	Registry prometheus.Registerer
	OwnLanes func(link string) []model.LaneStatus // the lanes that this node copies, or did
}

// Start opens the port and the data of this node's part in the cluster, and takes part from then on.
func Start(ctx context.Context, opts Options) (*Member, error) {
	c := opts.Config.Members
	m := &Member{unsecured: c.Unsecured(), leadership: newLeadership(), log: opts.Log, stopped: make(chan struct{})}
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
	if c.Unsecured() {
		opts.Log.Warn("the peer port is not secured", "detail", config.UnsecuredWarning, "listen", c.Listen)
	}
	opts.Registry.MustRegister(m.node.Collector())
	m.node.Lead(m.lead)
	m.cache = &laneCache{node: m.node, ownLanes: opts.OwnLanes, fetch: func(ctx context.Context, member, link string) ([]model.LaneStatus, error) {
		return callMember[[]model.LaneStatus](ctx, m, member, link, "lanes", nil)
	}}
	var nodeCtx context.Context
	nodeCtx, m.stop = context.WithCancel(context.WithoutCancel(ctx)) // links end before it does
	go func() {
		defer close(m.stopped)
		m.err = m.node.Run(nodeCtx)
	}()
	return m, nil
}

// Run calls work, and stops it when ctx has ended and the lanes are handed over. Then the node leaves the cluster. links and inForce
// return the names of the running links and the active configuration.
func (m *Member) Run(ctx, hard context.Context, links func() []string, inForce func() *config.Config, work func(context.Context) error) error {
	// What ends the links is not ctx: lanes are handed over first.
	workCtx, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	go func() {
		select {
		case <-ctx.Done():
			m.handOver(hard)
		case <-m.stopped: // the cluster's data or log is unusable: end cleanly, and say why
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

// Identity waits until the cluster has one: under it all nodes own their links together.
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

// stopError is why the node cannot take part in the cluster any more.
func (m *Member) stopError() error {
	if m.err == nil {
		return errors.New("this node has stopped taking part in the cluster")
	}
	return fmt.Errorf("join the cluster: %w", m.err)
}

// conflictTimeout is how long a leader waits to work by the settings in force before another node is to lead.
const conflictTimeout = 3 * time.Second

// lead lets leader-only tasks run while this node leads and works by the settings in force. One whose file differs passes
// leadership on.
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

// Propose tells the others what this node's file says, and reports whether that is in force.
func (m *Member) Propose(digest map[string]string) bool {
	v, _ := m.node.View()
	if self := v.Members[m.node.ID()]; !maps.Equal(self.File, digest) {
		m.node.Say(func(me *cluster.Member) { me.File = digest })
	}
	return maps.Equal(v.Config, digest)
}

// SetConfig tells the others which settings this node works by.
func (m *Member) SetConfig(digest map[string]string) {
	m.digest.Store(&digest)
	m.node.Say(func(me *cluster.Member) { me.Config, me.File = digest, digest })
}

// hasActiveLinkConfig reports whether this node works by the cluster's settings of a link. It may be assigned lanes before it does, and must not
// copy them under its own rules or mask key.
func (m *Member) hasActiveLinkConfig(v *cluster.View, link string) bool {
	differing := v.Conflict(cluster.Member{File: *m.digest.Load()})
	return !slices.ContainsFunc(differing, func(key string) bool { return strings.HasPrefix(key, "links["+link+"]") })
}

// withdrawRemovedLinks takes lanes away, until ctx ends, whose link the settings in force do not have: nobody would ever hand them over.
func (m *Member) withdrawRemovedLinks(ctx context.Context, activeConfig func() *config.Config) {
	for pause.For(ctx, retryInterval) {
		v, _ := m.node.View() // first: a link is configured before its lanes are offered
		cfg := activeConfig()
		for k := range v.Topics {
			if _, ok := cfg.Link(k.Link); !ok {
				_ = m.node.Do(ctx, cluster.Command{Withdraw: &cluster.Withdraw{Link: k.Link}}) // the next look finds what is left
				break
			}
		}
	}
}

// The times of a node's end. Links end within leaveTime afterwards.
const (
	moveTime       = 15 * time.Second // for lanes to move to other nodes
	moveStall      = 3 * time.Second  // without a lane that moves, nobody takes them
	leaderStopTime = 3 * time.Second  // for what a leader does to end: meanwhile nobody replaces a worker that dies
	lastWord       = 2 * time.Second  // for a word to the others
)

// handOver has other nodes take over this one's lanes before it ends, each with a standstill as short as that of any
// planned move. It returns when none are left, when nobody takes them, when the time is over or hard ends.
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

// alone reports whether no other member could take lanes over.
func (m *Member) alone() bool {
	v, _ := m.node.View()
	for id, o := range v.Members {
		if id != m.node.ID() && !o.Draining && !o.Leaving {
			return false
		}
	}
	return true
}

// countLanes counts the lanes that a node has.
func countLanes(v *cluster.View, id string) (n int) {
	v.Each(func(_ model.Lane, _ *cluster.Topic, l cluster.Lane) {
		if l.Owner == id {
			n++
		}
	})
	return n
}

// End tells the others that nothing runs here any more, and takes part no longer.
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

// Ready returns what keeps the node from its part in the cluster.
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
	_, known := v.Members[m.node.ID()]
	switch {
	case m.leaving.Load():
		return errors.New("the node is stopping")
	case v.Cluster == "":
		return errors.New("the node has not found its cluster yet: it needs a majority of cluster.peers")
	case m.node.Leader().ID == "":
		return errors.New("the cluster has no leader: lanes continue on their nodes, and none can move")
	case !known:
		return errors.New("the node is not a member yet")
	}
	return nil
}
