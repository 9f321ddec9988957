package e2e

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// soakRound is one or two faults at a time, and a change of topics while they last.
type soakRound struct {
	faults []soakFault // the last one starts first and ends last
	topics topicChange
}

type topicChange string

const (
	topicComes      topicChange = "a topic is created"
	topicGrows      topicChange = "a topic grows"
	topicGoes       topicChange = "a topic is deleted"
	topicComesAndGo topicChange = "a topic is created and soon deleted"
)

// routine reports whether the round must change no verdict and log no warning.
func (r soakRound) routine() bool {
	return (r.topics == topicComes || r.topics == topicGrows) && !slices.ContainsFunc(r.faults, func(f soakFault) bool { return !f.routine })
}

func (r soakRound) String() string {
	var parts []string
	for _, f := range slices.Backward(r.faults) {
		parts = append(parts, fmt.Sprintf("%s (%d)", f.name, f.victim))
	}
	return strings.Join(append(parts, string(r.topics)), ", ")
}

// soakPlan draws rounds. It uses every fault once before it repeats one.
type soakPlan struct {
	rand      *rand.Rand
	all, left []soakFault
	due       []soakFault // of the options; they come first
}

func newSoakPlan(seed uint64, faults []soakFault) *soakPlan {
	return &soakPlan{rand: rand.New(rand.NewPCG(seed, 2)), all: faults}
}

// next never has two faults of one cluster, since Kafka itself may then lose acknowledged records.
func (p *soakPlan) next() soakRound {
	if len(p.left) == 0 {
		p.left = slices.Clone(p.all)
		p.rand.Shuffle(len(p.left), func(i, j int) { p.left[i], p.left[j] = p.left[j], p.left[i] })
	}
	changes := []topicChange{topicComes, topicGrows, topicGoes, topicComesAndGo}
	if len(p.due) > 0 {
		return soakRound{faults: p.takeDue(), topics: changes[p.rand.IntN(len(changes))]}
	}
	first := p.take(0)
	if first.routine && p.rand.IntN(3) > 0 {
		return soakRound{faults: []soakFault{first}, topics: changes[p.rand.IntN(2)]}
	}
	r := soakRound{faults: []soakFault{first}, topics: changes[p.rand.IntN(len(changes))]}
	if i := slices.IndexFunc(p.left, func(f soakFault) bool { return f.domain != first.domain }); i >= 0 && p.rand.IntN(3) > 0 {
		r.faults = append(r.faults, p.take(i))
	}
	return r
}

// takeDue returns the next fault of an option, and one during which it happens.
func (p *soakPlan) takeDue() []soakFault {
	due := p.due[0]
	p.due = p.due[1:]
	due.victim = 1 + p.rand.Int32N(3)
	if i := slices.IndexFunc(p.left, func(f soakFault) bool { return slices.Contains(due.beside, f.domain) }); i >= 0 {
		return []soakFault{due, p.take(i)}
	}
	return []soakFault{due}
}

func (p *soakPlan) take(i int) soakFault {
	f := p.left[i]
	p.left = slices.Delete(p.left, i, i+1)
	f.victim = 1 + p.rand.Int32N(3)
	return f
}

// soakEnding says how the soak fails over.
type soakEnding struct {
	planned bool
	down    int32 // a broker of the standby that is stopped meanwhile, or 0
	twice   bool  // the applications return, and then make a second round trip
}

func endUnplanned(e *soakEnding) { e.planned = false }

func (p *soakPlan) ending() soakEnding {
	return soakEnding{planned: p.rand.IntN(2) == 0, down: p.rand.Int32N(4)}
}

func TestSoakPlan_RepeatsWithItsSeedAndUsesEveryFault(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		a, b, used := newSoakPlan(seed, soakFaults()), newSoakPlan(seed, soakFaults()), map[string]bool{}
		for range soakFaults() {
			r := a.next()
			if again := b.next(); r.String() != again.String() {
				t.Fatalf("seed %d gave %s, then %s", seed, r, again)
			}
			if len(r.faults) == 2 && r.faults[0].domain == r.faults[1].domain {
				t.Errorf("seed %d has two faults of the %s: %s", seed, r.faults[0].domain, r)
			}
			for _, f := range r.faults {
				used[f.name] = true
			}
		}
		if len(used) != len(soakFaults()) {
			t.Errorf("seed %d used %d of %d faults", seed, len(used), len(soakFaults()))
		}
	}
}
