package e2e

import (
	"testing"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// One group id reads three topics. Its consumer of the first moves before that topic, and is a member on the target while the
// others are failed over.
func TestFailover_GroupActiveOnTheTarget(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	group, java := groupName("app"), kafkatest.NewJavaConsumer(t)
	one, two, three := kafkatest.Topic(t, src), kafkatest.Topic(t, src), kafkatest.Topic(t, src)
	for _, topic := range []string{one, two, three} {
		kafkatest.Produce(t, src, topic, 0, kafkatest.Records(100, 1))
	}
	commitAt(t, src, group, one, 0, 10)
	commitAt(t, src, group, two, 0, 10)
	s := newService(t, groupsBetween(src, dst, group, []string{one, two, three})).start()
	awaitCommitted(t, dst, group, one, 0, 10, groupPatience)
	awaitCommitted(t, dst, group, two, 0, 10, groupPatience)
	planned := []string{"failover", "run", s.link(), "--yes", "--planned", "--quiet", "100ms", "--server", "http://" + s.conf.listen, "-c", s.file}

	java.Consume(t, dst, kafkatest.JavaConsumer{Group: group, Topics: []string{one}, Records: 50, Commit: true})
	s.groupIs(group, "moved_on_target")
	s.awaitVerdicts("yes", group, "read ahead")
	lockstep(t, append(planned, "--topics", one)...).show(t).want(t, 0)
	member := join(t, dst, group, one, true)
	if r := firstOf(t, member); r.Offset != 60 {
		t.Errorf("the consumer that has read ahead resumes at %d, want 60", r.Offset)
	}

	s.awaitGroup(group, groupPatience, func(g api.GroupDetail) bool { return position(t, g, two, 0).State == "active_on_target" })
	commitAt(t, src, group, two, 0, 90)
	commitAt(t, src, group, three, 0, 40)
	s.awaitVerdicts("no", group+" in "+three)
	lockstep(t, append(planned, "--topics", two)...).show(t).want(t, 5)
	s.command("status").show(t).says(t, "lockstep failover resume")
	gone := s.withoutSource()
	lockstep(t, "failover", "run", s.link(), "--yes", "--force", "-c", gone).want(t, 5)

	member.Close()
	awaitGroupState(t, dst, group, "Empty")
	lockstep(t, "failover", "resume", s.link(), "--yes", "-c", gone).show(t).want(t, 0)
	for topic, want := range map[string]int64{one: 60, two: 90, three: 40} {
		if got := committedAt(t, dst, group, topic, 0); got != want {
			t.Errorf("the committed offset in %s is %d, want %d", topic, got, want)
		}
	}
}
