package restore

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
	"lockstep/replicator/batch"
)

func TestDigest_DependsOnRecordsAndOrderAlone(t *testing.T) {
	t.Parallel()
	codecs, err := batch.NewCodecs(batch.MaxDecompressed)
	if err != nil {
		t.Fatal(err)
	}
	of := func(offset, timestamp int64, values ...[]byte) digest {
		l := new(logDigest)
		for i, value := range values {
			b := kafkatest.NewBatch(-1, -1, -1, 1).At(timestamp)
			b.BaseOffset, b.Records[0].Value = offset+int64(i), value
			if err := (&digester{codecs: codecs}).add(l, kafka.Fetched{Partition: kmsg.FetchResponseTopicPartition{RecordBatches: b.Bytes()}}); err != nil {
				t.Fatal(err)
			}
		}
		return l.digest
	}
	a := []byte("a")
	want := of(0, 1, a, nil)
	if got := of(70, 1, a, nil); got != want || got.records != 2 {
		t.Errorf("at other offsets: %v, want %v", got, want)
	}
	for name, got := range map[string]digest{"order": of(0, 1, nil, a), "timestamp": of(0, 2, a, nil), "value": of(0, 1, a, []byte{})} {
		if got == want {
			t.Errorf("another %s gives the same digest", name)
		}
	}
}
