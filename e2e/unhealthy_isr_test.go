package e2e

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

// resumesWithin is how soon lanes copy again once Kafka has moved their leaders, or has enough in-sync replicas.
const resumesWithin = 10 * time.Second

func TestUnhealthy_TargetLosesBrokers(t *testing.T) {
	kafkatest.Long(t)
	src, _ := pair(t)
	dst := kafkatest.Start(t, threeNodes())
	t.Run("OneIsAway", func(t *testing.T) { oneTargetBrokerAway(t, src, dst) })
	t.Run("BelowMinISR", func(t *testing.T) { targetBelowMinISR(t, src, dst) })
}

// However a target broker goes away, every lane copies soon after Kafka has moved its leaders.
func oneTargetBrokerAway(t *testing.T, src kafkatest.Target, dst *kafkatest.Cluster) {
	h := &hurt{topics: trafficTopics(t, src, 1)}
	h.traffic = startTraffic(t, src, h.topics, seeded(t))
	h.s = newService(t, linkBetween(src, dst, h.topics, "replication_factor: 3"))
	h.s.repeats = 60
	h.s.start()
	restart := func(t testing.TB, node int32) { dst.Restart(t, node) }
	for n, fault := range []struct {
		name       string
		away, back func(testing.TB, int32)
	}{{"stopped", dst.Stop, restart}, {"killed", dst.Kill, restart}, {"frozen", dst.Freeze, dst.Thaw}} {
		awaitInSync(t, dst)
		h.s.reached(stableEnds(t, src, h.topics...))
		node := dst.Leader(t, h.topics[1], int32(n%2))
		fault.away(t, node)
		kafkatest.Eventually(t, time.Minute, func() (bool, string) { return leadsNoPartition(t, dst, node) })
		moved := time.Now()
		want, last := stableEnds(t, src, h.topics...), ""
		kafkatest.Eventually(t, time.Minute, func() (bool, string) {
			ok, why := h.s.hasReached(want)
			last = cmp.Or(why, last)
			return ok, why
		})
		took := time.Since(moved)
		if t.Logf("broker %d %s: all lanes copied %s after the leaders had moved", node, fault.name, took); took > resumesWithin {
			t.Errorf("that is over %s; the last was %s", resumesWithin, last)
		}
		fault.back(t, node)
	}
	h.traffic.end()
	h.s.equal(src, dst, h.topics...)
	h.s.stop()
}

// leadsNoPartition queries another broker: a request to a frozen one would hide when its leaders moved.
func leadsNoPartition(t *testing.T, c *kafkatest.Cluster, node int32) (bool, string) {
	meta, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), kafkatest.Broker(c, node%3+1))
	if err != nil {
		return false, err.Error()
	}
	for _, topic := range meta.Topics {
		for _, p := range topic.Partitions {
			if p.Leader == node {
				return false, fmt.Sprintf("it leads %s/%d", *topic.Topic, p.Partition)
			}
		}
	}
	return true, ""
}

// Lanes back off while their mirror is below min.insync.replicas, say so, and resume when the replicas are back.
func targetBelowMinISR(t *testing.T, src kafkatest.Target, dst *kafkatest.Cluster) {
	awaitInSync(t, dst)
	relay := kafkatest.NewRelay(t, dst)
	some := sequel()
	name := kafkatest.TopicName(t) // status details the first lanes by name, and the usual topic is the second to fail
	strict := both(t, src, dst, kafkatest.TopicOptions{Name: name + "-b", Partitions: 3, Replicas: 3, Configs: map[string]string{"min.insync.replicas": "3"}})
	usual := both(t, src, dst, kafkatest.TopicOptions{Name: name + "-a", Partitions: 3, Replicas: 3})
	write := func(topic string) {
		for p := range int32(3) {
			kafkatest.Produce(t, src, topic, p, some(20))
		}
	}
	s := newService(t, linkBetween(src, relay, []string{strict, usual}))
	s.repeats = 60
	write(strict)
	write(usual)
	s.start().equal(src, dst, strict, usual)

	waits := func(topic string, texts ...string) {
		t.Helper()
		write(topic)
		kafkatest.Eventually(t, time.Minute, func() (bool, string) {
			if status := s.command("status", "-o", "json").stdout; strings.Contains(status, "max.message.bytes") {
				t.Errorf("status advises max.message.bytes:\n%s", status)
			}
			l := s.lane(topic, 0)
			return l.State == "retrying", fmt.Sprintf("%+v", l)
		})
		const window, most = 10 * time.Second, 60 // one a second for each lane
		before := relay.Sent()[kmsg.Produce]
		rest(t.Context(), window)
		sent := relay.Sent()[kmsg.Produce] - before
		if t.Logf("%d produce requests in %s", sent, window); sent > most {
			t.Errorf("that is over %d", most)
		}
		l := s.lane(topic, 0)
		for _, text := range append(texts, "min_isr") {
			if !strings.Contains(l.Reason+l.Detail, text) || !strings.Contains(s.now().log(), text) {
				t.Errorf("%q is missing from the lane (%s: %s) or the log", text, l.Reason, l.Detail)
			}
		}
		s.status().says(t, "min_isr", "broker 3", "lockstep runbook target-down")
		s.command("status", "--verbose").says(t, strings.Replace(texts[0], "=", " is ", 1), topic+"/0")
	}
	dst.Stop(t, 3)
	waits(strict, "min.insync.replicas=3", "broker 3 is out of sync")
	dst.Stop(t, 2)
	waits(usual, "min.insync.replicas=2", "brokers 2, 3 are out of sync")

	dst.Restart(t, 2, 3)
	awaitInSync(t, dst)
	back := time.Now()
	s.reached(stableEnds(t, src, strict, usual))
	took := time.Since(back)
	if t.Logf("all lanes copied %s after the replicas were back", took); took > resumesWithin {
		t.Errorf("that is over %s", resumesWithin)
	}
	s.equal(src, dst, strict, usual)
	s.stop()
}
