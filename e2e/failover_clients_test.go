package e2e

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// numbers returns from, from+1, … up to but not including to.
func numbers(from, to int) (out []int) {
	for i := from; i < to; i++ {
		out = append(out, i)
	}
	return out
}

func numberedRecords(from, to int) (records []*kgo.Record) {
	for _, n := range numbers(from, to) {
		records = append(records, &kgo.Record{Value: []byte(strconv.Itoa(n))})
	}
	return records
}

// Java consumers keep running through a failover, and their bootstrap address then leads to the target. This test records what they
// do, as docs/applications.md describes it. If it fails with a newer client, that page and the plan's text need a change.
//
// Each consumer has read records 0 to 99 and is at source offset 150. On the target, the next record has offset 101.
func TestFailover_LiveJavaClientsFollowTheBootstrapAddress(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	const (
		longer  = "longer"  // the mirror grows past offset 150
		level   = "level"   // it grows to exactly 150
		shorter = "shorter" // it stays below 150
		elected = "elected" // as longer, but the source's leader epoch is higher than the mirror's
	)
	topics, upTo := []string{longer, level, shorter, elected}, map[string]int{longer: 200, level: 149, shorter: 120, elected: 200}
	cs := kafkatest.StartAll(t, kafkatest.Options{}, kafkatest.Options{})
	src, dst := cs[0], cs[1]
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: elected})
	src.Stop(t, 1)
	src.Restart(t, 1)
	kafkatest.AwaitLeaders(t, src, elected)
	for _, topic := range []string{longer, level, shorter} {
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: topic})
	}
	everywhere := func(offset int64) stands {
		all := make(stands)
		for _, topic := range topics {
			all[laneKey(topic, 0)] = offset
		}
		return all
	}
	for _, topic := range topics {
		kafkatest.Produce(t, src, topic, 0, numberedRecords(-49, 0), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
		deleteBefore(t, src, topic, 0, 50)
		kafkatest.Produce(t, src, topic, 0, numberedRecords(0, 100))
	}

	consumer := func(name, kind string, configs ...string) kafkatest.LiveClient {
		stand(t, src, "live-"+name, everywhere(50))
		return kafkatest.LiveClient{Name: name, Kind: kind, Topics: topics, Configs: append(configs, "group.id=live-"+name, "auto.commit.interval.ms=500")}
	}
	consumers := []kafkatest.LiveClient{
		consumer("classic", "subscribe"),
		consumer("consumer", "subscribe", "group.protocol=consumer"),
		consumer("assign", "assign"),
		consumer("earliest", "assign", "auto.offset.reset=earliest"),
		consumer("none", "assign", "metadata.recovery.strategy=none"), // the default before Kafka 4.0
	}
	bootstrap := kafkatest.NewProxy(t, src.Brokers()[0])
	live := kafkatest.NewJavaLiveClients(t).StartLiveClients(t, bootstrap.Addr(), consumers...)
	s := newService(t, groupsBetween(src, dst, "live-", topics)).start()
	for _, c := range consumers {
		s.awaitStands(dst, "live-"+c.Name, everywhere(100))
	}
	s.awaitPlanWithoutSource("gives 1 the consumer protocol")

	src.Kill(t, 1)
	s.kill() // so that every mirror gets its seal at offset 100
	s.command("failover", "run", s.link(), "--yes").want(t, 0).says(t, "restart")
	for _, topic := range topics {
		kafkatest.Produce(t, dst, topic, 0, numberedRecords(100, upTo[topic]))
	}
	bootstrap.Lead(dst.Brokers()[0])

	// readOnTarget waits until a consumer has committed an offset on the target, and what it read there is as expected.
	readOnTarget := func(name, topic string, offset int, expected func([]int) bool) {
		t.Helper()
		kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
			read, committed := live.Values(t, name, topic)[100:], committedAt(t, dst, "live-"+name, topic, 0)
			return committed == int64(offset) && expected(read),
				fmt.Sprintf("%s read %v of %s and committed %d, want %d %s", name, read, topic, committed, offset, live.Exception(t, name))
		})
	}
	exactly := func(want []int) func([]int) bool { return func(read []int) bool { return slices.Equal(read, want) } }

	// With assign(), the source offset is used on the target. Records are skipped or repeated, and that is committed.
	readOnTarget("assign", longer, 201, exactly(numbers(149, 200)))
	readOnTarget("assign", level, 150, exactly(nil))
	readOnTarget("assign", shorter, 121, exactly(nil))
	readOnTarget("assign", elected, 201, exactly(nil))
	readOnTarget("earliest", longer, 201, exactly(numbers(149, 200)))
	readOnTarget("earliest", elected, 201, exactly(numbers(0, 200)))

	// A member rejoins and resumes at the translated offset. A fetch at its source offset may come first.
	for _, topic := range topics {
		want := numbers(100, upTo[topic])
		for _, name := range []string{"classic", "consumer"} {
			readOnTarget(name, topic, upTo[topic]+1, func(read []int) bool { return slices.Equal(read[max(0, len(read)-len(want)):], want) })
		}
	}

	// A client that does not bootstrap again stalls, and leaves the translated offsets alone.
	for _, topic := range topics {
		readOnTarget("none", topic, 101, exactly(nil))
	}
	for _, name := range []string{"classic", "consumer", "assign", "earliest", "none"} {
		if thrown := live.Exception(t, name); thrown != "" {
			t.Errorf("%s threw %s", name, thrown)
		}
	}
}
