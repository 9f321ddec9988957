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
	r.Ready, r.Released = replaceLink(r.Ready, link, ready), replaceLink(r.Released, link, released)
}

// Forget drops what was told of a link.
func (r *Report) Forget(link string) {
	r.Set(link, nil, nil)
	r.Rates = slices.DeleteFunc(slices.Clone(r.Rates), func(x Rate) bool { return x.Link == link })
}

// replaceLink returns a new slice, since who tells the old one may be at it.
func replaceLink(refs []LaneEpoch, link string, updated []LaneEpoch) []LaneEpoch {
	kept := slices.DeleteFunc(slices.Clone(refs), func(l LaneEpoch) bool { return l.Link == link })
	return append(kept, updated...)
}

// Rate is what one lane moves.
type Rate struct {
	model.Lane
	BytesPerSecond float64 `json:"b"`
}

// Report changes what this node tells the leader, and tells it at once.
func (n *Node) Report(change func(*Report)) {
	n.mu.Lock()
	change(&n.ownReport)
	n.mu.Unlock()
	select {
	case n.reportChanged <- struct{}{}:
	default:
	}
}

// reportLoop tells the leader of this worker until ctx ends.
func (n *Node) reportLoop(ctx context.Context) error {
	for ctx.Err() == nil {
		n.mu.Lock()
		r := n.ownReport
		n.mu.Unlock()
		r.Member, r.Boot = n.o.Member.ID, n.boot
		n.sendReport(ctx, r)
		pause.OrWake(ctx, n.o.Timing.Report, n.reportChanged)
	}
	return ctx.Err()
}

// sendReport gives a report to the leader. One that gets lost is told anew soon.
func (n *Node) sendReport(ctx context.Context, r Report) {
	err := n.receiveReport(r)
	nl := (*notLeaderError)(nil)
	if !errors.As(err, &nl) || nl.leader == "" || nl.leader == n.o.Member.ID {
		return
	}
	if err := n.rpc.call(ctx, nl.leader, pathReport, r, nil); err != nil {
		n.log.Debug("the leader did not accept the report", "leader", nl.leader, "error", err)
		pause.For(ctx, retryEvery)
	}
}

// receiveReport notes a worker's report: the leader does.
func (n *Node) receiveReport(r Report) error {
	if err := n.checkLeader(); err != nil {
		return err
	}
	n.reports.record(r, time.Now())
	return nil
}

// reportTable are what a leader was told.
type reportTable struct {
	mu       sync.Mutex // guards the fields below
	byMember map[string]receivedReport
	changed  chan struct{} // holds an element when there is something new to plan for
}

// receivedReport is a report and when it came, by the monotonic clock.
type receivedReport struct {
	Report
	at time.Time
}

func newReportTable() *reportTable {
	return &reportTable{byMember: make(map[string]receivedReport), changed: make(chan struct{}, 1)}
}

func (r *reportTable) record(rep Report, now time.Time) {
	r.mu.Lock()
	r.byMember[rep.Member] = receivedReport{rep, now}
	r.mu.Unlock()
	if len(rep.Ready) > 0 || len(rep.Released) > 0 {
		select {
		case r.changed <- struct{}{}:
		default:
		}
	}
}

func (r *reportTable) latest() map[string]receivedReport {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.byMember)
}

// reset begins anew: a new leader was told nothing yet.
func (r *reportTable) reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.byMember)
}
