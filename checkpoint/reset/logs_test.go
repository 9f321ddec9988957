package reset

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/checkpoint"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
)

// The first segment has a deleted record with the newest time, so the broker searches no other.
func TestLogs_BrokerMissesATime(t *testing.T) {
	t.Parallel()
	c := kafkatest.Shared(t, kafkatest.Kafka4, 1)
	topic := kafkatest.Topic(t, c, kafkatest.TopicOptions{Configs: map[string]string{"retention.ms": "-1", "segment.bytes": "1048576", "compression.type": "uncompressed"}})
	for _, hours := range []time.Duration{9, 1, 3} { // two fit into a segment
		kafkatest.Produce(t, c, topic, 0, []*kgo.Record{{Value: make([]byte, 400_000), Timestamp: t0.Add(hours * time.Hour)}})
	}
	var below kadm.Offsets
	below.AddOffset(topic, 0, 1, -1)
	if deleted, err := c.Kadm().DeleteRecords(t.Context(), below); err != nil || deleted.Error() != nil {
		t.Fatal(err, deleted)
	}
	cluster := linktest.Dial(t, "backup", c)
	for hours, want := range map[time.Duration]Log{1: {AtTime: 1}, 3: {AtTime: -1, Err: errTimeMissed}, 4: {AtTime: -1}} {
		got := Logs(t.Context(), cluster, []checkpoint.Key{key(topic, 0)}, t0.Add(hours*time.Hour))[key(topic, 0)]
		if got.AtTime != want.AtTime || !errors.Is(got.Err, want.Err) {
			t.Errorf("at hour %d: %+v, want offset %d, %v", hours, got, want.AtTime, want.Err)
		}
	}
}
