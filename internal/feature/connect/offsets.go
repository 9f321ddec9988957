package connect

import (
	"context"
	"slices"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
)

// OffsetsTopics returns the topics among parts that hold offsets of source connectors, in order. It reads the first records of at
// most QuickSearch compacted topics. An error says why there may be more.
func OffsetsTopics(ctx context.Context, c *kafka.Cluster, parts []kafka.Part) (found []string, err error) {
	found, err = searchLikeliest(ctx, c, parts, "offset", func(ctx context.Context, log logscan.Log, topic []logscan.Span) ([]string, error) {
		if ok, err := holdsOffsets(ctx, log, topic); !ok {
			return nil, err
		}
		return []string{topic[0].Topic}, nil
	})
	slices.Sort(found)
	return found, err
}

func holdsOffsets(ctx context.Context, log logscan.Log, topic []logscan.Span) (bool, error) {
	var others sample
	for _, s := range topic {
		log.Part = s.Part
		for r, err := range log.Records(ctx, s.Start, s.End) {
			if err != nil || isOffset(r.Key, r.Value) {
				return err == nil, err
			}
			if others.add(r); others.full() {
				return false, nil
			}
		}
	}
	return false, nil
}
