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
	adminWait      = 15 * time.Second // for a new topic's leader, and for its configs
	leaderPoll     = 50 * time.Millisecond
	policyKey      = "cleanup.policy"
	compact        = "compact"
)

// ensure makes the topic when it is missing. One that is there is left as it is.
func (b *board) ensure(ctx context.Context) error {
	meta, err := b.cluster.Metadata(ctx, b.topic)
	if err == nil {
		err = meta.Topics[b.topic].Err
	}
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		err = b.create(ctx, len(meta.Brokers))
		if err == nil {
			err = b.awaitLeader(ctx)
		}
	}
	if err != nil {
		return fmt.Errorf("ensure that topic %s exists: %w", b.topic, err)
	}
	b.checkPolicy(ctx)
	return nil
}

// settings are the configs of a new topic. Java's readers read a topic from its start each time, and give up silently when
// that takes long: small segments that are compacted early keep it short.
func settings() map[string]string {
	return map[string]string{policyKey: compact, "segment.bytes": "16777216", "segment.ms": "600000", "min.cleanable.dirty.ratio": "0.1"}
}

// create creates the topic, compacted and with those of its other configs that the cluster allows.
func (b *board) create(ctx context.Context, liveBrokers int) error {
	replicas, err := b.cluster.ReplicationFor(ctx, b.topic, maxReplication, liveBrokers)
	if err != nil {
		return err
	}
	topic := kafka.NewTopic{Name: b.topic, Partitions: 1, Replication: int16(replicas), Configs: settings()}
	if errors.Is(b.cluster.CheckWritable(ctx, topic), kafka.ErrBrokersDown) {
		topic.Replication = int16(liveBrokers) // the link has started on these
	}
	created, err := b.cluster.CreateFitted(ctx, false, kafka.TopicSpec{Required: []string{policyKey}, NewTopic: topic})
	switch {
	case err == nil:
		b.log.Info("topic created for readers of MirrorMaker 2", "replication_factor", created.Replication)
	case !errors.Is(err, kerr.TopicAlreadyExists):
		return err
	}
	return nil
}

// awaitLeader waits until the leader of a topic that was just made answers: before that, everything is refused.
func (b *board) awaitLeader(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, adminWait)
	defer cancel()
	for {
		if _, err := b.end(ctx, kafka.AtEnd); err == nil || !pause.For(ctx, leaderPoll) {
			return err
		}
	}
}

// checkPolicy warns once of a topic that is not compacted, as one is that a broker made by itself when a reader asked for it:
// it would forget what did not change for long. Where its settings may not be read, nothing is said.
func (b *board) checkPolicy(ctx context.Context) {
	if b.checked {
		return
	}
	policy, err := b.policy(ctx)
	if err != nil {
		return
	}
	b.checked = true
	if !strings.Contains(policy, compact) {
		b.log.Warn("topic for readers of MirrorMaker 2 is not compacted: retention deletes entries that have not changed for a long time; set cleanup.policy=compact", "policy", policy)
	}
}

func (b *board) policy(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, adminWait)
	defer cancel()
	got, err := b.cluster.DescribeTopic(ctx, b.topic, policyKey)
	if err = cmp.Or(err, got.Err); err != nil {
		return "", err
	}
	if policy, ok := got.Value(policyKey); ok {
		return policy, nil
	}
	return "", fmt.Errorf("the response has no %s for topic %s", policyKey, b.topic)
}
