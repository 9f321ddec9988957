package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/xslices"
)

// GroupListing is a group as its coordinator lists it.
type GroupListing struct {
	Name     string
	Type     string // "classic", "consumer", "share", "streams"; "" where the broker is older than Kafka 3.8
	Protocol string // the protocol type: "consumer", "connect", …
	State    string // "Empty", "Stable", …; "" where it is not known
}

// stateless is the last version of ListGroups without states, which brokers older than Kafka 2.6 speak.
const stateless = 3

// ListGroups lists the groups of all types that one broker coordinates, that the user may describe, and that want accepts (nil
// accepts all). If the broker is too old to list their states, those come from DescribeGroups.
func (c *Cluster) ListGroups(ctx context.Context, broker int32, want func(string) bool) ([]GroupListing, error) {
	resp, err := c.listGroups(ctx, broker)
	if err != nil {
		return nil, err
	}
	out := make([]GroupListing, 0, len(resp.Groups))
	for _, g := range resp.Groups {
		if want == nil || want(g.Group) {
			out = append(out, GroupListing{g.Group, strings.ToLower(g.GroupType), g.ProtocolType, g.GroupState})
		}
	}
	if resp.Version <= stateless {
		err = c.describeStates(ctx, broker, out)
	}
	return out, err
}

// listGroups lists the groups of the given types, or all.
func (c *Cluster) listGroups(ctx context.Context, broker int32, types ...string) (*kmsg.ListGroupsResponse, error) {
	resp, err := twice(ctx, func() (*kmsg.ListGroupsResponse, error) {
		req := kmsg.NewPtrListGroupsRequest()
		req.TypesFilter = types
		return req.RequestWith(ctx, BrokerOf(ctx, c.admin, broker))
	})
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err == nil {
		err = c.checkReached(ctx, broker) // another broker would have listed its own groups, without an error
	}
	if err != nil {
		return nil, fmt.Errorf("list groups of %s of cluster %s: %w", c.BrokerName(broker), c.Name(), NameRequest(kmsg.ListGroups, err))
	}
	return resp, nil
}

// DescribeGroups returns the named groups as their coordinator would list them, for a cluster that does not offer ListGroups.
// Groups that do not exist, or are not of the classic type, are "Dead", and all are if it does not offer DescribeGroups
// either. That is safe to act on, because a coordinator rejects Lockstep's commits to a group with members.
func (c *Cluster) DescribeGroups(ctx context.Context, broker int32, names []string) ([]GroupListing, error) {
	groups := xslices.Map(names, func(name string) GroupListing { return GroupListing{Name: name, State: "Dead"} })
	if err := c.describeStates(ctx, broker, groups); err != nil && !Unsupported(err) {
		return nil, err
	}
	return groups, nil
}

// describeStates fills in the states and protocol types of groups. Those that the broker does not report stay as they are.
func (c *Cluster) describeStates(ctx context.Context, broker int32, groups []GroupListing) error {
	if len(groups) == 0 {
		return nil
	}
	req := kmsg.NewPtrDescribeGroupsRequest()
	at := make(map[string]*GroupListing, len(groups))
	for i := range groups {
		req.Groups = append(req.Groups, groups[i].Name)
		at[groups[i].Name] = &groups[i]
	}
	resp, err := twice(ctx, func() (*kmsg.DescribeGroupsResponse, error) {
		return req.RequestWith(ctx, BrokerOf(ctx, c.admin, broker))
	})
	if err != nil {
		return fmt.Errorf("describe groups of %s of cluster %s: %w", c.BrokerName(broker), c.Name(), NameRequest(kmsg.DescribeGroups, err))
	}
	for _, g := range resp.Groups {
		if l := at[g.Group]; l != nil && g.ErrorCode == 0 {
			l.State, l.Protocol = g.State, g.ProtocolType
		}
	}
	return nil
}

// GroupNames returns the sorted names of all groups that the user may describe, of all types. With an error, the groups of
// some or all brokers are missing.
func (c *Cluster) GroupNames(ctx context.Context) ([]string, error) {
	meta, err := c.Metadata(ctx)
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex // guards the two below
	var names []string
	var errs []error
	c.EachBroker(ctx, slices.Sorted(maps.Keys(meta.Brokers)), BrokerPatience, func(ctx context.Context, broker int32, heard func()) {
		resp, err := c.listGroups(ctx, broker)
		heard()
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			errs = append(errs, err)
			return
		}
		for _, g := range resp.Groups {
			names = append(names, g.Group)
		}
	})
	slices.Sort(names)
	return slices.Compact(names), errors.Join(errs...)
}
