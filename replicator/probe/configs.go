package probe

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"lockstep/internal/kafka"
)

// checkTimestampType fails if new topics default to LogAppendTime, with which the broker replaces the records' timestamps.
func (p *prober) checkTimestampType(ctx context.Context) (string, error) {
	configs, err := p.topicConfigs(ctx)
	if err != nil {
		return "", err
	}
	if kind := configs["message.timestamp.type"]; kind != "" && kind != "CreateTime" {
		return "", fmt.Errorf("new topics have message.timestamp.type=%s: set log.message.timestamp.type=CreateTime on the target", kind)
	}
	return "message.timestamp.type is CreateTime", nil
}

func (p *prober) checkMaxBatchSize(ctx context.Context) (string, error) {
	configs, err := p.topicConfigs(ctx)
	if err != nil {
		return "", err
	}
	limits := configs["max.message.bytes"]
	if decompressed := configs["max.decompressed.message.bytes"]; decompressed != "" {
		limits += ", and max.decompressed.message.bytes " + decompressed
	}
	return "max.message.bytes of new topics is " + limits + "; larger batches are split, a larger record stops its lane", nil
}

// checkCompactedTopic checks that a compacted topic, such as the state topic, can be created. The request is validate-only.
func (p *prober) checkCompactedTopic(ctx context.Context) (string, error) {
	_, err := p.dst.CreateFitted(ctx, true, kafka.TopicSpec{Required: []string{"cleanup.policy"},
		NewTopic: kafka.NewTopic{Name: TopicPrefix + p.id + ".state", Partitions: 1, Replication: p.replication, Configs: map[string]string{"cleanup.policy": "compact"}}})
	return "validated, not created", err
}

func (p *prober) checkProducerIDExpiry(ctx context.Context) (string, error) {
	d, text, err := p.expiration(ctx, "producer.id.expiration.ms")
	if err != nil || d == 0 {
		return text, err
	}
	return fmt.Sprintf("producer.id.expiration.ms is %v: on partitions whose newest record is older, sequences and seals do not protect", d), nil
}

func (p *prober) checkTxnIDExpiry(ctx context.Context) (string, error) {
	d, text, err := p.expiration(ctx, "transactional.id.expiration.ms")
	if err != nil || d == 0 {
		return text, err
	}
	if d < 48*time.Hour {
		return "", fmt.Errorf("transactional.id.expiration.ms is %v: a link starts a new term each day to keep its id, 48h is the least that is safe", d)
	}
	return fmt.Sprintf("transactional.id.expiration.ms is %v; a link starts a new term each day", d), nil
}

// expiration reads a broker config that is in milliseconds. If the broker has no such config, it returns 0 and the report's detail.
func (p *prober) expiration(ctx context.Context, name string) (time.Duration, string, error) {
	value, ok, err := p.dst.BrokerConfig(ctx, name)
	if err != nil {
		return 0, "", fmt.Errorf("%w: Lockstep assumes the default; reading the value needs DESCRIBE_CONFIGS on the cluster", err)
	}
	if !ok {
		return 0, "the broker has no " + name, nil
	}
	ms, err := strconv.ParseInt(value, 10, 64)
	if err != nil {
		return 0, "", fmt.Errorf("%s: %w", name, err)
	}
	return time.Duration(ms) * time.Millisecond, "", nil
}
