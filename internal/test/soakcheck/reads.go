package soakcheck

import "sync"

// Reads lists the records that a consumer group has read. The zero value is ready to use, from any goroutine.
type Reads struct {
	mu     sync.Mutex
	phases map[int]readPhases // by the record's id
}

type readPhases struct{ first, last int }

// Add notes that the group read a record after so many failovers.
func (g *Reads) Add(phase, id int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.phases == nil {
		g.phases = map[int]readPhases{}
	}
	read, ok := g.phases[id]
	if !ok {
		read.first = phase
	}
	read.last = phase
	g.phases[id] = read
}

// Has reports whether the group has ever read a record.
func (g *Reads) Has(id int) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, ok := g.phases[id]
	return ok
}

// Check wants the group to have read every record of a log. In a phase that a planned failover began, it may repeat none.
func (g *Reads) Check(lane Lane, log []Record, phase int, planned bool) []Problem {
	g.mu.Lock()
	defer g.mu.Unlock()
	var p problems
	for _, r := range log {
		switch read, ok := g.phases[r.ID]; {
		case !ok:
			p.add(Skipped, "the group has not read "+r.in(lane))
		case planned && read.first < phase && read.last == phase:
			p.add(Reread, "the group read "+r.in(lane)+" on both clusters")
		}
	}
	return p.list
}
