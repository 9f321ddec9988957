package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// ring is a cluster of nodes in this process.
type ring struct {
	t     *testing.T
	mu    sync.Mutex // guards peers against who else than the test reads it
	peers map[string]string
	dirs  map[string]string
	nodes map[string]*running
	// election is Timing.Election of all nodes.
	election time.Duration
	// change makes a node's options other ones; optional.
	change func(*Options)
	// prepare is called between Start and Run; optional.
	prepare func(id string, n *Node)
	// mayEnd says that a node may end with an error, which is in running.err.
	mayEnd bool
}

// running is a node that runs.
type running struct {
	*Node
	stop func()
	done chan struct{}
	err  error
}

func newRing(t *testing.T, size int) *ring {
	t.Helper()
	r := &ring{t: t, election: 500 * time.Millisecond, peers: map[string]string{}, dirs: map[string]string{}, nodes: map[string]*running{}}
	for i := range size {
		id := fmt.Sprint("n", i+1)
		r.newAddress(id)
		r.dirs[id] = t.TempDir()
	}
	t.Cleanup(func() {
		for _, n := range r.nodes {
			n.stop()
		}
		for _, n := range r.nodes {
			<-n.done
		}
	})
	return r
}

// newCalmRing is three nodes for a test that wants no election but those it causes: they bear a machine that stalls them for a second.
func newCalmRing(t *testing.T) *ring {
	t.Helper()
	r := newRing(t, 3)
	r.election = 1500 * time.Millisecond
	return r
}

// newAddress gives a node another port.
func (r *ring) newAddress(id string) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.peers = maps.Clone(r.peers) // nodes that run read the old one
	r.peers[id] = kafkatest.Address(r.t)
}

// address returns where a node listens now.
func (r *ring) address(id string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.peers[id]
}

