package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

// durableSource has three brokers whose default of min.insync.replicas is 2. Only its metadata and configs matter.
func durableSource(t *testing.T) *kafkatest.Fake {
	t.Helper()
	return kafkatest.NewFake(t, kfake.BrokerConfigs(map[string]string{"min.insync.replicas": "2"}))
}

// laxTarget has three brokers with Kafka's defaults: one replica, and min.insync.replicas 1.
func laxTarget(t *testing.T, version string) *kafkatest.Cluster {
	t.Helper()
	o := threeNodes()
	o.Version, o.Properties = version, nil
	return kafkatest.Start(t, o)
}

// stopAndAwait stops a broker, and waits until the metadata no longer lists it.
func stopAndAwait(t *testing.T, c *kafkatest.Cluster, node int32) {
	t.Helper()
	c.Stop(t, node)
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		meta, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), c.Admin())
		return err == nil && len(meta.Brokers) == 2, fmt.Sprint(meta, err)
	})
}

// awaitDurability waits until a topic has that many partitions, replicas of each, and min.insync.replicas.
func awaitDurability(t *testing.T, c *kafkatest.Cluster, topic string, partitions, replicas int, minISR string) {
	t.Helper()
	kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
		ds, err := c.Kadm().ListTopics(t.Context(), topic)
		if err != nil || len(ds[topic].Partitions) != partitions {
			return false, fmt.Sprintf("%s has %d partitions, want %d: %v", topic, len(ds[topic].Partitions), partitions, err)
		}
		for _, p := range ds[topic].Partitions {
			if len(p.Replicas) != replicas {
				return false, fmt.Sprintf("%s/%d has replicas %v, want %d", topic, p.Partition, p.Replicas, replicas)
			}
		}
		configs, _ := c.Kadm().DescribeTopicConfigs(t.Context(), topic) // a broker that has just started may not know the topic
		described, _ := configs.On(topic, nil)
		got := ""
		for _, config := range described.Configs {
			if config.Key == "min.insync.replicas" {
				got = config.MaybeValue()
			}
		}
		return got == minISR, fmt.Sprintf("%s has min.insync.replicas=%s, want %s", topic, got, minISR)
	})
}

// Topics that are created while a target broker is down get all their replicas. Those that have too few are reported, with a
// command that adds the others.
func TestUnhealthy_TopicsGetAllReplicas(t *testing.T) {
	kafkatest.Long(t)
	src, dst := durableSource(t), laxTarget(t, kafkatest.Kafka4)
	stopAndAwait(t, dst, 3)

	t.Run("CreatedWhileABrokerIsDown", func(t *testing.T) {
		topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 2, Replicas: 3})
		kafkatest.Produce(t, src, topic, 0, sequel()(10))
		s := newService(t, linkBetween(src, dst, []string{topic}, "mirrormaker: {topics: true}")).start()
		awaitDurability(t, dst, topic, 2, 3, "2")
		awaitDurability(t, dst, stateTopic(s.link()), 16, 3, "2")
		awaitDurability(t, dst, "primary.checkpoints.internal", 1, 3, "1")
		if _, err := kadm.NewClient(src.Admin()).UpdatePartitions(t.Context(), 3, topic); err != nil {
			t.Fatal(err)
		}
		awaitDurability(t, dst, topic, 3, 3, "2")
		s.equal(src, dst, topic)
		if v := s.verdict(); v.names("replicas") {
			t.Errorf("the plan finds fault with the replicas:\n%s", v)
		}
		s.stop()
	})

	t.Run("WeakOnesAreRepaired", func(t *testing.T) {
		topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 3, Replicas: 3})
		kafkatest.Produce(t, src, topic, 0, sequel()(100))
		s := newService(t, linkBetween(src, dst, []string{topic}))
		state := stateTopic(s.link())
		kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: topic, Partitions: 3, Replicas: 2})
		kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: state, Partitions: 16, Replicas: 2, Configs: map[string]string{"cleanup.policy": "compact"}})
		s.start().equal(src, dst, topic)
		repair := "lockstep topics repair " + s.link()
		s.awaitVerdicts("yes", topic, "2 replicas instead of 3", repair)
		s.awaitVerdicts("yes", state, "2 replicas instead of 3", repair)
		s.command("topics", "diff", "-o", "json").want(t, 1).says(t, repair)
		s.command("validate", "-o", "json").says(t, repair)
		awaitDurability(t, dst, topic, 3, 2, "1") // with 2, the next broker that stops would halt the lanes

		command := append(strings.Fields(repair)[1:], "--yes", "-o", "json")
		s.command(command...).want(t, 1).says(t, "broker 3 is down")
		awaitDurability(t, dst, topic, 3, 3, setting(t, dst, topic, "min.insync.replicas"))
		s.stop() // so that the command raises min.insync.replicas
		dst.Restart(t, 3)
		s.command(command...).want(t, 0)
		awaitDurability(t, dst, topic, 3, 3, "2")
		awaitDurability(t, dst, state, 16, 3, "2")
		awaitInSync(t, dst)

		s.start()
		dst.Stop(t, 1)
		kafkatest.Produce(t, src, topic, 1, sequel()(100))
		s.equal(src, dst, topic)
		s.command("topics", "diff").want(t, 0)
		if v := s.verdict(); v.names("replicas") {
			t.Errorf("the plan still finds fault with the replicas:\n%s", v)
		}
		s.stop()
	})
}

