package failback

import (
	"context"
	"iter"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/replicator/batch"
)

// records yields the records at offsets [from, to) as a consumer sees them. Their bytes stay valid. An error is yielded last.
func records(ctx context.Context, c *kafka.Cluster, codecs *batch.Codecs, p kafka.Part, from, to int64, committed bool) iter.Seq2[batch.Record, error] {
	log := logscan.Log{Cluster: c, Part: p, Codecs: codecs, Isolation: logscan.IsolationOf(committed)}
	return func(yield func(batch.Record, error) bool) {
		for r, err := range log.Records(ctx, from, to) {
			if !yield(r.Record, err) {
				return
			}
		}
	}
}
