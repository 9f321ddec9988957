package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/api"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// Some topics are failed over while the link goes on with the others: nothing more arrives in those, also after a restart, and
// their groups are the target's. Who still writes to them on the source is told of.
func TestFailover_SomeTopics(t *testing.T) {
	t.Parallel()
	src, dst := pair(t)
	gone, stays, group := kafkatest.Topic(t, src), kafkatest.Topic(t, src), groupName("part")
	for _, topic := range []string{gone, stays} {
		kafkatest.Produce(t, src, topic, 0, kafkatest.Records(40, 1), kafkatest.ProduceOptions{Plain: true}) // a producer id could be Lockstep's, and need another marker
	}
	stand(t, src, group, stands{laneKey(gone, 0): 10, laneKey(stays, 0): 10})
	c := linkBetween(src, dst, []string{gone, stays})
	c.links[0].more = []string{keeping(group)}
	s := newService(t, c).start()
	s.awaitStands(dst, group, stands{laneKey(gone, 0): 10, laneKey(stays, 0): 10})
	s.command("failover", "plan", s.link(), "--topics", "nonsense").want(t, 1).says(t, "copies no topic")
	s.command("failover", "run", s.link(), "--topics", gone, "--yes").want(t, 0)
	promoted := int64(41)
	if run := s.failoverRun(); strings.Contains(run.Step("seal").Detail, "not needed") { // the node stopped the lane in time
		promoted = 40
	}

	for _, topic := range []string{gone, stays} {
		kafkatest.Produce(t, src, topic, 0, dated(5, time.Now()))
	}
	kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
		ps := s.linkStatus().Problems
		return len(ps) == 1 && ps[0].Topic == gone && ps[0].State == "split_brain" && s.metric("lockstep_link_split_brain") == 1, fmt.Sprintf("%+v", ps)
	})
	s.status().says(t, "split brain")
	stand(t, src, group, stands{laneKey(gone, 0): 20, laneKey(stays, 0): 20})
	s.awaitStands(dst, group, stands{laneKey(gone, 0): 10, laneKey(stays, 0): 20})
	s.stop()
	s.start()
	s.awaitLane(gone, 0, copyPatience, func(l laneDetail) bool { return l.Reason == string(model.ReasonFailedOver) })
	s.awaitLane(stays, 0, copyPatience, func(l laneDetail) bool { return l.State == "copying" && l.SourceOffset == 45 })
	s.command("topics", "resume", s.link()+":"+gone, "--yes").want(t, 3).says(t, "failover")
	if end := logEnds(t, dst, gone)[gone][0]; end != promoted {
		t.Errorf("the topic that was failed over ends at %d, want %d", end, promoted)
	}
	s.stop()
}

// A planned failover loses nothing, and one that was not sealed yet is undone without a trace.
func TestFailover_PlannedAndAborted(t *testing.T) {
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 2})
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(40, 1))
	s := newService(t, linkBetween(src, dst, []string{topic})).start()
	s.equal(src, dst, topic)
	if r := s.command(failsAt+"failover_after_stop:1", "failover", "run", s.link(), "--yes", "--planned", "--quiet", "0.5"); r.code != -1 {
		t.Fatalf("it did not die: %s", r)
	}
	kafkatest.Eventually(t, 20*time.Second, func() (bool, string) { l := s.linkStatus(); return l.State == api.LinkStateFailedOver, l.State })
	s.command("failover", "abort", s.link(), "--yes", "--take-over").want(t, 0)
	kafkatest.Produce(t, src, topic, 1, kafkatest.Records(40, 2))
	s.equal(src, dst, topic)

	s.command("failover", "run", s.link(), "--yes", "--planned", "--quiet", "0.5").want(t, 0).says(t, "everything is on backup")
	s.command("failover", "abort", s.link(), "--yes").want(t, 3)
	kafkatest.MustEqual(t, src, dst, []kafkatest.Pair{{Src: topic, Dst: topic}})
	s.stop()
}
