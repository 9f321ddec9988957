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

// discoverEvery is the pause between two looks at the others before this node has a cluster.
const discoverEvery = 300 * time.Millisecond

// joinOrBootstrap finds out how this node begins: with what its data folder holds, as a new member of a cluster that the others
// have, or by founding one with them.
//
// A node with an empty folder founds a cluster only when most of cluster.peers, itself included, say that they belong to
// none and nobody has said that there is one: otherwise a node that lost its folder would make a second cluster beside the
// first. All founders write the same first entry, whenever they do, and Raft takes it for one; until enough have done so
// there is no leader, and until there is one the cluster has no identity.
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

// bootstrapQuorum is how many peers, this one included, have to say that they belong to no cluster: most, and all once there was a sign
// of one. It is there still while its nodes are restarted.
func (n *Node) bootstrapQuorum() int {
	if n.sawCluster.Load() {
		return len(n.o.Peers)
	}
	return len(n.o.Peers)/2 + 1
}

// anyRefused reports whether a peer is there and does not talk with us: it may have a cluster.
func anyRefused(errs []error) bool {
	return slices.ContainsFunc(errs, func(err error) bool { return errors.As(err, new(*refusedError)) })
}

// queryPeers asks every other peer what it knows, and keeps any sign of a cluster in mind.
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

// leaderFromPeers asks the others who leads. A member whose log cannot be written is deaf to the leader, and its lanes are its own as long as
// it reports to it.
func (n *Node) leaderFromPeers(ctx context.Context) string {
	hellos, _ := n.queryPeers(ctx)
	for _, h := range hellos {
		if h.Leader != n.o.Member.ID && h.Leader != "" {
			return h.Leader
		}
	}
	return ""
}

// requestJoin has the leader take this node up, as a new member: what it had promised in the vote it has forgotten.
func (n *Node) requestJoin(ctx context.Context, hellos []Hello) error {
	for _, h := range hellos {
		if h.Leader != "" {
			return n.rpc.call(ctx, h.Leader, pathJoin, joinRequest{ID: n.o.Member.ID, Boot: n.boot, Fresh: true}, nil)
		}
	}
	return errors.New("the cluster has no leader now; it accepts new members once a quorum of its nodes is reachable")
}

// rejoinIfRemoved asks to be let in again, as long as this node has a cluster that it hears nothing of: it may have been taken out while it was
// away, and nobody tells who is out.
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

// rejoinElections is how many times the patience for a leader a node waits before it asks to be let in.
const rejoinElections = 5

// bootstrap writes the first entry: who the members are.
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

// joinRequest is a node that asks to be let in.
type joinRequest struct {
	ID    string `json:"id"`
	Boot  string `json:"boot"`  // of this process
	Fresh bool   `json:"fresh"` // it knows nothing any more
}

// admit lets a node into the cluster: the leader does.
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

// removeWipedVoter takes a node that lost its folder out of the voters before it comes in again: it may have voted, and does not know.
func (n *Node) removeWipedVoter(j joinRequest) error {
	conf := n.raft.GetConfiguration()
	if err := conf.Error(); err != nil {
		return err
	}
	servers := conf.Configuration().Servers
	known := slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == j.ID })
	if !known || !j.Fresh {
		return nil // who is in is added once more, which changes nothing
	}
	n.log.Warn("a member returned with an empty data directory; removing it and adding it again", "member", j.ID)
	if err := n.await(n.raft.RemoveServer(raft.ServerID(j.ID), 0, callTimeout)); err != nil {
		return fmt.Errorf("remove node %s: %w", j.ID, err)
	}
	return nil
}
