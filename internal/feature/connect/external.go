package connect

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
)

// ExternalSink is a sink connector that may store Kafka offsets outside Kafka, or derive ids from them.
type ExternalSink struct {
	Name   string
	config properties
}

// ExternalSinks returns such sinks of the config topics among parts, without deleted ones. It reads at most QuickSearch compacted
// topics. An error says why there may be more.
func ExternalSinks(ctx context.Context, c *kafka.Cluster, parts []kafka.Part) ([]ExternalSink, error) {
	partitions := partitionCounts(parts)
	single := xslices.Filter(parts, func(p kafka.Part) bool { return partitions[p.Topic] == 1 })
	return searchLikeliest(ctx, c, single, "config", readExternalSinks)
}

func readExternalSinks(ctx context.Context, log logscan.Log, topic []logscan.Span) (sinks []ExternalSink, err error) {
	var t configTopic
	log.Part = topic[0].Part
	if err := t.read(ctx, log, topic[0]); err != nil {
		return nil, err // the unread records may delete a sink
	}
	for name, config := range t.external {
		sinks = append(sinks, ExternalSink{name, config})
	}
	return sinks, nil
}

// Stored returns those of topics whose offsets the sink stores: Iceberg's control topic, or another sink's inputs.
func (s ExternalSink) Stored(topics []string) []string {
	if s.config.alias() == icebergSink {
		return listed(topics, cmp.Or(s.config.IcebergControlTopic, "control-iceberg"))
	}
	return s.Inputs(topics)
}

// Inputs returns those of topics that the sink consumes, or all if only a worker can tell.
func (s ExternalSink) Inputs(topics []string) []string {
	pattern := strings.TrimSpace(s.config.TopicsRegex)
	re, err := regexp.Compile("^(?:" + pattern + ")$")
	switch {
	case err != nil, hasVariable(s.config.Topics + pattern): // Java's patterns have more syntax than Go's
		return topics
	case pattern != "":
		return xslices.Filter(topics, re.MatchString)
	}
	return listed(topics, s.config.Topics)
}

// listed returns those of topics that are in a comma-separated list.
func listed(topics []string, list string) []string {
	names := xslices.Map(strings.Split(list, ","), strings.TrimSpace)
	return xslices.Filter(topics, func(topic string) bool { return slices.Contains(names, topic) })
}
