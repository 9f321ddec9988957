package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

func laneRef(topic string, partition int32, epoch uint64) LaneEpoch {
	return LaneEpoch{model.Lane{Link: "dr", Topic: topic, Partition: partition}, epoch}
}

// do applies commands as the Raft log would.
func do(t testing.TB, f *fsm, from uint64, cs ...Command) {
	t.Helper()
	for i, c := range cs {
		b, err := c.encode()
		if err != nil {
			t.Fatal(err)
		}
		if err, _ := f.Apply(&raft.Log{Index: from + uint64(i), Data: b}).(error); err != nil && !errors.Is(err, errNoMember) && !errors.Is(err, errRepeated) {
			t.Fatal(err)
		}
	}
}

// story is a cluster's life in a few commands.
func story() []Command {
	return []Command{
		{Found: &Found{Cluster: "c1"}},
		{Join: &Member{ID: "n1", Raft: "10.0.0.1:7481", API: "10.0.0.1:7480", Version: "1.0.0", Config: map[string]string{"links[0].name": "ab12"}, File: map[string]string{"links[0].name": "cd34"}}},
		{Join: &Member{ID: "n2", Raft: "10.0.0.2:7481"}},
		{Offer: &Offer{Link: "dr", Topics: []OfferedTopic{{Topic: "orders", Identity: model.Identity{DstTopic: "orders", Src: model.TopicID{1}, Dst: model.TopicID{2}},
			Limits: json.RawMessage(`{"max":7}`), Lanes: []OfferedLane{{Partition: 0}, {Partition: 2, Born: true}}}}}},
		{Assign: []Move{{laneRef("orders", 0, 0), "n1", WhyNew}, {laneRef("orders", 2, 0), "n2", WhyNew}, {laneRef("orders", 1, 0), "n2", WhyNew}}},
		{Drain: &Drain{Member: "n1", On: true}},
		{Plan: []Move{{laneRef("orders", 0, 5), "n2", WhyDrain}}},
		{Release: []LaneEpoch{laneRef("orders", 0, 5)}},
		{By: "n1", Request: 1, Released: []LaneEpoch{laneRef("orders", 0, 5)}},
		{Stop: &Stop{Link: "old", By: "run 7"}},
		{Gone: &Gone{Link: "dr", Topic: "payments", Partitions: []int32{1}, Why: "source_deleted"}},
		{Config: map[string]string{"links[0].name": "ab12"}},
		{Leave: "n2"},
	}
}

//lockstep:race
func TestFSM_Story(t *testing.T) {
	t.Parallel()
	f := newFSM()
	do(t, f, 1, story()...)
	v, _ := f.View()
	want := &View{Cluster: "c1", Index: 13,
		Members: map[string]Member{
			"n1": {ID: "n1", Raft: "10.0.0.1:7481", API: "10.0.0.1:7480", Version: "1.0.0", Draining: true, Request: 1, Config: map[string]string{"links[0].name": "ab12"}, File: map[string]string{"links[0].name": "cd34"}},
			"n2": {ID: "n2", Raft: "10.0.0.2:7481", Leaving: true}},
		Topics: map[TopicKey]*Topic{{"dr", "orders"}: {Identity: model.Identity{DstTopic: "orders", Src: model.TopicID{1}, Dst: model.TopicID{2}}, Limits: json.RawMessage(`{"max":7}`), Lanes: []Lane{
			{Offered: true, Owner: "n2", Epoch: 9, Why: WhyDrain}, {}, {Offered: true, Born: true, Owner: "n2", Epoch: 5, Why: WhyNew}}},
			{"dr", "payments"}: {Lanes: []Lane{{}, {Offered: true, Gone: "source_deleted"}}}},
		Config:  map[string]string{"links[0].name": "ab12"},
		Stopped: map[string]string{"old": "run 7"},
	}
	if diff := cmp.Diff(want, v); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	do(t, f, 14, Command{Remove: "n2"}, Command{Stop: &Stop{Link: "old"}}, Command{Withdraw: &Withdraw{Link: "dr", Topics: []string{"none"}}})
	v, _ = f.View()
	if l, _ := v.Lane(model.Lane{Link: "dr", Topic: "orders"}); l.Owner != "" || l.Why != WhyLost || l.Epoch != 9 || len(v.Stopped) != 0 || v.Index != 15 {
		t.Errorf("after the removal: %+v, stopped %v, index %d", l, v.Stopped, v.Index)
	}
}

