package connect

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/replicator/batch"
)

const (
	// QuickSearch is how many topics a search reads while an operator waits for a failover.
	QuickSearch = 100
	readsAtOnce = 8

	// A topic is not Connect's if none of its first records is. There is room for tombstones and for what people wrote by hand.
	sampleRecords = 200
	sampleBytes   = 64 << 10

	defaultOffsetPartitions = 25
)

// sample counts the records of a topic that were read and not recognised.
type sample struct{ records, bytes int }

func (s *sample) add(r logscan.Record) {
	s.records, s.bytes = s.records+1, s.bytes+len(r.Key)+len(r.Value)
}

func (s *sample) full() bool { return s.records >= sampleRecords || s.bytes >= sampleBytes }

// spans returns the committed offsets of those partitions that have some, and the first error of the others.
func spans(ctx context.Context, c *kafka.Cluster, parts []kafka.Part) (out []logscan.Span, err error) {
	for _, s := range logscan.Spans(ctx, c, parts, true) {
		if err = cmp.Or(err, s.Err); s.Err == nil && s.Start < s.End {
			out = append(out, s)
		}
	}
	return out, err
}

// compacted returns the topics that Connect would accept for storage, and those whose configs cannot be described. The likeliest
// come first, so that a search which ends early has read them. word is what people put in the name of the topic that is sought.
func compacted(ctx context.Context, c *kafka.Cluster, partitions map[string]int, word string) []string {
	topics, rank := make([]string, 0, len(partitions)), make(map[string]int)
	for topic, n := range partitions {
		topics = append(topics, topic)
		name := strings.ToLower(topic)
		for _, hint := range []bool{strings.Contains(name, "connect"), strings.Contains(name, word), n == defaultOffsetPartitions, !strings.HasSuffix(name, "-changelog")} {
			if hint {
				rank[topic]++
			}
		}
	}
	cleanups := c.Cleanups(ctx, topics)
	topics = slices.DeleteFunc(topics, func(t string) bool { return cleanups[t].Err == nil && !cleanups[t].Compacted })
	slices.SortFunc(topics, func(a, b string) int { return cmp.Or(rank[b]-rank[a], cmp.Compare(a, b)) })
	return topics
}

func partitionCounts(parts []kafka.Part) map[string]int {
	partitions := make(map[string]int)
	for _, p := range parts {
		partitions[p.Topic]++
	}
	return partitions
}

// searchLikeliest collects what read finds in the QuickSearch likeliest compacted topics among parts. It skips empty topics.
func searchLikeliest[T string | ExternalSink](ctx context.Context, c *kafka.Cluster, parts []kafka.Part, word string,
	read func(context.Context, logscan.Log, []logscan.Span) ([]T, error),
) (found []T, err error) {
	topics := compacted(ctx, c, partitionCounts(parts), word)
	if n := len(topics); n > QuickSearch {
		topics, err = topics[:QuickSearch], fmt.Errorf("only the likeliest %d of %d compacted topics were read", QuickSearch, n)
	}
	all, listErr := spans(ctx, c, slices.DeleteFunc(slices.Clone(parts), func(p kafka.Part) bool { return !slices.Contains(topics, p.Topic) }))
	byTopic := xslices.Group(all, func(s logscan.Span) string { return s.Topic })
	topics = slices.DeleteFunc(topics, func(topic string) bool { return len(byTopic[topic]) == 0 })
	var mu sync.Mutex // guards found
	readErr := readEach(ctx, topics, func(topic string, codecs *batch.Codecs) error {
		more, err := read(ctx, logscan.Log{Cluster: c, Codecs: codecs}, byTopic[topic])
		mu.Lock()
		defer mu.Unlock()
		found = append(found, more...)
		return err
	})
	return found, cmp.Or(listErr, readErr, err)
}

// readEach calls read for several topics at a time, and returns the first error after all calls.
func readEach(ctx context.Context, topics []string, read func(topic string, codecs *batch.Codecs) error) error {
	if len(topics) == 0 {
		return nil
	}
	codecs, err := batch.NewCodecs(batch.MaxDecompressed)
	if err != nil {
		return err
	}
	var g errgroup.Group
	g.SetLimit(readsAtOnce)
	for _, topic := range topics {
		g.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return read(topic, codecs)
		})
	}
	return g.Wait()
}
