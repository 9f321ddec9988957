package preview

import (
	"context"
	"fmt"
	"time"

	"lockstep/config"
	"lockstep/internal/base/parallel"
	"lockstep/internal/kafka"
	"lockstep/internal/rules"
	"lockstep/internal/schemas"
	"lockstep/replicator/batch"
)

const (
	topicsAtOnce = 4
	topicTimeout = 2 * time.Minute
)

// sampler reads recent records and schemas of a link's source.
type sampler struct {
	options
	link     config.Link
	source   *kafka.Cluster
	meta     kafka.Meta
	registry *schemas.Source
	codecs   *batch.Codecs
}

// newSampler returns a sampler whose registry the caller closes.
func newSampler(cfg *config.Config, link config.Link, source *kafka.Cluster, meta kafka.Meta, o options) (*sampler, error) {
	codecs, err := batch.NewCodecs(batch.MaxDecompressed)
	if err != nil {
		return nil, err
	}
	return &sampler{options: o, link: link, source: source, meta: meta, registry: schemas.OpenSource(cfg.Clusters[link.Source]), codecs: codecs}, nil
}

// eachTopic calls f for a few topics at a time, and limits the time of each.
func eachTopic[T any](ctx context.Context, topics []T, f func(context.Context, *T)) {
	parallel.For(len(topics), topicsAtOnce, func(i int) {
		ctx, cancel := context.WithTimeout(ctx, topicTimeout)
		defer cancel()
		f(ctx, &topics[i])
	})
}

// rulesOf returns the rule of a topic. Like a lane, it needs cleanup.policy only if the outcome depends on it.
func rulesOf(set *rules.Set, topic string, cleanup kafka.Cleanup) (*rules.Topic, error) {
	apply, err := set.For(topic, cleanup.Compacted)
	if err != nil || cleanup.Err == nil {
		return apply, err
	}
	if other, err := set.For(topic, true); err != nil || other.Fingerprint() != apply.Fingerprint() {
		return nil, fmt.Errorf("its rule depends on whether it is compacted: %w", cleanup.Err)
	}
	return apply, nil
}
