package e2e

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// The link copies a schema registry's topic. The target's registry is a follower, which writes a NOOP record at each start.
func TestFailover_RegistryStartsOnTheTarget(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	_, dst := pair(t)
	src := kafkatest.Start(t, kafkatest.Options{})
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Configs: map[string]string{"cleanup.policy": "compact"}})
	startRegistry := func(c kafkatest.Target) {
		put(t, ownClient(t, c, kgo.DisableIdempotentWrite()), topic, 0, []*kgo.Record{{Key: []byte(`{"keytype":"NOOP","magic":0}`)}})
	}
	s, versions := newService(t, linkBetween(src, dst, []string{topic})), 0
	register := func() {
		versions++
		key := fmt.Sprintf(`{"keytype":"SCHEMA","subject":"orders-value","version":%d,"magic":1}`, versions)
		kafkatest.Produce(t, src, topic, 0, []*kgo.Record{kgo.KeyStringRecord(key, `{"schema":"\"int\""}`)})
		s.copied(src, topic)
	}

	startRegistry(src)
	s.start()
	register()
	startRegistry(dst)
	register()
	s.kill()
	startRegistry(dst)
	s.start()
	register()
	startRegistry(dst)
	s.awaitVerdicts("yes")
	s.command("verify", s.link()).want(t, 0)

	src.Kill(t, 1)
	startRegistry(dst)
	s.command("failover", "run", s.link(), "--yes").want(t, 0).show(t)
	var schemas int
	for _, r := range kafkatest.Read(t, dst, topic, 0, true) {
		if r.Value != nil {
			schemas++
		}
	}
	if schemas != versions {
		t.Errorf("the target has %d of %d schemas", schemas, versions)
	}
}
