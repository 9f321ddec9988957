package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// 1,000 partitions and 200 groups: from the command line to the last step.
func TestFailover_ThousandPartitions(t *testing.T) {
	kafkatest.Long(t)
	const topics, perTopic, groups = 50, 20, 200
	cs := kafkatest.StartAll(t, kafkatest.Options{HeapMB: 768}, kafkatest.Options{HeapMB: 768})
	src, dst := cs[0], cs[1]
	prefix := kafkatest.TopicName(t)
	names := make([]string, topics)
	for i := range names {
		names[i] = kafkatest.CreateTopic(t, src, kafkatest.TopicOptions{Name: fmt.Sprintf("%s-%02d", prefix, i), Partitions: perTopic})
	}
	for i, name := range names {
		kafkatest.AwaitLeaders(t, src, name)
		kafkatest.Produce(t, src, name, int32(i%perTopic), kafkatest.Records(100, uint64(i)))
	}
	c := linkBetween(src, dst, nil)
	c.links[0].include = []string{beginning(prefix)}
	c.links[0].more = []string{keeping(prefix)}
	for g := range groups {
		var os kadm.Offsets
		for i := range 5 {
			at := (g + i) % topics
			os.Add(kadm.Offset{Topic: names[at], Partition: int32(at % perTopic), At: int64(g % 100), LeaderEpoch: -1})
		}
		commit(t, src, fmt.Sprintf("%s-g%d", prefix, g), os)
	}
	s := newService(t, c)
	s.repeats = 100
	s.start()
	kafkatest.Eventually(t, 3*time.Minute, func() (bool, string) {
		l := s.linkStatus()
		return l.Lanes.ByState["copying"] == topics*perTopic && l.Groups.ByState["synced"] == groups, fmt.Sprintf("%+v, %+v", l.Lanes, l.Groups)
	})
	src.Kill(t, 1)
	began := time.Now()
	s.command("failover", "run", s.link(), "--yes").want(t, 0).show(t)
	took := time.Since(began)
	run := s.failoverRun()
	t.Logf("%d partitions and %d groups: the run took %s, the whole command %s", topics*perTopic, groups, run.Ended.Sub(run.Began).Round(time.Millisecond), took.Round(time.Millisecond))
	kafkatest.Measure(t, "failover_seconds", took.Seconds())
	if run.State != model.RunDone {
		t.Errorf("the run is %s, want done", run.State)
	}
	stillStands(t, dst, prefix+"-g42", standingOf(names, 42, perTopic))
}

func standingOf(names []string, g, perTopic int) stands {
	out := make(stands)
	for i := range 5 {
		at := (g + i) % len(names)
		out[laneKey(names[at], int32(at%perTopic))] = int64(g % 100)
	}
	return out
}

// The plan for 10,000 lanes and 1,000 groups, with the source and without it.
func TestFailover_PlanOfTenThousandLanes(t *testing.T) {
	kafkatest.Long(t)
	const topics, perTopic, groups = 100, 100, 1000
	cs := kafkatest.StartAll(t, kafkatest.Options{HeapMB: 1536}, kafkatest.Options{HeapMB: 1536})
	src, dst := cs[0], cs[1]
	prefix := kafkatest.TopicName(t)
	names := make([]string, topics)
	for i := range names {
		names[i] = kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: fmt.Sprintf("%s-%02d", prefix, i), Partitions: perTopic})
		kafkatest.Produce(t, src, names[i], int32(i), kafkatest.Records(100, uint64(i)))
	}
	for g := range groups {
		var os kadm.Offsets
		for p := range int32(perTopic / 10) {
			os.Add(kadm.Offset{Topic: names[g%topics], Partition: int32(g/topics)*10 + p, LeaderEpoch: -1})
		}
		commit(t, src, fmt.Sprintf("%s-g%d", prefix, g), os)
	}
	c := groupsBetween(src, dst, prefix, nil)
	c.links[0].include = []string{beginning(prefix)}
	s := newService(t, c)
	s.repeats = 1000
	s.start()
	kafkatest.Eventually(t, 3*time.Minute, func() (bool, string) {
		l := s.linkStatus()
		return l.Lanes.ByState["copying"] == topics*perTopic && l.Groups.ByState["synced"] == groups, fmt.Sprintf("%+v, %+v", l.Lanes, l.Groups)
	})
	s.awaitVerdicts("yes")
	for _, file := range []string{s.file, s.withoutSource()} {
		began := time.Now()
		if j := s.planWith(file); j.safe != "yes" {
			t.Errorf("the plan of a healthy link:\n%s", j)
		}
		kafkatest.Measure(t, "failover_plan_seconds", time.Since(began).Seconds())
	}
}
