package mm2

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
)

const (
	maxReplication = 3                // replicas of a topic, where the cluster has that many brokers
	adminTimeout   = 15 * time.Second // for a new topic's leader, and for its configs
	leaderPoll     = 50 * time.Millisecond
	policyKey      = "cleanup.policy"
	compact        = "compact"
)

// ensureExists creates the topic if it is missing. It never alters an existing topic.
func (tc *topicClient) ensureExists(ctx context.Context) error {
	meta, err := tc.cluster.Metadata(ctx, tc.topic)
	err = cmp.Or(err, meta.Topics[tc.topic].Err)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		err = tc.create(ctx, len(meta.Brokers))
		if err == nil {
			err = tc.awaitLeader(ctx)
		}
	}
	if err != nil {
		return fmt.Errorf("ensure that topic %s exists: %w", tc.topic, err)
	}
	tc.checkPolicy(ctx)
	return nil
}

// topicConfigs returns the configs of a new topic. Java's readers consume a topic from its start each time, and give up
// silently if that takes long. Small segments that are compacted early keep the topic short.
func topicConfigs() map[string]string {
	return map[string]string{policyKey: compact, "segment.bytes": "16777216", "segment.ms": "600000", "min.cleanable.dirty.ratio": "0.1"}
}

// create creates the topic, compacted and with those of its other configs that the cluster allows.
func (tc *topicClient) create(ctx context.Context, liveBrokers int) error {
	replicas, err := tc.cluster.ReplicationFor(ctx, tc.topic, maxReplication, liveBrokers)
	if err != nil {
		return err
	}
	topic := kafka.NewTopic{Name: tc.topic, Partitions: 1, Replication: int16(replicas), Configs: topicConfigs()}
	if errors.Is(tc.cluster.CheckWritable(ctx, topic), kafka.ErrBrokersDown) {
		topic.Replication = int16(liveBrokers) // the link has started with only these brokers
	}
	created, err := tc.cluster.CreateFitted(ctx, false, kafka.TopicSpec{Required: []string{policyKey}, NewTopic: topic})
	switch {
	case err == nil:
		tc.log.Info("topic created for readers of MirrorMaker 2", "replication_factor", created.Replication)
	case !errors.Is(err, kerr.TopicAlreadyExists):
		return err
	}
	return nil
}

// awaitLeader waits until a new topic's leader serves ListOffsets. Until then, reads and writes would fail.
func (tc *topicClient) awaitLeader(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	for {
		if _, err := tc.listOffset(ctx, kafka.AtEnd); err == nil || !pause.For(ctx, leaderPoll) {
			return err
		}
	}
}

// checkPolicy warns once if the topic is not compacted, as when a reader's request auto-created it. Retention would then
// delete keys that rarely change. If the topic's config cannot be described, nothing is logged.
func (tc *topicClient) checkPolicy(ctx context.Context) {
	if tc.policyChecked {
		return
	}
	policy, err := tc.describePolicy(ctx)
	if err != nil {
		return
	}
	tc.policyChecked = true
	if !strings.Contains(policy, compact) {
		tc.log.Warn("topic for readers of MirrorMaker 2 is not compacted: retention deletes entries that have not changed for a long time; set cleanup.policy=compact", "policy", policy)
	}
}

func (tc *topicClient) describePolicy(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	got, err := tc.cluster.DescribeTopic(ctx, tc.topic, policyKey)
	if err = cmp.Or(err, got.Err); err != nil {
		return "", err
	}
	if policy, ok := got.Value(policyKey); ok {
		return policy, nil
	}
	return "", fmt.Errorf("the response has no %s for topic %s", policyKey, tc.topic)
}
