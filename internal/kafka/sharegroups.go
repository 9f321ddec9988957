package kafka

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/xslices"
)

// ShareTopic says that a share group reads a topic, or has read it and keeps its state.
type ShareTopic struct{ Group, Topic string }

// ShareTopics returns the topics of the share groups that the user may describe. After an error some are missing.
func (c *Cluster) ShareTopics(ctx context.Context) (out []ShareTopic, err error) {
	if err := c.Require(ctx, kmsg.ListGroups, kmsg.DescribeShareGroupOffsets); err != nil {
		return nil, err
	}
	brokers, err := c.brokerIDs(ctx)
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex // guards out and err
	c.EachBroker(ctx, brokers, BrokerPatience, func(ctx context.Context, broker int32, heard func()) {
		var topics []ShareTopic
		listed, failure := c.listGroups(ctx, broker, "share")
		if heard(); failure == nil && len(listed.Groups) > 0 {
			topics, failure = c.shareTopicsOf(ctx, broker, listed.Groups)
		}
		mu.Lock()
		defer mu.Unlock()
		out, err = append(out, topics...), errors.Join(err, failure)
	})
	return out, err
}

func (c *Cluster) shareTopicsOf(ctx context.Context, coordinator int32, groups []kmsg.ListGroupsResponseGroup) (out []ShareTopic, err error) {
	described, err := c.describeShares(ctx, coordinator, xslices.Map(groups, func(g kmsg.ListGroupsResponseGroup) string { return g.Group }))
	for _, g := range described {
		for _, t := range g.Topics {
			out = append(out, ShareTopic{g.GroupID, t.Topic})
		}
	}
	return out, err
}

// ShareStarts returns the start offsets of share groups: all records below are acknowledged. Groups that cannot be described
// are missing, and so are partitions from which a group has not fetched yet.
func (c *Cluster) ShareStarts(ctx context.Context, groups []string) map[string]map[Part]Offset {
	var mu sync.Mutex // guards out
	out := make(map[string]map[Part]Offset)
	c.eachCoordinator(ctx, groups, func(ctx context.Context, broker int32, groups []string, _ func()) {
		described, _ := c.describeShares(ctx, broker, groups)
		mu.Lock()
		defer mu.Unlock()
		for _, g := range described {
			if g.ErrorCode == 0 {
				out[g.GroupID] = startsOf(g)
			}
		}
	})
	return out
}

func startsOf(g kmsg.DescribeShareGroupOffsetsResponseGroup) map[Part]Offset {
	starts := make(map[Part]Offset)
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 || p.StartOffset >= 0 {
				starts[Part{Topic: t.Topic, Partition: p.Partition}] = Offset{Offset: p.StartOffset, Err: kerr.ErrorForCode(p.ErrorCode)}
			}
		}
	}
	return starts
}

// describeShares uses a connection of its own: the coordinator waits for other brokers, and would hold up later requests.
func (c *Cluster) describeShares(ctx context.Context, coordinator int32, groups []string) (_ []kmsg.DescribeShareGroupOffsetsResponseGroup, err error) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	for _, group := range groups {
		if denied, _ := c.access.get(groupResource + group); !denied {
			req.Groups = append(req.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: group}) // all topics
		}
	}
	if len(req.Groups) == 0 {
		return nil, nil
	}
	cl, err := c.NewClient("shares")
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	resp, err := req.RequestWith(ctx, BrokerOf(ctx, cl, coordinator))
	if err != nil {
		return nil, fmt.Errorf("describe the share groups of cluster %s: %w", c.Name(), NameRequest(kmsg.DescribeShareGroupOffsets, err))
	}
	for _, g := range resp.Groups {
		if failure := kerr.ErrorForCode(g.ErrorCode); errors.Is(failure, kerr.GroupAuthorizationFailed) {
			c.access.set(groupResource+g.GroupID, true) // DESCRIBE on the cluster lists other teams' groups too
		} else if failure != nil && !errors.Is(failure, kerr.GroupIDNotFound) {
			err = errors.Join(err, fmt.Errorf("describe share group %s of cluster %s: %w", g.GroupID, c.Name(), failure))
		}
	}
	return resp.Groups, err
}