// Kafka 3 does not list fenced brokers, but places replicas on them. A cluster on ZooKeeper does neither, so the mirror waits.
func TestUnhealthy_OlderTargetsGetAllReplicas(t *testing.T) {
	kafkatest.Long(t)
	t.Run("KRaft", func(t *testing.T) {
		src, dst := durableSource(t), laxTarget(t, kafkatest.Kafka3)
		stopAndAwait(t, dst, 3)
		topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Replicas: 3})
		s := newService(t, linkBetween(src, dst, []string{topic})).start()
		awaitDurability(t, dst, topic, 1, 3, "2")
		awaitDurability(t, dst, stateTopic(s.link()), 16, 3, "2")
		s.stop()
	})
	t.Run("ZooKeeper", func(t *testing.T) {
		src, dst := durableSource(t), laxTarget(t, kafkatest.Kafka28)
		first := kafkatest.Topic(t, src, kafkatest.TopicOptions{Replicas: 3})
		later := kafkatest.TopicName(t)
		s := newService(t, linkBetween(src, dst, []string{first, later})).start()
		awaitDurability(t, dst, first, 1, 3, "2")
		stopAndAwait(t, dst, 3)
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: later, Replicas: 3})
		kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
			out := s.command("topics", "list", "-o", "json").stdout
			return strings.Contains(out, `"waiting"`) && strings.Contains(out, "broker 3 is down"), out
		})
		dst.Restart(t, 3)
		awaitDurability(t, dst, later, 1, 3, "2")
		s.stop()
	})
}

// A KRaft target was scaled from three brokers to one, and the other two are still registered.
func TestUnhealthy_TargetWasScaledDown(t *testing.T) {
	kafkatest.Long(t)
	o := threeNodes()
	o.OneController = true
	o.Properties = map[string]string{"transaction.state.log.min.isr": "1"}
	src, dst := durableSource(t), kafkatest.Start(t, o)
	topics := []string{kafkatest.Topic(t, src, kafkatest.TopicOptions{Replicas: 3}), kafkatest.Topic(t, src, kafkatest.TopicOptions{Replicas: 3})}
	for _, topic := range topics {
		kafkatest.Produce(t, src, topic, 0, sequel()(10))
	}
	old := newService(t, linkBetween(src, dst, topics[1:], "replication_factor: 1"))
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: stateTopic(old.link()), Partitions: 16, Replicas: 3,
		Configs: map[string]string{"cleanup.policy": "compact", "min.insync.replicas": "2"}})
	dst.Stop(t, 3)
	dst.Stop(t, 2)
	cause := []string{"brokers 2, 3 are down", "kafka-cluster.sh unregister"}

	s := newService(t, linkBetween(src, dst, topics[:1], "replication_factor: 1"))
	s.start().equal(src, dst, topics[0])
	awaitDurability(t, dst, stateTopic(s.link()), 16, 1, "1")
	s.command("validate").want(t, 0).says(t, cause...)
	s.command("topics", "diff").want(t, 0)
	s.stop()

	unconfigured := newService(t, linkBetween(src, dst, topics[1:]))
	unconfigured.command("validate").want(t, 1).says(t, "replication_factor: 1")
	if unconfigured.command("run", "--once").want(t, 1).says(t, cause...); topicExists(t, dst, stateTopic(unconfigured.link())) {
		t.Error("a state topic was created that rejects writes")
	}

	const remedy = "--add-config min.insync.replicas=1"
	old.command("validate").want(t, 1).says(t, remedy)
	old.launch()
	kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
		out := strings.Join(strings.Fields(old.command("status", "--verbose").stdout), " ")
		return strings.Contains(out, cause[0]) && strings.Contains(out, remedy), out
	})
	setTopic(t, dst, stateTopic(old.link()), map[string]string{"min.insync.replicas": "1"})
	old.equal(src, dst, topics[1])
	old.stop()
}
