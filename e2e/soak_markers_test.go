package e2e

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/test/kafkatest"
)

// finishTransactions waits until no transaction is open on a cluster whose brokers and producers were killed. A coordinator that
// starts while a partition has no leader takes it for deleted, and completes its transaction without the marker. That marker is
// written here, since Kafka never does.
func (c *soakCluster) finishTransactions() {
	c.t.Helper()
	kafkatest.Eventually(c.t, 30*time.Second, func() (bool, string) {
		err := writeSkippedMarkers(c.t.Context(), c.Kadm(), c.step)
		return err == nil, fmt.Sprint(err)
	})
}

// writeSkippedMarkers returns an error unless it has found no open transaction.
func writeSkippedMarkers(ctx context.Context, admin *kadm.Client, step func(string)) (open error) {
	partitions := kadm.TopicsSet{}
	for p := range int32(soakPartitions) {
		partitions.Add(soakTxns, p)
	}
	described, err := admin.DescribeProducers(ctx, partitions)
	if err != nil {
		return err
	}
	described.EachPartition(func(p kadm.DescribedProducersPartition) { open = cmp.Or(open, p.Err) })
	txns, err := admin.DescribeTransactions(ctx)
	if err != nil {
		return err
	}
	described.EachProducer(func(p kadm.DescribedProducer) {
		if p.CurrentTxnStartOffset < 0 {
			return
		}
		open = fmt.Errorf("%s/%d has an open transaction of producer %d", p.Topic, p.Partition, p.ProducerID)
		for _, txn := range txns {
			if txn.ProducerID != p.ProducerID || txn.State != "CompleteCommit" && txn.State != "CompleteAbort" {
				continue
			}
			step(fmt.Sprintf("  %s/%d gets the marker of %s, whose state is %s", p.Topic, p.Partition, txn.TxnID, txn.State))
			_, err := admin.WriteTxnMarkers(ctx, kadm.TxnMarkers{ProducerID: p.ProducerID, ProducerEpoch: txn.ProducerEpoch, Commit: txn.State == "CompleteCommit",
				CoordinatorEpoch: p.CoordinatorEpoch, Topics: kadm.TopicsSet{p.Topic: {p.Partition: {}}}})
			open = cmp.Or(err, open)
		}
	})
	return open
}
