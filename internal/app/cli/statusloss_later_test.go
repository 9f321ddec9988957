package cli

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/api"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/simnet"
)

// failOver forces a failover, and returns the run's ID.
func (s *lossScene) failOver(flags string) string {
	s.Helper()
	return regexp.MustCompile(`\(run\s([0-9a-f]{8})`).FindStringSubmatch(s.run(ui.ExitOK, "failover run dr --yes --force "+flags))[1]
}

func (s *lossScene) statusJSON(args string) api.FailoverRunAnswer {
	s.Helper()
	return clitest.JSON[api.FailoverRunAnswer](lockstep(s.T).With("-c", s.file), strings.Fields("failover status dr "+args)...)
}

// truncateSource makes the source's partitions end at offset 100 again, as a power failure may.
func (s *lossScene) truncateSource() {
	s.src.ControlKey(kmsg.ListOffsets.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		s.src.KeepControl()
		resp := r.ResponseKind().(*kmsg.ListOffsetsResponse)
		for _, t := range r.(*kmsg.ListOffsetsRequest).Topics {
			if t.Partitions[0].Timestamp != -1 || strings.HasPrefix(t.Topic, "lockstep.") {
				return nil, nil, false
			}
			resp.Topics = append(resp.Topics, kmsg.ListOffsetsResponseTopic{Topic: t.Topic, Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: 100}}})
		}
		return resp, nil, true
	})
}

func TestLoss_OutlastsTheRecordsOnTheOldSource(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*lossScene){
		"truncated": (*lossScene).truncateSource,
		"deleted":   func(s *lossScene) { s.deleteOnSource("one") },
		"recreated": func(s *lossScene) {
			s.deleteOnSource("one")
			kafkatest.Topic(s.T, s.src, kafkatest.TopicOptions{Name: "one", Partitions: 1})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulateLoss(t, func(s *lossScene) {
				kafkatest.Produce(s.T, s.src, "one", 0, kafkatest.Records(5, 2))
				id := s.failOver("")
				lose(s)
				s.run(ui.ExitOK, "failover status dr", "at least 5 offsets")
				if lost := s.statusJSON("").Lost; len(lost) != 1 || lost[0].From != 100 || *lost[0].To != 105 {
					s.Errorf("lost %+v, want offsets 100 up to 105", lost)
				}
				awaitService(s.T, s.start(), "status", "WARNING dr: what failover")
				s.run(ui.ExitOK, "failback run dr --yes --export "+filepath.Join(s.TempDir(), "tail"), "one/0", "not counted or exported")
				s.run(ui.ExitOK, "failover status dr "+id, "one 5 ", "2 other topics complete")
			})
		})
	}
}

//lockstep:race
func TestLoss_OfADeletedMirrorThroughTheServiceAndTheFailback(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.deleteMirror()
		kafkatest.Produce(s.T, s.src, "two", 0, kafkatest.Records(3, 2))
		s.sourceDown.Store(true)
		id := s.failOver("")
		s.sourceDown.Store(false)
		if out := awaitService(s.T, s.start(), "failover status dr", "at least 3 offsets"); strings.Contains(out, "complete") {
			s.Error("the plan's outdated table is shown")
		}
		if out := s.run(ui.ExitOK, "failback run dr --yes --export "+filepath.Join(s.TempDir(), "tail"), "only copy"); strings.Contains(out, "retire") {
			s.Error("the failback suggests deleting the only copy")
		}
		s.run(ui.ExitOK, "failover status dr "+id, "one not known", "found 3 records")
	})
}

func TestLoss_OfADiscardedWave(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.transact(3)(kgo.TryCommit)
		id := s.failOver("--topics one")
		s.run(ui.ExitOK, "failover discard dr --yes", "again for the topics of failover "+id)
		if out := s.run(ui.ExitOK, "failover status dr "+id, "has undone this failover"); strings.Contains(out, "MISSING") {
			s.Error("records that the link will copy are shown as missing")
		}
	})
}

func TestLoss_InTheJSONOfFailoverStatus(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.transact(3)(kgo.TryCommit)
		s.sourceDown.Store(true)
		id := s.failOver("")
		if loss := s.statusJSON("").Loss; loss == nil || loss.Records != nil {
			s.Errorf("without the source: %+v, want an unknown loss", loss)
		}
		s.sourceDown.Store(false)
		p := s.start()
		awaitService(s.T, p, "status", "lost 3 records")
		ways := []string{id, id + " --server http://" + p.Listen}
		for _, args := range ways {
			if loss := s.statusJSON(args).Loss; loss == nil || loss.Records == nil || *loss.Records != 3 {
				s.Errorf("%s: %+v, want 3 records", args, loss)
			}
		}
		s.run(ui.ExitOK, "failback run dr --yes --export "+filepath.Join(s.TempDir(), "tail"))
		for _, args := range ways {
			if got := s.statusJSON(args); got.Loss != nil || got.FollowedBy == nil || *got.FollowedBy.Plan.RPO[0].Records != 3 {
				s.Errorf("%s: %+v, want only the failback's count of 3", args, got)
			}
		}
	})
}

