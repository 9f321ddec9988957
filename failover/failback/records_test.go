package failback

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
	"lockstep/replicator/batch"
)

func TestRecords_ProveThatTheyReachedTheOffset(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		empties, to int64
		open        bool
		err         string
	}{
		"empty responses are retried":    {empties: 2, to: 3},
		"the log ends before the offset": {to: 9, err: "ends at offset 3"},
		"a transaction stays open":       {to: 4, open: true, err: "transaction"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				fake := kafkatest.NewFake(t, kfake.NumBrokers(1))
				topic := kafkatest.Topic(t, fake)
				kafkatest.Produce(t, fake, topic, 0, kafkatest.Records(3, 1))
				if c.open {
					leaveOpen(t, fake, topic)
				}
				fake.EmptyFetches(t, topic, c.empties)
				cl := linktest.Dial(t, "primary", fake)
				codecs, err := batch.NewCodecs(1 << 20)
				if err != nil {
					t.Fatal(err)
				}
				n, failure := 0, ""
				for _, err := range records(t.Context(), cl, codecs, kafka.Part{Topic: topic}, 0, c.to, true) {
					if err != nil {
						failure = err.Error()
					} else {
						n++
					}
				}
				if n != 3 || (failure == "") != (c.err == "") || !strings.Contains(failure, c.err) {
					t.Errorf("read %d records with error %q, want 3 and %q", n, failure, c.err)
				}
			})
		})
	}
}

// leaveOpen writes one record in a transaction that does not end.
func leaveOpen(t *testing.T, c kafkatest.Target, topic string) {
	t.Helper()
	cl := kafkatest.NewClient(t, c, kgo.TransactionalID("open"))
	if err := cl.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := cl.ProduceSync(t.Context(), &kgo.Record{Topic: topic}).FirstErr(); err != nil {
		t.Fatal(err)
	}
}
