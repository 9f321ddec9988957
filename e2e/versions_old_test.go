package e2e

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/test/kafkatest"
)

// Each version is source and target of a link with transactions, compaction and a group. Lockstep is killed under traffic, and the
// link is failed over.
func TestVersions_CopyKillAndFailOver(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	for name, start := range map[string]func(*testing.T) *kafkatest.Cluster{
		"2.7": oldKafka,
		"2.8": func(t *testing.T) *kafkatest.Cluster {
			return kafkatest.Start(t, kafkatest.SharedOptions(kafkatest.Kafka28, 1))
		},
		"2.8 with protocol 2.7": func(t *testing.T) *kafkatest.Cluster {
			return kafkatest.Start(t, kafkatest.Options{Version: kafkatest.Kafka28, Properties: kafkatest.OldProtocol()})
		},
		"3.9": func(t *testing.T) *kafkatest.Cluster { return kafkatest.Shared(t, kafkatest.Kafka3, 1) },
		"newest": func(t *testing.T) *kafkatest.Cluster {
			return kafkatest.Start(t, kafkatest.SharedOptions(kafkatest.KafkaNewest, 1))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			primary, backup := pair(t)
			c := start(t)
			t.Run("source", func(t *testing.T) { copiesAndFailsOver(t, c, backup) })
			t.Run("target", func(t *testing.T) { copiesAndFailsOver(t, primary, c) })
		})
	}
}

// oldKafka is the shared cluster without topic ids.
func oldKafka(t *testing.T) *kafkatest.Cluster { return kafkatest.Shared(t, kafkatest.Kafka27, 1) }

func copiesAndFailsOver(t *testing.T, src, dst *kafkatest.Cluster) {
	seed, group := seeded(t), groupName("billing")
	topics := trafficTopics(t, src, 1)
	for _, codec := range []string{"gzip", "snappy", "lz4", "zstd"} {
		kafkatest.Produce(t, src, topics[0], 0, sequel()(20), kafkatest.ProduceOptions{Codec: codec})
	}
	x := startTraffic(t, src, topics, seed).dense()
	s := newService(t, linkBetween(src, dst, topics, keeping(group)))
	s.command("validate").want(t, 0)
	s.killAtRandom(seed, 3)
	s.start()
	x.end()
	s.equal(src, dst, topics...)
	s.stop()
	s.start()
	kafkatest.Produce(t, src, topics[1], 0, sequel()(10), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
	s.equal(src, dst, topics...)
	want := make(map[string]int64)
	for _, topic := range topics {
		originals, copies := kafkatest.Read(t, src, topic, 0, true), kafkatest.Read(t, dst, topic, 0, true)
		half := len(originals) / 2
		commitAt(t, src, group, topic, 0, originals[half].Offset)
		want[topic] = copies[half].Offset
	}
	for topic, offset := range want {
		awaitCommitted(t, dst, group, topic, 0, offset, groupPatience)
	}
	s.awaitVerdicts("yes")
	s.kill()
	s.checkTranslations(src, dst, topics)
	s.command("failover", "run", s.link(), "--yes").want(t, 0)
	if run := s.failoverRun(); len(run.Unsealed) > 0 {
		t.Errorf("the failover left %v unsealed", run.Unsealed)
	}
	kafkatest.MustEqual(t, src, dst, same(topics...))
	for topic, offset := range want {
		awaitCommitted(t, dst, group, topic, 0, offset, groupPatience)
	}
}

// The cluster without ids is the source of a link, then the target of its reverse link, then the source again; and the other way round.
func TestByName_Failback(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	eachSide(t, func(t *testing.T, src, dst *kafkatest.Cluster) { failsBackBetween(t, src, dst, "keep") })
}

// eachSide runs a test with the cluster without ids as the source, and as the target.
func eachSide(t *testing.T, test func(t *testing.T, src, dst *kafkatest.Cluster)) {
	for _, side := range []string{"source", "target"} {
		t.Run(side, func(t *testing.T) {
			t.Parallel()
			src, dst := pair(t)
			if side == "source" {
				test(t, oldKafka(t), dst)
			} else {
				test(t, src, oldKafka(t))
			}
		})
	}
}

// Three nodes copy, one is killed, and the commands that read or write both clusters work.
func TestByName_ThreeNodesAndCommands(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	eachSide(t, func(t *testing.T, src, dst *kafkatest.Cluster) {
		topic, group := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 6}), groupName("billing")
		write := func() {
			for p := range int32(6) {
				kafkatest.Produce(t, src, topic, p, sequel()(50))
			}
		}
		write()
		c := startQuietTrio(t, src, dst, topic, linkBetween(src, dst, []string{topic}, keeping(group)))
		s := c.nodes[0]
		s.equal(src, dst, topic)
		c.nodes[2].kill()
		write()
		s.equal(src, dst, topic)
		commitAt(t, src, group, topic, 0, 20)
		awaitCommitted(t, dst, group, topic, 0, 20, groupPatience)
		setTopic(t, src, topic, map[string]string{"max.message.bytes": "2000000"})
		kafkatest.Eventually(t, copyPatience, func() (bool, string) {
			got := setting(t, dst, topic, "max.message.bytes")
			return got >= "2000000" && len(got) == len("2000000"), got
		})
		s.command("drill", "run", s.link()).want(t, 0)
		s.command("validate", "--probe").want(t, 0)
	})
}

