package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// A target with the topic policy of a managed service is validated, copied to, drilled and failed over to.
func TestPolicy_ManagedServices(t *testing.T) {
	kafkatest.Long(t)
	src, _ := pair(t)
	dst := kafkatest.StartManaged(t)
	for service, state := range map[string]string{
		kafkatest.ConfluentCloud: "compact 52428800 14400000",
		kafkatest.MSKServerless:  "compact 1073741824 604800000",
	} {
		t.Run(service, func(t *testing.T) {
			dst.Imitate(t, service)
			underPolicy(t, src, dst.Cluster, state)
		})
	}
}

// underPolicy runs a link to its failover. wantState are the state topic's cleanup.policy, segment.bytes and segment.ms.
func underPolicy(t *testing.T, src, dst *kafkatest.Cluster, wantState string) {
	plain := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 2, Configs: map[string]string{
		"retention.ms": "2592000000", "segment.ms": "60000", "max.message.bytes": "16777216", "flush.messages": "100000"}})
	compacted := kafkatest.Topic(t, src, kafkatest.TopicOptions{Configs: map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.9"}})
	topics, group, next := []string{plain, compacted}, groupName("billing"), sequel()
	kafkatest.Produce(t, src, plain, 0, next(50), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
	put(t, ownClient(t, src, kgo.ProducerBatchMaxBytes(4<<20)), plain, 1, []*kgo.Record{{Value: noise(3<<20, 1)}})
	kafkatest.Produce(t, src, compacted, 0, keyed(60, 1))
	stand(t, src, group, at(plain, 0, 20))
	s := newService(t, linkBetween(src, dst, topics, keeping(group), "mirrormaker: {topics: true}"))
	state := stateTopic(s.link())

	s.command("validate").want(t, 0).show(t)
	if topicExists(t, dst, state) || topicExists(t, dst, plain) {
		t.Error("validate created a topic")
	}
	s.command("validate", "--probe").want(t, 0)
	s.start().equal(src, dst, topics...)
	configs := func(topic string, keys ...string) string {
		for i, key := range keys {
			keys[i] = setting(t, dst, topic, key)
		}
		return strings.Join(keys, " ")
	}
	if got := configs(state, "cleanup.policy", "segment.bytes", "segment.ms"); got != wantState {
		t.Errorf("the state topic has %s, want %s", got, wantState)
	}
	if got := configs(plain, "retention.ms", "max.message.bytes") + " " + configs(compacted, "cleanup.policy"); got != "-1 8388608 compact" {
		t.Errorf("the mirrors have %s", got)
	}

	kafkatest.Produce(t, src, plain, 0, next(200))
	s.kill()
	kafkatest.Produce(t, src, plain, 0, next(50), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
	kafkatest.Produce(t, src, compacted, 0, keyed(60, 2))
	s.start().equal(src, dst, topics...)
	s.awaitSynced(group, groupPatience)
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		safety := s.linkStatus().SafeToFailOver
		return safety.Answer == "yes" && topicExists(t, dst, "primary.checkpoints.internal"), fmt.Sprintf("%+v", safety)
	})
	if log := s.now().log(); strings.Contains(log, "config of the state topic") || strings.Contains(log, "needs attention") {
		t.Errorf("the check of the state topic does not accept what was created:\n%s", log)
	}
	// A drill warns of the source's configs that the target rejects, until they are excluded as it recommends.
	s.command("drill", "run", s.link()).want(t, 5).says(t, "flush.messages", "configs.exclude")
	usual := s.conf.links[0].more
	s.reconfigure(func(c *conf) {
		c.links[0].more = append(slices.Clone(usual), "configs: {exclude: [flush.messages, max.message.bytes, segment.ms, min.cleanable.dirty.ratio]}")
	})
	s.drill(0)
	s.reconfigure(func(c *conf) { c.links[0].more = usual })

	if plan := s.command("failover", "plan", s.link()).want(t, 0).show(t).says(t, "segment.ms", "max.message.bytes"); strings.Contains(plan.stdout, "--add-config segment.ms=60000") {
		t.Error("the plan recommends a value that the target rejects")
	}
	s.command("failover", "run", s.link(), "--yes").want(t, 0).show(t)
	if run := s.failoverRun(); run.State != model.RunDone || len(run.Unsealed) > 0 {
		t.Errorf("the run is %s, unsealed %v", run.State, run.Unsealed)
	}
	kafkatest.MustEqual(t, src, dst, same(topics...))
	kafkatest.AwaitApplied(t, dst)
	if got := configs(plain, "retention.ms"); got != "2592000000" {
		t.Errorf("the promoted topic has retention.ms=%s", got)
	}
	if got, want := nextRead(t, dst, group, plain), kafkatest.Read(t, src, plain, 0, true)[20]; string(got.Value) != string(want.Value) {
		t.Errorf("the group resumes at %s, want %s", got.Value, want.Value)
	}
	s.stop()
}
