package kafka

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/xslices"
)

// describeAtOnce is how many groups one request describes.
const describeAtOnce = 200

// Assigned is what a group's members read, without topic ids, and their client ids.
type Assigned struct {
	Parts     []Part
	ClientIDs []string
}

// Assignments describes the members of groups. types has each group's GroupListing.Type.
// Groups that cannot be described are missing.
func (c *Cluster) Assignments(ctx context.Context, types map[string]string) map[string]Assigned {
	var mu sync.Mutex // guards out
	out := make(map[string]Assigned)
	c.eachCoordinator(ctx, slices.Sorted(maps.Keys(types)), func(ctx context.Context, broker int32, groups []string, heard func()) {
		for groupType, ofType := range xslices.Group(groups, func(group string) string { return types[group] }) {
			for some := range slices.Chunk(ofType, describeAtOnce) {
				resp, err := BrokerOf(ctx, c.admin, broker).Request(ctx, describeRequest(groupType, some))
				if heard(); err != nil {
					break
				}
				mu.Lock()
				addAssignments(out, resp)
				mu.Unlock()
			}
		}
	})
	return out
}

// eachCoordinator is EachBroker for the coordinators of groups. It skips the groups whose coordinator is not found.
func (c *Cluster) eachCoordinator(ctx context.Context, groups []string, ask func(ctx context.Context, broker int32, groups []string, heard func())) {
	if len(groups) == 0 {
		return
	}
	coordinatorOf, _ := c.Coordinators(ctx, groups)
	byBroker := xslices.Group(slices.Sorted(maps.Keys(coordinatorOf)), func(group string) int32 { return coordinatorOf[group] })
	c.EachBroker(ctx, slices.Collect(maps.Keys(byBroker)), BrokerPatience, func(ctx context.Context, broker int32, heard func()) {
		ask(ctx, broker, byBroker[broker], heard)
	})
}

func addAssignments(out map[string]Assigned, resp kmsg.Response) {
	switch resp := resp.(type) {
	case *kmsg.DescribeGroupsResponse:
		for _, g := range resp.Groups {
			out[g.Group] = Assigned{classicAssignment(g), xslices.Map(g.Members, func(m kmsg.DescribeGroupsResponseGroupMember) string { return m.ClientID })}
		}
	case *kmsg.ConsumerGroupDescribeResponse:
		for _, g := range resp.Groups {
			var a Assigned
			for _, m := range g.Members {
				a.ClientIDs = append(a.ClientIDs, m.ClientID)
				for _, t := range slices.Concat(m.Assignment.TopicPartitions, m.TargetAssignment.TopicPartitions) {
					a.Parts = appendParts(a.Parts, t.Topic, t.Partitions)
				}
			}
			out[g.Group] = a
		}
	case *kmsg.StreamsGroupDescribeResponse:
		for _, g := range resp.Groups {
			out[g.Group] = Assigned{streamsAssignment(g), xslices.Map(g.Members, func(m kmsg.StreamsGroupDescribeResponseGroupMember) string { return m.ClientID })}
		}
	}
}

func classicAssignment(g kmsg.DescribeGroupsResponseGroup) (parts []Part) {
	for _, m := range g.Members {
		var assigned kmsg.ConsumerMemberAssignment
		if g.ProtocolType != "consumer" || assigned.ReadFrom(m.MemberAssignment) != nil {
			continue
		}
		for _, t := range assigned.Topics {
			parts = appendParts(parts, t.Topic, t.Partitions)
		}
	}
	return parts
}

// streamsAssignment returns the input partitions of the active tasks. A topic may have fewer partitions than its subtopology has tasks.
func streamsAssignment(g kmsg.StreamsGroupDescribeResponseGroup) (parts []Part) {
	if g.Topology == nil {
		return nil
	}
	inputs := make(map[string][]string)
	for _, s := range g.Topology.Subtopologies {
		inputs[s.SubtopologyID] = append(xslices.Map(s.RepartitionSourceTopics, func(t kmsg.TopicInfo) string { return t.Topic }), s.SourceTopics...)
	}
	for _, m := range g.Members {
		for _, tasks := range m.Assignment.ActiveTasks {
			for _, topic := range inputs[tasks.SubtopologyID] {
				parts = appendParts(parts, topic, tasks.Partitions)
			}
		}
	}
	return parts
}

func appendParts(parts []Part, topic string, partitions []int32) []Part {
	for _, p := range partitions {
		parts = append(parts, Part{Topic: topic, Partition: p})
	}
	return parts
}
