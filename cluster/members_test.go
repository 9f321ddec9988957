package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"lockstep/cluster/assign"
	"lockstep/internal/base/pause"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// sameAgain waits until all nodes are what they were: one cluster, with everything that was agreed on.
func (r *ring) sameAgain(was *View) {
	r.t.Helper()
	r.leader()
	for _, id := range r.running() {
		r.await(id+" has what was agreed on", func() (bool, string) {
			v, _ := r.nodes[id].View()
			ok := v.Cluster == was.Cluster && v.Index >= was.Index
			for link := range was.Stopped {
				ok = ok && v.Stopped[link] != ""
			}
			return ok, fmt.Sprint(v)
		})
	}
}

// All nodes restart with new addresses in cluster.peers, and elect a leader.
func TestMembers_AllAddressesChange(t *testing.T) {
	t.Parallel()
	r := newRing(t, 3)
	r.start("n1", "n2", "n3")
	r.leader()
	if _, err := r.stopLink("n1", 1); err != nil {
		t.Fatal(err)
	}
	was, _ := r.nodes["n1"].View()
	for _, id := range r.ids() {
		r.end(id)
	}
	for _, id := range r.ids() {
		r.newAddress(id)
	}
	r.start("n1", "n2", "n3")
	r.sameAgain(was)
	r.await("the members know the new addresses", func() (bool, string) {
		v, _ := r.nodes["n1"].View()
		for id, m := range v.Members {
			if m.Raft != r.peers[id] {
				return false, fmt.Sprint(v.Members, r.peers)
			}
		}
		return true, ""
	})
}

// Host names stay but resolve to new addresses. One node that moves does not disturb the others, and all reconnect if all move.
func TestMembers_NamesPointElsewhere(t *testing.T) {
	t.Parallel()
	r := newCalmRing(t)
	newNetwork(r) // whose addresses are the names
	r.start("n1", "n2", "n3")
	leader := r.leader()
	term := r.nodes[leader].raft.CurrentTerm()
	moved := r.others(leader)[0]
	was, _ := r.nodes[leader].View()
	r.end(moved)
	r.newAddress(moved)
	r.start(moved)
	r.sameAgain(was)
	if now := r.nodes[leader].raft.CurrentTerm(); now != term || r.nodes[moved].Leader().ID != leader {
		t.Errorf("%s leads in term %d, before the move %s did in term %d", r.nodes[moved].Leader().ID, now, leader, term)
	}
	for _, id := range r.ids() {
		r.end(id)
		r.newAddress(id)
	}
	r.start("n1", "n2", "n3")
	r.sameAgain(was)
}

// Without a quorum, the last node elects no leader, does not keep raising the Raft term, and commits nothing. It still serves
// its view.
func TestMembers_LastOfThree(t *testing.T) {
	t.Parallel()
	r := newRing(t, 3)
	r.start("n1", "n2", "n3")
	r.leader()
	r.offer("n1", 3)
	r.awaitLinks(nil)
	r.end("n1")
	r.end("n2")
	last := r.nodes["n3"]
	r.await("n3 knows that nobody leads", func() (bool, string) { return last.Leader().ID == "", last.Leader().ID })
	term := last.raft.CurrentTerm()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second) // several elections
	defer cancel()
	err := last.Do(ctx, Command{Stop: &Stop{Link: "dr", By: "test"}})
	if nl := (*notLeaderError)(nil); !errors.As(err, &nl) {
		t.Errorf("Do: %v", err)
	}
	if now := last.raft.CurrentTerm(); now > term+1 || last.raft.State() == raft.Leader { // the one in which it was asked to take over
		t.Errorf("term %d, state %v; the term was %d", now, last.raft.State(), term)
	}
	if v, _ := last.View(); len(v.Topics) != 1 || v.Stopped["dr"] != "" {
		t.Errorf("the view: %+v", v)
	}
	r.start("n1")
	r.leader()
}

