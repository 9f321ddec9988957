package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"
)

// A restore replaces the entire view: state that was deleted before the snapshot does not survive it.
//
//lockstep:race
func TestFSM_RestoreReplaces(t *testing.T) {
	t.Parallel()
	ahead, behind := newFSM(), newFSM()
	do(t, ahead, 1, story()...)
	do(t, behind, 1, story()...)
	do(t, ahead, 20, Command{Withdraw: &Withdraw{Link: "dr"}}, Command{Remove: "n2"}, Command{Stop: &Stop{Link: "old"}})
	want, _ := ahead.View()
	if err := behind.Restore(io.NopCloser(bytes.NewReader(written(t, want)))); err != nil {
		t.Fatal(err)
	}
	got, _ := behind.View()
	if got.Hash() != want.Hash() || len(got.Topics) != 0 || len(got.Stopped) != 0 || len(got.Members) != 1 {
		t.Errorf("after the restore:\n%+v\nwant\n%+v", got, want)
	}
}

// Whatever happened before a restore, and however it fails, the view is the one or the other, and never a mixture.
func TestFSM_RestoreIsAllOrNothing(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		f, other := newFSM(), newFSM()
		for i, c := range rapid.SliceOfN(rapid.Custom(drawCommand), 0, 20).Draw(t, "commands") {
			b, _ := c.encode()
			f.Apply(&raft.Log{Index: uint64(i + 1), Data: b})
		}
		for i, c := range rapid.SliceOfN(rapid.Custom(drawCommand), 0, 20).Draw(t, "other commands") {
			b, _ := c.encode()
			other.Apply(&raft.Log{Index: uint64(i + 1), Data: b})
		}
		was, _ := f.View()
		to, _ := other.View()
		snapshot := written(t, to)
		cut := rapid.IntRange(0, len(snapshot)).Draw(t, "cut at")
		err := f.Restore(io.NopCloser(io.MultiReader(bytes.NewReader(snapshot[:cut]), broken{})))
		switch now, _ := f.View(); {
		case err == nil && now.Hash() != to.Hash():
			t.Fatal("the restore went well, and the view is another one")
		case err != nil && now != was:
			t.Fatal("the restore failed, and the view has changed")
		case err == nil && cut < len(snapshot):
			t.Fatalf("%d of %d bytes were enough", cut, len(snapshot))
		}
	})
}

// broken is a disk or a connection that ends in the middle.
type broken struct{}

func (broken) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }

// Views differ if and only if what would be written of them does.
func TestView_HashTellsViewsApart(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		f := newFSM()
		seen := map[string]string{}
		for i, c := range rapid.SliceOfN(rapid.Custom(drawCommand), 1, 30).Draw(t, "commands") {
			b, _ := c.encode()
			f.Apply(&raft.Log{Index: uint64(i + 1), Data: b})
			v, _ := f.View()
			text := string(written(t, v))
			if was, ok := seen[v.Hash()]; ok && was != text {
				t.Fatal("two views have the same hash")
			}
			seen[v.Hash()] = text
			read, err := readSnapshot(strings.NewReader(text))
			if err != nil || read.Hash() != v.Hash() {
				t.Fatalf("a view that was written and read has another hash: %v", err)
			}
		}
	})
}

// The log as the first release wrote it is carried out as it was then.
func TestFSM_CommandsOfOlderVersions(t *testing.T) {
	t.Parallel()
	f := newFSM()
	for i, line := range []string{
		`{"v":1,"by":"","boot":"","req":0,"found":{"cluster":"c1"}}`,
		`{"v":1,"by":"n1","boot":"b1","req":1,"join":{"id":"n1","raft":"10.0.0.1:7481"}}`,
		`{"v":1,"by":"n1","boot":"b1","req":2,"offer":{"link":"dr","topics":[{"topic":"orders","identity":{},"lanes":[{"p":0},{"p":1,"b":true}]}]}}`,
		`{"v":1,"by":"n1","boot":"b1","req":0,"assign":[{"link":"dr","topic":"orders","partition":0,"e":0,"to":"n1","why":"new"}]}`,
		`{"v":1,"by":"n1","boot":"b1","req":3,"stop":{"link":"old","by":"run 7"},"something":"that a later release left out"}`,
	} {
		if err, _ := f.Apply(&raft.Log{Index: uint64(i + 1), Data: []byte(line)}).(error); err != nil {
			t.Errorf("%s: %v", line, err)
		}
	}
	v, _ := f.View()
	top := v.Topics[TopicKey{"dr", "orders"}]
	if v.Cluster != "c1" || v.Members["n1"].Raft != "10.0.0.1:7481" || v.Stopped["old"] != "run 7" || top == nil || len(top.Lanes) != 2 || top.Lanes[0].Owner != "n1" || !top.Lanes[1].Born {
		t.Errorf("the view: %+v", v)
	}
}

