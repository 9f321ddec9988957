package kafka

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	keyCleanupPolicy   = "cleanup.policy"
	keyDeleteRetention = "delete.retention.ms"
	keyRetentionTime   = "retention.ms"
	keyRetentionSize   = "retention.bytes"
	keyRemoteStorage   = "remote.storage.enable"

	cleanupsPerRequest = 500
)

// DefaultDeleteRetention is Kafka's default of delete.retention.ms.
const DefaultDeleteRetention = 24 * time.Hour

// Cleanup holds the effective topic configs that explain why offsets may have no records.
type Cleanup struct {
	Compacted       bool
	CompactedOnly   bool // DeleteRecords is rejected
	DeleteRetention time.Duration
	Tiered          bool
	TimeLimited     bool // records are deleted after Retention
	Retention       time.Duration
	SizeLimited     bool  // records are deleted by size
	Err             error // if set, the other fields are zero
}

// Cleanups describes topics, many in one request. Every topic is in the result. It needs DESCRIBE_CONFIGS on them.
func (c *Cluster) Cleanups(ctx context.Context, topics []string) map[string]Cleanup {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	out := make(map[string]Cleanup, len(topics))
	for chunk := range slices.Chunk(topics, cleanupsPerRequest) {
		described, err := c.DescribeTopics(ctx, AnyBroker, chunk, keyCleanupPolicy, keyDeleteRetention, keyRemoteStorage,
			keyRetentionTime, keyRetentionSize)
		for _, d := range described {
			out[d.Name] = cleanupOf(d)
		}
		for _, topic := range chunk {
			if _, ok := out[topic]; !ok {
				out[topic] = Cleanup{Err: fmt.Errorf("describe the configs of topic %s: %w", topic, withCause(ctx, cmp.Or(err, errOmitted)))}
			}
		}
	}
	return out
}

func cleanupOf(d Configs) Cleanup {
	if d.Err != nil {
		return Cleanup{Err: fmt.Errorf("describe the configs of topic %s: %w", d.Name, d.Err)}
	}
	values := d.Values()
	c := Cleanup{Compacted: strings.Contains(values[keyCleanupPolicy], "compact"), Tiered: strings.EqualFold(values[keyRemoteStorage], "true"),
		DeleteRetention: DefaultDeleteRetention}
	if ms, err := strconv.ParseInt(values[keyDeleteRetention], 10, 64); err == nil {
		c.DeleteRetention = time.Duration(min(ms, maxMillis)) * time.Millisecond
	}
	deletes := strings.Contains(values[keyCleanupPolicy], "delete")
	c.CompactedOnly = c.Compacted && !deletes
	if deletes {
		ms, err := strconv.ParseInt(values[keyRetentionTime], 10, 64)
		c.TimeLimited = err == nil && ms >= 0
		if c.TimeLimited {
			c.Retention = time.Duration(min(ms, maxMillis)) * time.Millisecond
		}
		size, err := strconv.ParseInt(values[keyRetentionSize], 10, 64)
		c.SizeLimited = err == nil && size >= 0
	}
	return c
}

// maxMillis is the most milliseconds that a time.Duration holds. A config may be as large as Java's Long.MAX_VALUE.
const maxMillis = int64(math.MaxInt64 / time.Millisecond)
