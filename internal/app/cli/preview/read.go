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

// readRecent calls each for up to s.records records from the ends of a topic's largest partitions.
func (s *sampler) readRecent(ctx context.Context, topic string, each func(partition int32, r batch.Record) error) error {
	spans, err := s.spans(ctx, s.meta.Topics[topic])
	if err != nil {
		return err
	}
	slices.SortStableFunc(spans, func(a, b logscan.Span) int { return cmp.Compare(a.End-a.Start, b.End-b.Start) })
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
func (s *sampler) spans(ctx context.Context, topic kafka.TopicMeta) (out []logscan.Span, err error) {
	if topic.Err != nil {
		return nil, fmt.Errorf("describe the topic: %w", topic.Err)
	}
	for _, sp := range logscan.Spans(ctx, s.source, logscan.PartsOf(topic), s.committed()) {
		if sp.Err != nil {
			return nil, fmt.Errorf("list the offsets of %s: %w", sp.Part, sp.Err)
		}
		if sp.Start < sp.End {
			out = append(out, sp)
		}
	}
	return out, nil
}

func (s *sampler) committed() bool { return s.link.Isolation != "read_uncommitted" }

// readEnd calls each for up to want records near the end of a partition. Markers, aborted records and compaction leave offsets
// without records, so it steps back in growing ranges.
func (s *sampler) readEnd(ctx context.Context, sp logscan.Span, want int, each func(int32, batch.Record) error) (n int, err error) {
	log := logscan.Log{Cluster: s.source, Part: sp.Part, Codecs: s.codecs, Isolation: logscan.IsolationOf(s.committed())}
	for to, width := sp.End, int64(want); n < want && to > sp.Start; to, width = to-width, 4*width {
		for r, err := range log.Records(ctx, max(sp.Start, to-width), to) {
			if errors.Is(err, kerr.OffsetOutOfRange) {
				return n, nil // retention has deleted the rest meanwhile
			}
			if err == nil {
				err = each(sp.Partition, r.Record)
			}
			if n++; err != nil || n == want {
				return n, err
			}
		}
	}
	return n, nil
}
