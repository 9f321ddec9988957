package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"lockstep/internal/base/pause"
)

// discoverEvery is the shortest pause between queries to the peers while this node has no cluster.
const discoverEvery = 300 * time.Millisecond

// joinOrBootstrap has a node without Raft state join its peers' cluster, or bootstrap a new one with them. A node with Raft
// state needs neither.
//
// Bootstrapping needs bootstrapQuorum peers without a cluster, and no response that names one. Otherwise a node that lost its
// data directory would create a second cluster. All nodes bootstrap with the same first entry, so their timing does not
// matter. There is no leader until enough of them have done so, and the first leader sets the cluster id.
func (n *Node) joinOrBootstrap(ctx context.Context) error {
	empty, err := n.disk.empty()
	if err != nil || !empty {
		return err
	}
	backoff := pause.Backoff{First: discoverEvery, Max: time.Second}
	for logged := ""; ctx.Err() == nil; backoff.Wait(ctx) {
		hellos, errs := n.queryPeers(ctx)
		if has := slices.IndexFunc(hellos, Hello.hasCluster); has >= 0 {
			if err := n.requestJoin(ctx, hellos); err == nil {
				n.log.Info("joining the existing cluster", "cluster", hellos[has].Cluster)
				return nil
			} else if err.Error() != logged {
				logged = err.Error()
				n.log.Info("waiting to be admitted to the existing cluster", "error", err)
			}
			continue
		}
		if len(hellos)+1 >= n.bootstrapQuorum() {
			n.log.Info("bootstrapping a new cluster with the peers", "peers", len(n.o.Peers), "answering", len(hellos)+1)
			return n.bootstrap()
		}
		if why := errors.Join(errs...); why != nil && why.Error() != logged {
			logged = why.Error()
			n.log.Info("waiting for a quorum of cluster.peers", "peers", len(n.o.Peers), "answering", len(hellos)+1, "needed", n.bootstrapQuorum(), "error", why)
		}
	}
	return context.Cause(ctx)
}

// bootstrapQuorum is how many peers, including this node, must report no cluster. That is a majority, or all after any sign of
// a cluster, whose nodes may only be restarting.
func (n *Node) bootstrapQuorum() int {
	if n.sawCluster.Load() {
		return len(n.o.Peers)
	}
	return len(n.o.Peers)/2 + 1
}

// anyRefused reports whether a running peer rejected the handshake. Such a peer may have a cluster.
func anyRefused(errs []error) bool {
	return slices.ContainsFunc(errs, isRefused)
}

// queryPeers requests a Hello from every other peer, and records any sign of a cluster in sawCluster.
func (n *Node) queryPeers(ctx context.Context) (hellos []Hello, errs []error) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	for id := range n.o.Peers {
		if id == n.o.Member.ID {
			continue
		}
		wg.Go(func() {
			var h Hello
			err := n.rpc.call(ctx, id, pathHello, nil, &h)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				errs = append(errs, err)
				return
			}
			hellos = append(hellos, h)
		})
	}
	wg.Wait()
	if anyRefused(errs) || slices.ContainsFunc(hellos, Hello.hasCluster) {
		n.sawCluster.Store(true)
	}
	// A fixed order lets joinOrBootstrap recognise errors that it has already logged.
	slices.SortFunc(errs, func(a, b error) int { return slices.Compare([]byte(a.Error()), []byte(b.Error())) })
	return hellos, errs
}

func (h Hello) hasCluster() bool { return h.Cluster != "" }

func (n *Node) hello() (Hello, error) {
	empty, err := n.disk.empty()
	h := Hello{ID: n.o.Member.ID, Cluster: n.clusterID(), Empty: empty && !n.raftStarted.Load(), Restores: n.restorePending.Load()}
	if l := n.leader.Load(); l != nil {
		h.Leader = l.ID
	}
	return h, err
}

