package logscan

import (
	"hash/maphash"
	"math/bits"

	"lockstep/replicator/batch"
)

// Fields is a set of the parts of a record that a copy must keep.
type Fields uint8

// The fields, and the sets in which records are compared. The lower a set of differences is, the more alike the records are.
const (
	Headers Fields = 1 << iota
	Timestamp
	Key
	Value

	Content = Key | Value | Headers
	All     = Content | Timestamp
)

// Names returns the names of the fields, as reports list them.
func (f Fields) Names() (names []string) {
	for i, field := range [...]Fields{Key, Value, Headers, Timestamp} {
		if f&field != 0 {
			names = append(names, [...]string{"key", "value", "headers", "timestamp"}[i])
		}
	}
	return names
}

// Compared returns All if timestamps are expected to be equal, and otherwise Content, as when a broker has set one.
func Compared(timed bool) Fields {
	if timed {
		return All
	}
	return Content
}

// Digest defines when records are equal: null is not the same as empty, and the order of headers counts. It holds hashes in place
// of the contents, so it keeps no fetch response in memory. Digests can be compared only within one process.
type Digest struct {
	Key, Value, Headers uint64 // 0 for null, or for no headers
	Timestamp           int64
}

// seed is random, so that no producer can choose records with equal hashes.
var seed = maphash.MakeSeed()

// DigestOf returns the digest of a record.
func DigestOf(r batch.Record) Digest {
	return Digest{Hash(r.Key), Hash(r.Value), HashHeaders(r.Headers), r.Timestamp}
}

// Hash returns what a Digest holds for a key or a value.
func Hash(b []byte) uint64 {
	if b == nil {
		return 0
	}
	return maphash.Bytes(seed, b) | 1
}

// HashHeaders returns what a Digest holds for headers.
func HashHeaders(headers []batch.RecordHeader) (sum uint64) {
	for _, h := range headers {
		sum = mix(mix(sum, Hash(h.Key)), Hash(h.Value)) | 1
	}
	return sum
}

// mix adds a value to a hash, so that their order counts.
func mix(h, v uint64) uint64 { return bits.RotateLeft64((h^v)*0x9e3779b97f4a7c15, 29) }

// Differences returns those of the compared fields in which two records differ.
func (d Digest) Differences(o Digest, compared Fields) (set Fields) {
	if d.Key != o.Key {
		set |= Key
	}
	if d.Value != o.Value {
		set |= Value
	}
	if d.Headers != o.Headers {
		set |= Headers
	}
	if d.Timestamp != o.Timestamp {
		set |= Timestamp
	}
	return set & compared
}

// Fingerprint reduces the content and, if timed is set, the timestamp to one number, by which equal records are looked up.
func (d Digest) Fingerprint(timed bool) uint64 {
	content := mix(mix(mix(1, d.Key), d.Value), d.Headers)
	if timed {
		return mix(content, uint64(d.Timestamp))
	}
	return content
}
