package kafka

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Reassign sets the replicas of partitions of a topic, and returns the first error. The brokers copy the records afterwards. It needs
// ALTER on the cluster.
func (c *Cluster) Reassign(ctx context.Context, topic string, replicas map[int32][]int32) error {
	t := kmsg.AlterPartitionAssignmentsRequestTopic{Topic: topic}
	for _, p := range slices.Sorted(maps.Keys(replicas)) {
		t.Partitions = append(t.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: p, Replicas: replicas[p]})
	}
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis, req.Topics = int32(topicTime.Milliseconds()), append(req.Topics, t)
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	resp, err := req.RequestWith(ctx, c.Controller())
	if err != nil {
		return NameRequest(kmsg.AlterPartitionAssignments, withCause(ctx, err))
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := CodeError(p.ErrorCode, p.ErrorMessage); err != nil {
				return err
			}
		}
	}
	return CodeError(resp.ErrorCode, resp.ErrorMessage)
}

// ReassignsReplicas reports whether clients may change replicas at all. Where they may not, the replicas in the metadata say little:
// WarpStream keeps records in an object store, and always shows one.
func (c *Cluster) ReassignsReplicas(ctx context.Context) bool {
	return !Unsupported(c.Require(ctx, kmsg.AlterPartitionAssignments))
}

// Reassignment is a change of a partition's replicas that is in progress.
type Reassignment struct{ Adding, Removing []int32 }

// Reassignments returns those in progress, by topic and partition. It needs DESCRIBE on the cluster.
func (c *Cluster) Reassignments(ctx context.Context) (map[string]map[int32]Reassignment, error) {
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	req.TimeoutMillis = int32(topicTime.Milliseconds())
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	resp, err := req.RequestWith(ctx, c.Controller())
	if err != nil {
		return nil, NameRequest(kmsg.ListPartitionReassignments, withCause(ctx, err))
	}
	out := make(map[string]map[int32]Reassignment, len(resp.Topics))
	for _, t := range resp.Topics {
		out[t.Topic] = make(map[int32]Reassignment, len(t.Partitions))
		for _, p := range t.Partitions {
			out[t.Topic][p.Partition] = Reassignment{Adding: p.AddingReplicas, Removing: p.RemovingReplicas}
		}
	}
	return out, CodeError(resp.ErrorCode, resp.ErrorMessage)
}

// SettledReplicas returns the fewest and the most replicas of the partitions whose replicas are all in sync, 0 if there is none. Any other
// partition may be in a reassignment, during which it lists both its old and its new replicas.
func (t TopicMeta) SettledReplicas() (fewest, most int) {
	for _, p := range t.Parts {
		if n := len(p.Replicas); len(p.ISR) >= n {
			fewest, most = min(cmp.Or(fewest, n), n), max(most, n)
		}
	}
	return fewest, most
}

// OmitLeavingReplicas takes the replicas that a reassignment removes out of topics without a settled partition. They stay if the
// controller does not list its reassignments to this user in time.
func (c *Cluster) OmitLeavingReplicas(ctx context.Context, topics []*TopicMeta) {
	topics = slices.DeleteFunc(slices.Clone(topics), func(t *TopicMeta) bool {
		settled, _ := t.SettledReplicas()
		return settled > 0 || len(t.Parts) == 0
	})
	if len(topics) == 0 || !c.MayDescribeCluster(ctx) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, BrokerPatience)
	defer cancel()
	moves, err := c.Reassignments(ctx)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		c.access.set(clusterResource, true)
	}
	for _, t := range topics {
		t.Parts = slices.Clone(t.Parts)
		for i, p := range t.Parts {
			t.Parts[i].Replicas = slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return slices.Contains(moves[t.Name][p.Partition].Removing, id) })
		}
	}
}
