package kafka

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	keyCleanupPolicy   = "cleanup.policy"
	keyDeleteRetention = "delete.retention.ms"
	keyRemoteStorage   = "remote.storage.enable"

	cleanupsPerRequest = 500
)

// DefaultDeleteRetention is Kafka's default of delete.retention.ms.
const DefaultDeleteRetention = 24 * time.Hour

// Cleanup holds the effective configs of a topic that tell a reader why offsets may be without records.
type Cleanup struct {
	Compacted       bool
	DeleteRetention time.Duration
	Tiered          bool
	Err             error // then the rest is zero
}

// Cleanups describes topics, many in one request. Every topic is in the result. It needs DESCRIBE_CONFIGS on them.
func (c *Cluster) Cleanups(ctx context.Context, topics []string) map[string]Cleanup {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	out := make(map[string]Cleanup, len(topics))
	for chunk := range slices.Chunk(topics, cleanupsPerRequest) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		for _, topic := range chunk {
			r := kmsg.NewDescribeConfigsRequestResource()
			r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeTopic, topic
			r.ConfigNames = []string{keyCleanupPolicy, keyDeleteRetention, keyRemoteStorage}
			req.Resources = append(req.Resources, r)
		}
		resp, err := req.RequestWith(ctx, c.admin)
		if err == nil {
			err = errOmitted
			for _, r := range resp.Resources {
				out[r.ResourceName] = cleanupOf(r)
			}
		}
		for _, topic := range chunk {
			if _, ok := out[topic]; !ok {
				out[topic] = Cleanup{Err: fmt.Errorf("describe the configs of topic %s: %w", topic, withCause(ctx, err))}
			}
		}
	}
	return out
}

func cleanupOf(r kmsg.DescribeConfigsResponseResource) Cleanup {
	if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
		return Cleanup{Err: fmt.Errorf("describe the configs of topic %s: %w", r.ResourceName, err)}
	}
	c := Cleanup{DeleteRetention: DefaultDeleteRetention}
	for _, cfg := range r.Configs {
		switch {
		case cfg.Value == nil:
		case cfg.Name == keyCleanupPolicy:
			c.Compacted = strings.Contains(*cfg.Value, "compact")
		case cfg.Name == keyRemoteStorage:
			c.Tiered = strings.EqualFold(*cfg.Value, "true")
		case cfg.Name == keyDeleteRetention:
			if ms, err := strconv.ParseInt(*cfg.Value, 10, 64); err == nil {
				c.DeleteRetention = time.Duration(min(ms, maxMillis)) * time.Millisecond
			}
		}
	}
	return c
}

// maxMillis is the most milliseconds that a time.Duration holds. A config may be as large as Java's Long.MAX_VALUE.
const maxMillis = int64(math.MaxInt64 / time.Millisecond)
