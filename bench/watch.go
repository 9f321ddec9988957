package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// watch polls a topic's end offsets, so that every copier is measured in the same way.
type watch struct {
	admin *kgo.Client
	topic string
	parts int32
	every time.Duration
}

// until looks again and again until the sum of the ends is enough, or ctx ends. A topic that does not exist yet, or has
// no leader yet, is waited for.
func (w watch) until(ctx context.Context, enough func(sum int64) bool) error {
	t := time.NewTicker(w.every)
	defer t.Stop()
	for {
		sum, err := w.look(ctx)
		switch {
		case err == nil && enough(sum):
			return nil
		case err != nil && ctx.Err() == nil && !notYet(err):
			return err
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return fmt.Errorf("wait for topic %s, whose ends sum up to %d: %w", w.topic, sum, context.Cause(ctx))
		}
	}
}

// createTopic creates a topic with one replica and waits until its partitions have a leader.
func createTopic(ctx context.Context, admin *kgo.Client, name string, parts int32) error {
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	if _, err := kadm.NewClient(admin).CreateTopic(ctx, parts, 1, nil, name); err != nil {
		return fmt.Errorf("create topic %s: %w", name, err)
	}
	w := watch{admin: admin, topic: name, parts: parts, every: pollEvery}
	return w.until(ctx, func(int64) bool { return true })
}

// look asks the broker itself for the ends: the client's own metadata is some time old.
func (w watch) look(ctx context.Context) (sum int64, err error) {
	ends, err := listOffsets(ctx, w.admin, w.topic, w.parts, -1)
	for _, e := range ends {
		sum += e
	}
	return sum, err
}

// listOffsets returns each partition's end (at -1) or start (at -2). It sends the request to every broker, of which only a
// partition's leader has the result.
func listOffsets(ctx context.Context, cl *kgo.Client, topic string, parts int32, at int64) ([]int64, error) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -1
	rt := kmsg.NewListOffsetsRequestTopic()
	rt.Topic = topic
	for p := range parts {
		rp := kmsg.NewListOffsetsRequestTopicPartition()
		rp.Partition, rp.Timestamp, rp.CurrentLeaderEpoch = p, at, -1
		rt.Partitions = append(rt.Partitions, rp)
	}
	req.Topics = append(req.Topics, rt)
	brokers, err := brokersOf(ctx, cl)
	if err != nil {
		return nil, err
	}
	out, errs := slices.Repeat([]int64{-1}, int(parts)), make([]error, parts)
	for _, b := range brokers {
		resp, err := b.Request(ctx, req)
		if err != nil {
			return nil, fmt.Errorf("list offsets of %s: %w", topic, err)
		}
		for _, t := range resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				out[p.Partition], errs[p.Partition] = max(out[p.Partition], p.Offset), kerr.ErrorForCode(p.ErrorCode)
			}
		}
	}
	if p := slices.Index(out, -1); p >= 0 {
		return nil, fmt.Errorf("list offsets of %s/%d: %w", topic, p, errs[p])
	}
	return out, nil
}

func brokersOf(ctx context.Context, cl *kgo.Client) ([]*kgo.Broker, error) {
	if len(cl.DiscoveredBrokers()) == 0 {
		if _, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, cl); err != nil {
			return nil, fmt.Errorf("list brokers: %w", err)
		}
	}
	return cl.DiscoveredBrokers(), nil
}

// onlyBroker returns the one broker of a cluster that has one: the leader of everything.
func onlyBroker(ctx context.Context, cl *kgo.Client) (*kgo.Broker, error) {
	bs, err := brokersOf(ctx, cl)
	if err != nil {
		return nil, err
	}
	if len(bs) != 1 {
		return nil, fmt.Errorf("the cluster has %d brokers; the bare loop expects one", len(bs))
	}
	return bs[0], nil
}

func notYet(err error) bool {
	return errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.NotLeaderForPartition) ||
		errors.Is(err, kerr.LeaderNotAvailable) || errors.Is(err, kerr.OffsetNotAvailable)
}
