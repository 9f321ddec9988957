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
)

// MemberStatus is a member as the leader sees it, or as a node without a leader remembers it.
type MemberStatus struct {
	Member
	Leader bool
	Voter  bool
	// Heard is how long ago the leader last heard of it; negative when it has not, or when nobody leads.
	Heard          time.Duration
	Alive          bool
	Lanes          int
	BytesPerSecond float64
	Conflict       []string // settings in which its file differs from what is in force
}

// Status returns the members in order of their ids. Only what the leader returns tells who is alive.
func (n *Node) Status(now time.Time) []MemberStatus {
	v, _ := n.fsm.View()
	leads := n.checkLeader() == nil
	reports, lanes := n.reports.latest(), v.laneCounts()
	voters := n.voters()
	var out []MemberStatus
	for _, id := range v.sortedMembers() {
		m := v.Members[id]
		s := MemberStatus{Member: m, Leader: id == n.Leader().ID, Voter: slices.Contains(voters, id), Heard: -1, Lanes: lanes[id], Conflict: v.Conflict(m)}
		if h, ok := reports[id]; ok && leads {
			s.Heard = now.Sub(h.at)
			s.Alive = s.Heard <= n.o.Timing.Lease
			for _, r := range h.Rates {
				s.BytesPerSecond += r.BytesPerSecond
			}
		}
		out = append(out, s)
	}
	for _, id := range voters { // a peer that has never started is in Raft's configuration only
		if _, joined := v.Members[id]; !joined {
			out = append(out, MemberStatus{Member: Member{ID: id, Raft: n.o.Peers[id]}, Leader: id == n.Leader().ID, Voter: true, Heard: -1})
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

// Unassigned returns how many lanes could be copied and belong to no living member, as far as this node knows.
func (n *Node) Unassigned(now time.Time) (lanes int) {
	v, _ := n.fsm.View()
	alive := make(map[string]bool)
	for _, s := range n.Status(now) {
		alive[s.ID] = s.Alive || n.checkLeader() != nil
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

// Say changes what the others know of this member; they hear of it as soon as there is a leader.
func (n *Node) Say(change func(*Member)) {
	n.mu.Lock()
	change(&n.o.Member)
	n.mu.Unlock()
	select {
	case n.memberChanged <- struct{}{}:
	default:
	}
}

// self is what the others are to know of this member.
func (n *Node) self() Member {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.o.Member
}

// Client returns an HTTP client whose requests go to another member's Options.Serving, whatever host they name.
func (n *Node) Client(id string) *http.Client { return n.rpc.client(id) }

// RefusedError says why the cluster does not do what an operator wants, and what to do first.
type RefusedError struct{ Why string }

// Error implements error.
func (e *RefusedError) Error() string { return e.Why }

// Remove takes a member out of the cluster for good, whoever leads. It is refused for one that is alive.
func (n *Node) Remove(ctx context.Context, id string) error {
	err := n.removeAsLeader(id)
	nl := (*notLeaderError)(nil)
	if errors.As(err, &nl) && nl.leader != "" {
		return n.rpc.call(ctx, nl.leader, pathRemove, removeRequest{id}, nil)
	}
	return err
}

// removeRequest is the member that is to be taken out.
type removeRequest struct {
	ID string `json:"id"`
}

func (n *Node) removeAsLeader(id string) error {
	if err := n.checkLeader(); err != nil {
		return err
	}
	all := n.Status(time.Now())
	i := slices.IndexFunc(all, func(s MemberStatus) bool { return s.ID == id })
	switch {
	case i < 0:
		return &RefusedError{fmt.Sprintf("node %s is not a member", id)}
	case all[i].Alive:
		return &RefusedError{fmt.Sprintf("node %s is alive: stop its process first, and remove it from cluster.peers of the other nodes", id)}
	}
	if err := n.await(n.raft.RemoveServer(raft.ServerID(id), 0, callTimeout)); err != nil {
		return fmt.Errorf("remove node %s: %w", id, err)
	}
	if v, _ := n.fsm.View(); v.Members[id].ID == "" {
		return nil // it has never started
	}
	return n.applyAsLeader(context.Background(), Command{Remove: id})
}
