package archives_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

// openSince leaves a transaction open in a topic, whose coordinator says that it began at a time.
func (v *vault) openSince(src *kafkatest.Fake, topic string, began time.Time) {
	v.Helper()
	const id = "flink"
	cl := kafkatest.NewClient(v, src, kgo.TransactionalID(id), kgo.TransactionTimeout(15*time.Minute))
	v.must(cl.BeginTransaction())
	record, err := cl.ProduceSync(v.Context(), &kgo.Record{Topic: topic}).First()
	v.must(err)
	src.ControlKey(kmsg.DescribeTransactions.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		src.KeepControl()
		resp := &kmsg.DescribeTransactionsResponse{Version: req.GetVersion(), TransactionStates: []kmsg.DescribeTransactionsResponseTransactionState{
			{TransactionalID: id, State: "Ongoing", ProducerID: record.ProducerID, StartTimestamp: began.UnixMilli()}}}
		return resp, nil, true
	})
}

func TestRestore_OpenTransactionsSetsWhenACommitIsIncomplete(t *testing.T) {
	t.Parallel()
	v, src, _ := fakeVault(t)
	v.topic("orders", 1)
	v.produce("orders", 10, 1)
	want := v.held("orders")
	v.openSince(src, "orders", time.Now().Add(-5*time.Minute))
	const lacks = "orders/0: offsets 10 to 10 are not archived"
	v.run(5, "run", "--once", "-c", v.config).Contains(lacks)
	v.restore(5, "--rename", "default.{topic}").Contains("lacks: " + lacks)

	v.edit("every:", "open_transactions: 10m, every:")
	allowed := v.archive()
	v.read(0, "list").Contains("note: " + lacks)
	v.export(0, t.TempDir()).Contains(lacks)

	v.edit("open_transactions: 10m", "open_transactions: 4m")
	v.run(5, "run", "--once", "-c", v.config).Contains(lacks)
	v.restore(5, "--rename", "lowered.{topic}").Contains("lacks: " + lacks)
	v.restore(0, "--at", allowed).Contains("warning: " + lacks)
	v.wantRecords("orders", want)
}