// A command that names an outdated epoch has no effect.
//
//lockstep:race
func TestFSM_OldEpochsAreVoid(t *testing.T) {
	t.Parallel()
	f := newFSM()
	do(t, f, 1, story()...)
	was, changed := f.View()
	do(t, f, 20,
		Command{Assign: []Move{{laneRef("orders", 0, 1), "n1", WhyLost}, {laneRef("orders", 9, 0), "n1", WhyNew}, {laneRef("nothing", 0, 0), "n1", WhyNew}}},
		Command{Plan: []Move{{laneRef("orders", 0, 1), "n1", WhyBalance}}}, Command{Release: []LaneEpoch{laneRef("orders", 0, 1)}},
		Command{By: "n1", Released: []LaneEpoch{laneRef("orders", 0, 1)}}, Command{Found: &Found{Cluster: "other"}},
		Command{By: "n1", Request: 1, Drain: &Drain{Member: "n1"}}, Command{Drain: &Drain{Member: "n9"}}, Command{Remove: "n9"})
	if v, _ := f.View(); v != was {
		t.Errorf("something was changed:\n%s", cmp.Diff(was, v))
	}
	select {
	case <-changed:
		t.Error("a change was told")
	default:
	}
	do(t, f, 30, Command{By: "n1", Request: 2, Drain: &Drain{Member: "n1"}})
	<-changed
	do(t, f, 31, Command{By: "n1", Boot: "restarted", Request: 1, Drain: &Drain{Member: "n1", On: true}})
	if v, _ := f.View(); !v.Members["n1"].Draining || v.Members["n1"].Request != 1 {
		t.Errorf("the first command of a restarted member did nothing: %+v", v.Members["n1"])
	}
}

//lockstep:race
func TestFSM_EntriesOfANewerVersion(t *testing.T) {
	t.Parallel()
	f := newFSM()
	var fatal *fatalError
	if err, _ := f.Apply(&raft.Log{Index: 7, Data: []byte(`{"v":99,"by":"n1"}`)}).(error); !errors.As(err, &fatal) {
		t.Errorf("a command of version 99: %v", err)
	}
	if err, _ := f.Apply(&raft.Log{Index: 8, Data: []byte(`{`)}).(error); !errors.As(err, &fatal) {
		t.Errorf("half a command: %v", err)
	}
}

func TestCommand_EncodeRefusesLargeEntries(t *testing.T) {
	t.Parallel()
	var o Offer
	for i := range 20_000 {
		o.Topics = append(o.Topics, OfferedTopic{Topic: fmt.Sprint("topic-", i)})
	}
	if _, err := (Command{Offer: &o}).encode(); !errors.Is(err, errTooLarge) {
		t.Errorf("encode: %v", err)
	}
}

// Every member has the same view, whether it carried out all commands or began with a snapshot and the rest of them.
func TestFSM_ReplayEqualsSnapshotAndTail(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		cs := rapid.SliceOfN(rapid.Custom(drawCommand), 0, 40).Draw(t, "commands")
		cut := rapid.IntRange(0, len(cs)).Draw(t, "snapshot after")
		whole, begun := newFSM(), newFSM()
		apply := func(f *fsm, from int, cs []Command) {
			for i, c := range cs {
				b, err := c.encode()
				if err != nil {
					t.Fatal(err)
				}
				f.Apply(&raft.Log{Index: uint64(from + i), Data: b})
			}
		}
		apply(whole, 1, cs)
		apply(begun, 1, cs[:cut])
		at, _ := begun.View()
		rest := newFSM()
		if err := rest.Restore(io.NopCloser(bytes.NewReader(written(t, at)))); err != nil {
			t.Fatal(err)
		}
		apply(rest, cut+1, cs[cut:])
		a, _ := whole.View()
		b, _ := rest.View()
		if !bytes.Equal(written(t, a), written(t, b)) {
			t.Fatalf("-whole +from the snapshot:\n%s", cmp.Diff(a, b))
		}
	})
}

