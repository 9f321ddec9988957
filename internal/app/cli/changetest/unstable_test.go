package changetest

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

// sendOffset leaves a transaction open that would commit an offset of the topic's group.
func (c *cluster) sendOffset(topic string, at int64) (abort func()) {
	c.t.Helper()
	ctx, cl, id := c.t.Context(), c.Admin(), kafkatest.Nonce(8)
	p, err := (&kmsg.InitProducerIDRequest{TransactionalID: &id, TransactionTimeoutMillis: 900_000, ProducerID: -1, ProducerEpoch: -1}).RequestWith(ctx, cl)
	c.check(err)
	topics, err := c.admin.ListTopics(ctx, topic)
	c.check(err)
	sent, err := (&kmsg.TxnOffsetCommitRequest{TransactionalID: id, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Group: groupOf(topic), Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: topic, TopicID: topics[topic].ID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: at, LeaderEpoch: -1}}}}}).RequestWith(ctx, cl)
	c.check(err)
	c.check(kerr.ErrorForCode(sent.Topics[0].Partitions[0].ErrorCode))
	return func() {
		_, err := (&kmsg.EndTxnRequest{TransactionalID: id, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch}).RequestWith(ctx, cl)
		c.check(err)
	}
}

func TestUnstableOffset_IsSyncedAfterwards(t *testing.T) {
	t.Parallel()
	failBack := func(w *world) { w.failBackWith("keep") }
	for name, c := range map[string]struct {
		onOldSource bool
		run         func(*world)
	}{
		"on the new source in a failback": {false, failBack},
		"on the old source in a failback": {true, failBack},
		"on the target in a discard":      {false, func(w *world) { w.must(w.discardFailover()...) }},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.Simulate(t, func(t *testing.T) {
				w := newWorld(t)
				w.start()
				w.await(w.copied)
				w.failOver()
				w.dst.commit(steady, 3)
				side := w.dst
				if c.onOldSource {
					side = w.src
				}
				abort := side.sendOffset(steady, 3)
				c.run(w)
				abort()
				w.src.use(steady)
				w.await(w.copied)
			})
		})
	}
}
