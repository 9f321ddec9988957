package e2e

import (
	"bytes"
	"crypto/rand"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// The tail has a record of 34 MB in a topic that allows 50 MB, and one of 3 MB that fits into a topic of 1 MB only compressed.
func TestUnhealthy_FailbackOfTheLargestRecords(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	both := kafkatest.StartAll(t, kafkatest.Options{}, kafkatest.Options{})
	huge := make([]byte, 34<<20)
	_, _ = rand.Read(huge)
	for _, mode := range []string{"keep", "forward", "rebuild"} { // one after the other: the brokers' heaps are small
		t.Run(mode, func(t *testing.T) { failsBackLarge(t, both[0], both[1], mode, huge) })
	}
	t.Run("deleted topics", func(t *testing.T) { restoresLarge(t, both[0], both[1], huge) })
}

// largest returns a value for a topic that allows 50 MB, and one that fits into an ordinary topic only compressed.
func largest(large, ordinary string, huge []byte) map[string][]byte {
	return map[string][]byte{large: huge, ordinary: bytes.Repeat([]byte("compressible "), 3<<20/13)}
}

func putLarge(t *testing.T, c *kafkatest.Cluster, values map[string][]byte) {
	t.Helper()
	for topic, value := range values {
		cl := ownClient(t, c, kgo.ProducerBatchMaxBytes(50<<20), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
		put(t, cl, topic, 0, []*kgo.Record{{Value: value}})
	}
}

func restoresLarge(t *testing.T, src, dst *kafkatest.Cluster, huge []byte) {
	large := kafkatest.Topic(t, src, kafkatest.TopicOptions{Configs: map[string]string{"max.message.bytes": "52428800"}})
	ordinary := kafkatest.Topic(t, src, kafkatest.TopicOptions{})
	values := largest(large, ordinary, huge)
	putLarge(t, src, values)
	s := newService(t, linkBetween(src, dst, []string{large, ordinary}))
	s.once(0)
	deleteTopic(t, src, large)
	deleteTopic(t, src, ordinary)
	s.command("failback", "run", s.link(), "--topics", exactly(large)+"|"+exactly(ordinary), "--yes").show(t).want(t, 0)
	for topic, value := range values {
		if got := kafkatest.Read(t, src, topic, 0, true); len(got) != 1 || !bytes.Equal(got[0].Value, value) {
			t.Errorf("the restored topic has %d records, want the one of %d bytes", len(got), len(value))
		}
	}
}

func failsBackLarge(t *testing.T, src, dst *kafkatest.Cluster, mode string, huge []byte) {
	r, c := newRound(t, src, dst, 1)
	large := kafkatest.Topic(t, src, kafkatest.TopicOptions{Configs: map[string]string{"max.message.bytes": "52428800"}})
	for i := range c.links {
		c.links[i].include = []string{exactly(r.topic), exactly(large)}
	}
	r.s = newService(t, c)
	tails := largest(large, r.topic, huge)
	for topic := range tails {
		kafkatest.Produce(t, src, topic, 0, kafkatest.Records(1, 1))
	}
	r.s.once(0)
	putLarge(t, src, tails)
	r.turns("failover", "run", r.s.link(), "--force")

	if mode == "forward" {
		setTopic(t, dst, large, map[string]string{"max.message.bytes": "1000000"})
		kafkatest.AwaitApplied(t, dst)
		r.s.command("failback", "plan", r.s.link(), "--tail", mode).says(t, "safe: no", "cannot append offset 1 of "+large+"/0")
		setTopic(t, dst, large, map[string]string{"max.message.bytes": "52428800"})
		kafkatest.AwaitApplied(t, dst)
	}
	file := filepath.Join(t.TempDir(), "tail.jsonl")
	r.turns("failback", "run", r.s.link(), "--tail", mode, "--quiet", "0.5", "--export", file)

	if text, err := os.ReadFile(file); err != nil || bytes.Count(text, []byte("\n")) != 2 || len(text) < len(huge) {
		t.Errorf("the file has %d bytes: %v", len(text), err)
	}
	exported := kafkatest.Read(t, dst, "lockstep."+r.s.link()+".tail", 0, true)
	for topic, value := range tails {
		isTail := func(r *kgo.Record) bool { return bytes.Equal(r.Value, value) }
		if !slices.ContainsFunc(exported, isTail) {
			t.Errorf("the tail topic lacks the record of %d bytes", len(value))
		}
		if got := slices.ContainsFunc(kafkatest.Read(t, dst, topic, 0, true), isTail); got != (mode == "forward") {
			t.Errorf("the record of %d bytes is on the new source: %v", len(value), got)
		}
	}
}
