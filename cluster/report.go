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

// Report is a member's heartbeat to the leader. Each one renews the member's lease on its lanes; see Timing.Lease.
type Report struct {
	Member string `json:"member"`
	Boot   string `json:"boot"` // the id of the member's process
	// Rates holds the recent throughput of the member's lanes. Idle lanes are omitted.
	Rates []Rate `json:"rates,omitempty"`
	// Ready lists the lanes that are moving to this member, and that it can take over at once.
	Ready []LaneEpoch `json:"ready,omitempty"`
	// Released lists the lanes that the member was asked to release, and has stopped.
	Released []LaneEpoch `json:"released,omitempty"`
}

// Set replaces a link's lanes in Ready and Released.
func (r *Report) Set(link string, ready, released []LaneEpoch) {
	r.Ready = replaceLink(r.Ready, link, ready)
	r.Released = replaceLink(r.Released, link, released)
}

// Forget removes all lanes of a link from the report.
func (r *Report) Forget(link string) {
	r.Set(link, nil, nil)
	r.Rates = slices.DeleteFunc(slices.Clone(r.Rates), func(x Rate) bool { return x.Link == link })
}

// replaceLink replaces a link's lanes in a copy of refs, since reportLoop may be sending the original.
func replaceLink(refs []LaneEpoch, link string, updated []LaneEpoch) []LaneEpoch {
	kept := slices.DeleteFunc(slices.Clone(refs), func(l LaneEpoch) bool { return l.Link == link })
	return append(kept, updated...)
}

// Rate is one lane's throughput.
type Rate struct {
	model.Lane
	BytesPerSecond float64 `json:"b"`
}

// Report updates this node's report, and has it sent without waiting for the next interval.
func (n *Node) Report(change func(*Report)) {
	n.mu.Lock()
	change(&n.ownReport)
	n.mu.Unlock()
	pause.Wake(n.reportChanged)
}

// reportLoop sends this node's report periodically and after each change, until ctx ends.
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

// sendReport delivers a report to the leader, which may be this node. It does not retry, since the next report follows soon.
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

// receiveReport records a member's report on the leader.
func (n *Node) receiveReport(r Report) error {
	if err := n.checkLeader(); err != nil {
		return err
	}
	n.reports.record(r, time.Now())
	return nil
}

// reportTable holds each member's latest report to this node.
type reportTable struct {
	mu       sync.Mutex // guards byMember
	byMember map[string]receivedReport
	term     uint64 // the Raft term at the last reset
	resetAt  time.Time
	previous leaderContact // at the last reset
	changed  chan struct{} // wakes the planner when a report has ready or released lanes
}

// receivedReport is a report with its arrival time, by the monotonic clock.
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
		pause.Wake(r.changed)
	}
}

func (r *reportTable) latest() map[string]receivedReport {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.byMember)
}

// reset drops the reports of this node's earlier leadership.
func (r *reportTable) reset(term uint64, now time.Time, previous leaderContact) {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.byMember)
	r.term = term
	r.resetAt = now
	r.previous = previous
}

// ofTerm returns the reports of a Raft term, the last contact with the leader before it, and for how long reports were collected.
func (r *reportTable) ofTerm(term uint64, now time.Time) (map[string]receivedReport, leaderContact, time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.term != term {
		return nil, leaderContact{}, 0
	}
	return maps.Clone(r.byMember), r.previous, now.Sub(r.resetAt)
}
