package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"lockstep/internal/base/pause"
)

// leaderTasks are the functions that run only while this node is the Raft leader.
type leaderTasks struct {
	suspensions chan suspension // requests from suspend

	mu  sync.Mutex // guards fns
	fns []func(context.Context) error
}

// suspension keeps the leader tasks stopped during a leadership transfer. leadWhenElected closes stopped once they have
// returned, and the requester closes resumed.
type suspension struct{ stopped, resumed chan struct{} }

// confirmAndWait signals that no leader task runs, and waits until the suspension is over.
func (r suspension) confirmAndWait(ctx context.Context) {
	close(r.stopped)
	select {
	case <-r.resumed:
	case <-ctx.Done():
	}
}

// Lead registers leader tasks, and must be called before Run. The tasks start once this node leads and has applied all
// committed entries, and they are stopped before it transfers leadership. If a task fails before its context ends, the node
// transfers leadership. If no other node takes over, all tasks restart.
func (n *Node) Lead(fns ...func(ctx context.Context) error) {
	n.tasks.mu.Lock()
	defer n.tasks.mu.Unlock()
	n.tasks.fns = append(n.tasks.fns, fns...)
}

// PassOn transfers leadership to another member, if this node leads. It first stops the leader tasks and waits for them until
// ctx ends, so a task that calls PassOn must pass its own context, or it would wait for itself. An error means that no node took over.
func (n *Node) PassOn(ctx context.Context) error {
	if n.checkLeader() != nil {
		return nil
	}
	resume := n.tasks.suspend(ctx)
	defer resume()
	if err := n.transferLeadership(); err != nil {
		return fmt.Errorf("transfer leadership: %w", err)
	}
	return nil
}

// transferLeadership names the next leader if it can. Raft would choose the longest log, which may be a dead member's, and
// commits nothing while it tries to reach that member.
func (n *Node) transferLeadership() error {
	v, _ := n.fsm.View()
	if id := successor(v, n.reports.latest(), n.ID()); id != "" {
		return n.await(n.raft.LeadershipTransferToServer(raft.ServerID(id), raft.ServerAddress(id)))
	}
	return n.await(n.raft.LeadershipTransfer())
}

// successor returns the other member that reported last, among those that are not leaving and agree with the active
// configuration. It returns "" if there is none.
func successor(v *View, reports map[string]receivedReport, self string) (id string) {
	for other, m := range v.Members {
		if other != self && !m.Leaving && v.Agrees(m) && reports[other].at.After(reports[id].at) {
			id = other
		}
	}
	return id
}

// suspend stops the leader tasks until resume is called. It returns when they have stopped or ctx ends.
func (d *leaderTasks) suspend(ctx context.Context) (resume func()) {
	r := suspension{stopped: make(chan struct{}), resumed: make(chan struct{})}
	select {
	case d.suspensions <- r:
	case <-ctx.Done():
	}
	select {
	case <-r.stopped:
	case <-ctx.Done():
	}
	return func() { close(r.resumed) }
}

// leadWhenElected runs the leader tasks whenever this node leads. It checks Raft's current state, whatever stopped the tasks
// last: a leader that ran no tasks would keep the others from electing one that does.
func (n *Node) leadWhenElected(ctx context.Context) error {
	for ctx.Err() == nil {
		select {
		case <-n.raft.LeaderCh():
		case r := <-n.tasks.suspensions:
			r.confirmAndWait(ctx)
		case <-ctx.Done():
		}
		for ctx.Err() == nil && n.checkLeader() == nil {
			n.leadOnce(ctx)
		}
	}
	return ctx.Err()
}

// leadOnce runs the leader tasks until leadership changes, they are suspended, one fails or ctx ends. It returns after all
// tasks have, and after a suspension is over.
func (n *Node) leadOnce(ctx context.Context) {
	previous := n.takePreviousLeader()
	n.reports.reset(n.raft.CurrentTerm(), time.Now(), previous)
	if err := n.await(n.raft.Barrier(raftTimeout)); err != nil {
		n.log.Debug("cannot start as leader yet", "error", err)
		pause.For(ctx, n.o.Timing.Look)
		return
	}
	n.log.Info("this node is now the leader", "raft_term", n.raft.CurrentTerm())
	suspended, err := n.runLeaderTasks(ctx, previous)
	switch {
	case suspended != nil:
		n.log.Info("leader tasks stopped")
		suspended.confirmAndWait(ctx)
	case errors.Is(err, errLeadershipEnded) || ctx.Err() != nil:
		n.log.Info("this node is no longer the leader")
	default:
		n.log.Error("leader tasks failed; transferring leadership", "error", err)
		if err := n.transferLeadership(); err != nil {
			n.log.Warn("leadership was not transferred; trying to lead again", "error", err)
			pause.For(ctx, n.o.Timing.Lease)
		}
	}
}

var errLeadershipEnded = errors.New("this node is no longer the leader")

// runLeaderTasks runs the planner and the registered tasks. It returns the suspension that stopped them, if any, and the first error.
func (n *Node) runLeaderTasks(ctx context.Context, previous leaderContact) (suspended *suspension, err error) {
	g, taskCtx := errgroup.WithContext(ctx)
	g.Go(func() error {
		select {
		case <-n.raft.LeaderCh(): // delivers only the latest change, so a re-election restarts the tasks too
		case r := <-n.tasks.suspensions:
			suspended = &r
		case <-taskCtx.Done():
		}
		return errLeadershipEnded
	})
	g.Go(func() error { return n.runPlanner(taskCtx, previous) })
	n.tasks.mu.Lock()
	for _, fn := range n.tasks.fns {
		g.Go(func() error { return fn(taskCtx) })
	}
	n.tasks.mu.Unlock()
	err = g.Wait()
	return suspended, err
}
