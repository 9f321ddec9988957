package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

func largestBatch(t *testing.T, c kafkatest.Target, topic string) (size int) {
	t.Helper()
	eachRaw(t, c, topic, 0, func(_ rawBatch, raw []byte) { size = max(size, len(raw)) })
	return size
}

// smallBatches creates a topic with a backlog of n batches of 4 KB, each with four records.
func smallBatches(t *testing.T, c kafkatest.Target, n int, configs map[string]string) (topic string) {
	t.Helper()
	topic = kafkatest.Topic(t, c, kafkatest.TopicOptions{Configs: configs})
	kafkatest.Produce(t, c, topic, 0, noisy(4*n, 1000, 1), kafkatest.ProduceOptions{BatchRecords: 4})
	return topic
}

// consoleReads returns how many of so many records kafka-console-consumer.sh reads before it has had none for 25 seconds.
func consoleReads(t *testing.T, c *kafkatest.Cluster, topic string, records int, properties ...string) int {
	t.Helper()
	args := []string{"--topic", topic, "--partition", "0", "--offset", "earliest", "--max-messages", fmt.Sprint(records), "--timeout-ms", "25000",
		"--formatter-property", "print.offset=true", "--formatter-property", "print.value=false"}
	for _, p := range properties {
		args = append(args, "--command-property", p)
	}
	out, errs := c.RunTool(t, "org.apache.kafka.tools.consumer.ConsoleConsumer", args...)
	if !strings.Contains(errs, "Processed a total of") {
		t.Fatalf("the console consumer did not run: %s%s", out, errs)
	}
	return strings.Count(out, "Offset:")
}

func TestMerge_KeepsTheLimitsOfTheLinkAndTheTopics(t *testing.T) {
	t.Parallel()
	src, dst := pair(t)
	off, sized := smallBatches(t, src, 40, nil), smallBatches(t, src, 40, nil)
	narrow, inflated := smallBatches(t, src, 40, map[string]string{"max.message.bytes": "20000"}), kafkatest.Topic(t, src)
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: inflated, Configs: map[string]string{"compression.type": "uncompressed"}})
	var text []*kgo.Record
	for i := range 40 {
		text = append(text, &kgo.Record{Value: fmt.Append(nil, i, strings.Repeat("word ", 800))})
	}
	kafkatest.Produce(t, src, inflated, 0, text, kafkatest.ProduceOptions{Codec: "lz4", BatchRecords: 1})
	topics := []string{off, sized, narrow, inflated}
	s := newService(t, linkBetween(src, dst, topics, "merge: 50kB", "merge_topics: [{topics: ['"+exactly(off)+"'], merge: off}]",
		"configs: {exclude: [max.message.bytes]}")).start()
	s.equal(src, dst, topics...)
	s.stop()
	for topic, limit := range map[string]int{off: largestBatch(t, src, off), sized: 50_000, narrow: 20_000, inflated: 50_000} {
		if got := largestBatch(t, dst, topic); got > limit || got <= limit/2 {
			t.Errorf("%s: the largest batch has %d bytes, want nearly %d", topic, got, limit)
		}
	}
}

func TestMerge_ConsumerWithAQuota(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	both := kafkatest.StartAll(t, kafkatest.Options{}, kafkatest.Options{})
	src, dst := both[0], both[1]
	before, after := smallBatches(t, src, 300, nil), smallBatches(t, src, 300, nil)
	early := newService(t, linkBetween(src, dst, []string{before}))
	early.once(0)
	if plan := early.command("failover", "plan", early.link()).want(t, 0); strings.Contains(plan.stdout, "consumer_byte_rate") {
		t.Errorf("without a quota the plan says:\n%s", plan.stdout)
	}

	quota(t, src, "slow", map[string]float64{"consumer_byte_rate": 30_000})
	early.command("failover", "plan", early.link()).want(t, 0).says(t, "consumer_byte_rate=30000 of client-id slow on cluster primary")
	s := newService(t, linkBetween(src, dst, []string{after}, "quotas: {sync: true}")).start()
	s.equal(src, dst, after)
	s.command("failover", "run", s.link(), "--yes").want(t, 0)
	s.stop()
	if n, size := consoleReads(t, dst, after, 400, "client.id=slow"), largestBatch(t, dst, after); n != 400 || size > 30_000 || size < 15_000 {
		t.Errorf("the consumer read %d of 400 records from batches of up to %d bytes", n, size)
	}

	// What was merged before the quota existed stalls the consumer, and the plan's remedy ends that.
	early.command("failover", "plan", early.link()).want(t, 0).says(t, "consumer_byte_rate=30000 of client-id slow on cluster backup", "at least 105269")
	if n := consoleReads(t, dst, before, 1200, "client.id=slow"); n > 100 {
		t.Errorf("the plan warns, but the consumer read %d records", n)
	}
	quota(t, dst, "slow", map[string]float64{"consumer_byte_rate": 105_269})
	if n := consoleReads(t, dst, before, 1200, "client.id=slow"); n != 1200 {
		t.Errorf("after the remedy the consumer read %d of 1200 records", n)
	}
}

func TestMerge_ShareConsumerAcquiresAsOnTheSource(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	queue, group := smallBatches(t, src, 100, nil), kafkatest.TopicName(t)
	want := src.SharePoll(t, group, queue, 8) // and leaves the group
	newService(t, linkBetween(src, dst, []string{queue})).once(0)
	if got := dst.SharePoll(t, group, queue, 8); got != want || want != 8 {
		t.Errorf("with max.poll.records=8 a consumer acquired %d records on the source and %d on the target", want, got)
	}
}

// Topics that accept larger batches get none that a default fetch would cut off, and a consumer with smaller limits still advances.
func TestMerge_ConsumerWithSmallFetches(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := smallBatches(t, src, 1500, map[string]string{"max.message.bytes": "10000000"})
	newService(t, linkBetween(src, dst, []string{topic})).once(0)
	n := consoleReads(t, dst, topic, 6000, "max.partition.fetch.bytes=8192", "fetch.max.bytes=8192", "max.poll.records=1")
	if size := largestBatch(t, dst, topic); n != 6000 || size > 1<<20 || size < 100_000 {
		t.Errorf("the consumer read %d of 6000 records from batches of up to %d bytes", n, size)
	}
}
