package acl

import (
	"maps"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/statelog"
)

func TestJournal_ReadsWhatItWrote(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	odd := on(groupType, "a/b % c", prefixed, "x/y", kmsg.ACLOperationAlterConfigs)
	want := map[Binding]mark{odd: pending, deny(odd): created, on(topicType, "*", literal, "*", all): staged}
	if err := r.node.storeMarks(t.Context(), want); err != nil {
		t.Fatal(err)
	}
	next := startNode(t, r.o.Target)
	if !maps.Equal(r.node.all(), want) || !maps.Equal(next.all(), want) {
		t.Errorf("%v, and in the next process %v; want %v", r.node.all(), next.all(), want)
	}
	if err := r.node.storeMarks(t.Context(), map[Binding]mark{odd: 0, deny(odd): 0}); err != nil {
		t.Fatal(err)
	}
	if next.CatchUp(t); len(r.node.all()) != 1 || len(next.all()) != 1 {
		t.Errorf("%v, %v: forgotten ACLs are still there", r.node.all(), next.all())
	}
}

// put writes a record as another version would.
func (r *rig) put(key, value string) {
	r.t.Helper()
	if err := r.node.Log.Put(r.t.Context(), statelog.Entry{Partition: statelog.PartitionOf("orders", 0), Key: key, Value: []byte(value)}); err != nil {
		r.t.Fatal(err)
	}
}

func TestJournal_ReadsReleasedRecords(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.put("acl/2/3/orders", `{"v":1,"created":[{"p":"User:a","h":"*","o":"READ"}],"pending":[{"p":"User:b","h":"*","o":"READ","d":true}],`+
		`"staged":[{"p":"User:c","h":"*","o":"WRITE"}],"away":[{"p":"User:d","h":"*","o":"READ"}]}`)
	want := map[Binding]mark{on(topicType, "orders", literal, "a", read): created, deny(on(topicType, "orders", literal, "b", read)): pending,
		on(topicType, "orders", literal, "c", write): staged, on(topicType, "orders", literal, "d", read): removedByOther}
	if r.node.CatchUp(t); !maps.Equal(r.node.all(), want) {
		t.Errorf("%v, want %v", r.node.all(), want)
	}
}

func TestJournal_RejectsWhatItCannotRead(t *testing.T) {
	t.Parallel()
	for _, e := range [][2]string{{"acl/x/3/a", `{"v":1}`}, {"acl/2/3", `{"v":1}`}, {"acl/2/3/a", "{"}, {"acl/2/3/a", `{"v":9}`}} {
		r := newRig(t)
		r.put(e[0], e[1])
		if err := r.node.View.Barrier(t.Context()); err == nil {
			t.Errorf("%s was read", e)
		}
	}
}
