// Package tail empties partitions whose logs end with records that the other cluster of a link does not have. A failback does that on the
// old source, and a discard on the target.
package tail

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/failover"
	"lockstep/internal/base/grace"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/topicsync/configs"
)

const (
	keyPolicy = "cleanup.policy"
	// keptOpened is the name under which a run keeps the compacted topics from which records may be deleted meanwhile, and
	// keptRetention their retention.
	keptOpened, keptRetention = "opened", "opened_retention"
)

var retentionKeys = []string{"retention.ms", "retention.bytes"}

// Emptier deletes the records of partitions. Brokers reject that for topics that are only compacted, so it changes their
// cleanup.policy meanwhile.
type Emptier struct {
	Cluster *kafka.Cluster
	Topics  []string
	// Partly says that the topics have other partitions whose records must stay, so their retention must not apply meanwhile.
	Partly bool
}

// retention is what a topic sets of retentionKeys; nil for a key that it does not set.
type retention struct {
	Topic   string             `json:"topic"`
	Configs map[string]*string `json:"configs"`
}

func (e Emptier) opening(topic string) kafka.TopicChange {
	change := kafka.TopicChange{Topic: topic, Configs: map[string]*string{keyPolicy: new("compact,delete")}}
	for _, key := range retentionKeys {
		if e.Partly {
			change.Configs[key] = new("-1")
		}
	}
	return change
}

// Check says why Empty is certain to fail.
func (e Emptier) Check(ctx context.Context) error {
	if len(e.Topics) == 0 {
		return nil
	}
	if err := e.Cluster.Require(ctx, kmsg.DeleteRecords, kmsg.DescribeConfigs); err != nil {
		return err
	}
	compacted, _ := e.compacted(ctx) // Empty reports a failure
	if len(compacted) == 0 {
		return nil
	}
	results, _ := e.Cluster.AlterTopics(ctx, true, xslices.Map(compacted, e.opening)...)
	if r := results.Failed(); kafka.Rejects(r.Err) || errors.Is(r.Err, kerr.TopicAuthorizationFailed) {
		return fmt.Errorf("topic %s is only compacted, and its %s cannot be changed: %w", r.Name, keyPolicy, r.Explained())
	}
	return nil
}

func (e Emptier) compacted(ctx context.Context) (names []string, _ error) {
	described, err := e.Cluster.DescribeTopics(ctx, kafka.AnyBroker, e.Topics, keyPolicy)
	for _, d := range described {
		if errors.Is(d.Err, kerr.TopicAuthorizationFailed) {
			err = d.Err
		}
		if policy, _ := d.Value(keyPolicy); policy == "compact" {
			names = append(names, d.Name)
		}
	}
	return names, err
}

// Empty deletes the records below offsets. It keeps with the run what it changes, so that the next attempt changes that back.
func (e Emptier) Empty(ctx context.Context, j *failover.Journal, h *failover.Hold, run string, below map[kafka.Part]int64) error {
	closing, err := e.open(ctx, j, h, run)
	if err != nil {
		return err
	}
	for until := time.Now().Add(grace.Period); ; { // a leader learns of the policy a moment after the controller
		err = e.delete(ctx, below)
		if len(closing) == 0 || !errors.Is(err, kerr.PolicyViolation) || time.Now().After(until) || !pause.For(ctx, 200*time.Millisecond) {
			break
		}
	}
	if err != nil {
		return err
	}
	return e.alter(ctx, closing)
}

func (e Emptier) delete(ctx context.Context, below map[kafka.Part]int64) error {
	for p, o := range e.Cluster.DeleteRecords(ctx, below) {
		if o.Err != nil {
			return fmt.Errorf("delete the records of %s on cluster %s: %w", p, e.Cluster.Name(), o.Err)
		}
	}
	return nil
}

// open lets records be deleted from the compacted topics, and returns the changes that undo that.
func (e Emptier) open(ctx context.Context, j *failover.Journal, h *failover.Hold, run string) ([]kafka.TopicChange, error) {
	names, err := failover.KeptOf[string](j, run, keptOpened)
	if err != nil {
		return nil, err
	}
	compacted, err := e.compacted(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the topic configs of cluster %s: %w", e.Cluster.Name(), err)
	}
	if names = slices.Sorted(xslices.Union(slices.Values(names), slices.Values(compacted))); len(names) == 0 {
		return nil, nil
	}
	before, err := e.retentions(ctx, j, run, names)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(failover.KeepAll(ctx, h, keptOpened, names), failover.KeepAll(ctx, h, keptRetention, before)); err != nil {
		return nil, err
	}
	closing := xslices.Map(before, func(r retention) kafka.TopicChange {
		change := kafka.TopicChange{Topic: r.Topic, Configs: map[string]*string{keyPolicy: new("compact")}}
		maps.Copy(change.Configs, r.Configs)
		return change
	})
	return closing, e.alter(ctx, xslices.Map(names, e.opening))
}

// retentions returns the retention that the topics had before the run's first attempt, as far as the run changes it.
func (e Emptier) retentions(ctx context.Context, j *failover.Journal, run string, topics []string) ([]retention, error) {
	all, err := failover.KeptOf[retention](j, run, keptRetention)
	if err != nil {
		return nil, err
	}
	known := xslices.Set(all, func(r retention) string { return r.Topic })
	topics = xslices.Filter(topics, func(topic string) bool { return !known[topic] })
	if !e.Partly || len(topics) == 0 {
		return append(all, xslices.Map(topics, func(topic string) retention { return retention{Topic: topic} })...), nil
	}
	for topic, read := range configs.Read(ctx, e.Cluster, topics, nil, true) {
		if read.Err != nil {
			return nil, fmt.Errorf("read the configs of topic %s on cluster %s: %w", topic, e.Cluster.Name(), read.Err)
		}
		r := retention{topic, make(map[string]*string)}
		for _, key := range retentionKeys {
			r.Configs[key] = nil
			if value, ok := read.Explicit[key]; ok {
				r.Configs[key] = &value
			}
		}
		all = append(all, r)
	}
	return all, nil
}

func (e Emptier) alter(ctx context.Context, changes []kafka.TopicChange) error {
	if len(changes) == 0 {
		return nil
	}
	results, err := e.Cluster.AlterTopics(ctx, false, changes...)
	if err = cmp.Or(err, results.Failed().Explained()); err != nil {
		topics := xslices.Map(changes, func(c kafka.TopicChange) string { return c.Topic })
		return fmt.Errorf("set %s of %s on cluster %s to %s: %w", keyPolicy, phrase.List(topics), e.Cluster.Name(), *changes[0].Configs[keyPolicy], err)
	}
	return nil
}
