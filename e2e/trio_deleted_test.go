package e2e

import (
	"testing"

	"lockstep/internal/kafkatest"
)

// The next leader has never seen the topic. Its lanes stop all the same, and are reported once, however often they move.
func TestTrio_TopicDeletedWhileTheLeaderChanges(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: sharedLanes})
	deleted := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 3})
	c := &trio{t: t, src: src, dst: dst, topics: []string{topic, deleted}, steady: topic}
	base := linkBetween(src, dst, c.topics)
	base.links[0].name = linkName()
	c.filesOf(base)
	c.start(0, 1, 2)
	c.awaitShared(0, 1, 2)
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
