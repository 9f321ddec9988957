package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// hasConfigs checks effective configs of a topic.
func hasConfigs(t testing.TB, c *kafkatest.Cluster, topic string, want map[string]string) {
	t.Helper()
	kafkatest.AwaitApplied(t, c)
	for key, value := range want {
		if got := setting(t, c, topic, key); got != value {
			t.Errorf("%s of %s is %q, want %q", key, topic, got, value)
		}
	}
}

// Neither topic sets anything, and the brokers' defaults differ in everything that decides which records are kept.
func TestConfigs_BrokerDefaultsDiffer(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	both := kafkatest.StartAll(t,
		kafkatest.Options{Properties: map[string]string{"log.retention.ms": "-1", "message.max.bytes": "3000000"}},
		kafkatest.Options{Properties: map[string]string{"log.message.timestamp.type": "LogAppendTime", "log.retention.bytes": "1000", "log.cleanup.policy": "compact,delete"}})
	src, dst := both[0], both[1]
	topics := []string{"created", "precreated"}
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: "precreated"})
	for _, topic := range topics {
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: topic})
		kafkatest.Produce(t, src, topic, 0, dated(100, time.Now().AddDate(0, 0, -30)))
		kafkatest.Produce(t, src, topic, 0, []*kgo.Record{{Value: []byte("no key")}})
	}
	s := newService(t, linkBetween(src, dst, topics)).start()
	s.equal(src, dst, topics...) // timestamps included
	want := map[string]string{"retention.ms": "-1", "retention.bytes": "-1", "cleanup.policy": "delete", "message.timestamp.type": "CreateTime", "max.message.bytes": "3000000"}
	for _, topic := range topics {
		hasConfigs(t, dst, topic, want)
	}
	s.command("failover", "run", s.link(), "--planned", "--quiet", "0.5", "--yes").want(t, 0)
	for _, topic := range topics {
		hasConfigs(t, dst, topic, want)
	}
	kafkatest.MustEqual(t, src, dst, same(topics...))
}

// MirrorMaker 2 creates a mirror with the source's configs even if it does not sync them. A failover leaves them.
func TestConfigs_NotSyncedUnderAPolicy(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	want := map[string]string{"cleanup.policy": "compact,delete", "retention.ms": "9000000000"}
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Configs: want})
	kafkatest.Produce(t, src, topic, 0, []*kgo.Record{{Key: []byte("k"), Value: []byte("v")}})
	s := newService(t, linkBetween(src, dst, []string{topic}, "configs: {sync: false}", "mirrormaker: {policy: identity}")).start()
	s.equal(src, dst, topic)
	hasConfigs(t, dst, topic, want)
	s.command("failover", "run", s.link(), "--planned", "--quiet", "0.5", "--yes").want(t, 0)
	hasConfigs(t, dst, topic, want)
}

// In a chain A -> B -> C, C is promoted with A's configs when A and B are gone.
func TestConfigs_Chain(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	a, c := pair(t)
	b := kafkatest.Start(t, kafkatest.Options{})
	want := map[string]string{"retention.ms": "86400000", "message.timestamp.type": "LogAppendTime"}
	topic := kafkatest.Topic(t, a, kafkatest.TopicOptions{Configs: want})
	kafkatest.Produce(t, a, topic, 0, kafkatest.Records(10, 1))
	first := newService(t, linkBetween(a, b, []string{topic})).start()
	first.equal(a, b, topic)
	second := newService(t, linkBetween(b, c, []string{topic})).start()
	second.equal(b, c, topic)
	hasConfigs(t, c, topic, map[string]string{"retention.ms": "-1", "message.timestamp.type": "CreateTime"})
	first.kill()
	second.kill()
	b.Kill(t, 1)
	second.command("failover", "run", second.link(), "--yes").want(t, 0)
	want["message.timestamp.after.max.ms"] = setting(t, a, topic, "message.timestamp.after.max.ms")
	hasConfigs(t, c, topic, want)
}

// Kafka 4 does not know a config that the source topic sets. The failover ends, and names it.
func TestConfigs_RejectedByTheTarget(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	const key = "message.downconversion.enable"
	_, dst := pair(t)
	src := kafkatest.Start(t, kafkatest.Options{Version: kafkatest.Kafka3})
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Configs: map[string]string{key: "false", "retention.ms": "86400000"}})
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(10, 1))
	s := newService(t, linkBetween(src, dst, []string{topic})).start()
	s.equal(src, dst, topic)
	s.command("failover", "run", s.link(), "--yes").want(t, 0)
	run := s.failoverRun()
	if step := fmt.Sprintf("%+v", *run.Step("promote")); run.State != model.RunDone || !strings.Contains(step, key) {
		t.Errorf("the run is %s, and its promotion is %s", run.State, step)
	}
	hasConfigs(t, dst, topic, map[string]string{"retention.ms": "86400000"})
}

// A source topic's config changes while the link runs, and a record follows that only the new value allows.
func TestConfigs_RecordNeedsTheNewValue(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	raised, big := map[string]string{"max.message.bytes": "4194304"}, noise(2_000_000, 1)
	for name, c := range map[string]struct {
		before, after map[string]string
		value         []byte
		synced        bool // the mirror has the new value before the record is written
	}{
		"larger at once":      {after: raised, value: big},
		"larger after a sync": {after: raised, value: big, synced: true},
		"without a key":       {before: map[string]string{"cleanup.policy": "compact"}, after: map[string]string{"cleanup.policy": "delete"}, value: []byte("v")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			src, dst := pair(t)
			topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Configs: c.before})
			kafkatest.Produce(t, src, topic, 0, keyed(10, 1))
			s := newService(t, linkBetween(src, dst, []string{topic})).start()
			s.equal(src, dst, topic)
			if setTopic(t, src, topic, c.after); c.synced {
				s.command("topics", "sync", s.link(), "--yes").want(t, 0)
			}
			put(t, ownClient(t, src, kgo.ProducerBatchMaxBytes(4<<20)), topic, 0, []*kgo.Record{{Value: c.value}})
			kafkatest.Produce(t, src, topic, 0, keyed(10, 2))
			s.equal(src, dst, topic)
			s.stop()
		})
	}
}
