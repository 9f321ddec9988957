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

// Options configure a Node.
type Options struct {
	Member  Member            // this node; Start sets Raft from Peers
	Dir     string            // a directory that this process has locked; see Open
	Listen  string            // host:port
	Peers   map[string]string // by id, this node included: host:port of its cluster.listen
	TLS     *TLS              // if nil and without Secrets, connections between members are plaintext
	Timing  Timing
	Logger  *slog.Logger
	Serving http.Handler // handles the requests that other members send with Node.Client; optional

	// Secrets replaces TLS: two members connect if they have a secret in common. It is called for each connection.
	Secrets func() ([]string, error)
}

// Timing holds the cluster's timeouts and intervals. A zero value means the default that its comment gives.
type Timing struct {
	Election time.Duration // followers start an election after this long without contact from the leader; 800 ms
	Lease    time.Duration // a member's lanes are reassigned after this long without its report; 2 s
	Report   time.Duration // the interval between a member's reports; 300 ms
	Look     time.Duration // the poll interval of the planner, the leader watch and log compaction; 200 ms
	// Ready bounds how long a move waits for the lane's next owner to be ready; 10 s.
	Ready time.Duration
	// Compare is how often the leader compares the members' views, and each node verifies its newest snapshot; 1 min.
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

	boot           string        // a random id of this process, by which the cluster detects a restart
	commandSlot    chan struct{} // holds an element while Do sends a command
	request        uint64        // the sequence number of the latest command; guarded by commandSlot
	reports        *reportTable  // the reports that this node has received as the leader
	tasks          leaderTasks
	divergence     divergence
	sawCluster     atomic.Bool // a peer has named a cluster, or rejected this node's handshake
	restorePending atomic.Bool // a backup is waiting to be loaded; see RestoreFile
	stopping       sync.Once
	stopped        chan struct{} // closed when Raft's shutdown begins; see await

	mu            sync.Mutex // guards lastLeader, ownReport and changes to o.Member
	lastLeader    leaderContact
	ownReport     Report
	reportChanged chan struct{} // wakes reportLoop
	memberChanged chan struct{} // wakes keepRegistered
	leader        atomic.Pointer[Leader]
	raftStarted   atomic.Bool // the field raft may be read
}

// Leader is the Raft leader and the Raft term, as this node knows them.
type Leader struct {
	ID   string
	Term uint64
}

// Start opens and verifies the data directory, and listens on the peer port. No other member is contacted before Run.
func Start(ctx context.Context, o Options) (*Node, error) {
	o.Timing = o.Timing.withDefaults()
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Peers[o.Member.ID] == "" {
		return nil, fmt.Errorf("cluster.peers does not have node %s: the list must include each node's own address", o.Member.ID)
	}
	o.Member.Raft = o.Peers[o.Member.ID]
	n := &Node{o: o, log: o.Logger.With("node", o.Member.ID), fsm: newFSM(), boot: uuid.NewString(), commandSlot: make(chan struct{}, 1), reportChanged: make(chan struct{}, 1), memberChanged: make(chan struct{}, 1), reports: newReportTable()}
	n.tasks.suspensions = make(chan suspension)
	n.stopped = make(chan struct{})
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

// addressOf returns a member's peer address from cluster.peers, or else the one that the member has published.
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

// View returns this node's current view, and a channel that is closed when it is replaced.
func (n *Node) View() (*View, <-chan struct{}) { return n.fsm.View() }

// ID returns this node's name.
func (n *Node) ID() string { return n.o.Member.ID }

// Run joins or bootstraps the cluster, and runs Raft until ctx ends. It then gives up leadership and returns nil. An error
// says why this node cannot take part, and gives the remedy.
func (n *Node) Run(ctx context.Context) error {
	// The peer port outlives ctx, because Raft still needs it to transfer leadership at shutdown.
	serving, stopServing := context.WithCancel(context.WithoutCancel(ctx))
	defer stopServing()
	g, work := errgroup.WithContext(serving)
	g.Go(func() error { n.wire.run(work); return nil })
	g.Go(func() error { return n.serveCalls(work) })
	err := n.runRaft(ctx)
	stopServing()
	return errors.Join(err, ignoreCanceled(g.Wait()), n.close())
}

// runRaft starts Raft, and runs the node's background loops until ctx ends or one of them fails.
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

// shutDown transfers leadership, if this node has it, and stops Raft.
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
