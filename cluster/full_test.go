package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// disks are the disks of a ring's nodes, which the test can fill and break.
type disks struct {
	mu   sync.Mutex // guards errs
	errs map[string]error
}

// faultyDisks puts disks below the logs of a ring's nodes.
func faultyDisks(r *ring) *disks {
	d := &disks{errs: make(map[string]error)}
	r.prepare = func(id string, n *Node) {
		n.disk.log.store = &faulty{store: n.disk.log.store, err: func() error { return d.of(id) }}
	}
	return d
}

func (d *disks) of(id string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.errs[id]
}

// fail has all writes of these nodes fail from now on; nil heals them.
func (d *disks) fail(err error, ids ...string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, id := range ids {
		d.errs[id] = err
	}
}

// faulty is a store whose disk fails.
type faulty struct {
	store
	err func() error
}

func (f *faulty) do(write func() error) error {
	if err := f.err(); err != nil {
		return fmt.Errorf("write: %w", err)
	}
	return write()
}

func (f *faulty) StoreLogs(l []*raft.Log) error {
	return f.do(func() error { return f.store.StoreLogs(l) })
}
func (f *faulty) DeleteRange(a, b uint64) error {
	return f.do(func() error { return f.store.DeleteRange(a, b) })
}
func (f *faulty) Set(k, v []byte) error { return f.do(func() error { return f.store.Set(k, v) }) }
func (f *faulty) SetUint64(k []byte, v uint64) error {
	return f.do(func() error { return f.store.SetUint64(k, v) })
}

// stopLink has the cluster agree on something small, and returns its name.
func (r *ring) stopLink(via string, n int) (string, error) {
	ctx, cancel := context.WithTimeout(r.t.Context(), 10*time.Second)
	defer cancel()
	link := fmt.Sprint("link-", n)
	return link, r.nodes[via].Do(ctx, Command{Stop: &Stop{Link: link, By: "test"}})
}

// awaitLinks waits until all nodes know of these links, and have the same view.
func (r *ring) awaitLinks(links map[string]bool) {
	r.t.Helper()
	r.await("all nodes know all that was agreed on", func() (bool, string) {
		views := map[string]bool{}
		for id, n := range r.nodes {
			v, _ := n.View()
			views[v.Hash()] = true
			for l := range links {
				if v.Stopped[l] == "" {
					return false, fmt.Sprintf("%s lacks %s: %v", id, l, v.Stopped)
				}
			}
		}
		return len(views) == 1, fmt.Sprint(views)
	})
}

// one returns the leader, or a follower.
func (r *ring) one(who string) string {
	r.t.Helper()
	leader := r.leader()
	if who == "follower" {
		return r.others(leader)[0]
	}
	return leader
}

// While the leader's or a follower's disk is full, the other nodes continue and no committed entry is lost. The node recovers
// once there is space.
func TestFull_OneDisk(t *testing.T) {
	t.Parallel()
	for _, who := range []string{"leader", "follower"} {
		t.Run(who, func(t *testing.T) {
			t.Parallel()
			r := newRing(t, 3)
			d := faultyDisks(r)
			r.start("n1", "n2", "n3")
			full := r.one(who)
			boot := r.nodes[full].boot
			d.fail(syscall.ENOSPC, full)
			told := map[string]bool{}
			for i := range 20 {
				// Through every node, the full one included: it passes the command on.
				link, err := r.stopLink(r.ids()[i%3], i)
				if err != nil {
					t.Fatalf("command %d: %v", i, err)
				}
				told[link] = true
			}
			if leader := r.nodes[r.others(full)[0]].Leader().ID; leader == full {
				t.Errorf("%s leads with a full disk", full)
			}
			r.await("the leader hears of the full node, whose lanes stay with it", func() (bool, string) {
				all := r.nodes[r.nodes[r.others(full)[0]].Leader().ID].Status(time.Now())
				i := slices.IndexFunc(all, func(s MemberStatus) bool { return s.ID == full })
				return i >= 0 && all[i].Alive, fmt.Sprint(all)
			})
			d.fail(nil, full)
			r.awaitLinks(told)
			if r.nodes[full].boot != boot {
				t.Error("the node was started anew")
			}
		})
	}
}

