package logscan

import (
	"strings"
	"testing"

	"lockstep/replicator/batch"
)

func TestDigest_Differences(t *testing.T) {
	t.Parallel()
	original := func() batch.Record {
		return batch.Record{Timestamp: 5, Key: []byte("k"), Value: []byte{}, Headers: []batch.RecordHeader{{Key: []byte("a"), Value: []byte{}}, {Key: []byte("b")}}}
	}
	for name, c := range map[string]struct {
		change func(*batch.Record)
		want   string
	}{
		"another offset":           {func(r *batch.Record) { r.Offset++ }, ""},
		"null is not empty":        {func(r *batch.Record) { r.Value = nil }, "value"},
		"key and value swapped":    {func(r *batch.Record) { r.Key, r.Value = r.Value, r.Key }, "key value"},
		"a null header":            {func(r *batch.Record) { r.Headers[0].Value = nil }, "headers"},
		"headers in another order": {func(r *batch.Record) { r.Headers[0], r.Headers[1] = r.Headers[1], r.Headers[0] }, "headers"},
		"a repeated header":        {func(r *batch.Record) { r.Headers = append(r.Headers, r.Headers[1]) }, "headers"},
		"another time":             {func(r *batch.Record) { r.Timestamp++ }, "timestamp"},
		"everything":               {func(r *batch.Record) { *r = batch.Record{} }, "key value headers timestamp"},
	} {
		r := original()
		c.change(&r)
		a, b := DigestOf(original()), DigestOf(r)
		for timed, want := range map[bool]string{true: c.want, false: strings.TrimSpace(strings.TrimSuffix(c.want, "timestamp"))} {
			if got := strings.Join(a.Differences(b, Compared(timed)).Names(), " "); got != want {
				t.Errorf("%s, timed %v: they differ in %q, want %q", name, timed, got, want)
			}
			if same := a.Fingerprint(timed) == b.Fingerprint(timed); same != (want == "") {
				t.Errorf("%s, timed %v: equal fingerprints: %v", name, timed, same)
			}
		}
	}
}
