// Package merge decides which small batches are joined, and joins them. It knows no lanes and does no I/O.
package merge

import (
	"cmp"

	"lockstep/replicator/batch"
)

// defaultMaxBytes is what a topic accepts whose configs cannot be read: Kafka's default of max.message.bytes, rounded down.
const defaultMaxBytes = 1 << 20

// usualMaxBytes is just below the default of max.message.bytes in every Kafka version.
const usualMaxBytes = 1_000_000

// Largest returns the size of the largest merged batch that the target accepts and its consumers can read. zstd is that of its
// records before compression with that codec, which librdkafka checks against its limit for a fetch response. allowed is the link's
// limit. accepted is what remained after the target rejected a merged batch, 0 if it never did.
func Largest(topic batch.Limits, allowed, accepted int32) (size, zstd int32) {
	zstd = min(allowed, MaxBytes)
	size = min(cmp.Or(topic.MaxBytes, defaultMaxBytes), zstd)
	size = min(size, cmp.Or(topic.SourceMaxBytes, size), cmp.Or(topic.SegmentBytes, size), cmp.Or(accepted, size))
	if size < usualMaxBytes { // consumers may have lowered their limit with the topic's
		zstd = size
	}
	return size, zstd
}

// Result is a new batch and the range of the given batches that it replaces.
type Result struct {
	Raw      []byte
	From, To int
}

// Join merges as much as it can. A batch that is damaged, or that the target would reject, stays as it is and so is reported with
// its own offsets.
func Join(codecs *batch.Codecs, raws [][]byte, limits batch.Limits) (results []Result) {
	for from := 0; from < len(raws)-1; {
		raw, n := codecs.Merge(raws[from:], limits)
		if n > 0 {
			results = append(results, Result{Raw: raw, From: from, To: from + n})
		}
		from += max(n, 1)
	}
	return results
}
