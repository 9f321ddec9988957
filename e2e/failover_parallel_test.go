package e2e

import (
	"slices"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// The Parallel Consumer's commit metadata marks offsets after the committed one as done. With transaction markers in the source
// it would mark other jobs on the target. Without them it stays, although the offsets are shifted, and no job is done twice.
func TestFailover_ParallelConsumerDoesEveryJob(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	consumer := kafkatest.NewParallelConsumer(t)
	for name, transactions := range map[string]bool{"transactions": true, "shifted": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			src, dst := pair(t)
			topic, group := kafkatest.Topic(t, src), groupName("jobs")
			kafkatest.Produce(t, src, topic, 0, kafkatest.Records(7, 1))
			deleteBefore(t, src, topic, 0, 7)
			for _, job := range jobRecords(0, 20) {
				var o kafkatest.ProduceOptions
				if transactions {
					o.Txn = kafkatest.Commit
				}
				kafkatest.Produce(t, src, topic, 0, []*kgo.Record{job}, o)
			}
			done := consumer.RunJobs(t, src, group, topic, "19", "4", "11", "16")
			if c, _ := committed(t, src, group).Lookup(topic, 0); len(done) != 17 || c.Metadata == "" {
				t.Fatalf("on the source jobs %v were done, and %+v was committed", done, c)
			}
			s := newService(t, groupsBetween(src, dst, group, []string{topic})).start()
			s.awaitSynced(group, groupPatience)
			s.moved(src, dst, topic)
			kafkatest.Produce(t, dst, topic, 0, jobRecords(20, 50))
			done = append(done, consumer.RunJobs(t, dst, group, topic, "49")...)
			for i := range 50 {
				if !slices.Contains(done, strconv.Itoa(i)) {
					t.Errorf("job %d was never done", i)
				}
			}
			if !transactions && len(done) != 50 {
				t.Errorf("%d jobs were done, want each of 50 once", len(done))
			}
		})
	}
}

func jobRecords(from, to int) (out []*kgo.Record) {
	for i := from; i < to; i++ {
		out = append(out, &kgo.Record{Value: []byte(strconv.Itoa(i))})
	}
	return out
}
