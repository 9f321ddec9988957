package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// ownNamesProperties give MirrorMaker 2 a group and a config topic of its own, and make it drop large records.
const ownNamesProperties = `primary->backup.topics = holes, quiet, jobs, late
backup.group.id = dr-workers
config.storage.topic = dr-configs
primary->backup.errors.tolerance = all
backup.producer.max.request.size = 20000
`

func TestAdopt_WhatMirrorMakerLeft(t *testing.T) {
	kafkatest.Long(t)
	x := newTakeoverScene(t, "IdentityReplicationPolicy", "jobs", ownNamesProperties)
	src, dst := x.src, x.dst
	for name, partitions := range map[string]int32{"holes": 1, "quiet": 2, "jobs": 1} {
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: name, Partitions: partitions})
	}
	holes := x.some(200)
	for i, r := range holes[10:100] {
		r.Value = noise(25_000, uint64(i))
	}
	put(t, ownClient(t, src), "holes", 0, holes)
	kafkatest.Produce(t, src, "quiet", 0, x.some(10))
	kafkatest.Produce(t, src, "jobs", 0, x.some(1200))
	commitAt(t, src, "billing", "holes", 0, 5)
	commitAt(t, src, "moved", "jobs", 0, 20)
	commitAt(t, src, "rewound", "jobs", 0, 1200)
	s, mirrorMaker := x.service(), x.startMirrorMaker()
	kafkatest.Eventually(t, mirrorMakerPatience, func() (bool, string) {
		return committedAt(t, dst, "rewound", "jobs", 0) > 1000 && kafkatest.End(t, dst, "holes", 0) == 110, "MirrorMaker 2 has not caught up"
	})
	commitAt(t, src, "rewound", "jobs", 0, 30) // MirrorMaker 2 does not follow that
	commitAt(t, dst, "moved", "jobs", 0, 1000)
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "late"}) // it would find this topic after ten minutes

	dryRun := lockstep(t, "run", "--mm2", x.file, "--adopt", "--dry-run", "-o", "json")
	t.Run("its own group id", func(t *testing.T) {
		for lane, step := range stepsOf(t, dryRun) {
			if !strings.Contains(step.Refused, "group dr-workers has members") {
				t.Errorf("%s: %+v", lane, step)
			}
		}
		dryRun.want(t, 3)
	})
	t.Run("a file that does not name its group", func(t *testing.T) {
		c := linkBetween(src, dst, []string{"quiet", "jobs"}, "mirrormaker: {connect_config_topic: dr-configs}")
		newService(t, c).command("run", "--adopt", "--dry-run").want(t, 3).says(t, "group dr-workers has members")
	})
	t.Run("without --adopt", func(t *testing.T) {
		c := linkBetween(src, dst, []string{"late"}, "mirrormaker: {connect_group: dr-workers, connect_config_topic: dr-configs}")
		other := newService(t, c).start()
		other.awaitLane("late", 0, copyPatience, func(l api.LaneDetail) bool { return strings.Contains(l.Detail, "MirrorMaker 2 runs") })
		other.stop()
		deleteTopic(t, dst, stateTopic(other.link()))
	})
	t.Run("the dry run lists rewinds", func(t *testing.T) {
		dryRun.says(t, `group \"rewound\" moves back`, `group \"moved\" stays at target offset 1000`)
	})
	x.start(s)
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		l := s.lane("quiet", 1)
		return l.State == "retrying" || l.State == "copying", fmt.Sprintf("%+v", l.Lane)
	})
	kafkatest.Produce(t, src, "quiet", 1, x.some(20))
	kafkatest.Eventually(t, mirrorMakerPatience, func() (bool, string) {
		return kafkatest.End(t, dst, "quiet", 1) >= 20 && kafkatest.Headers(t, dst, "quiet", 1, 0)[0].PID < 0 || kafkatest.End(t, dst, "quiet", 1) >= 40,
			"MirrorMaker 2 has not copied the new records"
	})
	mirrorMaker.kill(t)
	kafkatest.Produce(t, src, "late", 0, x.some(5))
	s.copied(src, "holes", "quiet", "jobs", "late")
	t.Run("an empty partition waits", func(t *testing.T) { kafkatest.MustEqual(t, src, dst, same("quiet", "late")) })
	t.Run("only a checkpoint moves back", func(t *testing.T) {
		awaitCommitted(t, dst, "rewound", "jobs", 0, 30, 30*time.Second)
		if at := committedAt(t, dst, "moved", "jobs", 0); at != 1000 {
			t.Errorf("the job that had moved is at offset %d", at)
		}
		s.command("status", "--verbose").says(t, "unless its consumers have read that far", "groups.exclude")
	})
	t.Run("a hole", func(t *testing.T) {
		s.command("failover", "plan", s.link(), "--topics", "holes").says(t, "safe: no", "90 missing records at source offsets 10 to 99", "billing skips 90", "would lose 90 records")
		s.command("verify", s.link(), "--topics", "holes").want(t, 1)
		s.command("lanes", "rebuild", s.laneName("holes", 0), "--yes").want(t, 0)
		s.equal(src, dst, "holes")
		if plan := s.command("failover", "plan", s.link(), "--topics", "holes").says(t, "safe: yes"); strings.Contains(plan.stdout, "10 to 99") {
			t.Errorf("after the rebuild the plan is %s", plan)
		}
	})
}

