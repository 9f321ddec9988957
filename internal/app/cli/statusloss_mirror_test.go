package cli

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// breakMirror changes what the target's metadata says of topic one.
func (s *lossScene) breakMirror(change func(*kmsg.MetadataResponseTopic)) (repair func()) {
	s.Helper()
	return s.breakTopic("one", change)
}

func (s *lossScene) breakTopic(name string, change func(*kmsg.MetadataResponseTopic)) (repair func()) {
	s.Helper()
	all, err := kmsg.NewPtrMetadataRequest().RequestWith(s.Context(), s.dst.Admin())
	if err != nil {
		s.Fatal(err)
	}
	change(&all.Topics[slices.IndexFunc(all.Topics, func(t kmsg.MetadataResponseTopic) bool { return *t.Topic == name })])
	var repaired atomic.Bool
	s.dst.ControlKey(kmsg.Metadata.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		s.dst.KeepControl()
		if repaired.Load() {
			return nil, nil, false
		}
		asked, resp := r.(*kmsg.MetadataRequest).Topics, *all
		resp.Version = r.GetVersion()
		resp.Topics = slices.DeleteFunc(slices.Clone(all.Topics), func(t kmsg.MetadataResponseTopic) bool {
			return asked != nil && !slices.ContainsFunc(asked, func(a kmsg.MetadataRequestTopic) bool {
				return a.TopicID == t.TopicID || a.Topic != nil && *a.Topic == *t.Topic
			})
		})
		return &resp, nil, true
	})
	return func() { repaired.Store(true) }
}

func (s *lossScene) deleteMirror() {
	s.Helper()
	if _, err := kadm.NewClient(s.dst.Admin()).DeleteTopic(s.Context(), "one"); err != nil {
		s.Fatal(err)
	}
}

func (s *lossScene) recreateMirror() {
	s.Helper()
	s.deleteMirror()
	kafkatest.Topic(s.T, s.dst, kafkatest.TopicOptions{Name: "one", Partitions: 1})
}

func withoutLeader(t *kmsg.MetadataResponseTopic) {
	t.Partitions[0].Leader = -1
	t.Partitions[0].ErrorCode = kerr.LeaderNotAvailable.Code
}

func notAuthorized(t *kmsg.MetadataResponseTopic) {
	t.Partitions = nil
	t.ErrorCode = kerr.TopicAuthorizationFailed.Code
}

var mirrorFaults = map[string]func(*lossScene){
	"deleted":        (*lossScene).deleteMirror,
	"recreated":      (*lossScene).recreateMirror,
	"not authorized": func(s *lossScene) { s.breakMirror(notAuthorized) },
}

func TestLoss_OfAMirrorLostBeforeTheFailoverIsNotZero(t *testing.T) {
	t.Parallel()
	for name, fault := range mirrorFaults {
		for _, flags := range []string{"--force", "--force --planned"} {
			t.Run(name+" "+flags, func(t *testing.T) {
				t.Parallel()
				simulateLoss(t, func(s *lossScene) {
					fault(s)
					s.run(ui.ExitOK, "failover run dr --yes "+flags)
					out := s.run(ui.ExitOK, "failover status dr", "the loss in one is not known", "mirror was deleted")
					if strings.Contains(flags, "--planned") && !strings.Contains(out, "except perhaps one") {
						s.Error("the step drain ignores the mirror")
					}
					saysOnce(s.T, awaitService(s.T, s.start(), "status", "WARNING dr: what failover"), "the loss in one")
				})
			})
		}
	}
}

func TestLoss_IgnoresAMirrorLostAfterTheFailover(t *testing.T) {
	t.Parallel()
	for name, fault := range mirrorFaults {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulateLoss(t, func(s *lossScene) {
				s.transact(3)(kgo.TryCommit)
				s.run(ui.ExitOK, "failover run dr --yes")
				fault(s)
				s.run(ui.ExitOK, "failover status dr", "lost 3 records")
			})
		})
	}
}

//lockstep:race
func TestLoss_WaitsForTheLeaderOfAMirror(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.transact(3)(kgo.TryCommit)
		repair := s.breakMirror(withoutLeader)
		s.run(ui.ExitPartial, "failover run dr --yes --force")
		s.run(ui.ExitOK, "failover status dr", "the loss in one is not known", "mirror was deleted or cannot be read")

		s.sourceDown.Store(true)
		p := s.start()
		saysOnce(s.T, awaitService(s.T, p, "status -o json", "offsets_at_least"), `"offsets_at_least": 0`)

		s.sourceDown.Store(false)
		repair()
		s.run(ui.ExitOK, "failover resume dr --yes")
		awaitService(s.T, p, "status", "lost 3 records")
	})
}

func TestLoss_OfARebuiltMirrorIsZero(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.deleteMirror()
		p := s.start()
		awaitService(s.T, p, "lanes list", "target_lost")
		s.run(ui.ExitOK, "lanes rebuild dr:one/0 --yes --server http://"+p.Listen+" --token-file "+p.TokenFile())
		awaitService(s.T, p, "status", "dr: safe to fail over: yes")
		if out := s.run(ui.ExitOK, "failover plan dr") + s.run(ui.ExitOK, "failover run dr --yes --planned"); strings.Contains(out, "never copied") {
			s.Error("the rebuild has copied everything")
		}
		s.run(ui.ExitOK, "failover status dr", "nothing was lost")
	})
}
