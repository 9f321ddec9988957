package reset

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/checkpoint"
	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
)

// The first segment has a deleted record with the newest time, so the broker searches no other.
func TestLogs_BrokerMissesATime(t *testing.T) {
	t.Parallel()
	c := kafkatest.Shared(t, kafkatest.Kafka4, 1)
	topic := kafkatest.Topic(t, c, kafkatest.TopicOptions{Configs: map[string]string{"retention.ms": "-1", "segment.bytes": "1048576", "compression.type": "uncompressed"}})
	for _, after := range []time.Duration{9 * time.Hour, time.Hour, 3 * time.Hour} { // two fit into a segment
		kafkatest.Produce(t, c, topic, 0, []*kgo.Record{{Value: make([]byte, 400_000), Timestamp: t0.Add(after)}})
	}
	var below kadm.Offsets
	below.AddOffset(topic, 0, 1, -1)
	if deleted, err := c.Kadm().DeleteRecords(t.Context(), below); err != nil || deleted.Error() != nil {
		t.Fatal(err, deleted)
	}
	cluster := linktest.Dial(t, "backup", c)
	kafkatest.Produce(t, c, topic, 0, []*kgo.Record{{Timestamp: t0.Add(4 * time.Hour)}, {Timestamp: t0.Add(5 * time.Hour)}})
	check := func(when string) {
		for after, want := range map[time.Duration]int64{time.Hour: 1, 2 * time.Hour: 2, 5 * time.Hour: 4, 6 * time.Hour: -1} {
			if got := Logs(t.Context(), cluster, []checkpoint.Key{key(topic, 0)}, t0.Add(after))[key(topic, 0)]; got.AtTime != want || got.Err != nil {
				t.Errorf("%s, after %s: %+v, want offset %d", when, after, got, want)
			}
		}
	}
	check("without markers")
	meta, err := c.Kadm().Metadata(t.Context(), topic)
	reserve := &kafka.Marking{Part: kafka.Part{Topic: topic}, Marker: kafka.Marker{PID: 1 << 40}, Wanted: 1000}
	cluster.WriteMarkers(t.Context(), meta.Topics[topic].Partitions[0].Leader, []*kafka.Marking{reserve})
	if err := cmp.Or(err, reserve.Err); err != nil || reserve.Sent != reserve.Wanted {
		t.Fatal(err, reserve)
	}
	check("behind a reserve")
}

//lockstep:race
func TestLogs_MissedTimeInAnUnreadableLog(t *testing.T) {
	t.Parallel()
	for unreadableBelow, refused := range map[int64]bool{1: true, 10: false} { // only the last records are evidence
		c := kafkatest.NewFake(t)
		topic := kafkatest.Topic(t, c, kafkatest.TopicOptions{})
		for range 5 {
			kafkatest.Produce(t, c, topic, 0, []*kgo.Record{kgo.StringRecord("new")})
		}
		c.ControlKey(int16(kmsg.ListOffsets), func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			resp := r.ResponseKind().(*kmsg.ListOffsetsResponse)
			resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: -1}}}}
			return resp, nil, r.(*kmsg.ListOffsetsRequest).Topics[0].Partitions[0].Timestamp >= 0
		})
		denyFetches(c, topic, unreadableBelow)
		got := Logs(t.Context(), linktest.Dial(t, "backup", c), []checkpoint.Key{key(topic, 0)}, t0)[key(topic, 0)]
		if got.AtTime != -1 || (got.Err != nil) != refused || refused && !strings.Contains(got.Err.Error(), "--to-offset 0 skips none") {
			t.Errorf("unreadable below offset %d: %+v", unreadableBelow, got)
		}
	}
}

func TestLogs_TimeInAnUnreadableLog(t *testing.T) {
	t.Parallel()
	c := kafkatest.NewFake(t)
	topic := kafkatest.Topic(t, c, kafkatest.TopicOptions{})
	kafkatest.Produce(t, c, topic, 0, []*kgo.Record{{Timestamp: t0.Add(-time.Hour)}, {Timestamp: t0}})
	denyFetches(c, topic, 2)
	log := Logs(t.Context(), linktest.Dial(t, "backup", c), []checkpoint.Key{key(topic, 0)}, t0)[key(topic, 0)]
	offset, note, err := Spec{Kind: ToTime, At: t0}.resolve(-1, log)
	if offset != 1 || !strings.Contains(note, "older records may follow") || cmp.Or(err, log.Err) != nil {
		t.Errorf("offset %d with the note %q: %v, %v", offset, note, err, log.Err)
	}
}

// denyFetches rejects the fetches of partition 0 below an offset.
func denyFetches(c *kafkatest.Fake, topic string, below int64) {
	c.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		asked, resp := r.(*kmsg.FetchRequest).Topics[0], r.ResponseKind().(*kmsg.FetchResponse)
		denied := kmsg.FetchResponseTopicPartition{ErrorCode: kerr.TopicAuthorizationFailed.Code}
		resp.Topics = []kmsg.FetchResponseTopic{{Topic: topic, TopicID: asked.TopicID, Partitions: []kmsg.FetchResponseTopicPartition{denied}}}
		return resp, nil, asked.Partitions[0].FetchOffset < below
	})
}
