// Package assign plans which member of a cluster has which lane. It is pure: values in, moves with reasons out.
package assign

import (
	"cmp"
	"container/heap"
	"slices"

	"lockstep/internal/model"
)

// Member is a process that may have lanes.
type Member struct {
	ID       string
	Alive    bool // it was heard of lately
	Draining bool // it is to have no lanes
}

// Lane is a lane as it is now.
type Lane struct {
	model.Lane
	Owner, Next    string  // "" is nobody
	BytesPerSecond float64 // measured; 0 where it is not known
}

// Move gives a lane to another member.
type Move struct {
	Lane     model.Lane
	From, To string
	// Planned moves wait until the owner has let go; the others happen at once, since there is nobody who could.
	Planned bool
	Reason  Reason
}

// Reason says why a lane moves.
type Reason string

// The reasons.
const (
	New     Reason = "new"     // nobody had it
	Lost    Reason = "lost"    // its owner is not heard of any more
	Drain   Reason = "drain"   // its owner is to have no lanes
	Balance Reason = "balance" // its owner has more to do than others
)

const (
	// laneCost is what a lane costs while nothing moves, in bytes per second: so many idle lanes weigh as one busy lane.
	laneCost = 10_000
	// tolerance is how far a member may be off the average before lanes move for balance: each move costs a standstill.
	tolerance = 0.1
)

// Plan returns the moves that are to begin now. Lanes without a living owner are given away first, all of them; of
// planned moves, those of draining members before those for balance, there are never more than maxMoves under way at a
// time. A lane that is on its way already is let go its way, unless who is to get it cannot have it. Where nothing has to change, there
// are no moves; a member's loss moves only its lanes. The order of the arguments does not matter.
func Plan(members []Member, lanes []Lane, maxMoves int) []Move {
	p := newPlanner(members)
	var orphans []Lane
	inProgress := 0
	for _, l := range lanes {
		switch {
		case !p.alive[l.Owner]:
			orphans = append(orphans, l)
		case l.Next != "" && p.eligible[l.Next]:
			inProgress++
			p.addLoad(l.Next, l)
		default:
			p.addLoad(l.Owner, l)
		}
	}
	p.rank()
	p.assignOrphans(orphans)
	p.movesLeft = maxMoves - inProgress
	p.drain()
	p.balance()
	return p.moves
}

// planner is a plan in the making.
type planner struct {
	alive, eligible map[string]bool // members that may have a lane for now, and that may get one
	loads           map[string]*load
	ranking         ranking // of those that can; the one with the least to do first
	moves           []Move
	movesLeft       int
}

// load is what a member has.
type load struct {
	id    string
	cost  float64
	lanes []Lane
}

func newPlanner(members []Member) *planner {
	p := &planner{alive: map[string]bool{}, eligible: map[string]bool{}, loads: map[string]*load{}}
	for _, m := range members {
		if m.Alive {
			p.alive[m.ID], p.eligible[m.ID] = true, !m.Draining
			p.loads[m.ID] = &load{id: m.ID}
		}
	}
	if !slices.ContainsFunc(members, func(m Member) bool { return m.Alive && !m.Draining }) {
		// All are to be emptied. A lane is better with one of those than with nobody, and moves no more.
		for id := range p.alive {
			p.eligible[id] = true
		}
	}
	return p
}

func (p *planner) addLoad(id string, l Lane) {
	p.loads[id].lanes = append(p.loads[id].lanes, l)
	p.loads[id].cost += cost(l)
}

func cost(l Lane) float64 { return laneCost + max(0, l.BytesPerSecond) }

// rank ranks the members that can have lanes.
func (p *planner) rank() {
	for _, l := range p.loads {
		slices.SortFunc(l.lanes, heavierFirst)
		if p.eligible[l.id] {
			p.ranking = append(p.ranking, l)
		}
	}
	slices.SortFunc(p.ranking, func(a, b *load) int { return cmp.Compare(a.id, b.id) })
	heap.Init(&p.ranking)
}

func heavierFirst(a, b Lane) int {
	return cmp.Or(cmp.Compare(cost(b), cost(a)), a.Compare(b.Lane))
}

// assignOrphans gives lanes without a living owner to those with the least to do, the heaviest first.
func (p *planner) assignOrphans(lanes []Lane) {
	if len(p.ranking) == 0 {
		return
	}
	slices.SortFunc(lanes, heavierFirst)
	for _, l := range lanes {
		reason := Lost
		if l.Owner == "" {
			reason = New
		}
		p.moveToLeastLoaded(l, reason, false)
	}
}

// moveToLeastLoaded moves a lane to the member with the least to do.
func (p *planner) moveToLeastLoaded(l Lane, r Reason, planned bool) {
	to := p.ranking[0]
	p.moves = append(p.moves, Move{Lane: l.Lane, From: l.Owner, To: to.id, Planned: planned, Reason: r})
	to.cost += cost(l)
	heap.Fix(&p.ranking, 0)
}

// drain moves lanes away from members that are to have none.
func (p *planner) drain() {
	if len(p.ranking) == 0 {
		return
	}
	for _, id := range p.draining() {
		for _, l := range p.loads[id].lanes {
			if p.movesLeft <= 0 {
				return
			}
			if l.Next == "" || !p.eligible[l.Next] {
				p.moveToLeastLoaded(l, Drain, true)
				p.movesLeft--
			}
		}
	}
}

func (p *planner) draining() (ids []string) {
	for id := range p.loads {
		if !p.eligible[id] {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// balance moves lanes from the members with the most to do to those with the least, as long as that pays.
func (p *planner) balance() {
	if len(p.ranking) < 2 {
		return
	}
	var total float64
	for _, l := range p.ranking {
		total += l.cost
	}
	average := total / float64(len(p.ranking))
	for p.movesLeft > 0 {
		most, least := p.mostLoaded(), p.ranking[0]
		if most.cost-average <= tolerance*average && average-least.cost <= tolerance*average {
			return
		}
		i := movable(most, (most.cost-least.cost)/2)
		if i < 0 {
			return
		}
		l := most.lanes[i]
		most.lanes = slices.Delete(most.lanes, i, i+1)
		most.cost -= cost(l)
		p.moveToLeastLoaded(l, Balance, true)
		heap.Init(&p.ranking)
		p.movesLeft--
	}
}

func (p *planner) mostLoaded() *load {
	return slices.MaxFunc(p.ranking, func(a, b *load) int { return cmp.Or(cmp.Compare(a.cost, b.cost), cmp.Compare(b.id, a.id)) })
}

// movable returns the heaviest lane that is not on its way and does not weigh more than most; -1: none.
func movable(from *load, maxCost float64) int {
	i, _ := slices.BinarySearchFunc(from.lanes, maxCost, func(l Lane, maxCost float64) int {
		if cost(l) > maxCost {
			return -1
		}
		return 1
	})
	for ; i < len(from.lanes); i++ {
		if from.lanes[i].Owner == from.id && from.lanes[i].Next == "" {
			return i
		}
	}
	return -1
}

// ranking is a heap of members, the one with the least to do on top.
type ranking []*load

func (r ranking) Len() int { return len(r) }
func (r ranking) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(r[i].cost, r[j].cost), cmp.Compare(r[i].id, r[j].id)) < 0
}
func (r ranking) Swap(i, j int) { r[i], r[j] = r[j], r[i] }
func (r *ranking) Push(x any)   { *r = append(*r, x.(*load)) }
func (r *ranking) Pop() any {
	old := *r
	x := old[len(old)-1]
	*r = old[:len(old)-1]
	return x
}
