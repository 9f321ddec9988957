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
	c.CommitTimeout = 10 * time.Millisecond    // until the others hear what was agreed on: a lane that moves stands still meanwhile, twice
	c.SnapshotThreshold = math.MaxUint64       // see compact
	c.Logger = newHCLog(n.log)
	c.ShutdownOnRemove = false // a node that was removed says so and goes on asking to be let in
	return c
}

// transport returns what Raft talks to the other members through. There is one in a process: each takes connections from the port, and
// one that Raft does not use would leave them lying.
func (n *Node) transport() raft.Transport {
	if n.trans == nil {
		n.trans = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			ServerAddressProvider: serverIDs{}, Stream: raftLayer{n.wire.raft, n.wire}, MaxPool: 3, Timeout: raftTimeout, Logger: newHCLog(n.log),
			// No pipeline. After an answer that refuses, Raft v1.7.3 reads no more answers but may send on, and then waits for ever: that
			// member gets heartbeats and no entries, and this one cannot end.
			MaxRPCsInFlight: 1,
		})
	}
	return n.trans
}

// startRaft begins to take part in votes.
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

// await returns the result of a request to Raft. At its shutdown Raft v1.7.3 never responds to those in its queues.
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

// notLeaderError says that a command has to go to another member.
type notLeaderError struct{ leader string } // "" is not known

func (e *notLeaderError) Error() string {
	if e.leader == "" {
		return "the cluster has no leader now"
	}
	return "this node does not lead; " + e.leader + " does"
}

// checkLeader returns nil when this node leads, as far as it knows.
func (n *Node) checkLeader() error {
	if !n.raftStarted.Load() { // before that nobody but startRaft may look at n.raft
		return &notLeaderError{}
	}
	if n.raft.State() != raft.Leader {
		_, id := n.raft.LeaderWithID()
		return &notLeaderError{cmp.Or(string(id), n.Leader().ID)}
	}
	return nil
}

// applyAsLeader puts a command into the log: the leader does. It returns once most members have it and this one has carried it
// out.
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

// isRetriable reports whether a command may succeed when it is sent again, to whoever leads then. A leader that cannot write gives leadership up.
func isRetriable(err error) bool {
	lost := []error{raft.ErrNotLeader, raft.ErrLeadershipLost, raft.ErrLeadershipTransferInProgress, raft.ErrAbortedByRestore, raft.ErrRaftShutdown}
	return slices.ContainsFunc(lost, func(e error) bool { return errors.Is(err, e) }) || isFull(err)
}
