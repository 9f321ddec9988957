package clients

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/parallel"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

const (
	// protocolTimeout bounds the joins of all groups. The leaves get leaveTimeout more. A shorter share of time is divided alike.
	protocolTimeout = 5 * time.Second
	leaveTimeout    = 2 * time.Second
	checkTimeout    = 2 * time.Second
	retryPause      = 200 * time.Millisecond
	groupsAtOnce    = 32
	leaveEpoch      = -1
)

// CheckConsumerProtocol returns an error if the cluster is known to lack the consumer protocol. Brokers offer its requests even
// where it is turned off, but then describe no group.
func CheckConsumerProtocol(ctx context.Context, c *kafka.Cluster, group string) error {
	ctx, done := waiting.Optional(ctx, checkTimeout)
	defer done()
	if err := c.Require(ctx, kmsg.ConsumerGroupHeartbeat); err != nil {
		return err
	}
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Groups = []string{group}
	resp, err := req.RequestWith(ctx, c.Admin())
	if err == nil && len(resp.Groups) == 1 && resp.Groups[0].ErrorCode == kerr.UnsupportedVersion.Code {
		return errors.New("the brokers have it turned off")
	}
	return nil
}

// UseConsumerProtocol converts groups without members to the consumer protocol (KIP-848), and returns an error for each that
// it could not convert. Committed offsets stay.
//
// A commit creates a classic group. Its coordinator answers a running member's heartbeat with GROUP_ID_NOT_FOUND, which is
// fatal. After a join it answers UNKNOWN_MEMBER_ID, on which the member joins again.
func UseConsumerProtocol(ctx context.Context, c *kafka.Cluster, groups []string) map[string]error {
	ctx, done := waiting.Optional(ctx, protocolTimeout+leaveTimeout)
	defer done()
	deadline, _ := ctx.Deadline()
	forLeaves := time.Duration(float64(time.Until(deadline)) * float64(leaveTimeout) / float64(protocolTimeout+leaveTimeout))
	ctx, cancel := context.WithDeadline(ctx, deadline.Add(-forLeaves))
	defer cancel()
	failed := make(map[string]error)
	cl, err := c.NewClient("clients") // a request that times out must not close the connections of later steps
	if err != nil {
		for _, group := range groups {
			failed[group] = err
		}
		return failed
	}
	defer cl.Close()
	member := uuid.NewString() // a retry replaces the member whose response was lost
	var mu sync.Mutex          // guards failed
	for len(groups) > 0 {
		coordinators, unknown := c.Coordinators(ctx, groups)
		maps.Copy(failed, unknown)
		found := slices.Collect(maps.Keys(coordinators))
		parallel.For(len(found), groupsAtOnce, func(i int) {
			err := joinAndLeave(ctx, kafka.BrokerOf(ctx, cl, coordinators[found[i]]), found[i], member, forLeaves)
			mu.Lock()
			defer mu.Unlock()
			failed[found[i]] = err
		})
		maps.DeleteFunc(failed, func(_ string, err error) bool { return err == nil })
		groups = xslices.Filter(groups, func(group string) bool { return kafka.Transient(failed[group]) })
		if len(groups) > 0 && !pause.For(ctx, retryPause) {
			break
		}
	}
	return failed
}

// joinAndLeave subscribes to no topic, so the member takes no partition from a real one.
func joinAndLeave(ctx context.Context, coordinator kmsg.Requestor, group, member string, forLeave time.Duration) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	// A member that stays would block commits by tools until its session ends.
	ctx, cancel := pause.Outlast(ctx, forLeave, context.DeadlineExceeded)
	defer cancel()
	join := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	join.Group = group
	join.MemberID = member
	join.RebalanceTimeoutMillis = int32(protocolTimeout.Milliseconds())
	join.SubscribedTopicNames = []string{}
	join.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	if err := heartbeat(ctx, coordinator, join); err != nil {
		return err
	}
	leave := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	leave.Group = group
	leave.MemberID = member
	leave.MemberEpoch = leaveEpoch
	return heartbeat(ctx, coordinator, leave)
}

func heartbeat(ctx context.Context, coordinator kmsg.Requestor, req *kmsg.ConsumerGroupHeartbeatRequest) error {
	resp, err := req.RequestWith(ctx, coordinator)
	if err != nil {
		return kafka.NameRequest(kmsg.ConsumerGroupHeartbeat, err)
	}
	return kafka.CodeError(resp.ErrorCode, resp.ErrorMessage)
}
