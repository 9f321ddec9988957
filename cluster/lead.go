package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"lockstep/cluster/assign"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

const (
	// maxPlannedMoves limits the planned moves in progress, since each stalls a lane briefly.
	maxPlannedMoves = 32
	// lanesPerCommand keeps a command below maxEntry, even with the longest topic names.
	lanesPerCommand = 500
	// balanceEvery is the least time between rounds of balancing: rates are averages, and moves distort them.
	balanceEvery = 30 * time.Second
	// replanEvery is how often moves are planned while only the lanes' rates change.
	replanEvery = 5 * time.Second
)

// runPlanner is the leader task that assigns lanes to members, until ctx ends.
func (n *Node) runPlanner(ctx context.Context, previous leaderContact) error {
	if err := n.ensureClusterID(ctx); err != nil {
		return err
	}
	p := &planner{n: n, leaderSince: time.Now(), previousLeader: previous, waitingSince: make(map[LaneEpoch]time.Time)}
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

// ensureClusterID gives a new cluster an id, or restores a backup, which has one.
func (n *Node) ensureClusterID(ctx context.Context) error {
	if v, _ := n.fsm.View(); v.Cluster != "" {
		return nil
	}
	if done, err := n.restore(ctx); done || err != nil {
		return err
	}
	return n.applyAsLeader(ctx, Command{Found: &Found{Cluster: uuid.NewString()}})
}

// leaderContact says when this node, as a follower, last heard from the leader id. The zero value means no such contact.
type leaderContact struct {
	id string
	at time.Time
}

// planner turns the members' reports and the moves of assign.Plan into commands. Its state is not replicated, and starts empty
// each time the leader tasks start.
type planner struct {
	n              *Node
	leaderSince    time.Time
	previousLeader leaderContact
	balancedAt     time.Time // when lanes last moved for balance
	plannedIndex   uint64    // View.Index at the last call of assign.Plan
	plannedAt      time.Time
	plannedMembers []assign.Member         // the members at that call
	waitingSince   map[LaneEpoch]time.Time // planned moves whose next owner is not ready yet
}

// round updates the active configuration, advances the planned moves in progress, and then starts new moves.
func (p *planner) round(ctx context.Context, now time.Time) error {
	reports := p.n.reports.latest()
	if err := p.activateConfig(ctx, reports, now); err != nil {
		return err
	}
	if err := p.completeMoves(ctx, reports); err != nil {
		return err
	}
	if err := p.requestReleases(ctx, reports, now); err != nil {
		return err
	}
	return p.assign(ctx, reports, now)
}

// activateConfig changes the active configuration if the live members' files call for it. See View.nextConfig.
func (p *planner) activateConfig(ctx context.Context, reports map[string]receivedReport, now time.Time) error {
	v, _ := p.n.fsm.View()
	var alive []string
	for _, m := range p.members(v, reports, now) {
		if m.Alive {
			alive = append(alive, m.ID)
		}
	}
	next := v.nextConfig(alive, p.n.ID())
	if next == nil {
		return nil
	}
	p.n.log.Info("the cluster applies a changed configuration", "members", alive)
	return p.n.applyAsLeader(ctx, Command{Config: next})
}

// completeMoves passes the lanes that their owners report as released to their next owners.
func (p *planner) completeMoves(ctx context.Context, reports map[string]receivedReport) error {
	v, _ := p.n.fsm.View()
	for _, id := range v.sortedMembers() {
		released := xslices.Filter(reports[id].Released, func(ref LaneEpoch) bool {
			l, ok := v.Lane(ref.Lane)
			return ok && l.Owner == id && l.Epoch == ref.Epoch && l.Release
		})
		if err := applyInChunks(ctx, p.n, released, func(part []LaneEpoch) Command { return Command{By: id, Released: part} }); err != nil {
			return err
		}
	}
	return nil
}

// applyInChunks commits one command for every lanesPerCommand lanes.
func applyInChunks[T any](ctx context.Context, n *Node, lanes []T, command func(part []T) Command) error {
	for part := range slices.Chunk(lanes, lanesPerCommand) {
		if err := n.applyAsLeader(ctx, command(part)); err != nil {
			return err
		}
	}
	return nil
}

// requestReleases asks owners to release the lanes whose next owner is ready. It cancels moves that have waited longer than
// Timing.Ready.
func (p *planner) requestReleases(ctx context.Context, reports map[string]receivedReport, now time.Time) error {
	v, _ := p.n.fsm.View()
	ready := make(map[LaneEpoch]string)
	for id, h := range reports {
		for _, ref := range h.Ready {
			ready[ref] = id
		}
	}
	var toRelease []LaneEpoch
	var toCancel []Move
	waits := make(map[LaneEpoch]time.Time)
	v.Each(func(id model.Lane, _ *Topic, l Lane) {
		if l.Next == "" || l.Release {
			return
		}
		ref := LaneEpoch{id, l.Epoch}
		since, ok := p.waitingSince[ref]
		if !ok {
			since = now
		}
		switch {
		case ready[ref] == l.Next:
			toRelease = append(toRelease, ref)
		case now.Sub(since) > p.n.o.Timing.Ready:
			toCancel = append(toCancel, Move{LaneEpoch: ref, Why: l.Why}) // an empty To cancels the move
		default:
			waits[ref] = since
		}
	})
	p.waitingSince = waits
	if err := applyInChunks(ctx, p.n, toRelease, func(part []LaneEpoch) Command { return Command{Release: part} }); err != nil {
		return err
	}
	return applyInChunks(ctx, p.n, toCancel, planCommand)
}

func planCommand(part []Move) Command { return Command{Plan: part} }

// assign computes new moves and commits them.
func (p *planner) assign(ctx context.Context, reports map[string]receivedReport, now time.Time) error {
	v, _ := p.n.fsm.View()
	members := p.members(v, reports, now)
	if slices.Equal(members, p.plannedMembers) && v.Index == p.plannedIndex && now.Sub(p.plannedAt) < replanEvery {
		return nil // planning is slow with very many lanes
	}
	if !slices.Equal(eligibleIDs(members), eligibleIDs(p.plannedMembers)) {
		p.balancedAt = time.Time{} // balance now, so that a new member gets lanes at once
	}
	p.plannedIndex = v.Index
	p.plannedAt = now
	p.plannedMembers = members
	rates := make(map[model.Lane]float64)
	for _, h := range reports {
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
	moves := assign.Plan(members, lanes, maxPlannedMoves)
	return p.applyMoves(ctx, moves, epochs, now)
}

// members returns which members are alive and which should have no lanes. A new leader has no reports yet, so each lease
// counts from the start of its leadership. The previous leader's lease counts from its last contact, since it was silent
// before the election.
func (p *planner) members(v *View, reports map[string]receivedReport, now time.Time) (ms []assign.Member) {
	lease := p.n.o.Timing.Lease
	for _, id := range v.sortedMembers() {
		lastSeen := p.leaderSince
		if id == p.previousLeader.id {
			lastSeen = p.previousLeader.at
		}
		if h, reported := reports[id]; reported {
			lastSeen = h.at
		}
		m := v.Members[id]
		ms = append(ms, assign.Member{ID: id, Alive: now.Sub(lastSeen) <= lease, Draining: m.Draining || m.Leaving || !v.Agrees(m)})
	}
	return ms
}

// eligibleIDs returns the members that may get lanes.
func eligibleIDs(ms []assign.Member) (ids []string) {
	for _, m := range ms {
		if m.Alive && !m.Draining {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

func (p *planner) applyMoves(ctx context.Context, moves []assign.Move, epochs map[model.Lane]uint64, now time.Time) error {
	immediate, deferred, balances := splitMoves(moves, epochs, now.Sub(p.balancedAt) >= balanceEvery)
	if err := applyInChunks(ctx, p.n, immediate, func(part []Move) Command { return Command{Assign: part} }); err != nil {
		return err
	}
	if balances {
		p.balancedAt = now
	}
	return applyInChunks(ctx, p.n, deferred, planCommand)
}

// splitMoves separates immediate moves from planned ones, which wait for the lane's owner. It drops moves for balance unless
// mayBalance is set; balances reports whether it kept any.
func splitMoves(moves []assign.Move, epochs map[model.Lane]uint64, mayBalance bool) (immediate, deferred []Move, balances bool) {
	for _, m := range moves {
		move := Move{LaneEpoch: LaneEpoch{m.Lane, epochs[m.Lane]}, To: m.To, Why: Why(m.Reason)}
		switch forBalance := m.Reason == assign.Balance; {
		case !m.Planned:
			immediate = append(immediate, move)
		case forBalance && !mayBalance:
		default:
			deferred = append(deferred, move)
			balances = balances || forBalance
		}
	}
	return immediate, deferred, balances
}

// watchLeader keeps n.leader current and stores the cluster id on disk, until ctx ends.
func (n *Node) watchLeader(ctx context.Context) error {
	storedID := n.disk.cluster()
	for ctx.Err() == nil {
		v, changed := n.fsm.View()
		if v.Cluster != "" {
			n.skipRestore(v.Cluster)
		}
		if v.Cluster != "" && v.Cluster != storedID {
			switch err := n.disk.storeCluster(v.Cluster); {
			case err == nil:
				storedID = v.Cluster
			case !isFull(err):
				return err
			}
		}
		id := n.raftLeader()
		if id == "" && n.disk.log.writeError() != nil {
			id = n.leaderFromPeers(ctx)
		}
		leader := &Leader{ID: id, Term: n.raft.CurrentTerm()}
		n.recordLeaderContact(leader.ID)
		if was := n.leader.Swap(leader); was == nil || was.ID != leader.ID {
			n.log.Info("leader of the cluster", "leader", leader.ID, "raft_term", leader.Term)
		}
		pause.OrWake(ctx, n.o.Timing.Look, changed)
	}
	return ctx.Err()
}

// recordLeaderContact records the time of the last contact with the leader, if that is another node.
func (n *Node) recordLeaderContact(id string) {
	if id == "" || id == n.ID() {
		return
	}
	at := n.raft.LastContact()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lastLeader = leaderContact{id, at}
}

// takePreviousLeader returns and clears the last contact with another leader. If it were kept and this node's leader tasks
// restarted, the planner would count that member's lease from the old contact, and take it for dead.
func (n *Node) takePreviousLeader() (previous leaderContact) {
	n.mu.Lock()
	defer n.mu.Unlock()
	previous = n.lastLeader
	n.lastLeader = leaderContact{}
	return previous
}

// Leader returns the leader as far as this node knows. Its ID is "" if none is known.
func (n *Node) Leader() Leader {
	if l := n.leader.Load(); l != nil {
		return *l
	}
	return Leader{}
}

// watchFatal stops Raft and returns the error if the state machine or the Raft log fails.
func (n *Node) watchFatal(ctx context.Context) error {
	select {
	case err := <-n.fsm.fatal:
		n.stopRaft()
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// keepRegistered adds this node to View.Members and keeps its entry current, until ctx ends.
func (n *Node) keepRegistered(ctx context.Context) error {
	for ctx.Err() == nil {
		v, changed := n.fsm.View()
		was, ok := v.Members[n.ID()]
		m := n.self()
		registered := ok && was.Boot == n.boot && m.sameAs(was)
		if v.Cluster != "" && !registered {
			if err := n.Do(ctx, Command{Join: &m}); err != nil && ctx.Err() == nil {
				n.log.Info("cannot register this node with the cluster yet", "error", err)
			}
		}
		select {
		case <-changed:
		case <-n.memberChanged:
		case <-time.After(n.o.Timing.Election):
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// sameAs compares the fields that a member publishes about itself.
func (m Member) sameAs(known Member) bool {
	return m.Raft == known.Raft && m.API == known.API && m.Version == known.Version && maps.Equal(m.Config, known.Config) && maps.Equal(m.File, known.File)
}