// While all disks are full, nothing is committed and no node panics, even in an election. Once there is space, the cluster
// recovers with all committed entries.
func TestFull_AllDisks(t *testing.T) {
	t.Parallel()
	r := newRing(t, 3)
	d := faultyDisks(r)
	r.start("n1", "n2", "n3")
	r.leader()
	told := map[string]bool{}
	for i := range 5 {
		link, err := r.stopLink(r.ids()[i%3], i)
		if err != nil {
			t.Fatal(err)
		}
		told[link] = true
	}
	d.fail(syscall.ENOSPC, r.ids()...)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if err := r.nodes["n1"].Do(ctx, Command{Stop: &Stop{Link: "never", By: "test"}}); err == nil {
		t.Error("a command was agreed on, and no disk took it")
	}
	r.await("a node waits to keep its term", func() (bool, string) {
		full := map[string]error{}
		for id, n := range r.nodes {
			full[id] = n.disk.log.writeError()
		}
		return full["n1"] != nil || full["n2"] != nil || full["n3"] != nil, fmt.Sprint(full)
	})
	d.fail(nil, r.ids()...)
	freed := time.Now()
	r.leader()
	t.Logf("a leader %s after there was space", time.Since(freed))
	link, err := r.stopLink("n2", 99)
	if err != nil {
		t.Fatal(err)
	}
	told[link] = true
	r.awaitLinks(told)
}

// A node can be stopped while its disk is full, and has everything when it is started again.
//
//lockstep:race
func TestFull_StopMeanwhile(t *testing.T) {
	t.Parallel()
	r := newRing(t, 3)
	d := faultyDisks(r)
	r.start("n1", "n2", "n3")
	r.leader()
	link, err := r.stopLink("n1", 1)
	if err != nil {
		t.Fatal(err)
	}
	d.fail(syscall.ENOSPC, r.ids()...)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_ = r.nodes["n1"].Do(ctx, Command{Stop: &Stop{Link: "never", By: "test"}}) // so that all have tried to write
	nodes := maps.Clone(r.nodes)
	for id, n := range nodes {
		n.stop()
		select {
		case <-n.done:
		case <-time.After(20 * time.Second):
			t.Fatalf("%s does not end", id)
		}
		delete(r.nodes, id)
	}
	d.fail(nil, r.ids()...)
	r.start("n1", "n2", "n3")
	r.leader()
	r.awaitLinks(map[string]bool{link: true})
}

// A node that starts with a full disk says so.
//
//lockstep:race
func TestFull_AtTheStart(t *testing.T) {
	t.Parallel()
	r := newRing(t, 1)
	d := faultyDisks(r)
	r.start("n1")
	r.leader()
	r.end("n1")
	d.fail(syscall.ENOSPC, "n1")
	r.refuses("n1", "free some space on that disk")
}

// A disk that fails for good ends the node with what to do, and does not take the process down.
//
//lockstep:race
func TestFull_BrokenDisk(t *testing.T) {
	t.Parallel()
	for _, who := range []string{"leader", "follower"} {
		t.Run(who, func(t *testing.T) {
			t.Parallel()
			r := newRing(t, 3)
			d := faultyDisks(r)
			r.mayEnd = true
			r.start("n1", "n2", "n3")
			broken := r.one(who)
			d.fail(syscall.EIO, broken)
			if _, err := r.stopLink(r.others(broken)[0], 1); err != nil {
				t.Errorf("the others do not go on: %v", err)
			}
			n := r.nodes[broken]
			select {
			case <-n.done:
			case <-time.After(20 * time.Second):
				t.Fatalf("%s runs on", broken)
			}
			delete(r.nodes, broken)
			if de := (*DiskError)(nil); !errors.As(n.err, &de) || !errors.Is(n.err, syscall.EIO) {
				t.Errorf("%s ended with %v", broken, n.err)
			}
			r.leader()
		})
	}
}