// After an entry that it does not know a member carries out nothing any more, and takes no snapshot that would lack it.
func TestFSM_StandsStillAtANewerEntry(t *testing.T) {
	t.Parallel()
	f := newFSM()
	do(t, f, 1, story()...)
	was, _ := f.View()
	f.Apply(&raft.Log{Index: 20, Data: []byte(`{"v":99,"by":"n1"}`)})
	b, err := Command{Remove: "n1"}.encode()
	if err != nil {
		t.Fatal(err)
	}
	f.Apply(&raft.Log{Index: 21, Data: b})
	if v, _ := f.View(); v != was {
		t.Errorf("an entry behind it was carried out: %+v", v)
	}
	if _, err := f.Snapshot(); err == nil {
		t.Error("a snapshot was taken that lacks an entry")
	}
}

// A member of an older version ends at an entry of a newer one and says so, again after each start, until it is updated. What was agreed on
// before is not lost by that.
func TestNode_OlderVersionEnds(t *testing.T) {
	t.Parallel()
	r := newRing(t, 3)
	r.mayEnd = true
	r.start("n1", "n2", "n3")
	leader := r.leader()
	newer := []byte(`{"v":99,"by":"n9","stop":{"link":"x","by":"y"}}`)
	if err := r.nodes[leader].raft.Apply(newer, raftTimeout).Error(); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		// Two of three nodes stop, since each leader applies the entry. The third has no quorum, and may not know that the entry is committed.
		for left := 3; left > 1; left-- {
			r.await("a node ends", func() (bool, string) { return r.ended() != "", fmt.Sprint(left) })
			id := r.ended()
			if err := r.nodes[id].err; !errors.As(err, new(*fatalError)) || !strings.Contains(err.Error(), "update this node") {
				t.Errorf("%s ended with %v", id, err)
			}
			delete(r.nodes, id)
		}
		for _, id := range r.ids() {
			if r.nodes[id] == nil {
				r.start(id)
			}
		}
	}
}

// ended returns a node that has stopped without being asked to, or "".
func (r *ring) ended() string {
	for id, n := range r.nodes {
		select {
		case <-n.done:
			return id
		default:
		}
	}
	return ""
}

// A restart replays the log from the last snapshot. The intermediate views have no external effect.
func TestNode_ReplayHasNoEffectOutside(t *testing.T) {
	t.Parallel()
	r := newRing(t, 1)
	r.start("n1")
	r.leader()
	r.snapshotNow("n1")
	for i := range 300 { // 1,000 and more entries would take longer, and be no other
		if _, err := r.stopLink("n1", i%3); err != nil {
			t.Fatal(err)
		}
		if err := r.nodes["n1"].Do(t.Context(), Command{Stop: &Stop{Link: fmt.Sprint("link-", i%3)}}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := r.stopLink("n1", 7); err != nil {
		t.Fatal(err)
	}
	was, _ := r.nodes["n1"].View()
	r.end("n1")
	acted := make(chan string, 10_000)
	r.prepare = func(id string, n *Node) {
		n.Lead(func(ctx context.Context) error {
			for {
				v, changed := n.View()
				for link := range v.Stopped {
					acted <- link
				}
				select {
				case <-changed:
				case <-ctx.Done():
					return ctx.Err()
				}
			}
		})
	}
	r.start("n1")
	r.await("the leader acts", func() (bool, string) { return len(acted) > 0, fmt.Sprint(len(acted)) })
	r.end("n1")
	close(acted)
	for link := range acted {
		if was.Stopped[link] == "" {
			t.Fatalf("the leader acted on %s, which was stopped only for a while, long ago", link)
		}
	}
}

// Raft drops the committed entries that still wait for the state machine when it shuts down, each with a chance of one in two.
//
//lockstep:race
func TestNode_FatalErrorEndsAllWaitsForRaft(t *testing.T) {
	t.Parallel()
	r := newRing(t, 1)
	r.mayEnd = true
	r.start("n1")
	n := r.nodes[r.leader()]
	var waiting atomic.Int32
	func() {
		n.fsm.mu.Lock()
		defer n.fsm.mu.Unlock()
		for range 20 {
			last := n.raft.LastIndex()
			waiting.Add(1)
			go func() {
				defer waiting.Add(-1)
				_ = n.applyAsLeader(t.Context(), Command{Join: &Member{ID: "n1"}}) // any result will do
			}()
			r.await("the entry is committed", func() (bool, string) { return n.raft.AppliedIndex() > last, "" })
		}
		n.fsm.fail(errors.New("the disk has failed"))
		r.await("Raft shuts down", func() (bool, string) { return n.raft.State() == raft.Shutdown, "" })
	}()
	r.await("all calls return", func() (bool, string) { return waiting.Load() == 0 && r.ended() == "n1", fmt.Sprint(waiting.Load()) })
}
