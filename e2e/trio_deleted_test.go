package e2e

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// The next leader has never seen the topic. Its lanes stop all the same, and are reported once, however often they move.
func TestTrio_TopicDeletedWhileTheLeaderChanges(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: sharedLanes})
	deleted := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 3})
	c := startQuietTrio(t, src, dst, topic, linkBetween(src, dst, []string{topic, deleted}), deleted)
	first := c.leader(0, 1, 2)
	second, third := c.nodes[(first+1)%3], c.nodes[(first+2)%3]
	awaitStopped := func(s *service) {
		t.Helper()
		for p := range int32(3) {
			s.awaitLane(deleted, p, wayOutPatience, func(l laneDetail) bool { return l.State == "stopped" && l.Reason == "source_deleted" })
		}
	}

	c.nodes[first].kill()
	deleteTopic(t, src, deleted)
	awaitStopped(second)
	kafkatest.Eventually(t, wayOutPatience, func() (bool, string) {
		const gone = "lockstep_source_topics_gone_total"
		n := max(0, second.metric(gone, second.link())) + max(0, third.metric(gone, third.link()))
		return n == 1, fmt.Sprintf("%s is %v on all nodes together, want 1", gone, n)
	})
	if out := second.command("topics", "list", second.link()).want(t, 0).stdout; !strings.Contains(out, "source_deleted") {
		t.Errorf("topics list does not show the deleted topic:\n%s", out)
	}

	c.start(first)
	second.stop()
	awaitStopped(c.nodes[first])
	c.start((first + 1) % 3)
	third.stop()
	awaitStopped(c.nodes[first])
	for p := range int32(3) {
		if n := c.nodes[first].stopLines(deleted, p, "source_deleted") + second.stopLines(deleted, p, "source_deleted"); n > 0 {
			t.Errorf("nodes that started after the deletion logged the stop of partition %d %d times", p, n)
		}
	}
}
