package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// One node and a cluster of three each run a link while every broker of both clusters restarts.
func TestUnhealthy_RollingRestartChangesNoVerdictAndLogsNoWarning(t *testing.T) {
	kafkatest.Long(t)
	options := threeNodes()
	// On a busy machine the usual short timeouts fence a second broker, and then the verdict is rightly no.
	options.Properties["broker.session.timeout.ms"], options.Properties["replica.lag.time.max.ms"] = "30000", "30000"
	options.Properties["controller.quorum.fetch.timeout.ms"] = "6000"
	both := kafkatest.StartAll(t, options, options)
	src, dst := both[0], both[1]
	var topics, groups []string
	for i := range 2 {
		topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: fmt.Sprintf("%s-%d", kafkatest.TopicName(t), i), Partitions: 6, Replicas: 3})
		kafkatest.Produce(t, src, topic, 0, kafkatest.Records(10, 1))
		for n := range 8 { // so that every broker coordinates some
			groups = append(groups, fmt.Sprintf("%s-%d", topic, n))
			stand(t, src, groups[len(groups)-1], at(topic, 0, 5))
		}
		topics = append(topics, topic)
	}
	single := newService(t, groupsBetween(src, dst, topics[0], topics[:1])).start()
	three := startQuietTrio(t, src, dst, topics[1], groupsBetween(src, dst, topics[1], topics[1:]))
	nodes := append([]*service{single}, three.nodes...)
	for i, group := range groups {
		nodes[i/8].awaitStands(dst, group, at(topics[i/8], 0, 5))
	}
	var started []int
	for _, s := range nodes {
		s.repeats = 60
		s.awaitStatusVerdict("yes")
		started = append(started, len(s.now().log()))
	}

	ctx, cancel := context.WithCancel(t.Context())
	var busy sync.WaitGroup
	stop := func() { cancel(); busy.Wait() }
	defer stop()
	for i, topic := range topics {
		busy.Go(func() { produceAndCommit(ctx, t, src, topic, groups[i*8:i*8+8]) })
	}
	for _, s := range nodes[:2] {
		busy.Go(func() { staysSafe(ctx, t, "status", 200*time.Millisecond, s.statusVerdict) })
	}
	busy.Go(func() { staysSafe(ctx, t, "the plan", 500*time.Millisecond, func() judged { return single.verdict() }) })
	for _, c := range []*kafkatest.Cluster{dst, src} {
		for node := int32(1); node <= 3; node++ {
			c.Stop(t, node)
			rest(ctx, 12*time.Second) // longer than a transient error may last without a warning
			c.Restart(t, node)
			awaitInSync(t, c)
		}
	}
	stop()

	for i, s := range nodes {
		if lines := warningsIn(s.now().log()[started[i]:]); len(lines) > 0 {
			t.Errorf("process %d logged %d warnings:\n%s", i, len(lines), strings.Join(lines, ""))
		}
	}
	single.equal(src, dst, topics[0])
	three.nodes[0].equal(src, dst, topics[1])
}

// produceAndCommit writes to the six partitions of a topic until ctx ends, and commits partition 0's end for the groups.
func produceAndCommit(ctx context.Context, t *testing.T, c *kafkatest.Cluster, topic string, groups []string) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers()...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		t.Error(err)
		return
	}
	defer cl.Close()
	r, commits := rand.New(rand.NewPCG(1, 1)), 0
	for ; ctx.Err() == nil; rest(ctx, 200*time.Millisecond) {
		var rs []*kgo.Record
		for p := range int32(6) {
			rs = append(rs, some(r, topic, p, 2)...)
		}
		if produce(ctx, cl, rs) != nil {
			continue
		}
		var offsets kadm.Offsets
		offsets.AddOffset(topic, 0, rs[0].Offset+1, -1)
		if kadm.NewClient(cl).CommitAllOffsets(ctx, groups[commits%len(groups)], offsets) == nil {
			commits++
		}
	}
	if commits < 3*len(groups) {
		t.Errorf("only %d commits for topic %s", commits, topic)
	}
}

// staysSafe polls a verdict until ctx ends, and fails the test for each distinct one that is not yes.
func staysSafe(ctx context.Context, t *testing.T, name string, every time.Duration, get func() judged) {
	for last := ""; ctx.Err() == nil; rest(ctx, every) {
		if j := get(); j.safe != "yes" && j.String() != last {
			last = j.String()
			t.Errorf("%s at %s:\n%s", name, time.Now().Format(time.TimeOnly), j)
		}
	}
}

func warningsIn(log string) []string {
	return slices.DeleteFunc(slices.Collect(strings.Lines(log)), func(line string) bool {
		return !strings.Contains(line, " level=WARN ") && !strings.Contains(line, " level=ERROR ")
	})
}

// awaitStatusVerdict waits until the service's verdict has the answer and, if texts are given, a sentence with all of them.
func (s *service) awaitStatusVerdict(safe string, texts ...string) {
	s.t.Helper()
	kafkatest.Eventually(s.t, 20*time.Second, func() (bool, string) {
		j := s.statusVerdict()
		return j.safe == safe && (len(texts) == 0 || j.names(texts...)), fmt.Sprintf("status should be %q and name %q:\n%s", safe, texts, j)
	})
}