func TestByName_SnapshotRestoresOffsets(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, _ := pair(t)
	old := oldKafka(t)
	topic, group := kafkatest.Topic(t, old), groupName("billing")
	kafkatest.Produce(t, old, topic, 0, sequel()(50))
	commitAt(t, old, group, topic, 0, 30)
	s := newService(t, linkBetween(src, old, []string{topic}))
	name := snapshotName.FindString(s.command("snapshot", "create", "--cluster", "backup").want(t, 0).stdout)
	commitAt(t, old, group, topic, 0, 3)
	s.command("snapshot", "restore", name, "--cluster", "backup", "--topic", topic, "--yes").want(t, 0)
	if got := committedAt(t, old, group, topic, 0); got != 30 {
		t.Errorf("the group is at %d after the restore, want 30", got)
	}
}

// Before Kafka 3.8 ALTER on the cluster does not allow direct markers, so a user with all but CLUSTER_ACTION seals by transaction.
func TestVersions_OldTargetIsSealedByTransaction(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := guardedPair(t, kafkatest.Kafka27, kafkatest.Kafka27)
	for _, c := range []*kafkatest.Cluster{src, dst} {
		grant(t, c, kadm.NewACLs().Allow("User:lockstep").Topics("*").Groups("*").TransactionalIDs("*").
			ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll))
		grant(t, c, kadm.NewACLs().Allow("User:lockstep").Clusters().ResourcePatternType(kadm.ACLPatternLiteral).
			Operations(kadm.OpAlter, kadm.OpDescribeConfigs, kadm.OpAlterConfigs, kadm.OpIdempotentWrite))
	}
	p := newPermitted(t, src, dst, []string{"acls: {sync: true}", "quotas: {sync: true}"}, func(prefix string) []string { return []string{beginning(prefix)} })
	p.command("validate").show(t).want(t, 0)
	p.works(t, "transaction")
	p.kill()
	p.command("failover", "run", p.link(), "--yes").want(t, 0)
	if run := p.failoverRun(); len(run.Unsealed) > 0 {
		t.Errorf("the failover left %v unsealed", run.Unsealed)
	}
	kafkatest.MustEqual(t, src, dst, same(p.topics...))
}

// A cluster that gains topic ids is still the same, under a link that runs and one that is stopped. A topic that was recreated before
// the upgrade is not.
func TestByName_UpgradeIsNoRecreation(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	primary, backup := pair(t)
	old := kafkatest.Start(t, kafkatest.Options{Version: kafkatest.Kafka28, Properties: kafkatest.OldProtocol()})
	type link struct {
		*service
		src, dst *kafkatest.Cluster
		topic    string
		stopped  bool
	}
	links := []*link{{src: old, dst: backup}, {src: primary, dst: old}, {src: old, dst: backup, stopped: true}, {src: primary, dst: old, stopped: true}}
	recreated := kafkatest.Topic(t, old)
	kafkatest.Produce(t, old, recreated, 0, sequel()(100))
	for i, l := range links {
		l.topic = kafkatest.Topic(t, l.src)
		kafkatest.Produce(t, l.src, l.topic, 0, sequel()(100))
		topics := []string{l.topic}
		if i == 2 {
			topics = append(topics, recreated)
		}
		l.service = newService(t, linkBetween(l.src, l.dst, topics)).start()
		l.repeats = 20 // a broker restarts
		if l.equal(l.src, l.dst, topics...); l.stopped {
			l.stop()
		}
	}
	recreate(t, old, recreated, 1, 300)
	old.Reconfigure(t, map[string]string{"inter.broker.protocol.version": "2.8"})
	for _, l := range links {
		if l.stopped {
			l.start()
		}
		kafkatest.AwaitLeaders(t, l.src, l.topic)
		l.goesOn(l.src, l.dst, l.topic)
	}
	links[2].stopsAs(recreated, 0, "recreated")
	for _, l := range links {
		l.stop()
		l.start().goesOn(l.src, l.dst, l.topic)
		if got := l.lane(l.topic, 0); slices.Contains([]string{got.SourceTopicID, got.TargetTopicID}, "00000000000000000000000000000000") {
			t.Errorf("after the upgrade the lane has the topic ids %s and %s", got.SourceTopicID, got.TargetTopicID)
		}
		l.translates(l.src, l.dst, l.topic, 0, 0)
	}
}