// A leader hands over, sends one more heartbeat, and stops. Without a quorum the election never ends, and Raft keeps naming that leader.
func TestMembers_HeartbeatAfterTheHandOver(t *testing.T) {
	t.Parallel()
	r := newCalmRing(t)
	r.start("n1", "n2", "n3")
	r.leader()
	r.end("n1")
	r.end("n2")
	last := r.nodes["n3"]
	from := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2"), Addr: []byte("n2")}
	r.await("n3 is a candidate that names n2", func() (bool, string) {
		handOver := last.trans.TimeoutNow("n3", "n3", &raft.TimeoutNowRequest{RPCHeader: from}, &raft.TimeoutNowResponse{})
		heartbeat := last.trans.AppendEntries("n3", "n3", &raft.AppendEntriesRequest{RPCHeader: from, Term: last.raft.CurrentTerm()}, &raft.AppendEntriesResponse{})
		_, id := last.raft.LeaderWithID()
		return id == "n2" && last.raft.State() == raft.Candidate, fmt.Sprint(handOver, heartbeat, id, last.raft.State())
	})
	r.await("n3 answers that nobody leads", func() (bool, string) {
		nl := (*notLeaderError)(nil)
		err := last.checkLeader()
		return errors.As(err, &nl) && nl.leader == "" && last.Leader().ID == "", fmt.Sprint(err, last.Leader())
	})
}

// A node that was removed while it was down returns with its data. It causes no election, and rejoins because cluster.peers lists it.
func TestMembers_RemovedComesBack(t *testing.T) {
	t.Parallel()
	r := newCalmRing(t)
	r.start("n1", "n2", "n3")
	leader := r.leader()
	removed := r.others(leader)[0]
	r.end(removed)
	r.await(removed+" is removed", func() (bool, string) {
		err := r.nodes[leader].Remove(t.Context(), removed) // it has to be silent for a while
		return err == nil, fmt.Sprint(err)
	})
	if got := r.nodes[leader].voters(); slices.Contains(got, removed) {
		t.Errorf("voters: %v", got)
	}
	term := r.nodes[leader].raft.CurrentTerm()
	if _, err := r.stopLink(leader, 1); err != nil {
		t.Fatal(err)
	}
	was, _ := r.nodes[leader].View()
	r.start(removed)
	r.sameAgain(was)
	r.await(removed+" votes again", func() (bool, string) {
		got := r.nodes[leader].voters()
		return slices.Contains(got, removed), fmt.Sprint(got)
	})
	if now := r.nodes[leader].raft.CurrentTerm(); now != term {
		t.Errorf("the term went from %d to %d", term, now)
	}
}

// A removed node that the others' cluster.peers no longer lists is rejected, and causes no election.
//
//lockstep:race
func TestMembers_RemovedForGood(t *testing.T) {
	t.Parallel()
	r := newCalmRing(t)
	r.start("n1", "n2", "n3")
	r.leader()
	was, _ := r.nodes["n1"].View()
	for _, id := range r.ids() {
		r.end(id)
	}
	all := r.peers
	r.peers = map[string]string{"n1": all["n1"], "n2": all["n2"]}
	r.start("n1", "n2")
	leader := r.leader()
	r.await("n3 is removed", func() (bool, string) {
		err := r.nodes[leader].Remove(t.Context(), "n3")
		return err == nil, fmt.Sprint(err)
	})
	term := r.nodes[leader].raft.CurrentTerm()
	r.peers = all
	r.start("n3")
	r.await("n3 is refused", func() (bool, string) {
		_, errs := r.nodes["n3"].queryPeers(t.Context())
		return anyRefused(errs), fmt.Sprint(errs)
	})
	if _, err := r.stopLink("n1", 1); err != nil {
		t.Error(err)
	}
	r.await("n1 knows of two members", func() (bool, string) {
		v, _ := r.nodes["n1"].View()
		return v.Cluster == was.Cluster && len(v.Members) == 2, fmt.Sprint(v)
	})
	if now := r.nodes[leader].raft.CurrentTerm(); now != term {
		t.Errorf("the term went from %d to %d", term, now)
	}
}

