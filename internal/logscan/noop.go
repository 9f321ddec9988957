package logscan

import (
	"bytes"
	"context"
	"slices"

	"lockstep/replicator/batch"
)

// NoopKey is the key of the record without a value that Confluent's schema registry writes to find the end of its topic. It does so
// at each start, also if it may not become the leader. Registries skip the record.
const NoopKey = `{"keytype":"NOOP","magic":0}`

// noopBatchBytes bounds the batches that are decoded to look for NOOP records. A registry writes one at a time.
const noopBatchBytes = 1 << 10

// IsNoop reports whether a record is a schema registry's NOOP. A mirror that has one of its own is still exact.
func IsNoop(r batch.Record) bool { return r.Value == nil && string(r.Key) == NoopKey }

// Noops recognises batches of NOOP records. The zero value is ready for use by one goroutine.
type Noops struct {
	codecs *batch.Codecs
}

// Only reports whether a batch holds NOOP records and no others. One that cannot be decoded does not.
func (n *Noops) Only(h batch.Header, raw []byte) bool {
	if h.Control() || len(raw) > noopBatchBytes || h.Codec() == batch.CodecNone && !bytes.Contains(raw, []byte(NoopKey)) {
		return false
	}
	if n.codecs == nil {
		codecs, err := batch.NewCodecs(16 * noopBatchBytes)
		if err != nil {
			return false
		}
		n.codecs = codecs
	}
	var noops, all int
	err := n.codecs.Visit(raw, func(r batch.Record) error {
		all++
		if IsNoop(r) {
			noops++
		}
		return nil
	})
	return err == nil && noops > 0 && noops == all
}

// CountNoops returns how many NOOP records the offsets [from, to) hold, or 0 if they also hold another record. It skips the
// batches of the given producers.
func (l Log) CountNoops(ctx context.Context, from, to int64, skipped ...int64) (n int64, _ error) {
	var noops Noops
	for b, err := range l.Batches(ctx, from, to) {
		switch {
		case err != nil:
			return 0, err
		case slices.Contains(skipped, b.PID):
		case !noops.Only(b.Header, b.Raw):
			return 0, nil
		default:
			n += int64(b.Count)
		}
	}
	return n, nil
}