func (r *ring) ids() (ids []string) {
	for id := range r.peers {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

func (r *ring) options(id string) Options {
	o := Options{Member: Member{ID: id}, Dir: r.dirs[id], Listen: r.peers[id], Peers: r.peers,
		Timing: Timing{Election: r.election, Lease: 800 * time.Millisecond, Report: 100 * time.Millisecond, Look: 50 * time.Millisecond, Ready: 2 * time.Second},
		Logger: slog.New(slog.NewTextHandler(&logTo{t: r.t}, &slog.HandlerOptions{Level: slog.LevelInfo})).With("id", id)}
	if r.change != nil {
		r.change(&o)
	}
	return o
}

func (r *ring) start(ids ...string) {
	r.t.Helper()
	for _, id := range ids {
		n, err := Start(r.t.Context(), r.options(id))
		if err != nil {
			r.t.Fatalf("start %s: %v", id, err)
		}
		if r.prepare != nil {
			r.prepare(id, n)
		}
		ctx, stop := context.WithCancel(context.Background())
		run := &running{Node: n, stop: stop, done: make(chan struct{})}
		r.nodes[id] = run
		go func() {
			defer close(run.done)
			run.err = n.Run(ctx)
			if run.err != nil && !r.mayEnd {
				r.t.Errorf("%s ended: %v", id, run.err)
			}
		}()
	}
}

// end stops a node and waits until it has ended.
func (r *ring) end(id string) {
	n := r.nodes[id]
	n.stop()
	<-n.done
	delete(r.nodes, id)
}

type logTo struct {
	mu sync.Mutex
	t  *testing.T
}

func (l *logTo) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.t.Context().Err() == nil {
		l.t.Log(strings.TrimSpace(string(b)))
	}
	return len(b), nil
}

// await waits until ok.
func (r *ring) await(what string, ok func() (bool, string)) {
	r.t.Helper()
	deadline := time.Now().Add(kafkatest.Deadline(20 * time.Second))
	state := ""
	for time.Now().Before(deadline) {
		done, seen := ok()
		if state = seen; done {
			return
		}
		select {
		case <-time.After(10 * time.Millisecond):
		case <-r.t.Context().Done():
			return
		}
	}
	r.t.Fatalf("not reached: %s; last seen: %s", what, state)
}

// leader waits for a leader that all running nodes know.
func (r *ring) leader() (id string) {
	r.t.Helper()
	r.await("a leader that all know", func() (bool, string) {
		seen := map[string]bool{}
		for _, n := range r.nodes {
			id = n.Leader().ID
			seen[id] = true
		}
		v, _ := r.nodes[r.running()[0]].View()
		return len(seen) == 1 && r.nodes[id] != nil && v.Cluster != "" && len(v.Members) >= len(r.nodes), fmt.Sprint(seen, v.Members)
	})
	return id
}

func (r *ring) running() (ids []string) {
	for id := range r.nodes {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

// work has every node do what a worker does: it is ready for lanes at once, and lets them go at once.
func (r *ring) work() {
	for _, id := range r.running() {
		n := r.nodes[id]
		go func() {
			for {
				v, changed := n.View()
				var ready, released []LaneEpoch
				v.Each(func(l model.Lane, _ *Topic, a Lane) {
					if a.Next == id {
						ready = append(ready, LaneEpoch{l, a.Epoch})
					}
					if a.Owner == id && a.Release {
						released = append(released, LaneEpoch{l, a.Epoch})
					}
				})
				n.Report(func(rep *Report) { rep.Ready, rep.Released = ready, released })
				select {
				case <-changed:
				case <-n.done:
					return
				}
			}
		}()
	}
}

func (r *ring) offer(via string, lanes int) {
	r.t.Helper()
	o := Offer{Link: "dr", Topics: []OfferedTopic{{Topic: "orders"}}}
	for p := range lanes {
		o.Topics[0].Lanes = append(o.Topics[0].Lanes, OfferedLane{Partition: int32(p)})
	}
	if err := r.nodes[via].Do(r.t.Context(), Command{Offer: &o}); err != nil {
		r.t.Fatal(err)
	}
}

// owners counts the lanes of each member, as one node sees it.
func (r *ring) owners(via string) map[string]int {
	count := map[string]int{}
	v, _ := r.nodes[via].View()
	v.Each(func(_ model.Lane, _ *Topic, l Lane) { count[l.Owner]++ })
	return count
}

//lockstep:race
func TestNode_ThreeNodesShareLanes(t *testing.T) {
	t.Parallel()
	r := newRing(t, 3)
	for _, id := range []string{"n3", "n1", "n2"} { // any order
		r.start(id)
	}
	leader := r.leader()
	r.work()
	for _, id := range r.ids() {
		r.offer(id, 30) // through every node, and again
	}
	for _, id := range r.ids() {
		r.await("ten lanes for each, seen by "+id, func() (bool, string) {
			got := r.owners(id)
			return got["n1"] == 10 && got["n2"] == 10 && got["n3"] == 10, fmt.Sprint(got)
		})
	}
	worker := r.ids()[0]
	if worker == leader {
		worker = r.ids()[1]
	}
	if err := r.nodes[leader].Do(t.Context(), Command{Drain: &Drain{Member: worker, On: true}}); err != nil {
		t.Fatal(err)
	}
	r.await("no lanes on "+worker, func() (bool, string) { got := r.owners(leader); return got[worker] == 0, fmt.Sprint(got) })
	r.end(leader)
	next := r.leader()
	r.await("all lanes with the third, since the second is drained", func() (bool, string) {
		got := r.owners(next)
		return got[leader] == 0 && got[""] == 0, fmt.Sprint(got)
	})
	r.start(leader)
	r.work()
	r.await(leader+" has lanes again", func() (bool, string) {
		if r.nodes[leader] == nil {
			return false, "not started"
		}
		got := r.owners(leader)
		return len(got) > 0 && got[""] == 0, fmt.Sprint(got)
	})
}

func TestNode_WipedNodeJoinsAsNew(t *testing.T) {
	t.Parallel()
	r := newRing(t, 3)
	r.start("n1", "n2", "n3")
	r.leader()
	r.offer("n1", 5)
	was, _ := r.nodes["n2"].View()
	r.end("n1")
	r.dirs["n1"] = t.TempDir()
	r.start("n1")
	r.await("n1 knows everything again", func() (bool, string) {
		v, _ := r.nodes["n1"].View()
		return v.Cluster == was.Cluster && len(v.Topics) == 1, fmt.Sprintf("%+v", v)
	})
	// It votes again: with it and one other there is a leader.
	r.leader()
	r.end("n3")
	r.leader()
}

func TestNode_WithoutMostNodesThereIsNoCluster(t *testing.T) {
	t.Parallel()
	r := newRing(t, 3)
	r.start("n1")
	r.await("n1 waits for others", func() (bool, string) { return r.nodes["n1"].rpc != nil, "" })
	if l := r.nodes["n1"].Leader(); l.ID != "" {
		t.Errorf("one of three nodes made %s the leader", l.ID)
	}
	r.start("n2")
	r.leader()
	r.start("n3")
	r.leader()
	r.await("all know the same", func() (bool, string) {
		a, _ := r.nodes["n1"].View()
		b, _ := r.nodes["n3"].View()
		return a.Cluster == b.Cluster && len(b.Members) == 3, fmt.Sprint(a, b)
	})
}
