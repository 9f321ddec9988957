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

	"lockstep/internal/base/pause"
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
// sends a request that a broker forwards. It is false for a cluster that does not offer DescribeQuorum.
func (c *Cluster) LacksController(ctx context.Context, brokers []int32) bool {
	if len(brokers) == 0 || c.Require(ctx, kmsg.DescribeQuorum) != nil {
		return false
	}
	probe := c.describeQuorum
	if !c.MayDescribeCluster(ctx) {
		probe = validateNoTopics
	}
	errReached := errors.New("a controller responded")
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	var wg sync.WaitGroup
	for i, broker := range brokers {
		wg.Go(func() {
			if pause.For(ctx, time.Duration(i)*controllerStagger) && !c.missesController(ctx, broker, probe) {
				end(errReached)
			}
		})
	}
	wg.Wait()
	return !errors.Is(context.Cause(ctx), errReached)
}

// controllerProbe sends a request that a broker forwards to the controller, and returns the response's error code.
type controllerProbe func(ctx context.Context, broker kmsg.Requestor) (int16, error)

// missesController reports whether a probe through a broker times out or finds no leader. Other failures prove nothing: a service
// may offer the request and close the connection.
func (c *Cluster) missesController(ctx context.Context, broker int32, probe controllerProbe) bool {
	// The client closes a connection when an earlier request on it times out, also one that its sender has given up.
	code, err := twice(ctx, func() (int16, error) { return probe(ctx, BrokerOf(ctx, c.controller, broker)) })
	if err != nil {
		return ctx.Err() != nil
	}
	return code == kerr.RequestTimedOut.Code || code == kerr.NotController.Code || code == kerr.NotLeaderForPartition.Code
}

func (c *Cluster) describeQuorum(ctx context.Context, broker kmsg.Requestor) (int16, error) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
	resp, err := req.RequestWith(ctx, broker)
	switch {
	case err != nil:
		return 0, err
	case resp.ErrorCode == kerr.ClusterAuthorizationFailed.Code:
		c.access.set(clusterResource, true)
	case resp.ErrorCode == 0 && len(resp.Topics) > 0 && len(resp.Topics[0].Partitions) > 0:
		return resp.Topics[0].Partitions[0].ErrorCode, nil
	}
	return resp.ErrorCode, nil
}

// validateNoTopics needs no ACL, and the controller does not log it. Its response has no error code, so only a timeout counts.
func validateNoTopics(ctx context.Context, broker kmsg.Requestor) (int16, error) {
	_, err := createTopicsRequest(0, true, nil).RequestWith(ctx, broker) // the client would wait for a timeout on top of its own
	return 0, err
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
