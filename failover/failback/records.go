package failback

import (
	"context"
	"iter"
	"slices"

	"lockstep/internal/feature/cut"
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

// records yields the selected records.
func (m appendRange) records(ctx context.Context, c *kafka.Cluster, codecs *batch.Codecs, committed bool) iter.Seq2[batch.Record, error] {
	return func(yield func(batch.Record, error) bool) {
		for r, err := range records(ctx, c, codecs, m.from, m.first, m.end, committed) {
			selected := m.only == nil || slices.ContainsFunc(m.only, func(o cut.Range) bool { return o.From <= r.Offset && r.Offset < o.To })
			if (selected || err != nil) && !yield(r, err) {
				return
			}
		}
	}
}
