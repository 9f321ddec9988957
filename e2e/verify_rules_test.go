package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
	"lockstep/verify"
)

// The command and the schedule find nothing in a masked copy that staging writes to, compare only what the present key made, and
// find a mirror that holds the records unmasked.
func TestVerify_UnderRules(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic, key := kafkatest.Topic(t, src), newMaskKey(t)
	kafkatest.Produce(t, src, topic, 0, append(customers(0, 60), &kgo.Record{Value: []byte("person is not JSON")}), kafkatest.ProduceOptions{BatchRecords: 7})
	s := newService(t, linkBetween(src, dst, []string{topic}, append(underRules(key, germansOnly(topic, "on_error: drop")), verifyOften)...)).start()
	s.copied(src, topic)
	put(t, ownClient(t, dst), topic, 0, []*kgo.Record{{Value: []byte("of staging")}})
	kafkatest.Produce(t, src, topic, 0, customers(60, 30), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
	s.copied(src, topic)
	if v := s.awaitVerification(func(v api.Verification) bool { return allVerified(v) || v.Open > 0 }); v.Open > 0 {
		t.Errorf("the schedule found %+v", v)
	}
	s.stop()
	if r := s.compared(0); r.Records != 30 {
		t.Errorf("%d equal records, want 30", r.Records)
	}

	writeMaskKey(t, key, "b")
	s.command("verify").show(t).want(t, 5)
	kafkatest.Produce(t, src, topic, 0, customers(90, 30))
	s.once(0)
	r := s.compared(0)
	if l := r.Lanes[0]; r.Records != 10 || len(l.NotCompared) != 1 || l.NotCompared[0].Reason != verify.OtherRules {
		t.Errorf("with another key: %+v", r)
	}

	leaked := kafkatest.Read(t, dst, topic, 0, true)
	leaked[len(leaked)-1].Value = customers(117, 1)[0].Value
	deleteTopic(t, dst, topic)
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: topic})
	at := int64(0)
	for _, r := range leaked { // at their old offsets, between which were seals
		for ; at <= r.Offset; at++ {
			kafkatest.Produce(t, dst, topic, 0, []*kgo.Record{{Key: r.Key, Value: r.Value, Timestamp: r.Timestamp}}, kafkatest.ProduceOptions{Plain: true})
		}
	}
	r = s.compared(1)
	if f := r.Lanes[0].Findings; r.Counts != (verify.Counts{Changed: 1}) || !slices.Equal(f[0].Fields, []string{"value"}) {
		t.Errorf("with a record that is not masked: %+v", r)
	}
	if text := fmt.Sprint(r, s.command("verify").show(t), s.now().log()); strings.Contains(text, "person") || strings.Contains(text, "c117") {
		t.Errorf("a record's content is shown: %s", text)
	}
}

// Keys are hashed, keep makes tombstones, some values are dropped, and first one cluster compacts and then the other.
func TestVerify_CompactedUnderRules(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.CompactedTopic(t, src, kafkatest.TopicOptions{Configs: map[string]string{"delete.retention.ms": "600000", "min.compaction.lag.ms": "0"}})
	rule := fmt.Sprintf(`{topics: ['%s'], keep: 'value.country != "FR"', sample: 0.8, on_error: drop, strict: true, allow: [key as any, value as any, headers as any], mask: [{field: key, with: hash}]}`, exactly(topic))
	s := newService(t, linkBetween(src, dst, []string{topic}, underRules(newMaskKey(t), rule)...))
	for round, c := range []*kafkatest.Cluster{src, dst} {
		records := customers(round*200, 200)
		for i, r := range records {
			r.Key = fmt.Appendf(nil, "c%d", i%50)
			if i >= 190 {
				r.Value = []byte("not JSON")
			}
		}
		for half := range slices.Chunk(records, 100) {
			kafkatest.Produce(t, src, topic, 0, half, kafkatest.ProduceOptions{BatchRecords: 9})
			s.once(0)
		}
		put(t, ownClient(t, dst), topic, 0, []*kgo.Record{{Key: kafkatest.Read(t, dst, topic, 0, true)[0].Key, Value: []byte("of staging")}})
		kafkatest.Compact(t, c, topic, 0)
		if r := s.compared(0); r.Records == 0 || !r.Lanes[0].ByKey {
			t.Errorf("round %d: %+v", round, r)
		}
	}
}
