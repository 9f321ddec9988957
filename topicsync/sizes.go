package topicsync

import (
	"context"
	"fmt"
	"strconv"

	"lockstep/internal/kafka"
	"lockstep/topicsync/configs"
	"lockstep/topicsync/drift"
)

// Sizes is the drift.Part that reports differing partition counts and replication factors. It changes nothing: the Syncer adds
// partitions.
type Sizes struct {
	// Target is queried for its brokers and the state topic. Without it, no topic is found to have too few replicas.
	Target *kafka.Cluster
	// Journal has the source's replication factors, for a scope without them. Optional.
	Journal *configs.Journal
}

// Kind implements drift.Part.
func (Sizes) Kind() drift.Kind { return drift.Partitions }

// Pass implements drift.Part.
func (z Sizes) Pass(ctx context.Context, s drift.Scope) drift.Outcome {
	o := drift.Outcome{Condition: drift.OK}
	for _, t := range s.Topics {
		if i, differs := partitionsOf(t); differs {
			o.Items = append(o.Items, i)
		}
	}
	if !s.Promotes() || s.DryRun() {
		o.Items = append(o.Items, z.replicaItems(ctx, s)...)
	}
	return o
}

// partitionsOf returns the item for a mirror's partition count, and whether that differs from the source's.
func partitionsOf(t drift.Topic) (drift.Item, bool) {
	i := sizeItem(drift.Partitions, t, t.Partitions, t.DstPartitions)
	switch {
	case t.DstPartitions > t.Partitions:
		i.State, i.Side = drift.Kept, drift.Source
		i.Why = fmt.Sprintf("the target has %d partitions more; they stay empty", t.DstPartitions-t.Partitions)
		i.Remedy = fmt.Sprintf("kafka-topics.sh --bootstrap-server SERVER --alter --topic %s --partitions %d, on the source", t.Src, t.DstPartitions)
	case t.DstPartitions < t.Partitions:
		i.State, i.Wanted = drift.Pending, i.Source
		i.Why = "partitions are being added to the target topic"
	default:
		return i, false
	}
	return i, true
}

func sizeItem(k drift.Kind, t drift.Topic, source, target int) drift.Item {
	return drift.Item{Kind: k, Topic: t.Src, DstTopic: t.Dst, Source: drift.Text(strconv.Itoa(source)), Target: drift.Text(strconv.Itoa(target))}
}
