package connect

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/replicator/batch"
)

// OffsetsTopics returns the topics among parts that hold offsets of source connectors, in order. It reads the first records of at
// most QuickSearch compacted topics. An error says why there may be more.
func OffsetsTopics(ctx context.Context, c *kafka.Cluster, parts []kafka.Part) (found []string, err error) {
	partitions := make(map[string]int)
	for _, p := range parts {
		partitions[p.Topic]++
	}
	topics := compacted(ctx, c, partitions, "offset")
	if n := len(topics); n > QuickSearch {
		topics, err = topics[:QuickSearch], fmt.Errorf("only the likeliest %d of %d compacted topics were read", QuickSearch, n)
	}
	all, listErr := spans(ctx, c, slices.DeleteFunc(slices.Clone(parts), func(p kafka.Part) bool { return !slices.Contains(topics, p.Topic) }))
	byTopic := xslices.Group(all, func(s logscan.Span) string { return s.Topic })
	var mu sync.Mutex // guards found
	readErr := readEach(ctx, topics, func(topic string, codecs *batch.Codecs) error {
		ok, err := holdsOffsets(ctx, logscan.Log{Cluster: c, Codecs: codecs}, byTopic[topic])
		mu.Lock()
		defer mu.Unlock()
		if ok {
			found = append(found, topic)
		}
		return err
	})
	slices.Sort(found)
	return found, cmp.Or(listErr, readErr, err)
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
