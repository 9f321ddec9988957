package logscan

import (
	"cmp"
	"context"

	"lockstep/internal/kafka"
)

// Lister is the part of [kafka.Cluster] that lists offsets.
type Lister interface {
	ListOffsets(ctx context.Context, parts []kafka.Part, at int64, committed bool) map[kafka.Part]kafka.Offset
}

// Span is the offsets [Start, End) of a partition, or the error of listing them.
type Span struct {
	kafka.Part
	Start, End int64
	Err        error
}

// Spans lists the log start offsets of partitions and then their high watermarks or, if committed is set, their last stable
// offsets. The result is in the order of parts.
func Spans(ctx context.Context, c Lister, parts []kafka.Part, committed bool) []Span {
	if len(parts) == 0 {
		return nil
	}
	starts, ends := c.ListOffsets(ctx, parts, kafka.AtStart, false), c.ListOffsets(ctx, parts, kafka.AtEnd, committed)
	out := make([]Span, len(parts))
	for i, p := range parts {
		out[i] = Span{p, starts[p].Offset, ends[p].Offset, cmp.Or(starts[p].Err, ends[p].Err)}
	}
	return out
}

// PartsOf returns the partitions of a topic, with its id.
func PartsOf(t kafka.TopicMeta) (parts []kafka.Part) {
	for _, p := range t.Parts {
		parts = append(parts, kafka.Part{Topic: t.Name, ID: t.ID, Partition: p.Partition})
	}
	return parts
}