func written(t interface{ Fatal(...any) }, v *View) []byte {
	var b bytes.Buffer
	if err := writeSnapshot(&b, v); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func drawCommand(t *rapid.T) Command {
	member := rapid.SampledFrom([]string{"n1", "n2", "n3"})
	topic := rapid.SampledFrom([]string{"orders", "payments"})
	ref := func() LaneEpoch {
		return laneRef(topic.Draw(t, "topic"), int32(rapid.IntRange(-1, 4).Draw(t, "partition")), uint64(rapid.IntRange(0, 3).Draw(t, "epoch")))
	}
	c := Command{By: member.Draw(t, "by"), Boot: rapid.SampledFrom([]string{"", "b"}).Draw(t, "boot"), Request: uint64(rapid.IntRange(0, 50).Draw(t, "request"))}
	switch rapid.IntRange(0, 9).Draw(t, "kind") {
	case 0:
		c.Found = &Found{Cluster: "c1"}
	case 1:
		c.Join = &Member{ID: member.Draw(t, "member"), Raft: "h:1"}
	case 2:
		c.Drain = &Drain{Member: member.Draw(t, "member"), On: rapid.Bool().Draw(t, "on")}
	case 3:
		c.Remove = member.Draw(t, "member")
	case 4:
		c.Offer = &Offer{Link: "dr", Topics: []OfferedTopic{{Topic: topic.Draw(t, "topic"), Lanes: []OfferedLane{{Partition: int32(rapid.IntRange(-1, 4).Draw(t, "partition"))}}}}}
	case 5:
		c.Withdraw = &Withdraw{Link: "dr", Topics: rapid.SliceOfN(topic, 0, 2).Draw(t, "topics")}
	case 6:
		c.Assign = []Move{{ref(), member.Draw(t, "to"), WhyNew}}
	case 7:
		c.Plan = []Move{{ref(), member.Draw(t, "to"), WhyBalance}}
	case 8:
		c.Release, c.Released = []LaneEpoch{ref()}, []LaneEpoch{ref()}
	default:
		c.Stop = &Stop{Link: "dr", By: rapid.SampledFrom([]string{"", "run 1"}).Draw(t, "stop")}
	}
	return c
}

// Later commands do not modify a view that was returned earlier.
func TestFSM_ViewsDoNotChange(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		f := newFSM()
		var views []*View
		var texts []string
		for i, c := range rapid.SliceOfN(rapid.Custom(drawCommand), 1, 30).Draw(t, "commands") {
			b, _ := c.encode()
			f.Apply(&raft.Log{Index: uint64(i + 1), Data: b})
			v, _ := f.View()
			views, texts = append(views, v), append(texts, string(written(t, v)))
		}
		for i, v := range views {
			if string(written(t, v)) != texts[i] {
				t.Fatalf("the view after command %d changed afterwards", i)
			}
		}
	})
}