// The link is idle, so no lane notices anything.
func TestUnhealthy_VerdictFollowsTheTargetsBrokers(t *testing.T) {
	kafkatest.Long(t)
	src, _ := pair(t)
	options := threeNodes()
	options.ControllerProxies = true
	dst := kafkatest.Start(t, options)
	topic, group := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 3}), groupName("billing")
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(10, 1))
	stand(t, src, group, at(topic, 0, 5))
	s := newService(t, linkBetween(src, dst, []string{topic}, "replication_factor: 3", keeping(group))).start()
	s.repeats = 60
	s.awaitStands(dst, group, at(topic, 0, 5))
	s.awaitStatusVerdict("yes")
	recovers := func(nodes ...int32) {
		dst.Restart(t, nodes...)
		awaitInSync(t, dst)
		s.awaitStatusVerdict("yes")
	}
	scenario := func(name string, run func(t *testing.T)) {
		t.Run(name, func(sub *testing.T) {
			s.t = sub
			defer func() { s.t = t }()
			run(sub)
		})
	}

	set(t, dst, topic, "min.insync.replicas", "3")
	dst.Stop(t, 3)
	scenario("AMirrorIsBelowMinISR", func(t *testing.T) {
		want := []string{topic + "/0", "min.insync.replicas is 3", "broker 3"}
		if j := s.verdict(); j.safe != "no" || !j.names(want...) {
			t.Errorf("the plan should be no and name %q:\n%s", want, j)
		}
		s.awaitStatusVerdict("no", want...)
	})
	set(t, dst, topic, "min.insync.replicas", "2")
	s.awaitStatusVerdict("yes")
	recovers(3)

	// The last broker has no controller, so its metadata keeps listing three brokers in sync.
	before := len(s.now().log())
	warnings := []string{"the state topic cannot be read completely", "the target is not ready for a failover"}
	dst.Kill(t, 2)
	dst.Kill(t, 3)
	scenario("TwoOfThreeBrokersAreDown", func(t *testing.T) {
		s.awaitStatusVerdict("no", stateTopic(s.link()), "min.insync.replicas is 2", "broker 2 at "+dst.Brokers()[1], "broker 3 at "+dst.Brokers()[2])
		began := time.Now()
		if j := s.verdict(); j.safe != "no" || !j.names(stateTopic(s.link()), "min.insync.replicas is 2") || time.Since(began) > kafkatest.Deadline(20*time.Second) {
			t.Errorf("the plan after %s:\n%s", time.Since(began), j)
		}
		s.command("failover", "plan", s.link()).show(t).want(t, 0)
		if safe := s.metric("lockstep_failover_safe"); safe != 0 {
			t.Errorf("lockstep_failover_safe is %v", safe)
		}
		for _, message := range warnings {
			kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
				return strings.Contains(s.now().log()[before:], message), "no warning that " + message
			})
		}
	})
	recovers(2, 3)
	for _, message := range warnings {
		if n := strings.Count(s.now().log()[before:], message); n != 1 {
			t.Errorf("%q is logged %d times, want once", message, n)
		}
	}

	// All brokers respond and accept writes, but a failover could not change the mirrors' configs.
	for node := int32(1); node <= 3; node++ {
		dst.CutOffControllers(t, node)
	}
	scenario("NoControllerIsActive", func(*testing.T) { s.awaitStatusVerdict("no", "no active controller") })
	for node := int32(1); node <= 3; node++ {
		dst.ReconnectControllers(t, node)
	}
	awaitInSync(t, dst)
	s.awaitStatusVerdict("yes")
	s.stop()
}

func TestUnhealthy_TopicDeletedBeforeItsLaneOpens(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	prefix := kafkatest.TopicName(t)
	stays := kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: prefix + "-stays"})
	kafkatest.Produce(t, src, stays, 0, kafkatest.Records(10, 1))
	c := groupsBetween(src, dst, prefix, nil)
	c.links[0].include = []string{beginning(prefix)}
	s := newService(t, c).start()
	s.copied(src, stays)
	s.command("links", "pause", s.link(), "--yes").want(t, 0) // a paused link creates mirrors and opens no lanes
	brief := kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: prefix + "-brief", Partitions: 2})
	s.awaitLane(brief, 1, copyPatience, func(l api.LaneDetail) bool { return l.State == "paused" })
	s.stop()
	deleteTopic(t, src, brief)
	deleted := func(name string, j judged) (bool, string) {
		return j.safe == "yes" && j.names(brief, "deleted on the source") && !j.names(brief, "not known"), fmt.Sprintf("%s:\n%s", name, j)
	}
	if ok, text := deleted("the plan without a service", s.verdict()); !ok {
		t.Error(text)
	}

	s.start()
	s.command("links", "resume", s.link(), "--yes").want(t, 0)
	s.awaitStatusVerdict("yes")
	gone := s.withoutSource()
	kafkatest.Eventually(t, 10*time.Second, func() (bool, string) { return deleted("the plan", s.verdict()) })
	kafkatest.Eventually(t, 10*time.Second, func() (bool, string) { return deleted("the plan without the source", s.planWith(gone)) })
	s.command("failover", "run", s.link(), "--planned", "--quiet", "1", "--yes").want(t, 0)
}
