// Package assign decides which lanes move to which member of a cluster. It has no state and does no I/O. Start at Plan.
//
// A lane's cost is its throughput plus a constant, and a member's load is the cost of its lanes. An orphan is a lane without a
// live owner.
package assign

import (
	"cmp"
	"container/heap"
	"slices"

	"lockstep/internal/model"
)

// Member is a node that may own lanes.
type Member struct {
	ID       string
	Alive    bool // the member's lease has not expired
	Draining bool // the member should have no lanes
}

// Lane is a lane's current assignment and throughput.
type Lane struct {
	model.Lane
	Owner, Next    string  // Next is the destination of a move in progress; "" means none
	BytesPerSecond float64 // measured; 0 if unknown
}

// Move gives a lane to another member.
type Move struct {
	Lane     model.Lane
	From, To string
	// Planned moves wait until the owner has released the lane. The others are immediate, since the lane has no live owner.
	Planned bool
	Reason  Reason
}

// Reason says why a lane moves.
type Reason string

// The reasons for a move.
const (
	New     Reason = "new"     // the lane has no owner
	Lost    Reason = "lost"    // the owner is not alive
	Drain   Reason = "drain"   // the owner is draining
	Balance Reason = "balance" // the owner has more load than other members
)

const (
	// laneCost is the cost of an idle lane, in bytes per second, so that idle lanes are spread too.
	laneCost = 10_000
	// tolerance is the fraction by which a load may differ from the average before lanes move for balance. Each move stalls a lane.
	tolerance = 0.1
)

// Plan returns the moves to start now. It first assigns all orphans. It then plans moves away from draining members, and last
// for balance, until maxMoves planned moves are in progress. A move in progress is left alone, unless its owner is dead or its
// destination may no longer get lanes. A balanced cluster gets no moves. The loss of a member moves other members' lanes only
// if loads are uneven once the orphans are assigned. The order of members and lanes does not matter.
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

// planner holds the state of one call of Plan.
type planner struct {
	alive, eligible map[string]bool // live members may keep lanes for now; eligible ones may also get lanes
	loads           map[string]*load
	ranking         ranking // the eligible members
	moves           []Move
	movesLeft       int // how many more planned moves may start
}

// load is one member's lanes and total cost. A moving lane counts for its destination.
type load struct {
	id    string
	cost  float64
	lanes []Lane
}

func newPlanner(members []Member) *planner {
	p := &planner{alive: map[string]bool{}, eligible: map[string]bool{}, loads: map[string]*load{}}
	for _, m := range members {
		if m.Alive {
			p.alive[m.ID] = true
			p.eligible[m.ID] = !m.Draining
			p.loads[m.ID] = &load{id: m.ID}
		}
	}
	if !slices.ContainsFunc(members, func(m Member) bool { return m.Alive && !m.Draining }) {
		// All live members are draining. A draining owner is better than none, so treat them as if none were.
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

// rank sorts each member's lanes, heaviest first, and builds the heap of eligible members.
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

// assignOrphans gives each lane to the least loaded member, heaviest lane first.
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

// moveToLeastLoaded adds a move. The receiver gets the lane's cost but not the lane, so that one Plan never moves a lane twice.
func (p *planner) moveToLeastLoaded(l Lane, r Reason, planned bool) {
	to := p.ranking[0]
	p.moves = append(p.moves, Move{Lane: l.Lane, From: l.Owner, To: to.id, Planned: planned, Reason: r})
	to.cost += cost(l)
	heap.Fix(&p.ranking, 0)
}

// drain moves lanes away from draining members.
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

// balance moves lanes from the most to the least loaded member, until both are within tolerance or no lane is light enough. A
// lane may cost at most half their difference, so that the receiver does not end up with more load than the giver.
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

// movable returns the index of the heaviest lane that is not moving and costs at most maxCost, or -1.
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

// ranking is a heap of members, with the least loaded on top.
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
