package cut

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/replicator/batch"
)

func commitRecord(keyVersion, valueVersion int16, c Commit) batch.Record {
	return batch.Record{Key: (&kmsg.OffsetCommitKey{Version: keyVersion, Group: c.Group, Topic: c.Topic, Partition: c.Number}).AppendTo(nil),
		Value: (&kmsg.OffsetCommitValue{Version: valueVersion, Offset: c.Offset, Metadata: c.Metadata}).AppendTo(nil)}
}

func TestDecodeCommit_Versions(t *testing.T) {
	t.Parallel()
	want := Commit{Key: Key{"billing", Partition{"orders", 3}}, Offset: 42, Metadata: "note"}
	good := commitRecord(1, 4, want)
	for name, c := range map[string]struct {
		record batch.Record
		plain  bool
		want   Commit
		err    string
	}{
		"the oldest":                    {record: commitRecord(0, 0, want), want: want},
		"with an expiry":                {record: commitRecord(1, 1, want), want: want},
		"with a leader epoch":           {record: commitRecord(1, 3, want), want: want},
		"the newest":                    {record: good, want: want},
		"a tombstone":                   {record: batch.Record{Key: good.Key}, want: Commit{Key: want.Key, Offset: -1}},
		"a group's metadata":            {record: commitRecord(2, 9, want), plain: true},
		"another type in a transaction": {record: commitRecord(30, 0, want), err: "its key has version 30"},
		"a newer value":                 {record: commitRecord(1, 5, want), plain: true, err: "its value has version 5"},
		"a negative version":            {record: commitRecord(1, -1, want), err: "its value has version"},
		"no key":                        {err: "its key has no version"},
		"a short key":                   {record: batch.Record{Key: good.Key[:5]}, err: "its key:"},
		"an empty value":                {record: batch.Record{Key: good.Key, Value: []byte{}}, err: "its value:"},
	} {
		got, ok, err := decodeCommit(c.record, !c.plain)
		if got != c.want || ok != (c.want != Commit{}) || (err == nil) != (c.err == "") || !strings.Contains(fmt.Sprint(err), c.err) {
			t.Errorf("%s: %v, %t, %v", name, got, ok, err)
		}
	}
}

func FuzzDecodeCommit(f *testing.F) {
	for version := range int16(6) {
		r := commitRecord(1, version, Commit{Key: Key{"billing", Partition{"orders", 3}}, Offset: 42, Metadata: "note"})
		f.Add(r.Key, r.Value)
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		c, ok, err := decodeCommit(batch.Record{Key: key, Value: value}, true)
		if ok != (err == nil) {
			t.Fatalf("a transaction's record gives %t, %v", ok, err)
		}
		if again, _, err := decodeCommit(commitRecord(1, 4, c), true); err != nil || again != c {
			t.Fatalf("%v is read back as %v, %v", c, again, err)
		}
	})
}