// No group reads these topics, and their holes are far from the end.
func TestAdopt_HolesNeedARebuildOrAnAcknowledgement(t *testing.T) {
	t.Parallel()
	src, dst := pair(t)
	topic, some := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 3}), sequel()
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: topic, Partitions: 3})
	const dropped, sourceRecreated, mirrorRecreated = 0, 1, 2
	old := some(90)
	for _, r := range old {
		r.Timestamp = r.Timestamp.Add(-time.Hour)
	}
	kafkatest.Produce(t, dst, topic, sourceRecreated, old)
	for p := range int32(3) {
		kafkatest.Produce(t, src, topic, p, some(1000))
	}
	copyByHand(t, src, dst, topic, dropped, 0, 10)
	copyByHand(t, src, dst, topic, dropped, 100, 900)
	copyByHand(t, src, dst, topic, sourceRecreated, 90, 900)
	copyByHand(t, src, dst, topic, mirrorRecreated, 90, 900)
	s := newService(t, groupsBetween(src, dst, groupName("none"), []string{topic}))
	s.flags = []string{"--adopt"}
	s.start().copied(src, topic)
	s.command("failover", "plan", s.link()).says(t, "safe: no", "3 record ranges", "source offsets 10 to 99", "source offsets 0 to 89")
	s.command("verify", s.link()).want(t, 1).says(t, "270 missing", "because of 270 differing records")
	s.command("lanes", "rebuild", s.laneName(topic, dropped), "--yes").want(t, 0)
	deleteBefore(t, src, topic, mirrorRecreated, 90)
	s.copied(src, topic)
	s.command("failover", "plan", s.link()).says(t, "safe: no", "record range "+laneKey(topic, sourceRecreated))
	s.command("verify", s.link(), "--acknowledge", "--reason", "old orders", "--yes").want(t, 0)
	s.command("failover", "plan", s.link()).says(t, "safe: yes", "old orders")
	s.stop()
}

// Each partition meets the other producer in another way: between two copies, while it is idle, and while the service is down.
func TestAdopt_AnotherProducerShowsEverywhere(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic, some := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 3}), sequel()
	for p := range int32(3) {
		kafkatest.Produce(t, src, topic, p, some(20))
	}
	s := newService(t, groupsBetween(src, dst, groupName("none"), []string{topic})).start()
	s.copied(src, topic)
	differs := func(records string) {
		t.Helper()
		kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
			status := s.command("status").stdout
			return strings.Contains(status, "differs from the source in "+records) && strings.Contains(status, "another producer"), status
		})
		s.command("failover", "plan", s.link()).says(t, "safe: no", "another producer")
		s.command("verify", s.link(), "--acknowledge", "--reason", "test records", "--yes").want(t, 0)
		s.command("failover", "plan", s.link()).says(t, "safe: yes")
	}
	copyByHand(t, src, dst, topic, 0, 0, 20)
	kafkatest.Produce(t, src, topic, 0, some(1))
	copyByHand(t, src, dst, topic, 1, 0, 20)
	differs("40 records")
	if n := s.metric("lockstep_foreign_writer_total", s.link()); n != 40 {
		t.Errorf("the metric counts %v records", n)
	}
	s.stop()
	kafkatest.Produce(t, dst, topic, 2, []*kgo.Record{kgo.StringRecord("test")})
	s.command("failover", "plan", s.link()).says(t, "safe: no", "another producer")
	s.start()
	differs("1 record")
	s.command("verify", s.link()).want(t, 1).says(t, "acknowledged earlier: 41")
	s.command("failover", "plan", s.link()).says(t, "safe: yes")
	s.stop()
}

// The other program has no Connect group, so only its writes to the first partition show that it runs.
func TestAdopt_EmptyPartitionWaitsForItsTopic(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 2})
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: topic, Partitions: 2})
	kafkatest.Produce(t, src, topic, 0, sequel()(1))
	copyByHand(t, src, dst, topic, 0, 0, 1)
	s := newService(t, linkBetween(src, dst, []string{topic}))
	s.flags = []string{"--adopt"}
	s.start()
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		copyByHand(t, src, dst, topic, 0, 0, 1)
		l := s.lane(topic, 1)
		return l.State == "retrying" && strings.Contains(l.Detail, "another producer is active"), fmt.Sprintf("%+v", l.Lane)
	})
	kafkatest.Produce(t, src, topic, 1, sequel()(20))
	s.copied(src, topic)
	if end := kafkatest.End(t, dst, topic, 1); end != 20 {
		t.Errorf("the partition that was empty ends at offset %d", end)
	}
	s.stop()
}

// Retention has emptied the mirror, whose consumers have read 60 of the source's 100 records.
func TestAdopt_EmptyPartitionResumesAtTheStoredOffset(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic, offsets := halfCopied(t, src, dst, 1), kafkatest.Topic(t, dst)
	deleteBefore(t, dst, topic, 0, 60)
	key := fmt.Sprintf(`["MirrorSourceConnector",{"cluster":"primary","partition":0,"topic":%q}]`, topic)
	kafkatest.Produce(t, dst, offsets, 0, []*kgo.Record{kgo.KeyStringRecord(key, `{"offset":59}`)})
	s := newService(t, linkBetween(src, dst, []string{topic}, "mirrormaker: {connect_offsets_topic: "+offsets+"}"))
	s.command("run", "--adopt", "--dry-run").want(t, 0).says(t, "resumes at source offset 60", "not checked: whether MirrorMaker 2 still runs")
	s.command("run", "--adopt", "--once").want(t, 0).says(t, "copied 40 records")
}
