package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"

	"lockstep/cluster/assign"
	"lockstep/internal/base/pause"
	"lockstep/internal/model"
)

const (
	// movesAtOnce bounds how many planned moves are under way: each costs a short standstill of one lane.
	movesAtOnce = 32
	// perCommand bounds the lanes in one command, so that it stays below maxEntry with the longest names of topics.
	perCommand = 500
	// balanceEvery is how often lanes may move for balance: rates are averages, and moves change them.
	balanceEvery = 30 * time.Second
	// planAgain is how often lanes are planned although nothing but what they move has changed.
	planAgain = 5 * time.Second
)

// plan gives lanes to workers until ctx ends.
func (n *Node) plan(ctx context.Context, before lastWord) error {
	if err := n.name(ctx); err != nil {
		return err
	}
	p := &planner{n: n, since: time.Now(), before: before, waits: make(map[LaneEpoch]time.Time)}
	tick := time.NewTicker(n.o.Timing.Look)
	defer tick.Stop()
	for {
		if err := p.round(ctx, time.Now()); err != nil && ctx.Err() == nil {
			if nl := (*notLeaderError)(nil); !errors.As(err, &nl) {
				return fmt.Errorf("assign lanes to workers: %w", err)
			}
		}
		_, changed := n.fsm.View()
		select {
		case <-tick.C:
		case <-n.reports.changed:
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// name gives a new cluster its identity, or has it begin with a backup, which has one.
func (n *Node) name(ctx context.Context) error {
	if v, _ := n.fsm.View(); v.Cluster != "" {
		return nil
	}
	if done, err := n.restore(ctx); done || err != nil {
		return err
	}
	return n.applyHere(ctx, Command{Found: &Found{Cluster: uuid.NewString()}})
}

// lastWord is which other member led last, and when this one last heard of it.
type lastWord struct {
	id string
	at time.Time
}

// planner remembers what a leader waits for.
type planner struct {
	n         *Node
	since     time.Time // this node leads
	before    lastWord  // of the leader before
	balanced  time.Time // lanes were last moved for balance
	planned   uint64    // the index of the view that was planned last
	plannedAt time.Time
	there     []assign.Member         // as they were then
	waits     map[LaneEpoch]time.Time // planned moves whose next owner is not ready yet, and since when
}

// round does one thing after the other: lanes that were let go are passed on, owners of lanes whose next one is ready are
// told to let go, and the plan says what moves next.
func (p *planner) round(ctx context.Context, now time.Time) error {
	heard := p.n.reports.heard()
	if err := p.settle(ctx, heard, now); err != nil {
		return err
	}
	if err := p.passOn(ctx, heard); err != nil {
		return err
	}
	if err := p.release(ctx, heard, now); err != nil {
		return err
	}
	return p.assign(ctx, heard, now)
}

// settle puts other settings in force, when the members' files say so.
func (p *planner) settle(ctx context.Context, heard map[string]heard, now time.Time) error {
	v, _ := p.n.fsm.View()
	var alive []string
	for _, m := range p.members(v, heard, now) {
		if m.Alive {
			alive = append(alive, m.ID)
		}
	}
	next := v.agreed(alive, p.n.ID())
	if next == nil {
		return nil
	}
	p.n.log.Info("the cluster applies a changed configuration", "members", alive)
	return p.n.applyHere(ctx, Command{Config: next})
}

// passOn carries out what owners said: that they let lanes go.
func (p *planner) passOn(ctx context.Context, heard map[string]heard) error {
	v, _ := p.n.fsm.View()
	for _, id := range v.sortedMembers() {
		var gone []LaneEpoch
		for _, ref := range heard[id].Released {
			if l, ok := v.Lane(ref.Lane); ok && l.Owner == id && l.Epoch == ref.Epoch && l.Release {
				gone = append(gone, ref)
			}
		}
		if err := inParts(ctx, p.n, gone, func(part []LaneEpoch) Command { return Command{By: id, Released: part} }); err != nil {
			return err
		}
	}
	return nil
}

// inParts has the members agree on what is to be said of many lanes, in commands that are small enough.
func inParts[T any](ctx context.Context, n *Node, lanes []T, command func(part []T) Command) error {
	for part := range slices.Chunk(lanes, perCommand) {
		if err := n.applyHere(ctx, command(part)); err != nil {
			return err
		}
	}
	return nil
}

// release tells owners to let lanes go whose next owner is ready. A move that is not ready in time is called off.
func (p *planner) release(ctx context.Context, heard map[string]heard, now time.Time) error {
	v, _ := p.n.fsm.View()
	ready := make(map[LaneEpoch]string)
	for id, h := range heard {
		for _, ref := range h.Ready {
			ready[ref] = id
		}
	}
	var go1 []LaneEpoch
	var off []Move
	waits := make(map[LaneEpoch]time.Time)
	v.Each(func(id model.Lane, _ *Topic, l Lane) {
		if l.Next == "" || l.Release {
			return
		}
		ref := LaneEpoch{id, l.Epoch}
		since, ok := p.waits[ref]
		if !ok {
			since = now
		}
		switch {
		case ready[ref] == l.Next:
			go1 = append(go1, ref)
		case now.Sub(since) > p.n.o.Timing.Ready:
			off = append(off, Move{LaneEpoch: ref, Why: l.Why})
		default:
			waits[ref] = since
		}
	})
	p.waits = waits
	if err := inParts(ctx, p.n, go1, func(part []LaneEpoch) Command { return Command{Release: part} }); err != nil {
		return err
	}
	return inParts(ctx, p.n, off, planned)
}

func planned(part []Move) Command { return Command{Plan: part} }

// assign plans moves and carries them out.
func (p *planner) assign(ctx context.Context, heard map[string]heard, now time.Time) error {
	v, _ := p.n.fsm.View()
	members := p.members(v, heard, now)
	if slices.Equal(members, p.there) && v.Index == p.planned && now.Sub(p.plannedAt) < planAgain {
		return nil // with very many lanes a plan takes its time
	}
	if !slices.Equal(ableOf(members), ableOf(p.there)) {
		p.balanced = time.Time{} // who comes gets lanes at once
	}
	p.planned = v.Index
	p.plannedAt = now
	p.there = members
	rates := make(map[model.Lane]float64)
	for _, h := range heard {
		for _, r := range h.Rates {
			rates[r.Lane] = r.BytesPerSecond
		}
	}
	var lanes []assign.Lane
	epochs := make(map[model.Lane]uint64)
	v.Each(func(id model.Lane, _ *Topic, l Lane) {
		if l.Offered && (l.Owner != "" || v.Stopped[id.Link] == "") {
			lanes = append(lanes, assign.Lane{Lane: id, Owner: l.Owner, Next: l.Next, BytesPerSecond: rates[id]})
			epochs[id] = l.Epoch
		}
	})
	moves := assign.Plan(members, lanes, movesAtOnce)
	return p.carryOut(ctx, moves, epochs, now)
}

// members says which members are there. A leader that was elected just now has not heard of anybody yet, and takes nobody
// for lost before it could have; but the leader before it was silent already when it was elected.
func (p *planner) members(v *View, heard map[string]heard, now time.Time) (ms []assign.Member) {
	lease := p.n.o.Timing.Lease
	for _, id := range v.sortedMembers() {
		since := p.since
		if id == p.before.id {
			since = p.before.at
		}
		if h, told := heard[id]; told {
			since = h.at
		}
		m := v.Members[id]
		ms = append(ms, assign.Member{ID: id, Alive: now.Sub(since) <= lease, Draining: m.Draining || m.Leaving || !v.Agrees(m)})
	}
	return ms
}

// ableOf returns the members that may get lanes.
func ableOf(ms []assign.Member) (ids []string) {
	for _, m := range ms {
		if m.Alive && !m.Draining {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

func (p *planner) carryOut(ctx context.Context, moves []assign.Move, epochs map[model.Lane]uint64, now time.Time) error {
	atOnce, later, balances := sorted(moves, epochs, now.Sub(p.balanced) >= balanceEvery)
	if err := inParts(ctx, p.n, atOnce, func(part []Move) Command { return Command{Assign: part} }); err != nil {
		return err
	}
	if balances {
		p.balanced = now
	}
	return inParts(ctx, p.n, later, planned)
}

// sorted tells moves of lanes that nobody has from those that are to wait for their owner, and leaves those for balance out where
// it is too early for them. balances says that there are some.
func sorted(moves []assign.Move, epochs map[model.Lane]uint64, mayBalance bool) (atOnce, later []Move, balances bool) {
	for _, m := range moves {
		move := Move{LaneEpoch: LaneEpoch{m.Lane, epochs[m.Lane]}, To: m.To, Why: Why(m.Reason)}
		switch forBalance := m.Reason == assign.Balance; {
		case !m.Planned:
			atOnce = append(atOnce, move)
		case forBalance && !mayBalance:
		default:
			later = append(later, move)
			balances = balances || forBalance
		}
	}
	return atOnce, later, balances
}

// watchLeader notes who leads, and which cluster this node belongs to.
func (n *Node) watchLeader(ctx context.Context) error {
	kept := n.disk.cluster()
	for ctx.Err() == nil {
		v, changed := n.fsm.View()
		if v.Cluster != "" {
			n.tooLate(v.Cluster)
		}
		if v.Cluster != "" && v.Cluster != kept {
			switch err := n.disk.keepCluster(v.Cluster); {
			case err == nil:
				kept = v.Cluster
			case !isFull(err):
				return err
			}
		}
		_, id := n.raft.LeaderWithID()
		if n.raft.State() == raft.Candidate {
			id = "" // one that was asked to take over names who asked until an election ends, which without a majority none does
		}
		if id == "" && n.disk.log.stuck() != nil {
			id = raft.ServerID(n.othersLeader(ctx))
		}
		now := &Leader{ID: string(id), Term: n.raft.CurrentTerm()}
		n.noteLeader(now.ID)
		if was := n.leader.Swap(now); was == nil || was.ID != now.ID {
			n.log.Info("leader of the cluster", "leader", now.ID, "raft_term", now.Term)
		}
		pause.OrWake(ctx, n.o.Timing.Look, changed)
	}
	return ctx.Err()
}

// noteLeader keeps in mind when the leader, another one, was last heard of.
func (n *Node) noteLeader(id string) {
	if id == "" || id == n.ID() {
		return
	}
	at := n.raft.LastContact()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.heardOf = lastWord{id, at}
}

// succeed returns the leader whom this node follows in office, and forgets it: when this node follows itself later, that one has
// not been silent for all the time between.
func (n *Node) succeed() (before lastWord) {
	n.mu.Lock()
	defer n.mu.Unlock()
	before, n.heardOf = n.heardOf, lastWord{}
	return before
}

// Leader returns who leads, as far as this node knows; "" is nobody.
func (n *Node) Leader() Leader {
	if l := n.leader.Load(); l != nil {
		return *l
	}
	return Leader{}
}

// watchFatal ends the node when it cannot follow the others any more, and tells when it was removed.
func (n *Node) watchFatal(ctx context.Context) error {
	select {
	case err := <-n.fsm.fatal:
		n.stopRaft()
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// join makes this node a member, and keeps what the others know of it right.
func (n *Node) join(ctx context.Context) error {
	for ctx.Err() == nil {
		v, changed := n.fsm.View()
		was, ok := v.Members[n.ID()]
		if m := n.self(); v.Cluster != "" && (!ok || was.Boot != n.boot || !m.sameAs(was)) {
			if err := n.Do(ctx, Command{Join: &m}); err != nil && ctx.Err() == nil {
				n.log.Info("cannot register this node with the cluster yet", "error", err)
			}
		}
		select {
		case <-changed:
		case <-n.saying:
		case <-time.After(n.o.Timing.Election):
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// sameAs reports whether the others know of a member what it says of itself.
func (m Member) sameAs(known Member) bool {
	return m.Raft == known.Raft && m.API == known.API && m.Version == known.Version && maps.Equal(m.Config, known.Config) && maps.Equal(m.File, known.File)
}
