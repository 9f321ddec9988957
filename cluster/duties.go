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

// duties are what only the leader does.
type duties struct {
	recess chan recess // asks for one

	mu  sync.Mutex // guards fns
	fns []func(context.Context) error
}

// recess is a time in which no duties run, although this node may lead.
type recess struct{ begun, over chan struct{} }

// keep tells that no duties run, and waits until they may again.
func (r recess) keep(ctx context.Context) {
	close(r.begun)
	select {
	case <-r.over:
	case <-ctx.Done():
	}
}

// Lead has functions run while this node leads: they begin after everything agreed on before has been carried out here,
// and have returned before leadership is passed on. It is called before Run. A function's error, unless its context has
// ended, makes the node pass leadership on. Where nobody takes it, all functions begin again.
func (n *Node) Lead(fns ...func(ctx context.Context) error) {
	n.duties.mu.Lock()
	defer n.duties.mu.Unlock()
	n.duties.fns = append(n.duties.fns, fns...)
}

// PassOn gives leadership to another member, if this one has it. Before that it ends the functions given to Lead, and waits for
// them until ctx ends; one of them that calls PassOn gives its own context. An error says that nobody took over.
func (n *Node) PassOn(ctx context.Context) error {
	if n.leads() != nil {
		return nil
	}
	resume := n.duties.rest(ctx)
	defer resume()
	if err := n.transfer(); err != nil {
		return fmt.Errorf("transfer leadership: %w", err)
	}
	return nil
}

// transfer has Raft give leadership away. By itself Raft takes the longest log, which may be a dead member's, and agrees on nothing
// while it tries to reach that one.
func (n *Node) transfer() error {
	v, _ := n.fsm.View()
	if id := heir(v, n.reports.heard(), n.ID()); id != "" {
		return n.await(n.raft.LeadershipTransferToServer(raft.ServerID(id), raft.ServerAddress(id)))
	}
	return n.await(n.raft.LeadershipTransfer())
}

// heir returns the other member that was heard of last, of those that stay and work by the settings in force; "" when there is none.
func heir(v *View, heard map[string]heard, self string) (id string) {
	for other, m := range v.Members {
		if other != self && !m.Leaving && v.Agrees(m) && heard[other].at.After(heard[id].at) {
			id = other
		}
	}
	return id
}

// rest begins a recess, which lasts until resume is called. It returns when the duties have, or ctx ends.
func (d *duties) rest(ctx context.Context) (resume func()) {
	r := recess{begun: make(chan struct{}), over: make(chan struct{})}
	select {
	case d.recess <- r:
	case <-ctx.Done():
	}
	select {
	case <-r.begun:
	case <-ctx.Done():
	}
	return func() { close(r.over) }
}

// leadWhenElected runs the duties whenever this node leads. It goes by what Raft says now, and not by what ended the last reign: a
// leader without duties would keep the others from electing one that has them.
func (n *Node) leadWhenElected(ctx context.Context) error {
	for ctx.Err() == nil {
		select {
		case <-n.raft.LeaderCh():
		case r := <-n.duties.recess:
			r.keep(ctx)
		case <-ctx.Done():
		}
		for ctx.Err() == nil && n.leads() == nil {
			n.reign(ctx)
		}
	}
	return ctx.Err()
}

// reign leads until leadership changes, a recess is over, a duty fails or ctx ends. Everything has returned when it returns.
func (n *Node) reign(ctx context.Context) {
	n.reports.forget()
	before := n.succeed()
	if err := n.await(n.raft.Barrier(raftTimeout)); err != nil {
		n.log.Debug("cannot start as leader yet", "error", err)
		pause.For(ctx, n.o.Timing.Look)
		return
	}
	n.log.Info("this node is now the leader", "raft_term", n.raft.CurrentTerm())
	asked, err := n.serve(ctx, before)
	switch {
	case asked != nil:
		n.log.Info("leader tasks stopped")
		asked.keep(ctx)
	case errors.Is(err, errReignOver) || ctx.Err() != nil:
		n.log.Info("this node is no longer the leader")
	default:
		n.log.Error("leader tasks failed; transferring leadership", "error", err)
		if err := n.transfer(); err != nil {
			n.log.Warn("leadership was not transferred; trying to lead again", "error", err)
			pause.For(ctx, n.o.Timing.Lease)
		}
	}
}

var errReignOver = errors.New("this node is no longer the leader")

// serve runs the duties. It returns what ended them, and the recess that was asked for, if any.
func (n *Node) serve(ctx context.Context, before lastWord) (asked *recess, err error) {
	g, life := errgroup.WithContext(ctx)
	g.Go(func() error {
		select {
		case <-n.raft.LeaderCh(): // it tells the newest change only: who was elected anew begins anew
		case r := <-n.duties.recess:
			asked = &r
		case <-life.Done():
		}
		return errReignOver
	})
	g.Go(func() error { return n.plan(life, before) })
	n.duties.mu.Lock()
	for _, fn := range n.duties.fns {
		g.Go(func() error { return fn(life) })
	}
	n.duties.mu.Unlock()
	err = g.Wait()
	return asked, err
}
