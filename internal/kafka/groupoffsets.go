package kafka

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// fetchManyGroups is the first version of OffsetFetch that takes several groups (Kafka 3.0).
	fetchManyGroups = 8
	// The last versions that identify topics by name. Later ones omit committed offsets of deleted topics, and need topic ids to commit.
	fetchByName  = 9
	commitByName = 9
)

// offsetsRole is the client for requests that read or write committed offsets. From Kafka 4.0 on a coordinator responds even to a
// stable read only when all in-sync replicas have its latest write, and no other request may wait behind that.
const offsetsRole = "offsets"

// coordinator is BrokerOf for a client of offsetsRole, which sends no metadata requests that would show it a changed address.
func (c *Cluster) coordinator(ctx context.Context, cl *kgo.Client, broker int32) *kgo.Broker {
	if c.roster.size() > 1 {
		teachBrokers(ctx, cl, clientBrokers(ctx, c.admin))
	}
	return BrokerOf(ctx, cl, broker)
}

// FetchOffsets fetches all committed offsets of groups from their coordinator, in one request. Partitions whose offset an open
// transaction is about to change have UNSTABLE_OFFSET_COMMIT. A broker older than Kafka 3.0 responds for the first group only,
// so there is one result. groups must not be empty.
func (c *Cluster) FetchOffsets(ctx context.Context, broker int32, groups []string) ([]kmsg.OffsetFetchResponseGroup, error) {
	return c.fetchOffsets(ctx, broker, groups, true)
}

// FetchLastOffsets is [Cluster.FetchOffsets] that passes over open transactions.
func FetchLastOffsets(ctx context.Context, c *Cluster, broker int32, groups []string) ([]kmsg.OffsetFetchResponseGroup, error) {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	return c.fetchOffsets(ctx, broker, groups, false)
}

func (c *Cluster) fetchOffsets(ctx context.Context, broker int32, groups []string, stable bool) ([]kmsg.OffsetFetchResponseGroup, error) {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.RequireStable = stable
	req.Group = groups[0]
	req.Groups = make([]kmsg.OffsetFetchRequestGroup, len(groups))
	for i, g := range groups {
		req.Groups[i] = kmsg.NewOffsetFetchRequestGroup()
		req.Groups[i].Group = g
	}
	resp, err := twice(ctx, func() (kmsg.Response, error) {
		return c.coordinator(ctx, c.offsets, broker).Request(ctx, Pinned{Request: req, Max: fetchByName})
	})
	if err != nil {
		return nil, fmt.Errorf("fetch offsets of groups from %s of cluster %s: %w", c.coordinatorName(broker), c.Name(), NameRequest(kmsg.OffsetFetch, err))
	}
	r := resp.(*kmsg.OffsetFetchResponse)
	if r.Version < fetchManyGroups {
		return []kmsg.OffsetFetchResponseGroup{onlyGroup(groups[0], r)}, nil
	}
	return r.Groups, nil
}

// onlyGroup converts a single-group response to the form of later versions.
func onlyGroup(name string, r *kmsg.OffsetFetchResponse) kmsg.OffsetFetchResponseGroup {
	g := kmsg.OffsetFetchResponseGroup{Group: name, ErrorCode: r.ErrorCode}
	for _, t := range r.Topics {
		gt := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			gt.Partitions = append(gt.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition{
				Partition: p.Partition, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: p.Metadata, ErrorCode: p.ErrorCode,
			})
		}
		g.Topics = append(g.Topics, gt)
	}
	return g
}

// CommitOffsets sends one commit to a group's coordinator as a non-member, so it is rejected while the group has members. The
// response has the partitions' error codes. After an error it is unknown whether the offsets were committed.
func (c *Cluster) CommitOffsets(ctx context.Context, broker int32, req *kmsg.OffsetCommitRequest) (*kmsg.OffsetCommitResponse, error) {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	way := c.commits.take(func() (*kgo.Client, error) { return c.NewClient(offsetsRole) })
	defer c.commits.give(way)
	resp, err := c.coordinator(ctx, way.cl, broker).Request(ctx, Pinned{Request: req, Max: commitByName})
	if err != nil {
		return nil, fmt.Errorf("commit offsets of group %s to %s of cluster %s: %w", req.Group, c.coordinatorName(broker), c.Name(), withCause(ctx, NameRequest(kmsg.OffsetCommit, err)))
	}
	return resp.(*kmsg.OffsetCommitResponse), nil
}

// DeleteOffsets deletes committed offsets at a group's coordinator. No member of the group may be subscribed to their topics.
// The response has the partitions' error codes. It needs Kafka 2.4 or newer.
func (c *Cluster) DeleteOffsets(ctx context.Context, broker int32, req *kmsg.OffsetDeleteRequest) (*kmsg.OffsetDeleteResponse, error) {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	resp, err := req.RequestWith(ctx, c.coordinator(ctx, c.offsets, broker))
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("delete offsets of group %s at %s of cluster %s: %w", req.Group, c.coordinatorName(broker), c.Name(), withCause(ctx, NameRequest(kmsg.OffsetDelete, err)))
	}
	return resp, nil
}
