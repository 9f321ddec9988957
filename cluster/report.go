package cluster

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/model"
)

// Report is what a worker tells the leader of itself. While it is told, its lanes are its own.
type Report struct {
	Member string `json:"member"`
	Boot   string `json:"boot"`
	// Rates are what the worker's lanes moved lately, in bytes per second; lanes that stand still are left out.
	Rates []Rate `json:"rates,omitempty"`
	// Ready are lanes that the worker is to get and can take over at once.
	Ready []LaneEpoch `json:"ready,omitempty"`
	// Released are lanes that the worker was to let go, and has.
	Released []LaneEpoch `json:"released,omitempty"`
}

// Set says anew which lanes of a link the worker is ready for, and which it has let go.
func (r *Report) Set(link string, ready, released []LaneEpoch) {
	r.Ready, r.Released = replaced(r.Ready, link, ready), replaced(r.Released, link, released)
}

// Forget drops what was told of a link.
func (r *Report) Forget(link string) {
	r.Set(link, nil, nil)
	r.Rates = slices.DeleteFunc(slices.Clone(r.Rates), func(x Rate) bool { return x.Link == link })
}

// replaced returns a new slice, since who tells the old one may be at it.
func replaced(refs []LaneEpoch, link string, now []LaneEpoch) []LaneEpoch {
	kept := slices.DeleteFunc(slices.Clone(refs), func(l LaneEpoch) bool { return l.Link == link })
	return append(kept, now...)
}

// Rate is what one lane moves.
type Rate struct {
	model.Lane
	BytesPerSecond float64 `json:"b"`
}

// Report changes what this node tells the leader, and tells it at once.
func (n *Node) Report(change func(*Report)) {
	n.mu.Lock()
	change(&n.own)
	n.mu.Unlock()
	select {
	case n.told <- struct{}{}:
	default:
	}
}

// report tells the leader of this worker until ctx ends.
func (n *Node) report(ctx context.Context) error {
	for ctx.Err() == nil {
		n.mu.Lock()
		r := n.own
		n.mu.Unlock()
		r.Member, r.Boot = n.o.Member.ID, n.boot
		n.tell(ctx, r)
		pause.OrWake(ctx, n.o.Timing.Report, n.told)
	}
	return ctx.Err()
}

// tell gives a report to the leader. One that gets lost is told anew soon.
func (n *Node) tell(ctx context.Context, r Report) {
	err := n.take(r)
	nl := (*notLeaderError)(nil)
	if !errors.As(err, &nl) || nl.leader == "" || nl.leader == n.o.Member.ID {
		return
	}
	if err := n.rpc.call(ctx, nl.leader, pathReport, r, nil); err != nil {
		n.log.Debug("the leader did not accept the report", "leader", nl.leader, "error", err)
		pause.For(ctx, doEvery)
	}
}

// take notes a worker's report: the leader does.
func (n *Node) take(r Report) error {
	if err := n.leads(); err != nil {
		return err
	}
	n.reports.note(r, time.Now())
	return nil
}

// reports are what a leader was told.
type reports struct {
	mu      sync.Mutex // guards the fields below
	of      map[string]heard
	changed chan struct{} // holds an element when there is something new to plan for
}

// heard is a report and when it came, by the monotonic clock.
type heard struct {
	Report
	at time.Time
}

func newReports() *reports {
	return &reports{of: make(map[string]heard), changed: make(chan struct{}, 1)}
}

func (r *reports) note(rep Report, now time.Time) {
	r.mu.Lock()
	r.of[rep.Member] = heard{rep, now}
	r.mu.Unlock()
	if len(rep.Ready) > 0 || len(rep.Released) > 0 {
		select {
		case r.changed <- struct{}{}:
		default:
		}
	}
}

func (r *reports) heard() map[string]heard {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.of)
}

// forget begins anew: a new leader was told nothing yet.
func (r *reports) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.of)
}
