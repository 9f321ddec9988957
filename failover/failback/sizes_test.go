package failback

import (
	"bytes"
	"crypto/rand"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/feature/produce"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
	"lockstep/replicator/batch"
)

func noise(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b)
	return b
}

//lockstep:race
func TestTailWriter_KeepsBatchesWithinTheLimit(t *testing.T) {
	t.Parallel()
	const limit = 20_000
	fake := kafkatest.NewFake(t)
	topic := kafkatest.Topic(t, fake, kafkatest.TopicOptions{Partitions: 1, Configs: map[string]string{keyMaxMessage: strconv.Itoa(limit)}})
	c := linktest.Dial(t, "backup", fake)
	w := &tailWriter{run: "run", topic: topic}
	var err error
	w.Producer, err = produce.NewProducer(c, "tail", limit, kgo.ManualPartitioner())
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	// Snappy cannot compress the fourth enough, and nothing can the last.
	values := [][]byte{noise(9000), noise(9000), noise(9000), bytes.Repeat([]byte("a"), 1<<20), noise(10), noise(limit)}
	for i, v := range values {
		if err := w.export(t.Context(), &lane{Lane: model.Lane{Topic: "orders"}}, batch.Record{Offset: int64(i), Timestamp: -1, Value: v}); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	got := kafkatest.Read(t, fake, topic, 0, true)
	if len(got) != len(values) || w.omitted != 1 {
		t.Fatalf("%d records, %d omitted", len(got), w.omitted)
	}
	for i, r := range got {
		omitted := r.Headers[len(r.Headers)-1].Key == headerOmitted
		if last := i == len(values)-1; omitted != last || !last && !bytes.Equal(r.Value, values[i]) {
			t.Errorf("record %d has %d bytes, omitted %v", i, len(r.Value), omitted)
		}
	}
	_, raws := kafkatest.ParseBatches(kafkatest.FetchRaw(t, fake, topic, 0, 0, true).RecordBatches)
	for _, raw := range raws {
		if len(raw) > limit {
			t.Errorf("a batch of %d bytes", len(raw))
		}
	}
}