// Empty nodes never bootstrap a second cluster, even if they outnumber the existing one and that one restarts.
func TestMembers_NeverTwoClusters(t *testing.T) {
	t.Parallel()
	r := newRing(t, 7)
	all := maps.Clone(r.peers)
	old := map[string]string{"n1": all["n1"], "n2": all["n2"], "n3": all["n3"]}
	r.change = func(o *Options) {
		if old[o.Member.ID] != "" {
			o.Peers = old
		}
	}
	r.start("n1", "n2", "n3")
	leader := r.leader()
	was, _ := r.nodes[leader].View()
	newcomers := []string{"n4", "n5", "n6", "n7"}
	r.start(newcomers...)
	none := func(when string) {
		t.Helper()
		for _, id := range newcomers {
			r.await(id+" has asked", func() (bool, string) {
				hellos, errs := r.nodes[id].queryPeers(t.Context())
				return len(hellos) == 3, fmt.Sprint(hellos, errs)
			})
			if v, _ := r.nodes[id].View(); v.Cluster != "" || r.nodes[id].raftStarted.Load() {
				t.Errorf("%s: %s takes part in a cluster: %+v", when, id, v)
			}
		}
	}
	none("at first")
	restarted := append(r.otherOf(leader, "n1", "n2", "n3"), leader)
	for _, id := range restarted {
		r.end(id)
	}
	away := time.Now()
	r.await("the newcomers have looked several times", func() (bool, string) {
		none("while it is away")
		return t.Failed() || time.Since(away) > 3*discoverEvery, ""
	})
	for _, id := range restarted {
		r.start(id)
	}
	none("after the restart")
	r.await("the cluster that was there has a leader", func() (bool, string) {
		v, _ := r.nodes["n1"].View()
		return r.nodes["n1"].Leader().ID != "" && v.Cluster == was.Cluster && len(v.Members) == 3, fmt.Sprint(v)
	})
}

// otherOf returns ids without one.
func (r *ring) otherOf(but string, ids ...string) []string {
	return slices.DeleteFunc(ids, func(id string) bool { return id == but })
}

// A node that was cut off for many elections comes back without a new term, and so does a cluster whose nodes were all cut off.
func TestMembers_TermDoesNotJump(t *testing.T) {
	t.Parallel()
	r := newCalmRing(t)
	w := newNetwork(r)
	r.start("n1", "n2", "n3")
	leader := r.leader()
	term := r.nodes[leader].raft.CurrentTerm()
	off := r.others(leader)[0]
	w.cut(true, off)
	r.await(off+" hears of nobody", func() (bool, string) { return r.nodes[off].Leader().ID == "", r.nodes[off].Leader().ID })
	began := time.Now()
	r.await("many elections could have been", func() (bool, string) {
		return time.Since(began) > 5*r.nodes[off].o.Timing.Election, ""
	})
	if _, err := r.stopLink(leader, 1); err != nil {
		t.Fatal(err)
	}
	w.cut(false, off)
	r.awaitLinks(map[string]bool{"link-1": true})
	if l := r.leader(); l != leader || r.nodes[l].raft.CurrentTerm() != term {
		t.Errorf("%s leads in term %d, it was %s in term %d", l, r.nodes[l].raft.CurrentTerm(), leader, term)
	}
	w.cut(true, r.ids()...)
	for _, id := range r.ids() {
		r.await(id+" hears of nobody", func() (bool, string) { return r.nodes[id].Leader().ID == "", r.nodes[id].Leader().ID })
	}
	began = time.Now()
	r.await("many elections could have been", func() (bool, string) {
		return time.Since(began) > 5*r.nodes[off].o.Timing.Election, ""
	})
	for _, id := range r.ids() {
		if now := r.nodes[id].raft.CurrentTerm(); now > term+1 {
			t.Errorf("alone %s counted its term from %d to %d", id, term, now)
		}
	}
	w.cut(false, r.ids()...)
	r.leader()
}

// Bootstrapping leaves no second transport, which would accept connections and never serve them.
func TestNode_HasOneTransport(t *testing.T) {
	t.Parallel()
	r := newRing(t, 1)
	r.start("n1")
	r.leader()
	n := r.nodes["n1"].Node
	if first := n.trans; first == nil || n.transport() != first {
		t.Error("a second transport was made")
	}
}

// Raft's pipeline can hang for good, see Node.transport.
func TestNode_SendsNoEntriesAhead(t *testing.T) {
	t.Parallel()
	r := newRing(t, 1)
	r.start("n1")
	if _, err := r.nodes[r.leader()].transport().AppendEntriesPipeline("n1", "n1"); !errors.Is(err, raft.ErrPipelineReplicationNotSupported) {
		t.Errorf("asked for a pipeline: %v", err)
	}
}

// duty notes where leaders' functions run.
type duty struct {
	mu      sync.Mutex // guards the fields below
	running map[string]bool
	most    int
}

func (d *duty) of(id string, n *Node, last func()) func(context.Context) error {
	return func(ctx context.Context) error {
		d.mu.Lock()
		d.running[id] = true
		d.most = max(d.most, len(d.running))
		d.mu.Unlock()
		<-ctx.Done()
		last()
		d.mu.Lock()
		delete(d.running, id)
		d.mu.Unlock()
		return ctx.Err()
	}
}

