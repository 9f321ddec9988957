package grants

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
)

const (
	// describeDead is the last version in which a group that does not exist is described as a dead one.
	describeDead = 5
	// commitByName is the last version of OffsetCommit without topic ids, and addByClient the last version of AddPartitionsToTxn
	// that clients may use.
	commitByName, addByClient = 9, 3
)

// send sends a request to a.broker, and does not retry it on another broker.
func (a *asker) send(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return kafka.BrokerOf(ctx, a.c.Admin(), a.broker).Request(ctx, req)
}

// askGroup probes the operations on a group. Its coordinator lists them. Any other broker checks ACLs before it returns
// NOT_COORDINATOR, so the coordinator need not be found.
func (a *asker) askGroup(ctx context.Context, group string) error {
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups, req.IncludeAuthorizedOperations = []string{group}, true
	resp, err := a.send(ctx, kafka.Pinned{Request: req, Max: describeDead})
	if kafka.Unsupported(err) {
		return a.askCommit(ctx, group)
	}
	if err != nil {
		return err
	}
	elsewhere := false
	for _, g := range resp.(*kmsg.DescribeGroupsResponse).Groups {
		elsewhere = g.ErrorCode == kerr.NotCoordinator.Code
		switch {
		case judge(g.ErrorCode) == isDenied:
			for _, op := range []Operation{Read, Delete, Describe} {
				a.note(Group, group, op, isDenied)
			}
			return nil
		case g.ErrorCode == 0 && a.listed(Group, group, g.AuthorizedOperations, Read, Delete, Describe):
			return nil
		}
		a.note(Group, group, Describe, judge(g.ErrorCode))
	}
	if err := a.askCommit(ctx, group); err != nil || !elsewhere {
		return err
	}
	return a.askDeletePosition(ctx, group)
}

// askCommit probes READ on a group by committing an offset in a topic that does not exist.
func (a *asker) askCommit(ctx context.Context, group string) error {
	t := kmsg.NewOffsetCommitRequestTopic()
	t.Topic, t.Partitions = all.sample(), []kmsg.OffsetCommitRequestTopicPartition{kmsg.NewOffsetCommitRequestTopicPartition()}
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.Generation, req.Topics = group, -1, []kmsg.OffsetCommitRequestTopic{t}
	resp, err := a.send(ctx, kafka.Pinned{Request: req, Max: commitByName})
	if err != nil {
		return err
	}
	for _, t := range resp.(*kmsg.OffsetCommitResponse).Topics {
		for _, p := range t.Partitions {
			a.note(Group, group, Read, judgeBeforeTopic(p.ErrorCode))
		}
	}
	return nil
}

// askDeletePosition probes DELETE on a group by deleting its committed offset in a topic that does not exist. a.broker must
// not be the group's coordinator, which might then remove a group that has no committed offsets.
func (a *asker) askDeletePosition(ctx context.Context, group string) error {
	t := kmsg.NewOffsetDeleteRequestTopic()
	t.Topic, t.Partitions = all.sample(), []kmsg.OffsetDeleteRequestTopicPartition{kmsg.NewOffsetDeleteRequestTopicPartition()}
	req := kmsg.NewPtrOffsetDeleteRequest()
	req.Group, req.Topics = group, []kmsg.OffsetDeleteRequestTopic{t}
	resp, err := a.send(ctx, req)
	if err == nil {
		a.note(Group, group, Delete, judge(resp.(*kmsg.OffsetDeleteResponse).ErrorCode))
	}
	return err
}

// askTransactionalID probes WRITE on id by adding a partition of a topic that does not exist to a transaction. Brokers
// authorise the id, then the topic, before they look for the coordinator.
func (a *asker) askTransactionalID(ctx context.Context, id string) error {
	t := kmsg.NewAddPartitionsToTxnRequestTopic()
	t.Topic, t.Partitions = all.sample(), []int32{0}
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Topics = id, -1, -1, []kmsg.AddPartitionsToTxnRequestTopic{t}
	resp, err := a.send(ctx, kafka.Pinned{Request: req, Max: addByClient})
	if err != nil {
		return err
	}
	for _, t := range resp.(*kmsg.AddPartitionsToTxnResponse).Topics {
		for _, p := range t.Partitions {
			a.note(TransactionalID, id, Write, judgeBeforeTopic(p.ErrorCode))
		}
	}
	return nil
}

// askCluster probes the operations on the cluster. Brokers list them only to a user with DESCRIBE; others get an empty list.
func (a *asker) askCluster(ctx context.Context) error {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeClusterAuthorizedOperations = true
	resp, err := req.RequestWith(ctx, a.c.Admin())
	if err == nil && resp.ErrorCode == 0 && resp.ClusterAuthorizedOperations != 0 {
		a.listed(Cluster, "", resp.ClusterAuthorizedOperations, Describe, Alter, DescribeConfigs, AlterConfigs, IdempotentWrite)
		return nil
	}
	if err == nil && resp.ErrorCode == 0 {
		a.note(Cluster, "", Describe, isDenied)
		a.note(Cluster, "", Alter, isDenied) // ALTER would imply DESCRIBE
	}
	if err := a.askBrokerSetting(ctx); err != nil && !kafka.Unsupported(err) {
		return err
	}
	return a.askQuota(ctx)
}

func (a *asker) askBrokerSetting(ctx context.Context) error {
	got, err := a.c.DescribeBroker(ctx, a.broker, "log.retention.ms")
	if got.Name != "" {
		a.note(Cluster, "", DescribeConfigs, judgeErr(got.Err))
	}
	return err
}

// askQuota probes ALTER_CONFIGS on the cluster by a validate-only request that removes a quota of an unused client id.
func (a *asker) askQuota(ctx context.Context) error {
	who := kmsg.NewAlterClientQuotasRequestEntryEntity()
	who.Type, who.Name = "client-id", kmsg.StringPtr(all.sample())
	what := kmsg.NewAlterClientQuotasRequestEntryOp()
	what.Key, what.Remove = "consumer_byte_rate", true
	e := kmsg.NewAlterClientQuotasRequestEntry()
	e.Entity, e.Ops = []kmsg.AlterClientQuotasRequestEntryEntity{who}, []kmsg.AlterClientQuotasRequestEntryOp{what}
	resp, err := a.c.AlterQuotas(ctx, true, e)
	if err != nil {
		return err
	}
	for _, e := range resp.Entries {
		a.note(Cluster, "", AlterConfigs, judge(e.ErrorCode))
	}
	return nil
}
