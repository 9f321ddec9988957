package cli

import (
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// slowProducerIDs lets the target hand out 100 ids a second, from 0 on.
func (s *lossScene) slowProducerIDs() {
	var next atomic.Int64
	s.dst.ControlKey(kmsg.InitProducerID.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		s.dst.KeepControl()
		if r.(*kmsg.InitProducerIDRequest).TransactionalID != nil {
			return nil, nil, false
		}
		s.dst.SleepControl(func() { <-time.After(10 * time.Millisecond) })
		return &kmsg.InitProducerIDResponse{Version: r.GetVersion(), ProducerID: next.Add(1) - 1}, nil, true
	})
}

func (s *lossScene) stallConsumerProtocol() {
	s.Helper()
	s.useConsumerProtocol()
	s.dst.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ConsumerGroupHeartbeat}, Err: kerr.CoordinatorLoadInProgress, Count: -1})
}

// ignore lets a cluster leave requests without a response while ignored says so.
func ignore(t *testing.T, c *kafkatest.Fake, key kmsg.Key, ignored func(kmsg.Request) bool) {
	c.ControlKey(key.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		if ignored(r) {
			c.SleepControl(func() { <-t.Context().Done() })
		}
		return nil, nil, false
	})
}

func always(kmsg.Request) bool { return true }

func TestOptionalWork_FailsNoFailover(t *testing.T) {
	t.Parallel()
	const producers, members = "Warning: restart all idempotent producers", "restart the members of app"
	for name, c := range map[string]struct {
		stall func(*lossScene)
		flags string
		says  []string
	}{
		"producer ids":      {(*lossScene).slowProducerIDs, "--timeout 10s", []string{producers, "its share of --timeout"}},
		"consumer protocol": {(*lossScene).stallConsumerProtocol, "--timeout 2s", []string{members}},
		"all, planned": {func(s *lossScene) {
			s.stallConsumerProtocol()
			s.slowProducerIDs()
			s.Cleanup(s.join(s.src, "one").Close)
		}, "--planned --quiet 1s --timeout 4s", []string{producers, "1 group with members on a"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulateLoss(t, func(s *lossScene) {
				s.copyFromProducer(45_000, 0)
				c.stall(s)
				s.run(ui.ExitOK, "failover run dr --yes "+c.flags, c.says...)
			})
		})
	}
}

//lockstep:race
func TestOptionalWork_FailsNoFailoverOfAService(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.copyFromProducer(45_000, 0)
		node := s.start()
		awaitService(s.T, node, "failover plan dr", "safe: yes")
		s.slowProducerIDs()
		out, errs, code := lockstep(s.T).Through(node).Run("failover", "run", "dr", "--yes", "--timeout", "10s")
		if code != ui.ExitOK || !strings.Contains(out, "restart all idempotent") {
			s.Errorf("exit code %d\n%s%s", code, errs, out)
		}
	})
}

// Without a short --timeout, a busy broker gets the time that it needs.
func TestOptionalWork_HasItsWholeLimitByDefault(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.copyFromProducer(77, 0)
		s.slowProducerIDs()
		s.run(ui.ExitOK, "failover run dr --yes", "new producer ids are above 77")
	})
}

// A plan gives up on a wait after --timeout, unless only optional work waits.
func TestOptionalWork_FailsNoPlan(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.copyFromProducer(77, 0)
		ignore(s.T, s.dst, kmsg.InitProducerID, always)
		s.run(ui.ExitOK, "failover plan dr --timeout 1s", "safe: yes")
	})
}

func TestOptionalWork_MembersLetAFailbackFinishItsSteps(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.run(ui.ExitOK, plannedRun)
		defer s.join(s.src, "one").Close()
		commitOne(s.T, s.dst, "app", "one", 50)
		s.run(ui.ExitPartial, "failback run dr --yes --quiet 10ms --timeout 20s", "a is now the standby")
	})
}

// A killed member's session ends after 45 seconds.
func TestOptionalWork_FailbackOutwaitsASessionThatFitsItsTimeout(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.run(ui.ExitOK, plannedRun)
		member := s.join(s.src, "one")
		commitOne(s.T, s.dst, "app", "one", 50)
		defer time.AfterFunc(45*time.Second, member.Close).Stop()
		s.run(ui.ExitOK, "failback run dr --yes --quiet 10ms --timeout 1m", "a is now the standby")
	})
}

func TestOptionalWork_ResumedFailbackOutwaitsTheRestOfASession(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.run(ui.ExitOK, plannedRun)
		member := s.join(s.src, "one")
		commitOne(s.T, s.dst, "app", "one", 50)
		defer time.AfterFunc(45*time.Second, member.Close).Stop()
		s.run(ui.ExitPartial, "failback run dr --yes --quiet 10ms --timeout 20s")
		s.run(ui.ExitOK, "failback resume dr --yes --timeout 1m")
	})
}

func TestOptionalWork_SearchForPartialTransactionsFailsNoFailback(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.cutTransfer()(kgo.TryAbort)
		s.run(ui.ExitOK, "failover run dr --yes --force", "one/0 2 102-107 101-102")
		topic := s.src.TopicInfo("one").TopicID
		ignore(s.T, s.src, kmsg.Fetch, func(r kmsg.Request) bool { // only the search reads the first record at risk
			return slices.ContainsFunc(r.(*kmsg.FetchRequest).Topics, func(t kmsg.FetchRequestTopic) bool {
				return t.TopicID == topic && t.Partitions[0].FetchOffset == 102
			})
		})
		s.run(ui.ExitOK, "failback run dr --yes --quiet 10ms --timeout 8s --export "+filepath.Join(s.TempDir(), "tail"), "it is not known whether any is partial")
	})
}