func (d *duty) where() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Sorted(maps.Keys(d.running))
}

// A leader that ends passes leadership on only when all its functions have returned: the next one's never run beside them.
func TestLead_ReturnsBeforeLeadershipIsPassedOn(t *testing.T) {
	t.Parallel()
	r := newCalmRing(t)
	d := &duty{running: map[string]bool{}}
	var over atomic.Bool // all nodes end together then
	r.prepare = func(id string, n *Node) {
		n.Lead(d.of(id, n, func() {
			began := time.Now()
			for time.Since(began) < 2*n.o.Timing.Election && !over.Load() { // as long as an election takes, and longer
				if n.raft.State() != raft.Leader {
					t.Errorf("%s gave leadership up while its functions were running", id)
					return
				}
				pause.For(context.Background(), time.Millisecond)
			}
		}))
	}
	r.start("n1", "n2", "n3")
	for i := range 4 {
		leader := r.leader()
		r.await("its functions run", func() (bool, string) { got := d.where(); return slices.Equal(got, []string{leader}), fmt.Sprint(got) })
		if i%2 == 0 { // as a process does that hands its lanes over first
			_ = r.nodes[leader].PassOn(t.Context()) // if no node takes over now, the shutdown transfers leadership
		}
		r.end(leader)
		r.start(leader)
	}
	r.leader()
	over.Store(true)
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.most != 1 {
		t.Errorf("functions of %d leaders ran at the same time", d.most)
	}
}

// However often leadership moves, in the end the functions run where the leader is, and nowhere else.
func TestLead_FollowsTheLeader(t *testing.T) {
	t.Parallel()
	r := newRing(t, 3)
	w := newNetwork(r)
	d := &duty{running: map[string]bool{}}
	r.prepare = func(id string, n *Node) { n.Lead(d.of(id, n, func() {})) }
	r.start("n1", "n2", "n3")
	for i := range 8 {
		leader := r.leader()
		if i%2 == 0 {
			_ = r.nodes[leader].PassOn(t.Context()) // it may have lost it already
		} else {
			w.cut(true, leader)
			r.await(leader+" does not lead", func() (bool, string) { got := d.where(); return !slices.Contains(got, leader), fmt.Sprint(got) })
			w.cut(false, leader)
		}
	}
	r.await("the functions run at the leader", func() (bool, string) {
		got := d.where()
		return slices.Equal(got, []string{r.leader()}), fmt.Sprint(got)
	})
}

// After a failed leadership transfer, the leader tasks restart, whatever caused the transfer.
//
//lockstep:race
func TestLead_GoesOnWhenNobodyTakesOver(t *testing.T) {
	t.Parallel()
	r := newRing(t, 1)
	var begun atomic.Int32
	r.prepare = func(_ string, n *Node) {
		n.Lead(func(ctx context.Context) error {
			if begun.Add(1) == 1 {
				return errors.New("cannot do it now")
			}
			<-ctx.Done()
			return ctx.Err()
		})
	}
	r.start("n1")
	r.await("the function that failed runs again", func() (bool, string) { return begun.Load() == 2, fmt.Sprint(begun.Load()) })
	if r.nodes["n1"].PassOn(t.Context()) == nil {
		t.Error("leadership was passed on to nobody")
	}
	r.offer(r.leader(), 3)
	r.await("lanes are given out", func() (bool, string) { got := r.owners("n1"); return got["n1"] == 3, fmt.Sprint(got) })
}

// The last contact with the previous leader counts only for the leadership that directly follows.
func TestLead_WhoFollowsItselfTakesNobodyForLost(t *testing.T) {
	t.Parallel()
	now := time.Now()
	n := &Node{o: Options{Timing: Timing{}.withDefaults()}, lastLeader: leaderContact{"n1", now.Add(-time.Hour)}}
	v := &View{Members: map[string]Member{"n1": {ID: "n1"}}}
	for reign, alive := range []bool{false, true} {
		p := &planner{n: n, leaderSince: now, previousLeader: n.takePreviousLeader()}
		if got := p.members(v, nil, now)[0]; got.Alive != alive {
			t.Errorf("reign %d: %+v", reign+1, got)
		}
	}
}

