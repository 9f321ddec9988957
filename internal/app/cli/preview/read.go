package preview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/replicator/batch"
)

// maxPartitions is how many partitions of a topic are read, so that a wide topic costs the source few requests.
const maxPartitions = 8

// span is the readable offsets [start, end) of a partition.
type span struct {
	part       kafka.Part
	start, end int64
}

// readRecent calls each for up to s.records records from the ends of a topic's largest partitions.
func (s *sampler) readRecent(ctx context.Context, topic string, each func(partition int32, r batch.Record) error) error {
	spans, err := s.spans(ctx, s.meta.Topics[topic])
	if err != nil {
		return err
	}
	slices.SortStableFunc(spans, func(a, b span) int { return cmp.Compare(a.end-a.start, b.end-b.start) })
	spans = spans[max(0, len(spans)-min(maxPartitions, s.records)):]
	left := s.records
	for i, sp := range spans { // the smallest first, so that larger ones make up for it
		n, err := s.readEnd(ctx, sp, left/(len(spans)-i), each)
		if err != nil {
			return err
		}
		left -= n
	}
	return nil
}

// spans returns the partitions that are not empty.
func (s *sampler) spans(ctx context.Context, topic kafka.TopicMeta) (out []span, err error) {
	if topic.Err != nil {
		return nil, fmt.Errorf("describe the topic: %w", topic.Err)
	}
	var parts []kafka.Part
	for _, p := range topic.Parts {
		parts = append(parts, kafka.Part{Topic: topic.Name, ID: topic.ID, Partition: p.Partition})
	}
	starts, ends := s.source.ListOffsets(ctx, parts, kafka.AtStart, false), s.source.ListOffsets(ctx, parts, kafka.AtEnd, s.committed())
	for _, p := range parts {
		if err := cmp.Or(starts[p].Err, ends[p].Err); err != nil {
			return nil, fmt.Errorf("list the offsets of %s: %w", p, err)
		}
		if sp := (span{p, starts[p].Offset, ends[p].Offset}); sp.start < sp.end {
			out = append(out, sp)
		}
	}
	return out, nil
}

func (s *sampler) committed() bool { return s.link.Isolation != "read_uncommitted" }

// readEnd calls each for up to want records near the end of a partition. Markers, aborted records and compaction leave offsets
// without records, so it steps back in growing ranges.
func (s *sampler) readEnd(ctx context.Context, sp span, want int, each func(int32, batch.Record) error) (n int, err error) {
	log := logscan.Log{Cluster: s.source, Part: sp.part, Codecs: s.codecs, Isolation: logscan.IsolationOf(s.committed())}
	for to, width := sp.end, int64(want); n < want && to > sp.start; to, width = to-width, 4*width {
		for r, err := range log.Records(ctx, max(sp.start, to-width), to) {
			if errors.Is(err, kerr.OffsetOutOfRange) {
				return n, nil // retention has deleted the rest meanwhile
			}
			if err == nil {
				err = each(sp.part.Partition, r.Record)
			}
			if n++; err != nil || n == want {
				return n, err
			}
		}
	}
	return n, nil
}
