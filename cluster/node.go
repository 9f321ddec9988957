package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"
)

// Options are what a node of a cluster needs.
type Options struct {
	Member  Member            // ID, API, Version and Config of this node; Raft is what others reach it by
	Dir     string            // a folder that this process holds, see Open
	Listen  string            // host:port
	Peers   map[string]string // by id, this node included: host:port of its cluster.listen
	TLS     *TLS              // nil, and no Secrets: connections between members are plain
	Timing  Timing
	Logger  *slog.Logger
	Serving http.Handler // what other members ask this one beyond the cluster's own calls; optional

	// Secrets replaces TLS: two members connect if they have a secret in common. It is called for each connection.
	Secrets func() ([]string, error)
}

// Timing is how fast members notice each other's silence. Zero values mean defaults.
type Timing struct {
	Election time.Duration // without a leader's word for so long, the others elect another one; 800 ms
	Lease    time.Duration // without a worker's word for so long, its lanes are given to others; 2 s
	Report   time.Duration // how often a worker tells of itself; 300 ms
	Look     time.Duration // how often a leader plans; 200 ms
	// Ready bounds how long a move waits for the lane's next owner to be ready; 10 s.
	Ready time.Duration
	// Compare is how often a leader compares the members' views with its own; 1 min.
	Compare time.Duration
}

func (t Timing) withDefaults() Timing {
	t.Election = cmp.Or(t.Election, 800*time.Millisecond)
	t.Lease = cmp.Or(t.Lease, 2*time.Second)
	t.Report = cmp.Or(t.Report, 300*time.Millisecond)
	t.Look = cmp.Or(t.Look, 200*time.Millisecond)
	t.Ready = cmp.Or(t.Ready, 10*time.Second)
	t.Compare = cmp.Or(t.Compare, time.Minute)
	return t
}

// Node is one member of a cluster. Its methods may be called from any goroutine.
type Node struct {
	o     Options
	log   *slog.Logger
	wire  *wire
	fsm   *fsm
	raft  *raft.Raft
	trans raft.Transport // see transport
	disk  *disk
	rpc   *rpcClients

	boot           string        // drawn at the start of this process: tells a restarted one from the one before
	commandSlot    chan struct{} // holds an element while a command is under way
	request        uint64        // the number of the newest command; for who holds doing
	reports        *reportTable  // what workers told the leader
	tasks          leaderTasks   // what runs while this node leads
	divergence     divergence
	sawCluster     atomic.Bool // a peer has told this process of a cluster, or refused to talk with it
	restorePending atomic.Bool // a backup waits for being loaded, see RestoreFile
	stopping       sync.Once
	stopped        chan struct{} // closed when Raft is shut down

	mu            sync.Mutex // guards the fields below
	lastLeader    leaderContact
	ownReport     Report // what this worker tells of itself
	reportChanged chan struct{}
	memberChanged chan struct{} // holds an element when the others are to know something new of this member
	leader        atomic.Pointer[Leader]
	raftStarted   atomic.Bool // Raft runs
}

// Leader is who leads, as this node knows it.
type Leader struct {
	ID   string
	Term uint64
}

// Start opens the data folder and the port, and takes up what the cluster agreed on before. It asks no other member.
func Start(ctx context.Context, o Options) (*Node, error) {
	o.Timing = o.Timing.withDefaults()
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Peers[o.Member.ID] == "" {
		return nil, fmt.Errorf("cluster.peers does not have node %s: the list must include each node's own address", o.Member.ID)
	}
	o.Member.Raft = o.Peers[o.Member.ID]
	n := &Node{o: o, log: o.Logger.With("node", o.Member.ID), fsm: newFSM(), boot: uuid.NewString(), commandSlot: make(chan struct{}, 1), reportChanged: make(chan struct{}, 1), memberChanged: make(chan struct{}, 1), reports: newReportTable()}
	n.tasks.suspensions, n.stopped = make(chan suspension), make(chan struct{})
	n.wire = &wire{id: o.Member.ID, address: n.addressOf, cluster: n.clusterID, isMember: n.isMember, log: n.log}
	var err error
	n.wire.tls, err = newCredentials(o)
	if err != nil {
		return nil, err
	}
	n.disk, err = openDisk(o.Dir, n.log)
	if err != nil {
		return nil, err
	}
	n.disk.log.fail = n.fsm.fail
	if err := n.findRestore(); err != nil {
		return nil, errors.Join(err, n.disk.close())
	}
	if err := n.wire.open(ctx, o.Listen); err != nil {
		return nil, errors.Join(err, n.disk.close())
	}
	n.rpc = newRPCClients(n.wire)
	n.Lead(n.compareViews)
	return n, nil
}

// addressOf says where another member is: as the configuration says, or else as the member itself said.
func (n *Node) addressOf(id string) (string, error) {
	if a := n.o.Peers[id]; a != "" {
		return a, nil
	}
	v, _ := n.fsm.View()
	if a := v.Members[id].Raft; a != "" {
		return a, nil
	}
	return "", fmt.Errorf("node %s is neither in cluster.peers nor a member", id)
}

func (n *Node) clusterID() string {
	v, _ := n.fsm.View()
	return cmp.Or(v.Cluster, n.disk.cluster())
}

func (n *Node) isMember(id string) bool {
	_, err := n.addressOf(id)
	return err == nil
}

// View returns what the members agreed on, and a channel that is closed when that changes.
func (n *Node) View() (*View, <-chan struct{}) { return n.fsm.View() }

// ID returns this node's name.
func (n *Node) ID() string { return n.o.Member.ID }

// Run takes part in the cluster until ctx ends. It joins or founds the cluster, gives up leadership before it ends, and
// returns nil then. An error says that this node cannot take part, and what to do.
func (n *Node) Run(ctx context.Context) error {
	serving, stopServing := context.WithCancel(context.WithoutCancel(ctx))
	defer stopServing()
	g, work := errgroup.WithContext(serving)
	g.Go(func() error { n.wire.run(work); return nil })
	g.Go(func() error { return n.serveCalls(work) })
	err := n.runRaft(ctx)
	stopServing()
	return errors.Join(err, ignoreCanceled(g.Wait()), n.close())
}

func (n *Node) runRaft(ctx context.Context) error {
	if err := n.joinOrBootstrap(ctx); err != nil || ctx.Err() != nil {
		return ignoreCanceled(err)
	}
	if err := n.startRaft(); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, n.disk.log.stopWaiting)()
	g, loopCtx := errgroup.WithContext(ctx)
	g.Go(func() error { return n.watchLeader(loopCtx) })
	g.Go(func() error { return n.keepRegistered(loopCtx) })
	g.Go(func() error { return n.reportLoop(loopCtx) })
	g.Go(func() error { return n.leadWhenElected(loopCtx) })
	g.Go(func() error { return n.watchFatal(loopCtx) })
	g.Go(func() error { return n.compact(loopCtx) })
	g.Go(func() error { return n.rejoinIfRemoved(loopCtx) })
	err := g.Wait()
	n.shutDown()
	return ignoreCanceled(err)
}

func ignoreCanceled(err error) error {
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// shutDown passes leadership on and ends Raft.
func (n *Node) shutDown() {
	if n.raft.State() == raft.Leader && n.disk.log.writeError() == nil {
		if err := n.transferLeadership(); err != nil {
			n.log.Info("leadership was not transferred; the others elect a leader", "error", err)
		}
	}
	n.disk.log.stopWaiting()
	n.wire.stopDialing()
	if err := n.stopRaft().Error(); err != nil {
		n.log.Warn("stop Raft", "error", err)
	}
}

func (n *Node) close() error { return n.disk.close() }
