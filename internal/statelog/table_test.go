package statelog

import (
	"context"
	"errors"
	"maps"
	"math"
	"strings"
	"testing"
)

type sample struct {
	N float64 `json:"n,omitempty"`
}

// slowTopic stands for the broker. It delivers its entries only at a Barrier.
type slowTopic struct {
	read    func(Entry) error
	entries []Entry
	refusal error
}

func (s *slowTopic) Handle(_ string, fn func(Entry) error) { s.read = fn }

func (s *slowTopic) Put(_ context.Context, entries ...Entry) error {
	if s.refusal == nil {
		s.entries = append(s.entries, entries...)
	}
	return s.refusal
}

func (s *slowTopic) Barrier(context.Context) (err error) {
	for _, e := range s.entries {
		err = errors.Join(err, s.read(e))
	}
	s.entries = nil
	return errors.Join(err, s.refusal)
}

func strictTable() *Table[string, sample] {
	return NewTable(Named("kind", "sub"), Strict[sample](Version(1).Unmarshal))
}

func TestTable_StoredForm(t *testing.T) {
	t.Parallel()
	named, spread, single := strictTable(), NewTable(Spread("kind"), Lenient[sample]), NewTable(Single("kind", "status"), Lenient[sample])
	for _, c := range []struct {
		got        Change
		key, value string
		partition  int32
	}{
		{named.Set("a/b %", sample{2}), "kind/sub/a%2Fb%20%25", `{"v":1,"n":2}`, LinkPartition},
		{named.Delete("a"), "kind/sub/a", "", LinkPartition},
		{spread.Set("a/b", sample{}), "kind/a%2Fb", `{"v":1}`, PartitionOf("a/b", 0)},
		{single.Set(Only{}, sample{3}), "kind/status", `{"v":1,"n":3}`, LinkPartition},
	} {
		if e := c.got; e.Key != c.key || string(e.Value) != c.value || (e.Value == nil) != (c.value == "") || e.Partition != c.partition {
			t.Errorf("%s %q in partition %d, want %s %q in %d", e.Key, e.Value, e.Partition, c.key, c.value, c.partition)
		}
	}
}

func TestTable_ShowsTheNewestRecordsOnceRead(t *testing.T) {
	t.Parallel()
	table, topic := strictTable(), &slowTopic{}
	topic.Handle("kind", table.Read)
	err := Store(t.Context(), topic, "samples", table.Set("a/b", sample{1}), table.Set("gone", sample{2}), table.Set("", sample{}))
	if err != nil || table.Len() != 0 {
		t.Fatalf("shows %v before reading; %v", table.All(), err)
	}
	err = Commit(t.Context(), topic, topic, "samples", table.Set("a/b", sample{3}), table.Set("a/b", sample{4}), table.Delete("gone"))
	if want := map[string]sample{"a/b": {4}, "": {}}; err != nil || !maps.Equal(table.All(), want) {
		t.Errorf("shows %v, want %v; %v", table.All(), want, err)
	}
	clear(table.All())
	if got, ok := table.Get("a/b"); !ok || got.N != 4 {
		t.Errorf("after a caller changed its copy: %v, %t", got, ok)
	}
}

func TestTable_IgnoresOtherKeys(t *testing.T) {
	t.Parallel()
	table := strictTable()
	for _, key := range []string{"kind", "kind/sub", "kind/subs/a", "kind/sub/a/b", "kind/sub/%zz", "other/sub/a"} {
		if err := table.Read(Entry{Key: key, Value: []byte("junk")}); err != nil || table.Len() > 0 {
			t.Errorf("%s: %v, %v", key, table.All(), err)
		}
	}
}

//lockstep:race
func TestTable_UnreadableRecordStopsOrIsSkipped(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{
		`{"v":2,"n":"text"}`: "has version 2, this lockstep knows 1",
		`{"v":11,"n":1}`:     "has version 11",
		`{"n":1}`:            "has version 0",
		`{"v":1,"n":"text"}`: "cannot unmarshal string",
		`junk`:               "invalid character",
		``:                   "unexpected end",
	} {
		strict, lenient := strictTable(), NewTable(Named("kind", "sub"), Lenient[sample])
		good, bad := Entry{Key: "kind/sub/a", Value: []byte(`{"n":5, "later":true, "v":1}`)}, Entry{Key: "kind/sub/a", Value: []byte(value)}
		if err := errors.Join(strict.Read(good), lenient.Read(good)); err != nil || lenient.Len() != 1 {
			t.Fatalf("a record with an added field is not read: %v", err)
		}
		if err := strict.Read(bad); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), bad.Key) || strict.All()["a"].N != 5 {
			t.Errorf("strict, %s: %v, %v; want the earlier record and %q", value, strict.All(), err, want)
		}
		if err := lenient.Read(bad); err != nil || lenient.Len() > 0 {
			t.Errorf("lenient, %s: %v, %v; want no record and no error", value, lenient.All(), err)
		}
	}
}

//lockstep:race
func TestCommit_Errors(t *testing.T) {
	t.Parallel()
	table, topic := strictTable(), &slowTopic{}
	if err := Commit(t.Context(), topic, topic, "samples", table.Set("a", sample{1}), table.Set("b", sample{math.NaN()})); err == nil || len(topic.entries) > 0 {
		t.Errorf("with a record that cannot be encoded, %d entries are written; %v", len(topic.entries), err)
	}
	topic.refusal = errors.New("refused")
	if err := Commit(t.Context(), topic, topic, "samples"); err != nil {
		t.Errorf("without changes the broker is asked: %v", err)
	}
	for what, want := range map[string]string{"samples": "store samples: refused", "": "refused"} {
		if err := Commit(t.Context(), topic, topic, what, table.Delete("a")); !errors.Is(err, topic.refusal) || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
