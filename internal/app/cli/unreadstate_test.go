package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/ui"
	"lockstep/internal/statelog"
)

// placeState gives the state topic's first partition these replicas, and a min ISR of 2. Only broker 0 is up.
func (s *lossScene) placeState(leader int32, replicas, isr []int32) (repair func()) {
	s.Helper()
	topic := statelog.Topic("dr")
	if _, err := kadm.NewClient(s.dst.Admin()).AlterTopicConfigs(s.Context(), []kadm.AlterConfig{{Name: "min.insync.replicas", Value: new("2")}}, topic); err != nil {
		s.Fatal(err)
	}
	return s.breakTopic(topic, func(t *kmsg.MetadataResponseTopic) {
		p := &t.Partitions[0]
		p.Leader, p.Replicas, p.ISR = leader, replicas, isr
	})
}

func (s *lossScene) hideStateEnd() *kfake.FaultHandle {
	return s.dst.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: statelog.Topic("dr"), Err: kerr.OffsetNotAvailable, Count: -1})
}

func TestPlan_SaysNoIfBrokersOfTheStateTopicAreDown(t *testing.T) {
	t.Parallel()
	for cause, leader := range map[string]int32{"below min ISR": 0, "without a leader": -1} {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			simulateLoss(t, func(s *lossScene) {
				s.placeState(leader, []int32{0, 8, 9}, []int32{0})
				s.hideStateEnd()
				began := time.Now()
				out := s.run(ui.ExitOK, "failover plan dr", "safe: no", cause, "broker 8 is down, broker 9 is down", "no run can start now")
				if took := time.Since(began); took > 10*time.Second || strings.Contains(out, "--force") {
					t.Errorf("after %s: %s", took, out)
				}
				s.run(ui.ExitOK, "failover plan dr -o json", `"safe": "no"`, `"steps": []`, `"rpo": []`)
				lockstep(t).With("-c", s.file).Typing("yes\n").Line(ui.ExitRefused, "failover run dr --force", "nothing was done")
				s.run(ui.ExitTimeout, "failover run dr --yes --force --timeout 20s")
			})
		})
	}
}

func TestPlan_WaitsForAStateTopicThatCanRecover(t *testing.T) {
	t.Parallel()
	// Broker 0 stands for every replica that is up.
	for name, p := range map[string]struct {
		leader        int32
		replicas, isr []int32
	}{
		"a slow broker":     {0, []int32{0}, []int32{0}},
		"a rolling restart": {0, []int32{0, 0, 9}, []int32{0, 0}},
		"an election":       {-1, []int32{0, 0, 9}, []int32{0, 0}},
		"lagging followers": {0, []int32{0, 0, 0}, []int32{0}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulateLoss(t, func(s *lossScene) {
				repair, fault := s.placeState(p.leader, p.replicas, p.isr), s.hideStateEnd()
				defer time.AfterFunc(15*time.Second, func() { repair(); fault.Remove() }).Stop()
				s.run(ui.ExitOK, "failover plan dr", "safe: yes")
			})
		})
	}
}

func TestPlan_IsCompleteIfTheStateTopicCanBeRead(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.placeState(0, []int32{0, 8, 9}, []int32{0})
		s.run(ui.ExitOK, "failover plan dr", "safe: no", "below min ISR", "3 topics complete")
	})
}
