package logscan

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"slices"

	"lockstep/replicator/batch"
)

// SameContent reports whether two records have the same key, value and headers. Null is not the same as empty.
func SameContent(a, b batch.Record) bool {
	return sameBytes(a.Key, b.Key) && sameBytes(a.Value, b.Value) && sameHeaders(a.Headers, b.Headers)
}

// sameHeaders reports whether two records have the same headers in the same order.
func sameHeaders(a, b []batch.RecordHeader) bool {
	return slices.EqualFunc(a, b, func(x, y batch.RecordHeader) bool { return bytes.Equal(x.Key, y.Key) && sameBytes(x.Value, y.Value) })
}

// sameBytes is bytes.Equal, but null is not the same as empty.
func sameBytes(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }

var seed = maphash.MakeSeed()

// Fingerprint hashes a record's key, value, headers and, if timed is set, its timestamp. The seed is random, so fingerprints
// can be compared only within one process.
func Fingerprint(r batch.Record, timed bool) uint64 {
	var h maphash.Hash
	h.SetSeed(seed)
	var buf [8]byte
	number := func(n int64) {
		binary.LittleEndian.PutUint64(buf[:], uint64(n))
		_, _ = h.Write(buf[:]) // it never fails
	}
	field := func(b []byte) {
		if b == nil {
			number(-1)
			return
		}
		number(int64(len(b)))
		_, _ = h.Write(b)
	}
	if timed {
		number(r.Timestamp)
	}
	field(r.Key)
	field(r.Value)
	for _, header := range r.Headers {
		field(header.Key)
		field(header.Value)
	}
	return h.Sum64()
}