func TestHeir_LivesAndStays(t *testing.T) {
	t.Parallel()
	now := time.Now()
	v := &View{Members: map[string]Member{"self": {}, "dead": {}, "never heard": {}, "leaves": {Leaving: true}, "lives": {}}}
	told := map[string]receivedReport{"self": {at: now}, "leaves": {at: now}, "lives": {at: now.Add(-time.Second)}, "dead": {at: now.Add(-time.Hour)}}
	if got := successor(v, told, "self"); got != "lives" {
		t.Errorf("the heir is %q", got)
	}
	if got := successor(v, nil, "self"); got != "" {
		t.Errorf("nobody was heard of, and the heir is %q", got)
	}
}

// A function that fails makes another node the leader.
func TestLead_FailedFunctionPassesLeadershipOn(t *testing.T) {
	t.Parallel()
	r := newRing(t, 3)
	var failed atomic.Pointer[string] // the first that led
	r.prepare = func(id string, n *Node) {
		n.Lead(func(ctx context.Context) error {
			if failed.CompareAndSwap(nil, &id) || *failed.Load() == id { // fails again if no node took over in time
				return errors.New("cannot do it")
			}
			<-ctx.Done()
			return ctx.Err()
		})
	}
	r.start("n1", "n2", "n3")
	r.await("another node leads", func() (bool, string) {
		first := failed.Load()
		if first == nil {
			return false, "nobody has failed"
		}
		l := r.leader()
		return l != *first, l
	})
}

// However much the members agree on, and however often they are restarted, the disk holds little.
func TestLog_StaysSmall(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	r := newRing(t, 1)
	r.start("n1")
	r.leader()
	for part := range 10 { // 5,000 lanes
		o := Offer{Link: "dr", Topics: []OfferedTopic{{Topic: fmt.Sprint("orders-", part)}}}
		for p := range 500 {
			o.Topics[0].Lanes = append(o.Topics[0].Lanes, OfferedLane{Partition: int32(p)})
		}
		if err := r.nodes["n1"].Do(t.Context(), Command{Offer: &o}); err != nil {
			t.Fatal(err)
		}
	}
	most := int64(0)
	for range 4 {
		for range 15 {
			r.churn("n1", 1<<20)
			most = max(most, r.nodes["n1"].disk.bytes())
		}
		r.end("n1")
		r.start("n1")
		r.leader()
		most = max(most, r.nodes["n1"].disk.bytes())
	}
	t.Logf("60 MB of entries: never more than %d KiB on disk", most>>10)
	if most > 32<<20 {
		t.Errorf("%d bytes on disk", most)
	}
	r.await("all lanes are there", func() (bool, string) {
		v, _ := r.nodes["n1"].View()
		return len(v.Topics) == 10, fmt.Sprint(len(v.Topics))
	})
}

