package trim

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync/configs"
	"lockstep/topicsync/drift"
)

// ErrCompacted says that a source topic is only compacted.
var ErrCompacted = errors.New("the source topic is only compacted, so there is nothing to trim")

// Loss counts the target offsets of a mirror that trimming would delete.
type Loss struct {
	// Due counts the offsets before the copy of the source's first record.
	Due int64
	// Unmapped counts the offsets before the offset map, in partitions whose source log start offset has not passed the map's
	// start. All of them are deleted once it has.
	Unmapped int64
	Err      error // why the mirror cannot be trimmed
}

// Preview returns, in the order of topics, how much trimming would delete from each mirror if Lockstep had created it. It
// ignores the holds. It only reads, and may be called during a pass.
func (t *Trimmer) Preview(ctx context.Context, topics []drift.Topic, lanes map[model.Lane]Lane) []Loss {
	var names []string
	var src, dst []kafka.Part
	for _, topic := range topics {
		names = append(names, topic.Src)
		for p := range int32(topic.Partitions) {
			src = append(src, kafka.Part{Topic: topic.Src, ID: topic.SrcID, Partition: p})
			dst = append(dst, kafka.Part{Topic: topic.Dst, ID: topic.DstID, Partition: p})
		}
	}
	policies := configs.Read(ctx, t.o.Source, names, []string{configs.KeyCleanup}, true)
	srcStarts := t.o.Source.ListOffsets(ctx, src, kafka.AtStart, false)
	dstStarts := t.o.Target.ListOffsets(ctx, dst, kafka.AtStart, false)
	losses := make([]Loss, len(topics))
	for i, topic := range topics {
		loss := &losses[i]
		if policy := policies[topic.Src]; policy.Err != nil {
			loss.Err = fmt.Errorf("read the source topic's configs: %w", policy.Err)
		} else if !policy.Deletes() {
			loss.Err = ErrCompacted
		}
		for p := range int32(topic.Partitions) {
			l := lanes[model.Lane{Link: t.o.Link, Topic: topic.Src, Partition: p}]
			if err := loss.add(topic, l, srcStarts[src[p]], dstStarts[dst[p]]); err != nil && loss.Err == nil {
				loss.Err = fmt.Errorf("partition %d: %w", p, err)
			}
		}
		src, dst = src[topic.Partitions:], dst[topic.Partitions:]
	}
	return losses
}

// add counts one partition, given its log start offsets on source and target.
func (loss *Loss) add(t drift.Topic, l Lane, srcStart, dstStart kafka.Offset) error {
	if l.Translate == nil || l.Identity.Differs(model.Identity{DstTopic: t.Dst, Src: t.SrcID, Dst: t.DstID}) {
		return errors.New("there is no offset map yet; lockstep status shows what the lane needs")
	}
	if err := cmp.Or(srcStart.Err, dstStart.Err); err != nil {
		return fmt.Errorf("list the log start offset: %w", err)
	}
	if srcStart.Offset <= l.Start {
		loss.Unmapped += max(l.Translate(l.Start)-dstStart.Offset, 0)
	} else if to, ok := trimOffset(t, l, srcStart.Offset); ok {
		loss.Due += max(to-dstStart.Offset, 0)
	}
	return nil
}
