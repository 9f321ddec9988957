package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

const raftTimeout = 5 * time.Second

func (n *Node) raftConfig() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(n.o.Member.ID)
	c.HeartbeatTimeout, c.ElectionTimeout = n.o.Timing.Election, n.o.Timing.Election
	c.LeaderLeaseTimeout = n.o.Timing.Election // the longest that Raft allows: a slow disk is no reason to step down
	c.CommitTimeout = 10 * time.Millisecond    // how soon idle followers learn of a commit; a moving lane waits for that twice
	c.SnapshotThreshold = math.MaxUint64       // never: Node.compact triggers snapshots by size and age
	c.Logger = newHCLog(n.log)
	c.ShutdownOnRemove = false // a removed node keeps running; see rejoinIfRemoved
	return c
}

// transport returns the node's only Raft transport. Every transport accepts connections from the peer port, so a second one
// would take some and never serve them.
func (n *Node) transport() raft.Transport {
	if n.trans == nil {
		n.trans = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			ServerAddressProvider: serverIDs{}, Stream: raftLayer{n.wire.raft, n.wire}, MaxPool: 3, Timeout: raftTimeout, Logger: newHCLog(n.log),
			// No pipelining. After a rejected append, Raft v1.7.3 stops reading responses but may keep sending, and then blocks for ever:
			// the follower gets heartbeats but no entries, and this node cannot shut down.
			MaxRPCsInFlight: 1,
		})
	}
	return n.trans
}

// startRaft starts Raft from the stored snapshot and log.
func (n *Node) startRaft() error {
	err := catchPanic(func() (err error) {
		n.raft, err = raft.NewRaft(n.raftConfig(), n.fsm, n.disk.log, n.disk.log, n.disk.snapshots, n.transport())
		return err
	})
	if full := n.disk.log.writeError(); err != nil && isFull(full) {
		return diskError(n.o.Dir, full)
	}
	if err != nil {
		return &DiskError{Path: n.o.Dir, Repair: rejoinRemedy, Err: fmt.Errorf("start Raft: %w", err)}
	}
	n.disk.log.markRunning()
	n.raftStarted.Store(true)
	return nil
}

// stopRaft shuts Raft down, and ends every await.
func (n *Node) stopRaft() raft.Future {
	n.stopping.Do(func() { close(n.stopped) })
	return n.raft.Shutdown()
}

// await returns the result of a request to Raft, or ErrRaftShutdown once stopRaft is called. Waiting on f alone could block
// for ever: Raft v1.7.3 never responds to the requests that are queued at its shutdown.
func (n *Node) await(f raft.Future) error {
	result := make(chan error, 1)
	go func() { result <- f.Error() }()
	select {
	case err := <-result:
		return err
	case <-n.stopped:
		return raft.ErrRaftShutdown
	}
}

// notLeaderError means that a request needs the leader, and this node is not the leader or cannot act as one now. It may be retried.
type notLeaderError struct{ leader string } // leader is "" if unknown

func (e *notLeaderError) Error() string {
	if e.leader == "" {
		return "the cluster has no leader now"
	}
	return "this node does not lead; " + e.leader + " does"
}

// checkLeader returns nil if this node believes that it leads, and otherwise a notLeaderError.
func (n *Node) checkLeader() error {
	if !n.raftStarted.Load() { // until then, only startRaft may access n.raft
		return &notLeaderError{}
	}
	if n.raft.State() != raft.Leader {
		return &notLeaderError{cmp.Or(n.raftLeader(), n.Leader().ID)}
	}
	return nil
}

// raftLeader returns the leader that Raft knows, or "". A candidate knows none: during a leadership transfer to this node, Raft
// may name the old leader until the election ends, which needs a quorum.
func (n *Node) raftLeader() string {
	_, id := n.raft.LeaderWithID()
	if n.raft.State() == raft.Candidate {
		return ""
	}
	return string(id)
}

// applyAsLeader appends a command to the Raft log, and returns once a quorum has stored it and this node has applied it. A
// duplicate counts as a success.
func (n *Node) applyAsLeader(_ context.Context, c Command) error {
	if err := n.checkLeader(); err != nil {
		return err
	}
	b, err := c.encode()
	if err != nil {
		return err
	}
	f := n.raft.Apply(b, raftTimeout)
	if err := n.await(f); err != nil {
		if isRetriable(err) {
			return &notLeaderError{}
		}
		return fmt.Errorf("apply: %w", err)
	}
	if err, ok := f.Response().(error); ok && !errors.Is(err, errRepeated) {
		return err
	}
	return nil
}

// isRetriable reports whether a command may succeed if it is resent to the next leader. That includes a full disk, since a
// leader that cannot write steps down.
func isRetriable(err error) bool {
	lost := []error{raft.ErrNotLeader, raft.ErrLeadershipLost, raft.ErrLeadershipTransferInProgress, raft.ErrAbortedByRestore, raft.ErrRaftShutdown}
	return slices.ContainsFunc(lost, func(e error) bool { return errors.Is(err, e) }) || isFull(err)
}
