package e2e

import (
	"fmt"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// The target is another, empty cluster all of a sudden. Nothing that a node knows of it is true any more: each ends as a node
// alone does, whether it leads or not, and the next start copies everything again.
func TestTrio_TargetIsAnotherCluster(t *testing.T) {
	t.Parallel()
	src, _ := pair(t)
	dst := kafkatest.Start(t, kafkatest.Options{})
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: sharedLanes})
	for p := range int32(sharedLanes) {
		kafkatest.Produce(t, src, topic, p, sequel()(50))
	}
	c := startQuietTrio(t, src, dst, topic, linkBetween(src, dst, []string{topic}))
	c.nodes[0].equal(src, dst, topic)

	dst.Wipe(t)
	for _, s := range c.nodes {
		s.exits(3, wayOutPatience)
	}
	c.start(0, 1, 2)
	c.awaitShared(0, 1, 2)
	c.nodes[0].equal(src, dst, topic)
}

// The source is restored from an older copy, which only one partition shows, and the node that has it does not lead. The link stops
// as a whole all the same, and one order lets all of it go on.
func TestTrio_SourceRestoredUnderAWorker(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	_, dst := pair(t)
	src := kafkatest.Start(t, kafkatest.Options{})
	const lanes = 6
	topic, records := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: lanes}), sequel()
	writeToAll := func() {
		for p := range int32(lanes) {
			kafkatest.Produce(t, src, topic, p, records(50))
		}
	}
	writeToAll()
	restore := src.ColdCopy(t, 1)
	c := startQuietTrio(t, src, dst, topic, linkBetween(src, dst, []string{topic}))
	by, leader := c.awaitSettled(), c.leader(0, 1, 2)
	s, hit := c.nodes[leader], int32(0)
	for by[laneKey(topic, hit)] == leader {
		hit++
	}
	kafkatest.Produce(t, src, topic, hit, records(20))
	s.equal(src, dst, topic)

	restore()
	for p := range int32(lanes) {
		s.awaitLane(topic, p, wayOutPatience, func(l laneDetail) bool { return l.Reason == "source_replaced" })
	}
	s.command("links", "accept", s.link(), "--yes").want(t, 0)
	for p := range int32(lanes) {
		s.awaitLane(topic, p, wayOutPatience, func(l laneDetail) bool { return l.State == "copying" && l.SourceOffset == 50 })
	}
	writeToAll()
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		n := 0
		for p := range int32(lanes) {
			n += len(kafkatest.Read(t, dst, topic, p, true))
		}
		return n == lanes*100+20, fmt.Sprint("the target has ", n, " records")
	})
}
