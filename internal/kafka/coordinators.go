package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/xslices"
)

// Coordinators finds the coordinators of groups, which need not exist. Every group is in one of the two results. It bypasses
// the client library's cache, which would keep a coordinator that hangs and has long been replaced.
func (c *Cluster) Coordinators(ctx context.Context, groups []string) (map[string]int32, map[string]error) {
	defer c.AwaitCoordinators(ctx).End(ctx)
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	found, failed := make(map[string]int32, len(groups)), map[string]error{}
	if len(groups) == 0 {
		return found, failed
	}
	lost := func(group string, err error) {
		failed[group] = fmt.Errorf("find coordinator of group %s on cluster %s: %w", group, c.Name(), withCause(ctx, err))
	}
	var shards []kgo.ResponseShard
	var err error
	for range mostAsked { // a fenced broker still names itself
		shards, err = hedged(ctx, func(ctx context.Context) ([]kgo.ResponseShard, error) { return c.findCoordinators(ctx, groups) })
		if err != nil || !c.namesFenced(shards) {
			break
		}
	}
	err = c.explain(NameRequest(kmsg.FindCoordinator, err))
	for _, shard := range shards {
		if shard.Err != nil {
			continue
		}
		for _, g := range shard.Resp.(*kmsg.FindCoordinatorResponse).Coordinators {
			if err := CodeError(g.ErrorCode, g.ErrorMessage); err != nil {
				lost(g.Key, err)
			} else {
				found[g.Key] = g.NodeID
			}
		}
	}
	for _, g := range groups {
		if _, ok := found[g]; !ok && failed[g] == nil {
			if err == nil {
				err = errOmitted
			}
			lost(g, err)
		}
	}
	return found, failed
}

// namesFenced reports whether a response names a coordinator that the newest metadata omits.
func (c *Cluster) namesFenced(shards []kgo.ResponseShard) bool {
	live := c.roster.live()
	for _, shard := range shards {
		for _, g := range shard.Resp.(*kmsg.FindCoordinatorResponse).Coordinators {
			if _, ok := live[g.NodeID]; !ok && g.ErrorCode == 0 && len(live) > 0 {
				return true
			}
		}
	}
	return false
}

func (c *Cluster) coordinatorName(broker int32) string { return "coordinator " + c.BrokerName(broker) }

// findCoordinators sends FindCoordinator once; old brokers get one request per group. The error joins those of the failed requests.
func (c *Cluster) findCoordinators(ctx context.Context, groups []string) ([]kgo.ResponseShard, error) {
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorKeys = groups
	shards := c.admin.RequestSharded(ctx, req)
	errs := xslices.Map(shards, func(s kgo.ResponseShard) error { return s.Err })
	return shards, errors.Join(errs...)
}
