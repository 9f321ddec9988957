package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// awaitStatus waits until lockstep status contains a text.
func (s *service) awaitStatus(text string) (r result) {
	s.t.Helper()
	kafkatest.Eventually(s.t, time.Minute, func() (bool, string) {
		l, err := s.client.Link(s.t.Context(), s.link())
		return err == nil && strings.Contains(fmt.Sprint(l), text), fmt.Sprintf("%+v, %v", l, err)
	})
	return s.status().says(s.t, text)
}

func TestStateTopic_ChangedWhileRunning(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	s, src, dst, _, healthy := twoTopics(t)
	state := stateTopic(s.link())
	setTopic(t, dst, state, map[string]string{"cleanup.policy": "delete", "segment.ms": "86400000"})
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		got := setting(t, dst, state, "cleanup.policy") + " " + setting(t, dst, state, "segment.ms")
		return got == "compact 600000" && strings.Contains(s.now().log(), "repaired a config of the state topic"), got
	})
	if _, err := dst.Kadm().UpdatePartitions(t.Context(), 17, state); err != nil {
		t.Fatal(err)
	}
	s.awaitStatus("has 17 partitions instead of 16").says(t, "copies records again")
	s.goesOn(src, dst, healthy)
	s.stop()
}

func TestStateTopic_GoneWhileRunning(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	for name, recreate := range map[string]bool{"Deleted": false, "Recreated": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, src, dst, lost, healthy := twoTopics(t)
			state := stateTopic(s.link())
			deleteTopic(t, dst, state)
			if recreate {
				kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: state, Partitions: 16, Configs: map[string]string{"cleanup.policy": "compact"}})
			}
			kafkatest.Produce(t, src, lost, 0, sequel()(5), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
			kafkatest.Produce(t, src, lost, 0, sequel()(5)) // after a marker: its offset cannot be stored any more
			s.awaitStatus("state topic "+state+" on cluster backup was deleted").says(t, "state_lost", "copies records again")
			for _, topic := range []string{lost, healthy} {
				s.stopsAs(topic, 0, "state_lost")
			}
			if l, err := s.client.Link(t.Context(), s.link()); err != nil || l.State != api.LinkStateStopped || l.SafeToFailOver.Answer == "yes" {
				t.Errorf("the link shows %+v, %v", l, err)
			}
			if !strings.Contains(s.now().log(), "the state topic is lost") {
				t.Error("the log does not report the loss")
			}
			was := logEnds(t, dst, lost, healthy)
			kafkatest.Produce(t, src, healthy, 0, sequel()(10))
			s.stop()
			if topicExists(t, dst, state) != recreate {
				t.Error("the state topic was created again")
			}
			if !recreate {
				if r := s.command("failover", "plan", s.link()).says(t, "state topic "+state+" is missing", "copies records again"); r.code == 0 || strings.Contains(r.stderr, "never copied") {
					t.Errorf("the plan without a state topic: %s", r)
				}
			}
			s.start().stopsAs(healthy, 0, "not_empty")
			s.stop()
			was.unchanged(t, logEnds(t, dst, lost, healthy))
		})
	}
}

// A link whose state topic is refused at the start stops alone.
func TestStateTopic_RefusedAtStartStopsOneLink(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic, other := kafkatest.Topic(t, src), kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(20, 1))
	c := linkBetween(src, dst, []string{topic})
	c.links = append(c.links, linkConf{include: []string{exactly(other)}})
	s := newService(t, c)
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: stateTopic(s.conf.links[1].name), Partitions: 16, Configs: map[string]string{"cleanup.policy": "delete"}})
	s.launch()
	s.of(1).awaitStatus("cleanup.policy is delete")
	s.equal(src, dst, topic)
	s.stop()
	s.once(3).says(t, "cleanup.policy is delete")
}
