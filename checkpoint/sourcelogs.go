package checkpoint

import (
	"context"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// sourceLogs is an optional extension of Sides that reads the source's topics and logs. Without it only topics with lanes are
// known, leader epochs are not validated, and no offset counts as expired.
type sourceLogs interface {
	sourceTopics(ctx context.Context) (map[string]sourceTopic, error)
	// epochEnds returns where a leader epoch ends in each partition, -1 if the leader does not know it. Partitions without a
	// response are left out.
	epochEnds(ctx context.Context, epochs map[Key]int32) map[Key]int64
	// firstSince returns the first offset of each partition with a timestamp at or after t, -1 if there is none. Partitions
	// without a response are left out.
	firstSince(ctx context.Context, keys []Key, t time.Time) map[Key]int64
	// sourceRetention returns the source's offsets.retention.minutes.
	sourceRetention(ctx context.Context) (time.Duration, error)
}

type sourceTopic struct {
	id         model.TopicID
	partitions int32
}

func (c clusters) sourceTopics(ctx context.Context) (map[string]sourceTopic, error) {
	meta, err := c.src.Metadata(ctx)
	out := make(map[string]sourceTopic, len(meta.Topics))
	for name, t := range meta.Topics {
		// A topic that is listed with an error has no partitions in the response, but it may hold records. Count one, so that
		// pipelines wait for it.
		out[name] = sourceTopic{t.ID, max(1, int32(len(t.Parts)))}
	}
	return out, err
}

func (c clusters) epochEnds(ctx context.Context, epochs map[Key]int32) map[Key]int64 {
	parts := make(map[kafka.Part]int32, len(epochs))
	for k, epoch := range epochs {
		parts[kafka.Part{Topic: k.Topic, Partition: k.Partition}] = epoch
	}
	out := make(map[Key]int64, len(epochs))
	for p, e := range c.src.EpochEnds(ctx, parts) {
		if e.Err == nil || kafka.Unsupported(e.Err) { // End is -1 if the request is unsupported
			out[Key{p.Topic, p.Partition}] = e.End
		}
	}
	return out
}

func (c clusters) firstSince(ctx context.Context, keys []Key, t time.Time) map[Key]int64 {
	return offsetsAt(ctx, c.src, keys, t.UnixMilli())
}

func (c clusters) sourceRetention(ctx context.Context) (time.Duration, error) {
	return OffsetsRetention(ctx, c.src)
}
