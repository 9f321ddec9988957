package drill

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/checkpoint"
	"lockstep/internal/base/grants"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

// consumeTimeout bounds consuming with a copy of a group, including the brokers' initial rebalance delay.
const consumeTimeout = 30 * time.Second

// Consume implements Trials. It commits the offsets in from for a temporary group, joins that group as an application would,
// and returns the first record of each partition in want.
func (s *Sides) Consume(ctx context.Context, group string, from map[checkpoint.Key]int64, want []checkpoint.Key) (Consumed, error) {
	if err := s.Target.Require(ctx, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup); err != nil {
		return Consumed{}, fmt.Errorf("%w: %w", ErrNotTried, err)
	}
	offsets, topics := make(map[checkpoint.Key]checkpoint.Committed, len(from)), make(map[string]bool)
	for k, o := range from {
		offsets[k] = checkpoint.Committed{Offset: o, LeaderEpoch: -1}
		topics[k.Topic] = true
	}
	began := time.Now()
	refused, err := checkpoint.Commit(ctx, s.Target, group, offsets)
	got := Consumed{Commit: time.Since(began), First: make(map[checkpoint.Key]Window, len(want))}
	for _, k := range slices.SortedFunc(maps.Keys(refused), checkpoint.Key.Compare) {
		err = errors.Join(err, fmt.Errorf("%s: %w", k, refused[k]))
		break // the first error is enough
	}
	if err != nil {
		return got, withGrantHint(fmt.Errorf("commit the group's offsets: %w", err), "Read", grants.Named(grants.Group, grants.Name{Text: GroupPrefix, Prefixed: true}), kerr.GroupAuthorizationFailed)
	}
	ctx, cancel := context.WithTimeout(ctx, consumeTimeout)
	defer cancel()
	cl, err := s.newConsumer(group, slices.Collect(maps.Keys(topics)), want)
	if err != nil {
		return got, err
	}
	defer cl.Close()
	return got, readFirst(ctx, cl, want, got.First)
}

// newConsumer returns a member of the group that fetches only the wanted partitions, in small fetches.
func (s *Sides) newConsumer(group string, topics []string, want []checkpoint.Key) (*kgo.Client, error) {
	return s.Target.NewClient("drill", kgo.ConsumerGroup(group), kgo.ConsumeTopics(topics...), kgo.DisableAutoCommit(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NoResetOffset().AtEnd()),
		kgo.FetchMaxPartitionBytes(readBytes), kgo.FetchMaxBytes(1<<20), kgo.MaxConcurrentFetches(1),
		kgo.OnPartitionsAssigned(func(_ context.Context, cl *kgo.Client, assigned map[string][]int32) {
			for topic, ps := range assigned {
				others := slices.DeleteFunc(slices.Clone(ps), func(p int32) bool { return slices.Contains(want, checkpoint.Key{Topic: topic, Partition: p}) })
				cl.PauseFetchPartitions(map[string][]int32{topic: others})
			}
		}))
}

// readFirst stores the first record of each wanted partition in first. Partitions that return none before ctx ends get no entry.
func readFirst(ctx context.Context, cl *kgo.Client, want []checkpoint.Key, first map[checkpoint.Key]Window) error {
	for len(first) < len(want) {
		fetches := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			return nil //nolint:nilerr // the caller reports the partitions without a record
		}
		for _, e := range fetches.Errors() {
			return fmt.Errorf("read %s/%d: %w", e.Topic, e.Partition, e.Err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			k := checkpoint.Key{Topic: r.Topic, Partition: r.Partition}
			if _, had := first[k]; !had && slices.Contains(want, k) {
				first[k] = Window{From: r.Offset, Next: r.Offset + 1, Records: []*kgo.Record{r}}
				cl.PauseFetchPartitions(map[string][]int32{k.Topic: {k.Partition}})
			}
		})
	}
	return nil
}

// withGrantHint wraps an error that is one of refusals in ErrNotTried, and names the ACL to grant. Only drills need that ACL.
func withGrantHint(err error, operation, resource string, refusals ...error) error {
	if slices.ContainsFunc(refusals, func(e error) bool { return errors.Is(err, e) }) {
		return fmt.Errorf("%w: %w; grant it: %s", ErrNotTried, err, grants.Hint(operation, resource))
	}
	return err
}

// Names implements Trials.
func (s *Sides) Names(ctx context.Context) (topics, groups []string, err error) {
	meta, err := s.Target.Metadata(ctx)
	topics = xslices.Filter(slices.Sorted(maps.Keys(meta.Topics)), func(t string) bool { return strings.HasPrefix(t, TopicPrefix) })
	all, gerr := s.Target.GroupNames(ctx)
	groups = xslices.Filter(all, func(g string) bool { return strings.HasPrefix(g, GroupPrefix) })
	return topics, groups, errors.Join(err, gerr)
}

const (
	removeTries = 8
	removePause = 100 * time.Millisecond // before the second try, and twice as long before each further one
)

// Remove implements Trials. A group whose member has just left may take a moment to be empty.
func (s *Sides) Remove(ctx context.Context, topics, groups []string) map[string]error {
	left := make(map[string]error)
	for _, t := range topics {
		if err := s.Target.DeleteTopic(ctx, t); err != nil {
			left[t] = err
		}
	}
	rest := groups
	for try := range removeTries {
		failed := s.deleteGroups(ctx, rest)
		for group, err := range failed {
			if kafka.Unsupported(err) {
				left[group] = err
				delete(failed, group)
			}
		}
		if rest = slices.Collect(maps.Keys(failed)); len(rest) == 0 {
			break
		}
		if try == removeTries-1 || !pause.For(ctx, removePause<<try) {
			maps.Copy(left, failed)
			break
		}
	}
	return left
}

// deleteGroups deletes groups at their coordinators, and returns an error for each that remains. An unknown group counts as deleted.
func (s *Sides) deleteGroups(ctx context.Context, groups []string) map[string]error {
	left := make(map[string]error)
	coordinators, lookupErrs := s.Target.Coordinators(ctx, groups)
	maps.Copy(left, lookupErrs)
	for _, group := range groups {
		broker, ok := coordinators[group]
		if !ok {
			continue
		}
		if err := deleteGroup(ctx, s.Target, broker, group); err != nil {
			left[group] = err
		}
	}
	return left
}

func deleteGroup(ctx context.Context, c *kafka.Cluster, broker int32, group string) error {
	req := kmsg.NewPtrDeleteGroupsRequest()
	req.Groups = []string{group}
	resp, err := req.RequestWith(ctx, kafka.BrokerOf(ctx, c.Admin(), broker))
	if err != nil {
		return kafka.NameRequest(kmsg.DeleteGroups, err)
	}
	for _, g := range resp.Groups {
		if err := kerr.ErrorForCode(g.ErrorCode); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			return err
		}
	}
	return nil
}
