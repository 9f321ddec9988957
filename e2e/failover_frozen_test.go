package e2e

import (
	"fmt"
	"testing"
	"time"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// A process is frozen through a failover, and wakes with records left to copy. At before_open the state topic still shows the
// clean stop of its predecessor, although a producer is about to start.
func TestFailover_FrozenWriterAppendsNothing(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	for point, endPredecessor := range map[string]func(*service){
		"before_open": (*service).stop,
		"after_open":  (*service).stop,
		"before_send": (*service).stop,
		"before_seal": (*service).kill,
	} {
		t.Run(point, func(t *testing.T) {
			t.Parallel()
			src, dst := pair(t)
			topic, next := kafkatest.Topic(t, src), sequel()
			kafkatest.Produce(t, src, topic, 0, next(20))
			s := newService(t, linkBetween(src, dst, []string{topic})).start()
			s.equal(src, dst, topic)
			endPredecessor(s)
			kafkatest.Produce(t, src, topic, 0, next(20))
			writer := s.launchUntilFrozen(point)

			s.command("failover", "run", s.link(), "--yes").want(t, 0).show(t)
			promoted := logEnds(t, dst, topic)
			writer.thaw(t)
			kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
				ls, err := s.client.Links(t.Context())
				return err == nil && len(ls) == 1 && ls[0].State == api.LinkStateFailedOver, fmt.Sprintf("%+v, %v", ls, err)
			})
			s.stop() // no request of it is in flight after this
			promoted.unchanged(t, logEnds(t, dst, topic))
			if n := len(kafkatest.Read(t, dst, topic, 0, false)); n != 20 {
				t.Errorf("the target has %d records, want the 20 that the predecessor copied", n)
			}
		})
	}
}

// launchUntilFrozen starts a run, and waits until it has sent itself SIGSTOP at a failpoint.
func (s *service) launchUntilFrozen(point string) *process {
	s.t.Helper()
	p := s.launch("LOCKSTEP_FAILPOINT=" + point + ":1:stop")
	kafkatest.Eventually(s.t, startPatience, func() (bool, string) {
		return isStopped(s.t, p.cmd.Process.Pid), "lockstep has not reached " + point
	})
	return p
}
