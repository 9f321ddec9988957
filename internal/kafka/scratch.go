package kafka

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/pause"
	"lockstep/internal/base/waiting"
)

const (
	scratchReplicas = 3 // capped at the number of brokers
	scratchPause    = 50 * time.Millisecond
)

// MakeScratch creates a temporary topic for a probe, replicated like an ordinary one. It waits until every partition's leader
// responds, since they reject all requests until then. made reports that the topic was created, even if the wait failed.
func (c *Cluster) MakeScratch(ctx context.Context, topic string, partitions int32) (parts []Part, made bool, err error) {
	meta, err := c.Metadata(ctx, topic)
	if err != nil {
		return nil, false, err
	}
	n := NewTopic{Name: topic, Partitions: partitions, Replication: int16(max(1, min(scratchReplicas, len(meta.Brokers))))}
	if _, err = c.CreateFitted(ctx, false, TopicSpec{NewTopic: n}); err != nil {
		return nil, false, err
	}
	defer waiting.Begin(ctx, "the leaders of topic "+topic+" on cluster "+c.Name(), c.TopicsCause(topic)).End(ctx)
	for backoff := (pause.Backoff{First: scratchPause, Max: time.Second}); ; {
		if parts, err = c.answering(ctx, topic, partitions); err == nil {
			return parts, true, nil
		}
		if errors.Is(err, kerr.TopicAuthorizationFailed) || !backoff.Wait(ctx) {
			return nil, true, fmt.Errorf("wait for the leaders of %s: %w", topic, err)
		}
	}
}

// answering returns the partitions of a topic if every leader serves ListOffsets, and otherwise an error.
func (c *Cluster) answering(ctx context.Context, topic string, partitions int32) ([]Part, error) {
	meta, err := c.Metadata(ctx, topic)
	if err != nil {
		return nil, err
	}
	t := meta.Topics[topic]
	if t.Err != nil {
		return nil, t.Err
	}
	parts := make([]Part, partitions)
	for i := range parts {
		parts[i] = Part{Topic: topic, ID: t.ID, Partition: int32(i)}
	}
	for _, o := range c.ListOffsets(ctx, parts, AtEnd, false) {
		if o.Err != nil {
			return nil, o.Err
		}
	}
	return parts, nil
}
