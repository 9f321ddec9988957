package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"lockstep/internal/base/pause"
)

// leaderTasks are what only the leader does.
type leaderTasks struct {
	suspensions chan suspension // asks for one

	mu  sync.Mutex // guards fns
	fns []func(context.Context) error
}

// suspension is a time in which no duties run, although this node may lead.
type suspension struct{ stopped, resumed chan struct{} }

// confirmAndWait tells that no duties run, and waits until they may again.
func (r suspension) confirmAndWait(ctx context.Context) {
	close(r.stopped)
	select {
	case <-r.resumed:
	case <-ctx.Done():
	}
}

// Lead has functions run while this node leads: they begin after everything agreed on before has been carried out here,
// and have returned before leadership is passed on. It is called before Run. A function's error, unless its context has
// ended, makes the node pass leadership on. Where nobody takes it, all functions begin again.
func (n *Node) Lead(fns ...func(ctx context.Context) error) {
	n.tasks.mu.Lock()
	defer n.tasks.mu.Unlock()
	n.tasks.fns = append(n.tasks.fns, fns...)
}

// PassOn gives leadership to another member, if this one has it. Before that it ends the functions given to Lead, and waits for
// them until ctx ends; one of them that calls PassOn gives its own context. An error says that nobody took over.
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

// transferLeadership has Raft give leadership away. By itself Raft takes the longest log, which may be a dead member's, and agrees on nothing
// while it tries to reach that one.
func (n *Node) transferLeadership() error {
	v, _ := n.fsm.View()
	if id := successor(v, n.reports.latest(), n.ID()); id != "" {
		return n.await(n.raft.LeadershipTransferToServer(raft.ServerID(id), raft.ServerAddress(id)))
	}
	return n.await(n.raft.LeadershipTransfer())
}

// successor returns the other member that was heard of last, of those that stay and work by the settings in force; "" when there is none.
func successor(v *View, reports map[string]receivedReport, self string) (id string) {
	for other, m := range v.Members {
		if other != self && !m.Leaving && v.Agrees(m) && reports[other].at.After(reports[id].at) {
			id = other
		}
	}
	return id
}

// suspend begins a recess, which lasts until resume is called. It returns when the duties have, or ctx ends.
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

// leadWhenElected runs the duties whenever this node leads. It goes by what Raft says now, and not by what ended the last reign: a
// leader without duties would keep the others from electing one that has them.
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

// leadOnce leads until leadership changes, a recess is over, a duty fails or ctx ends. Everything has returned when it returns.
func (n *Node) leadOnce(ctx context.Context) {
	n.reports.reset()
	previous := n.takePreviousLeader()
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

// runLeaderTasks runs the duties. It returns what ended them, and the recess that was asked for, if any.
func (n *Node) runLeaderTasks(ctx context.Context, previous leaderContact) (suspended *suspension, err error) {
	g, taskCtx := errgroup.WithContext(ctx)
	g.Go(func() error {
		select {
		case <-n.raft.LeaderCh(): // it tells the newest change only: who was elected anew begins anew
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
