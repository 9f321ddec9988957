package kafka

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/pause"
)

// ProbeBrokers returns the metadata of the named topics, and an error for each listed broker that does not respond. A broker
// without a controller keeps serving its last metadata, so a broker that is listed may be down. The requests have a client of
// their own: on a shared connection they would queue behind a commit that waits for replicas.
func (c *Cluster) ProbeBrokers(ctx context.Context, topics []string) (Meta, map[int32]error, error) {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	meta, err := c.metadata(ctx, c.probe, topics)
	if err != nil {
		return meta, nil, err
	}
	var mu sync.Mutex // guards failed
	failed := make(map[int32]error)
	c.EachBroker(ctx, slices.Collect(maps.Keys(meta.Brokers)), BrokerPatience, func(ctx context.Context, broker int32, _ func()) {
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = "lockstep", "1"
		if _, err := twice(ctx, func() (kmsg.Response, error) { return BrokerOf(ctx, c.probe, broker).Request(ctx, req) }); err != nil {
			mu.Lock()
			defer mu.Unlock()
			failed[broker] = err
		}
	})
	return meta, failed, nil
}

const (
	// controllerTimeout is longer than an election in the controller quorum.
	controllerTimeout = 5 * time.Second
	// controllerStagger is how long one broker has before the next is tried too: it may be cut off from the controllers.
	controllerStagger = 500 * time.Millisecond
)

// LacksController reports whether none of the brokers reaches an active KRaft controller. Their metadata does not show that, so it
// sends DescribeQuorum, which a broker forwards. A denial comes from the controller too, so no ACL is needed. It is false for a
// cluster that does not offer the request.
func (c *Cluster) LacksController(ctx context.Context, brokers []int32) bool {
	if len(brokers) == 0 || c.Require(ctx, kmsg.DescribeQuorum) != nil {
		return false
	}
	errReached := errors.New("a controller responded")
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	var wg sync.WaitGroup
	for i, broker := range brokers {
		wg.Go(func() {
			if pause.For(ctx, time.Duration(i)*controllerStagger) && !c.missesController(ctx, broker) {
				end(errReached)
			}
		})
	}
	wg.Wait()
	return !errors.Is(context.Cause(ctx), errReached)
}

// missesController reports whether a broker's DescribeQuorum times out or finds no leader. Other failures prove nothing: a service
// may offer the request and close the connection.
func (c *Cluster) missesController(ctx context.Context, broker int32) bool {
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
	// The client closes a connection when an earlier request on it times out, also one that its sender has given up.
	resp, err := twice(ctx, func() (*kmsg.DescribeQuorumResponse, error) {
		return req.RequestWith(ctx, BrokerOf(ctx, c.controller, broker))
	})
	if err != nil {
		return ctx.Err() != nil
	}
	code := resp.ErrorCode
	if code == 0 && len(resp.Topics) > 0 && len(resp.Topics[0].Partitions) > 0 {
		code = resp.Topics[0].Partitions[0].ErrorCode
	}
	return code == kerr.RequestTimedOut.Code || code == kerr.NotController.Code || code == kerr.NotLeaderForPartition.Code
}

// TransactionCoordinator returns the broker that coordinates a transactional id.
func (c *Cluster) TransactionCoordinator(ctx context.Context, id string) (int32, error) {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorType, req.CoordinatorKey, req.CoordinatorKeys = 1, id, []string{id}
	resp, err := req.RequestWith(ctx, c.probe)
	switch {
	case err != nil:
		return -1, NameRequest(kmsg.FindCoordinator, err)
	case len(resp.Coordinators) > 0:
		return resp.Coordinators[0].NodeID, kerr.ErrorForCode(resp.Coordinators[0].ErrorCode)
	}
	return resp.NodeID, kerr.ErrorForCode(resp.ErrorCode)
}