// Snapshots of every version that was ever written are read, and read as what they were.
func TestSnapshot_Golden(t *testing.T) {
	t.Parallel()
	f := newFSM()
	do(t, f, 1, story()...)
	v, _ := f.View()
	file := filepath.Join("testdata", "snapshot-v1.gz")
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(file, written(t, v), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	got, err := readSnapshot(bytes.NewReader(b))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(v, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// A snapshot that is damaged anywhere is refused, and leaves what was there before.
func TestSnapshot_Damaged(t *testing.T) {
	t.Parallel()
	f := newFSM()
	do(t, f, 1, story()...)
	was, _ := f.View()
	whole := written(t, was)
	for i := range whole {
		for _, bad := range [][]byte{whole[:i], append(append(bytes.Clone(whole[:i]), whole[i]^0x10), whole[i+1:]...)} {
			v, err := readSnapshot(bytes.NewReader(bad))
			if err == nil && !bytes.Equal(written(t, v), whole) { // some bits of the packing mean nothing
				t.Fatalf("a snapshot with a fault at byte %d of %d was taken for another view", i, len(whole))
			}
		}
	}
	if err := f.Restore(io.NopCloser(bytes.NewReader(whole[:len(whole)/2]))); err == nil {
		t.Error("half a snapshot was restored")
	}
	if v, _ := f.View(); v != was {
		t.Error("the view is another one after a restore that failed")
	}
}

func TestSnapshot_HundredThousandLanes(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	v := &View{Cluster: "c1", Topics: map[TopicKey]*Topic{}, Members: map[string]Member{}}
	for i := range 1000 {
		top := &Topic{Identity: model.Identity{DstTopic: fmt.Sprint("topic-", i), Src: model.TopicID{byte(i), byte(i >> 8), 7}, Dst: model.TopicID{9, byte(i), byte(i >> 8)}}}
		for p := range 100 {
			top.Lanes = append(top.Lanes, Lane{Offered: true, Owner: fmt.Sprint("node-", (i+p)%5), Epoch: uint64(i * p), Why: WhyLost})
		}
		v.Topics[TopicKey{"dr", fmt.Sprint("topic-", i)}] = top
	}
	size := len(written(t, v))
	t.Logf("%d bytes", size)
	if size > 20_000_000 {
		t.Errorf("a snapshot of 100,000 lanes has %d bytes, want less than 20 MB", size)
	}
}

func FuzzReadSnapshot(f *testing.F) {
	m := newFSM()
	do(f, m, 1, story()...)
	v, _ := m.View()
	f.Add(written(f, v))
	f.Add([]byte{0x1f, 0x8b})
	f.Fuzz(func(t *testing.T, b []byte) {
		v, err := readSnapshot(bytes.NewReader(b))
		if err != nil {
			return
		}
		if _, err := readSnapshot(bytes.NewReader(written(t, v))); err != nil {
			t.Fatalf("what was read cannot be written and read again: %v", err)
		}
	})
}

func FuzzCommand(f *testing.F) {
	for _, c := range story() {
		b, _ := c.encode()
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		m := newFSM()
		do(t, m, 1, story()...)
		m.Apply(&raft.Log{Index: 99, Data: b})
		v, _ := m.View()
		if _, err := readSnapshot(bytes.NewReader(written(t, v))); err != nil {
			t.Fatal(err)
		}
		if _, err := json.Marshal(v.Members); err != nil {
			t.Fatal(err)
		}
	})
}

// A process that ends says so; the one that is started in its place gets lanes again.
func TestFSM_RestartedMemberIsNotLeaving(t *testing.T) {
	t.Parallel()
	f := newFSM()
	do(t, f, 1, Command{Found: &Found{Cluster: "c1"}}, Command{By: "n1", Boot: "a", Request: 1, Join: &Member{ID: "n1"}}, Command{By: "n1", Boot: "a", Request: 2, Leave: "n1"})
	if v, _ := f.View(); !v.Members["n1"].Leaving {
		t.Fatalf("not leaving: %+v", v.Members["n1"])
	}
	do(t, f, 4, Command{By: "n1", Boot: "a", Request: 3, Join: &Member{ID: "n1"}})
	if v, _ := f.View(); !v.Members["n1"].Leaving {
		t.Errorf("the process that leaves said something more, and does not leave any more: %+v", v.Members["n1"])
	}
	do(t, f, 5, Command{By: "n1", Boot: "b", Request: 1, Join: &Member{ID: "n1"}})
	if v, _ := f.View(); v.Members["n1"].Leaving {
		t.Errorf("the process that was started in its place is leaving: %+v", v.Members["n1"])
	}
}
