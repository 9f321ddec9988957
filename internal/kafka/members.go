package kafka

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Member is a client that is a member of a group.
type Member struct{ ClientID, Host string }

// Members returns the members of a group at its coordinator. groupType is that of its GroupListing: each has its own request.
func (c *Cluster) Members(ctx context.Context, coordinator int32, group, groupType string) ([]Member, error) {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	req := describeRequest(groupType, []string{group})
	resp, err := twice(ctx, func() (kmsg.Response, error) { return BrokerOf(ctx, c.admin, coordinator).Request(ctx, req) })
	var members []Member
	if err == nil {
		members, err = membersIn(resp)
	}
	if err != nil {
		return nil, fmt.Errorf("describe group %s on cluster %s: %w", group, c.Name(), err)
	}
	return members, nil
}

func describeRequest(groupType string, groups []string) kmsg.Request {
	switch groupType {
	case "consumer":
		return &kmsg.ConsumerGroupDescribeRequest{Groups: groups}
	case "streams":
		return &kmsg.StreamsGroupDescribeRequest{Groups: groups}
	}
	return &kmsg.DescribeGroupsRequest{Groups: groups}
}

func membersIn(resp kmsg.Response) (members []Member, err error) {
	switch resp := resp.(type) {
	case *kmsg.DescribeGroupsResponse:
		for _, g := range resp.Groups {
			err = kerr.ErrorForCode(g.ErrorCode)
			for _, m := range g.Members {
				members = append(members, Member{m.ClientID, m.ClientHost})
			}
		}
	case *kmsg.ConsumerGroupDescribeResponse:
		for _, g := range resp.Groups {
			err = kerr.ErrorForCode(g.ErrorCode)
			for _, m := range g.Members {
				members = append(members, Member{m.ClientID, m.ClientHost})
			}
		}
	case *kmsg.StreamsGroupDescribeResponse:
		for _, g := range resp.Groups {
			err = kerr.ErrorForCode(g.ErrorCode)
			for _, m := range g.Members {
				members = append(members, Member{m.ClientID, m.ClientHost})
			}
		}
	}
	return members, err
}
