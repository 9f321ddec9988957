package checkpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
)

// Commit commits one group's offsets as a non-member, which the coordinator rejects while the group has members. It sends
// metadata, but no leader epochs, since those are valid in one cluster only. While the coordinator is moving it retries for a
// few seconds. The map holds the error of each rejected partition. After an error, any offset may or may not have been committed.
func Commit(ctx context.Context, c *kafka.Cluster, group string, offsets map[Key]Committed) (map[Key]error, error) {
	var refused map[Key]error
	err := atCoordinator(ctx, c, group, func(broker int32) (err error) {
		refused, err = commitAt(ctx, c, broker, group, offsets)
		return cmp.Or(err, coordinatorMoveError(refused))
	})
	if len(refused) > 0 {
		err = nil
	}
	return refused, err
}

// DeleteOffsets deletes committed offsets of a group; a missing offset is not an error. It needs Kafka 2.4 or newer, and no
// member of the group may subscribe to those topics.
func DeleteOffsets(ctx context.Context, c *kafka.Cluster, group string, keys []Key) error {
	return atCoordinator(ctx, c, group, func(broker int32) error { return deleteAt(ctx, c, broker, group, keys) })
}

const (
	coordinatorTries = 5
	coordinatorPause = 100 * time.Millisecond // before the second try, and twice as long before each further one
)

// atCoordinator calls do with the group's coordinator, and retries while the coordinator is moving.
func atCoordinator(ctx context.Context, c *kafka.Cluster, group string, do func(broker int32) error) (err error) {
	for try := range coordinatorTries {
		coordinatorOf, lookupErrs := c.Coordinators(ctx, []string{group})
		if broker, ok := coordinatorOf[group]; ok {
			err = do(broker)
		} else {
			err = lookupErrs[group]
		}
		if !IsMoving(err) {
			break
		}
		if !pause.For(ctx, coordinatorPause<<try) {
			break
		}
	}
	return err
}

// IsMoving reports whether err says that the group's coordinator has moved, is unavailable or is still loading. A retry is
// harmless, even if the old coordinator wrote the commit.
func IsMoving(err error) bool {
	return errors.Is(err, kerr.NotCoordinator) || errors.Is(err, kerr.CoordinatorNotAvailable) || errors.Is(err, kerr.CoordinatorLoadInProgress)
}

// coordinatorMoveError returns one of the partitions' errors that IsMoving, or nil.
func coordinatorMoveError(refused map[Key]error) error {
	for _, err := range refused {
		if IsMoving(err) {
			return err
		}
	}
	return nil
}

// commitBytes is the approximate size limit of one OffsetCommit request. A coordinator stores a request as one batch, and
// rejects it if that is too large. Members each commit only their own partitions, but lockstep commits all of a group's, which
// may not fit.
const commitBytes = 256 << 10

// commitAt sends a group's offsets to a coordinator, in several requests if one would be too large.
func commitAt(ctx context.Context, c *kafka.Cluster, broker int32, group string, offsets map[Key]Committed) (map[Key]error, error) {
	refused := map[Key]error{}
	for part := range inBatches(group, offsets) {
		r, err := commitOnce(ctx, c, broker, group, part)
		if err != nil {
			return nil, err
		}
		maps.Copy(refused, r)
	}
	return refused, nil
}

// inBatches splits offsets into parts of about commitBytes at most. Usually there is one part.
func inBatches(group string, offsets map[Key]Committed) iter.Seq[map[Key]Committed] {
	return func(yield func(map[Key]Committed) bool) {
		part, size := map[Key]Committed{}, 0
		for _, k := range slices.SortedFunc(maps.Keys(offsets), Key.Compare) {
			need := 100 + len(group) + len(k.Topic) + len(offsets[k].Metadata)
			if len(part) > 0 && size+need > commitBytes {
				if !yield(part) {
					return
				}
				part, size = map[Key]Committed{}, 0
			}
			part[k] = offsets[k]
			size += need
		}
		if len(part) > 0 {
			yield(part)
		}
	}
}

func commitOnce(ctx context.Context, c *kafka.Cluster, broker int32, group string, offsets map[Key]Committed) (map[Key]error, error) {
	resp, err := c.CommitOffsets(ctx, broker, commitRequest(group, offsets))
	if err != nil {
		return nil, err
	}
	refused := map[Key]error{}
	answered := make(map[Key]bool, len(offsets))
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			k := Key{t.Topic, p.Partition}
			answered[k] = true
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				refused[k] = err
			}
		}
	}
	for k := range offsets {
		if !answered[k] {
			refused[k] = errors.New("missing from the coordinator's response")
		}
	}
	return refused, nil
}

func commitRequest(group string, offsets map[Key]Committed) *kmsg.OffsetCommitRequest {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = group
	req.Generation = -1
	topics := map[string]*kmsg.OffsetCommitRequestTopic{}
	for _, k := range slices.SortedFunc(maps.Keys(offsets), Key.Compare) {
		if topics[k.Topic] == nil {
			topics[k.Topic] = &kmsg.OffsetCommitRequestTopic{Topic: k.Topic}
		}
		p := kmsg.NewOffsetCommitRequestTopicPartition()
		p.Partition = k.Partition
		p.Offset = offsets[k].Offset
		p.LeaderEpoch = -1
		p.Metadata = kmsg.StringPtr(offsets[k].Metadata)
		topics[k.Topic].Partitions = append(topics[k.Topic].Partitions, p)
	}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		req.Topics = append(req.Topics, *topics[name])
	}
	return req
}

func deleteAt(ctx context.Context, c *kafka.Cluster, broker int32, group string, keys []Key) error {
	resp, err := c.DeleteOffsets(ctx, broker, deleteRequest(group, keys))
	if err != nil {
		return err
	}
	var errs []error
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				errs = append(errs, fmt.Errorf("delete offset of group %s for %s: %w", group, Key{t.Topic, p.Partition}, err))
			}
		}
	}
	return errors.Join(errs...)
}

func deleteRequest(group string, keys []Key) *kmsg.OffsetDeleteRequest {
	req := kmsg.NewPtrOffsetDeleteRequest()
	req.Group = group
	topics := map[string][]int32{}
	for _, k := range keys {
		topics[k.Topic] = append(topics[k.Topic], k.Partition)
	}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		t := kmsg.NewOffsetDeleteRequestTopic()
		t.Topic = name
		for _, n := range topics[name] {
			p := kmsg.NewOffsetDeleteRequestTopicPartition()
			p.Partition = n
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	}
	return req
}
