package filler

import (
	"bytes"
	"testing"

	"lockstep/replicator/batch"
)

const change = `{"source":{"server":"shop"},"position":{"file":"bin.1","pos":4},"ddl":"DROP TABLE a","tableChanges":[]}`

func TestContentFor_KnowsOnlyHistoriesAndRegistries(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ key, value, want string }{
		"a history":                {"", change, historyValue},
		"a history without DDL":    {"", `{"source":{"server":"shop"},"position":{},"tableChanges":[{"type":"CREATE"}]}`, historyValue},
		"a history's value, keyed": {"k", change, ""},
		"a schema change event":    {"", `{"source":{"name":"shop"},"ddl":"DROP TABLE a","tableChanges":[]}`, ""},
		"a vehicle's position":     {"", `{"source":{"server":"gps"},"position":{"lat":1}}`, ""},
		"a deleted schema":         {`{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}`, "", registryKey},
		"another kind of key":      {`{"keytype":"RSA","magic":1}`, "", ""},
		"a key without magic":      {`{"keytype":"CONFIG"}`, "", ""},
		"binary":                   {"", "\x00\x01", ""},
	} {
		r := batch.Record{Value: []byte(c.value)}
		if c.key != "" {
			r.Key = []byte(c.key)
		}
		if got, known := contentFor(r); string(got.key)+string(got.value) != c.want || known != (c.want != "") {
			t.Errorf("%s: key %q, value %q, want %q", name, got.key, got.value, c.want)
		}
	}
}

// A filler record may be the last record at the next failover.
func FuzzContentFor_KnowsItsOwnRecords(f *testing.F) {
	f.Add([]byte(change))
	f.Add([]byte(`{"keytype":"CONFIG","subject":null,"magic":0}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, r := range []batch.Record{{Key: data}, {Value: data}} {
			first, _ := contentFor(r)
			if next, _ := contentFor(batch.Record{Key: first.key, Value: first.value}); !bytes.Equal(next.key, first.key) || !bytes.Equal(next.value, first.value) {
				t.Errorf("%q is followed by %q", first, next)
			}
		}
	})
}