func TestLoss_OfExpiredRecordsIsNeitherExactNorZero(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.transact(3)(kgo.TryCommit)
		s.sourceDown.Store(true)
		id := s.failOver("")
		s.sourceDown.Store(false)
		var upTo kadm.Offsets
		upTo.AddOffset("one", 0, 104, -1)
		if _, err := kadm.NewClient(s.src.Admin()).DeleteRecords(s.Context(), upTo); err != nil {
			s.Fatal(err)
		}
		s.run(ui.ExitOK, "failover status dr", "has deleted offsets", "at least 4 offsets")
		p := s.start()
		awaitService(s.T, p, "status", "WARNING dr: what failover")
		s.run(ui.ExitOK, "failback plan dr", "WARNING", "one/0", "how many records never reached the target is not known")
		out := s.run(ui.ExitOK, "failback run dr --yes --server http://"+p.Listen+" --token-file "+p.TokenFile(), "not counted or exported")
		if strings.Contains(out, "3 topics complete") || strings.Contains(out, "all records") {
			s.Error("the failback denies the loss")
		}
		s.run(ui.ExitOK, "failover status dr "+id, "not counted or exported")
	})
}

func TestLoss_InAFailbackPlanWithAnOpenTransaction(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.transact(4)(kgo.TryAbort)
		s.transact(2)
		s.failOver("")
		s.run(ui.ExitOK, "failover status dr", "until a transaction on the old source ends")
		s.run(ui.ExitOK, "failback plan dr", "; up to 2 records never reached")
	})
}

func TestLoss_InAFailbackToASourceWithoutItsTopic(t *testing.T) {
	t.Parallel()
	const unknown, none = "how many records never reached the target is not known", "; 0 records never reached"
	for name, c := range map[string]struct {
		wave, down, recreated bool
		want                  string
	}{
		"deleted after an outage":   {down: true, want: unknown},
		"recreated after an outage": {down: true, recreated: true, want: unknown},
		"the failover saw its end":  {want: none},
		"its wave saw its end":      {wave: true, down: true, want: none},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulateLoss(t, func(s *lossScene) {
				if c.wave {
					s.failOver("--planned --topics one")
				}
				simnet.Tick()
				s.sourceDown.Store(c.down)
				s.failOver("")
				s.sourceDown.Store(false)
				s.deleteOnSource("one")
				if c.recreated {
					kafkatest.Topic(s.T, s.src, kafkatest.TopicOptions{Name: "one", Partitions: 1})
				}
				s.run(ui.ExitOK, "failback plan dr", "safe: yes", c.want)
			})
		})
	}
}

func TestLoss_KeepsItsOffsetsIfTheSourceFailsAgain(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.transact(3)(kgo.TryCommit)
		s.sourceDown.Store(true)
		s.run(ui.ExitOK, "failover run dr --yes --force")
		p := s.start()
		s.sourceDown.Store(false)
		awaitService(s.T, p, "status", "lost 3 records")
		p.Stop()
		lost := func() []model.Lost {
			var answer api.FailoverRunAnswer
			out, errs, _ := lockstep(s.T).Run("failover", "status", "dr", "-o", "json", "-c", s.file)
			if err := json.Unmarshal([]byte(out), &answer); err != nil || len(answer.Lost) != 1 || answer.Lost[0].To == nil {
				s.Fatalf("no range of lost offsets (%v):\n%s%s", err, out, errs)
			}
			return answer.Lost
		}
		counted := lost()[0]
		s.sourceDown.Store(true)
		if stored := lost()[0]; stored.From != counted.From || *stored.To < counted.From+3 {
			s.Errorf("the lost offsets are %d to %d, and were %d to %d", stored.From, *stored.To, counted.From, *counted.To)
		}
	})
}

func TestLoss_HasItsTimeSpanAndSurvivesARestart(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.transact(3)(kgo.TryCommit)
		<-time.After(1400 * time.Millisecond)
		s.transact(2)(kgo.TryCommit)
		<-time.After(time.Minute)
		s.run(ui.ExitOK, "failover run dr --yes --force")
		s.run(ui.ExitOK, "failover status dr", "lost 5 records, written within 1.4s")
		p := s.start()
		awaitService(s.T, p, "status -o json", `"span_seconds": 1.4`)
		p.Stop()

		s.sourceDown.Store(true)
		s.run(ui.ExitOK, "failover status dr", "lost 5 records, written within 1.4s")
		awaitService(s.T, s.start(), "status", "lost 5 records")
	})
}
