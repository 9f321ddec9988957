package cli

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/test/kafkatest"
)

// Kafka's response to a compressed record above max.decompressed.message.bytes is INVALID_RECORD, without a message.
//
//lockstep:race
func TestLane_StoppedByTheDecompressedLimitNamesIt(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		const key = "max.decompressed.message.bytes"
		src, dst := kafkatest.FakePair(t)
		kafkatest.CreateTopic(t, src, kafkatest.TopicOptions{Name: "orders", Partitions: 1, Configs: map[string]string{"cleanup.policy": "compact"}})
		kafkatest.CreateTopic(t, dst, kafkatest.TopicOptions{Name: "orders", Partitions: 1, Configs: map[string]string{key: "1000"}})
		producer := kafkatest.NewClient(t, src, kgo.ProducerBatchCompression(kgo.GzipCompression()))
		if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Key: []byte("k"), Value: make([]byte, 5000), Timestamp: time.Now()}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		dst.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "orders", Err: kerr.InvalidRecord, Count: -1})
		p := servicetest.StartBetween(t, src, dst, servicetest.LinkLine("dr", "orders"))
		awaitOutput(t, p, "lanes show dr:orders/0", `(?s)refused.*5008\s+bytes.*`+key+`\s+is\s+1000`)
	})
}