// 100,000 lanes over five members: planned, agreed on and carried out; the loss of a member moves its lanes alone.
func TestScale_HundredThousandLanes(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	f, index := newFSM(), uint64(0)
	apply := func(c Command) {
		t.Helper()
		index++
		do(t, f, index, c)
	}
	members := []assign.Member{}
	for i := range 5 {
		id := fmt.Sprint("n", i)
		members = append(members, assign.Member{ID: id, Alive: true})
		apply(Command{Join: &Member{ID: id, Raft: "10.0.0.1:7481"}})
	}
	for i := range 1000 {
		ot := OfferedTopic{Topic: fmt.Sprint("a-topic-with-a-longer-name-", i), Identity: model.Identity{DstTopic: fmt.Sprint("topic-", i), Src: model.TopicID{byte(i)}, Dst: model.TopicID{byte(i), 1}}}
		for p := range 100 {
			ot.Lanes = append(ot.Lanes, OfferedLane{Partition: int32(p)})
		}
		apply(Command{Offer: &Offer{Link: "dr", Topics: []OfferedTopic{ot}}})
	}
	round := func() (moves []assign.Move, took time.Duration) {
		v, _ := f.View()
		var lanes []assign.Lane
		epochs := map[model.Lane]uint64{}
		v.Each(func(id model.Lane, _ *Topic, l Lane) {
			lanes = append(lanes, assign.Lane{Lane: id, Owner: l.Owner, Next: l.Next, BytesPerSecond: float64(id.Partition)})
			epochs[id] = l.Epoch
		})
		began := time.Now()
		moves = assign.Plan(members, lanes, maxPlannedMoves)
		took = time.Since(began)
		var agreed []Move
		for _, m := range moves {
			agreed = append(agreed, Move{LaneEpoch: LaneEpoch{m.Lane, epochs[m.Lane]}, To: m.To, Why: Why(m.Reason)})
		}
		for part := range slices.Chunk(agreed, lanesPerCommand) {
			apply(Command{Assign: part})
		}
		return moves, took
	}
	moves, took := round()
	v, _ := f.View()
	began := time.Now()
	size := len(written(t, v))
	t.Logf("planned in %s; a snapshot of %d bytes in %s", took, size, time.Since(began))
	kafkatest.Measure(t, "plan_lanes_seconds", took.Seconds())
	if len(moves) != 100_000 || size > 20_000_000 {
		t.Errorf("%d moves in %s, %d bytes", len(moves), took, size)
	}
	had := v.laneCounts()
	members[2].Alive = false
	moves, took = round()
	t.Logf("after a loss: %d moves, planned in %s", len(moves), took)
	if len(moves) != had["n2"] {
		t.Errorf("%d lanes moved, the lost member had %d", len(moves), had["n2"])
	}
	now, _ := f.View()
	now.Each(func(id model.Lane, _ *Topic, l Lane) {
		if was, _ := v.Lane(id); was.Owner != "n2" && was != l {
			t.Errorf("%v was with %s and is with %s", id, was.Owner, l.Owner)
		}
	})
	if got := now.laneCounts(); got["n2"] != 0 || got["n0"]+got["n1"]+got["n3"]+got["n4"] != 100_000 {
		t.Errorf("lanes: %v", got)
	}
}

// A peer that has never started has a vote all the same: it is shown, and can be removed.
//
//lockstep:race
func TestMembers_PeerThatNeverStarted(t *testing.T) {
	t.Parallel()
	r := newCalmRing(t)
	r.start("n1", "n2")
	leader := r.nodes[r.leader()]
	all := leader.Status(time.Now())
	if len(all) != 3 || all[2].ID != "n3" || all[2].Alive || !all[2].Voter || all[2].Raft != r.address("n3") || len(all[2].Conflict) > 0 {
		t.Fatalf("members: %+v", all)
	}
	if err := leader.Remove(t.Context(), "n3"); err != nil {
		t.Fatal(err)
	}
	if all := leader.Status(time.Now()); len(all) != 2 {
		t.Errorf("after the removal: %+v", all)
	}
}

// A new leader that has no reports yet removes a stopped node, but neither a live one nor itself.
func TestRemove_BeforeTheFirstReport(t *testing.T) {
	t.Parallel()
	r := newCalmRing(t)
	r.change = func(o *Options) { o.Timing.Report, o.Timing.Lease = time.Hour, time.Hour }
	r.start("n1", "n2", "n3")
	leader := r.nodes[r.leader()]
	for _, id := range append(r.others(leader.ID()), leader.ID()) {
		if err := leader.Remove(t.Context(), id); !errors.As(err, new(*RefusedError)) {
			t.Fatalf("remove the live node %s: %v, want a refusal", id, err)
		}
	}
	stopped := r.others(leader.ID())[0]
	r.end(stopped)
	if err := leader.Remove(t.Context(), stopped); err != nil {
		t.Errorf("remove the stopped node: %v", err)
	}
}

// A new leader has no reports yet, which says nothing about itself or the other survivor.
func TestStatus_AfterAnElection(t *testing.T) {
	t.Parallel()
	r := newCalmRing(t)
	r.change = func(o *Options) { o.Timing.Report, o.Timing.Lease = time.Hour, time.Hour }
	r.start("n1", "n2", "n3")
	lost := r.leader()
	r.end(lost)
	leader := r.nodes[r.leader()]
	for _, s := range leader.Status(time.Now()) {
		if leads := s.ID == leader.ID(); s.Leader != leads || leads && !s.Alive || !s.Alive && !s.Unknown {
			t.Errorf("at once: %+v", s)
		}
	}
	r.await("the lost leader is silent once the lease is over", func() (bool, string) {
		all := leader.Status(time.Now().Add(2 * time.Hour))
		s := all[slices.IndexFunc(all, func(s MemberStatus) bool { return s.ID == lost })]
		return !s.Alive && !s.Unknown && s.Heard >= 2*time.Hour, fmt.Sprintf("%+v", s)
	})
}
