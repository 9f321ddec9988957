package kafka

import (
	"context"
	"maps"
	"slices"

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
			if err := codeError(p.ErrorCode, p.ErrorMessage); err != nil {
				return err
			}
		}
	}
	return codeError(resp.ErrorCode, resp.ErrorMessage)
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
	return out, codeError(resp.ErrorCode, resp.ErrorMessage)
}
