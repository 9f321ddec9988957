// Package merge decides which small batches are merged into larger ones (rule.go; start there), and merges them (join.go). It
// has no state, knows no lanes and does no I/O.
package merge

import (
	"cmp"

	"lockstep/replicator/batch"
)

// defaultMaxBytes is assumed for a topic whose configs cannot be read: Kafka's default of max.message.bytes, rounded down.
const defaultMaxBytes = 1 << 20

// usualMaxBytes is just below the default of max.message.bytes in every Kafka version.
const usualMaxBytes = 1_000_000

// Largest returns the size of the largest merged batch that the target accepts and its consumers can read. zstd bounds a zstd
// batch before compression, because librdkafka checks that size against its limit for a fetch response. allowed is the link's
// limit. accepted is the lowered limit after the target rejected a merged batch, 0 if it never did.
func Largest(topic batch.Limits, allowed, accepted int32) (size, zstd int32) {
	zstd = min(allowed, MaxBytes)
	size = min(cmp.Or(topic.MaxBytes, defaultMaxBytes), zstd)
	size = min(size, cmp.Or(topic.SourceMaxBytes, size), cmp.Or(topic.SegmentBytes, size), cmp.Or(accepted, size))
	if size < usualMaxBytes { // consumers may have lowered their limit with the topic's
		zstd = size
	}
	return size, zstd
}

// Result is a merged batch, which replaces the input batches [From, To).
type Result struct {
	Raw      []byte
	From, To int
}

// Join merges as many consecutive batches as it can. A batch that is corrupt, or that the target would reject, is not merged,
// so that its error names its own offsets.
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