// leaderFromPeers returns another node that a peer names as the leader, or "". A member that cannot write its log does not
// learn the leader from Raft, but keeps its lanes as long as it reports to that leader.
func (n *Node) leaderFromPeers(ctx context.Context) string {
	hellos, _ := n.queryPeers(ctx)
	for _, h := range hellos {
		if h.Leader != n.o.Member.ID && h.Leader != "" {
			return h.Leader
		}
	}
	return ""
}

// requestJoin asks the leader that a peer names to add this node, which has no Raft state, to the voters.
func (n *Node) requestJoin(ctx context.Context, hellos []Hello) error {
	for _, h := range hellos {
		if h.Leader != "" {
			return n.rpc.call(ctx, h.Leader, pathJoin, joinRequest{ID: n.o.Member.ID, Boot: n.boot, Fresh: true}, nil)
		}
	}
	return errors.New("the cluster has no leader now; it accepts new members once a quorum of its nodes is reachable")
}

// rejoinIfRemoved asks to be added again whenever the peers know a leader and this node does not, until ctx ends. The node may
// have been removed while it was down, and Raft does not contact removed nodes.
func (n *Node) rejoinIfRemoved(ctx context.Context) error {
	for pause.For(ctx, rejoinElections*n.o.Timing.Election) {
		if n.Leader().ID != "" {
			continue
		}
		leader := n.leaderFromPeers(ctx)
		if leader == "" {
			continue
		}
		if err := n.rpc.call(ctx, leader, pathJoin, joinRequest{ID: n.o.Member.ID, Boot: n.boot}, nil); err != nil {
			n.log.Warn("no contact from the leader, and the request to join failed", "leader", leader, "error", err)
		}
	}
	return ctx.Err()
}

// rejoinElections is the interval of rejoinIfRemoved, in election timeouts.
const rejoinElections = 5

// bootstrap writes the first Raft entry, which lists all peers as voters.
func (n *Node) bootstrap() error {
	var servers []raft.Server
	for id := range n.o.Peers {
		servers = append(servers, raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	slices.SortFunc(servers, func(a, b raft.Server) int { return slices.Compare([]byte(a.ID), []byte(b.ID)) })
	err := raft.BootstrapCluster(n.raftConfig(), n.disk.log, n.disk.log, n.disk.snapshots, n.transport(), raft.Configuration{Servers: servers})
	if err != nil {
		return fmt.Errorf("bootstrap the cluster: %w", err)
	}
	return nil
}

// joinRequest asks the leader to add a node to the voters.
type joinRequest struct {
	ID    string `json:"id"`
	Boot  string `json:"boot"`  // the id of the node's process
	Fresh bool   `json:"fresh"` // the node has no Raft state
}

// admit handles a joinRequest on the leader.
func (n *Node) admit(j joinRequest) error {
	if err := n.checkLeader(); err != nil {
		return err
	}
	if n.o.Peers[j.ID] == "" {
		return fmt.Errorf("node %s is not in cluster.peers of the leader %s: add it there first", j.ID, n.o.Member.ID)
	}
	if err := n.removeWipedVoter(j); err != nil {
		return err
	}
	add := n.raft.AddVoter(raft.ServerID(j.ID), raft.ServerAddress(j.ID), 0, callTimeout)
	if err := n.await(add); err != nil {
		return fmt.Errorf("add node %s: %w", j.ID, err)
	}
	n.log.Info("added a node to the cluster", "member", j.ID)
	return nil
}

// removeWipedVoter removes a voter that has lost its data directory, before admit adds it again: it has forgotten its votes.
func (n *Node) removeWipedVoter(j joinRequest) error {
	conf := n.raft.GetConfiguration()
	if err := conf.Error(); err != nil {
		return err
	}
	servers := conf.Configuration().Servers
	known := slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == j.ID })
	if !known || !j.Fresh {
		return nil // adding an existing voter again changes nothing
	}
	n.log.Warn("a member returned with an empty data directory; removing it and adding it again", "member", j.ID)
	if err := n.await(n.raft.RemoveServer(raft.ServerID(j.ID), 0, callTimeout)); err != nil {
		return fmt.Errorf("remove node %s: %w", j.ID, err)
	}
	return nil
}
