package topicsync

import (
	"context"
	"math"
	"slices"
	"strconv"
	"strings"

	"lockstep/internal/kafka"
	"lockstep/replicator/batch"
	"lockstep/topicsync/configs"
)

const (
	keyMaxMessage    = "max.message.bytes"
	keyCompression   = "compression.type"
	keySegment       = "segment.bytes"
	keyDifferenceMax = "message.timestamp.difference.max.ms"
)

// TopicLimits holds the topic configs that decide which batches a target topic accepts. The zero value means that none is known.
type TopicLimits struct {
	MaxMessageBytes int32  // effective max.message.bytes, of a whole batch as it is sent; 0: not known
	SegmentBytes    int32  // segment.bytes; 0: not known
	Cleanup         string // cleanup.policy: delete, compact or both; "": not known
	TimestampType   string // CreateTime or LogAppendTime; "": not known
	// BeforeMax and AfterMax bound a record's time against the target's clock, in milliseconds; 0: not known, or a
	// target that has no such bound.
	BeforeMax, AfterMax int64
	Compression         string // compression.type; "": the producer's, or not known
	// SourceMaxBytes is the source topic's max.message.bytes. Only offered lanes have it; 0: not known.
	SourceMaxBytes int32
	// MaxDecompressed is max.decompressed.message.bytes, and SourceMaxDecompressed the source topic's; 0: not known, or none.
	MaxDecompressed, SourceMaxDecompressed int32
}

// Compacted reports whether every record needs a key.
func (l TopicLimits) Compacted() bool {
	return slices.Contains(strings.Split(l.Cleanup, ","), "compact")
}

// Batch converts the limits for batch validation. The caller sets Now.
func (l TopicLimits) Batch() batch.Limits {
	return batch.Limits{
		MaxBytes: l.MaxMessageBytes, SegmentBytes: l.SegmentBytes,
		Compacted: l.Compacted(), LogAppend: l.TimestampType == "LogAppendTime",
		BeforeMS: l.BeforeMax, AfterMS: l.AfterMax, Compression: l.Compression, SourceMaxBytes: l.SourceMaxBytes,
		MaxDecompressed: l.MaxDecompressed, SourceMaxDecompressed: l.SourceMaxDecompressed,
	}
}

// limitKeys returns the topic configs that make up TopicLimits.
func limitKeys() []string {
	return []string{keyMaxMessage, keySegment, keyCompression, configs.KeyCleanup, configs.KeyTimestampType, configs.KeyBeforeMax, configs.KeyAfterMax, keyDifferenceMax,
		configs.KeyMaxDecompressed}
}

// limitsOf parses limits from effective topic configs.
func limitsOf(effective map[string]string) TopicLimits {
	before, after := configs.TimestampBounds(effective)
	number := func(value string) int64 {
		n, err := strconv.ParseInt(value, 10, 64)
		if err != nil {
			return 0
		}
		return n
	}
	compression := effective[keyCompression]
	if compression == "producer" {
		compression = ""
	}
	return TopicLimits{
		Compression:     compression,
		MaxMessageBytes: int32(min(number(effective[keyMaxMessage]), math.MaxInt32)),
		MaxDecompressed: int32(min(number(effective[configs.KeyMaxDecompressed]), math.MaxInt32)),
		SegmentBytes:    int32(min(number(effective[keySegment]), math.MaxInt32)),
		Cleanup:         strings.ReplaceAll(effective[configs.KeyCleanup], " ", ""),
		TimestampType:   effective[configs.KeyTimestampType],
		BeforeMax:       number(before),
		AfterMax:        number(after),
	}
}

// ReadLimits returns the limits of topics from their effective configs, and an error for each topic that cannot be read.
func ReadLimits(ctx context.Context, c *kafka.Cluster, topics []string) (map[string]TopicLimits, map[string]error) {
	limits, errs := make(map[string]TopicLimits, len(topics)), make(map[string]error)
	for topic, s := range configs.Read(ctx, c, topics, limitKeys(), true) {
		if s.Err != nil {
			errs[topic] = topicError("read configs of", topic, c.Name(), "DescribeConfigs", s.Err)
			continue
		}
		limits[topic] = limitsOf(s.Effective)
	}
	return limits, errs
}
