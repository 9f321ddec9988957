package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"lockstep/internal/base/pause"
)

// MemberStatus is a member with its health and load. Only the leader knows Heard, Alive and BytesPerSecond.
type MemberStatus struct {
	Member
	Leader bool
	Voter  bool
	// Heard is the age of the member's last report. It is negative if there is none, or if this node is not the leader.
	Heard time.Duration
	Alive bool
	// Unknown says that the member may be alive all the same: this node does not lead, or has been elected too recently to tell.
	Unknown        bool
	Lanes          int
	BytesPerSecond float64
	Conflict       []string // the keys in which the member's file differs from the active configuration
}

// Status returns the members, sorted by id. On a follower, no member is marked as alive.
func (n *Node) Status(now time.Time) []MemberStatus {
	v, _ := n.fsm.View()
	leads := n.checkLeader() == nil
	lanes := v.laneCounts()
	voters := n.voters()
	leader := n.Leader().ID
	var reports map[string]receivedReport
	var previous leaderContact
	var ledFor time.Duration
	if leads {
		leader = n.ID() // watchLeader may not have noticed the election yet
		reports, previous, ledFor = n.reports.ofTerm(n.raft.CurrentTerm(), now)
	}
	var out []MemberStatus
	for _, id := range v.sortedMembers() {
		m := v.Members[id]
		s := MemberStatus{Member: m, Leader: id == leader, Voter: slices.Contains(voters, id), Heard: -1, Lanes: lanes[id], Conflict: v.Conflict(m)}
		switch h, reported := reports[id]; {
		case !leads:
			s.Unknown = true
		case reported:
			s.Heard = now.Sub(h.at)
			s.Alive = s.Heard <= n.o.Timing.Lease
			for _, r := range h.Rates {
				s.BytesPerSecond += r.BytesPerSecond
			}
		case s.Leader:
			s.Alive = true
		case id == previous.id:
			s.Heard = now.Sub(previous.at)
			s.Unknown = s.Heard <= n.o.Timing.Lease
		default:
			s.Unknown = ledFor <= n.o.Timing.Lease
		}
		out = append(out, s)
	}
	for _, id := range voters { // a peer that has never started is in Raft's configuration only
		if _, joined := v.Members[id]; !joined {
			out = append(out, MemberStatus{Member: Member{ID: id, Raft: n.o.Peers[id]}, Leader: id == leader, Voter: true, Heard: -1, Unknown: !leads})
		}
	}
	slices.SortFunc(out, func(a, b MemberStatus) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

func (v *View) laneCounts() map[string]int {
	out := make(map[string]int)
	for _, t := range v.Topics {
		for _, l := range t.Lanes {
			if l.Owner != "" {
				out[l.Owner]++
			}
		}
	}
	return out
}

// Unassigned counts the offered lanes that have no owner, or one that is known to be silent.
func (n *Node) Unassigned(now time.Time) (lanes int) {
	v, _ := n.fsm.View()
	alive := make(map[string]bool)
	for _, s := range n.Status(now) {
		alive[s.ID] = s.Alive || s.Unknown
	}
	for _, t := range v.Topics {
		for _, l := range t.Lanes {
			if l.Offered && !alive[l.Owner] {
				lanes++
			}
		}
	}
	return lanes
}

func (n *Node) voters() (ids []string) {
	if !n.raftStarted.Load() {
		return nil
	}
	conf := n.raft.GetConfiguration()
	if conf.Error() != nil {
		return nil
	}
	for _, s := range conf.Configuration().Servers {
		if s.Suffrage == raft.Voter {
			ids = append(ids, string(s.ID))
		}
	}
	return ids
}

// Say updates this node's own Member entry. The change is replicated in the background, as soon as there is a leader.
func (n *Node) Say(change func(*Member)) {
	n.mu.Lock()
	change(&n.o.Member)
	n.mu.Unlock()
	pause.Wake(n.memberChanged)
}

// self returns the fields that this node publishes about itself in View.Members.
func (n *Node) self() Member {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.o.Member
}

// Client returns an HTTP client whose requests go to another member's Options.Serving, whatever host they name.
func (n *Node) Client(id string) *http.Client { return n.rpc.client(id) }

// RefusedError rejects an operator's request. Why has the reason and any remedy.
type RefusedError struct{ Why string }

// Error implements error.
func (e *RefusedError) Error() string { return e.Why }

// Remove has the leader remove a member from the voters and the view. It fails if the member is alive.
func (n *Node) Remove(ctx context.Context, id string) error {
	err := n.removeAsLeader(ctx, id)
	nl := (*notLeaderError)(nil)
	if errors.As(err, &nl) && nl.leader != "" {
		return n.rpc.call(ctx, nl.leader, pathRemove, removeRequest{id}, nil)
	}
	return err
}

// removeRequest asks the leader to remove a member.
type removeRequest struct {
	ID string `json:"id"`
}

func (n *Node) removeAsLeader(ctx context.Context, id string) error {
	if err := n.checkLeader(); err != nil {
		return err
	}
	responds := id == n.ID() || n.respondsAfterElection(ctx, id)
	if err := cmp.Or(ctx.Err(), n.checkLeader()); err != nil {
		return err
	}
	all := n.Status(time.Now())
	i := slices.IndexFunc(all, func(s MemberStatus) bool { return s.ID == id })
	switch {
	case i < 0:
		return &RefusedError{fmt.Sprintf("node %s is not a member", id)}
	case all[i].Alive || responds:
		return &RefusedError{fmt.Sprintf("node %s is alive: stop its process first, and remove it from cluster.peers of the other nodes", id)}
	}
	if err := n.await(n.raft.RemoveServer(raft.ServerID(id), 0, callTimeout)); err != nil {
		return fmt.Errorf("remove node %s: %w", id, err)
	}
	if v, _ := n.fsm.View(); v.Members[id].ID == "" {
		return nil // a peer that has never started is not in the view
	}
	return n.applyAsLeader(context.WithoutCancel(ctx), Command{Remove: id}) // Raft has dropped the voter, so finish even without the caller
}

// respondsAfterElection reports whether a member responds during the first lease of this node's leadership, when a live
// member may not have reported yet. Later it is false, and the reports alone decide.
func (n *Node) respondsAfterElection(ctx context.Context, id string) bool {
	_, _, ledFor := n.reports.ofTerm(n.raft.CurrentTerm(), time.Now())
	remaining := n.o.Timing.Lease - ledFor
	if remaining <= 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, remaining)
	defer cancel()
	return n.rpc.call(ctx, id, pathHello, nil, nil) == nil
}
