package cli

import (
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/api"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// lossScene is a link that has copied everything, and whose service is not running.
type lossScene struct {
	sharedGroup
	sourceDown atomic.Bool
}

func simulateLoss(t *testing.T, test func(*lossScene)) {
	t.Helper()
	kafkatest.Simulate(t, func(t *testing.T) {
		s := &lossScene{sharedGroup: newSharedGroup(t)}
		s.src.Control(func(kmsg.Request) (kmsg.Response, error, bool) {
			s.src.KeepControl()
			if s.sourceDown.Load() {
				return nil, kgo.ErrClientClosed, true
			}
			return nil, nil, false
		})
		test(s)
	})
}

func (s *lossScene) start() *servicetest.Node {
	return servicetest.StartBetween(s.T, s.src, s.dst, sharedLinks)
}

// transact writes n records to topic one in a transaction.
func (s *lossScene) transact(n int) (end func(kgo.TransactionEndTry)) {
	s.Helper()
	cl := kafkatest.NewClient(s.T, s.src, kgo.TransactionalID("shop"), kgo.TransactionTimeout(10*time.Minute), kgo.DefaultProduceTopic("one"))
	if err := cl.BeginTransaction(); err != nil {
		s.Fatal(err)
	}
	records, _ := numbered("tail", n)
	if err := cl.ProduceSync(s.Context(), records...).FirstErr(); err != nil {
		s.Fatal(err)
	}
	return func(how kgo.TransactionEndTry) {
		if err := cl.EndTransaction(s.Context(), how); err != nil {
			s.Fatal(err)
		}
	}
}

func awaitService(t *testing.T, p *servicetest.Node, line, want string) string {
	t.Helper()
	out := lockstep(t).Through(p).Await(30*time.Second, line, func(o clitest.Output) bool { return strings.Contains(o.Stdout, want) }).Stdout
	t.Logf("$ lockstep %s\n%s", line, out)
	return out
}

func TestLoss_IsToldOnceItIsKnown(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.transact(3)(kgo.TryCommit)
		s.transact(4)(kgo.TryAbort)
		s.sourceDown.Store(true)
		s.run(ui.ExitOK, "failover plan dr", "not known yet")
		s.run(ui.ExitOK, "failover run dr --yes --force", "what it lacks is not known yet")
		s.run(ui.ExitOK, "failover status dr", "not known yet")
		p := s.start()
		awaitService(s.T, p, "status", "not known yet")

		s.sourceDown.Store(false)
		saysOnce(s.T, awaitService(s.T, p, "status", "lost 3 records"), "a failback exports them", "--tail forward")
		awaitService(s.T, p, "status -o json", `"records": 3`)
		awaitService(s.T, p, "failover status dr", "lost 3 records")
		s.run(ui.ExitOK, "failover status dr", "lost 3 records")

		s.sourceDown.Store(true)
		awaitService(s.T, p, "status", "once a responds again")
		saysOnce(s.T, awaitService(s.T, p, "status", "failed_over"), "lost 3 records")

		s.sourceDown.Store(false)
		file := filepath.Join(s.TempDir(), "tail")
		out, errs, _ := lockstep(s.T).Typing("y\n").Run("failback", "run", "dr", "--export", file, "-c", s.file)
		s.Log(errs, out)
		prompt, _, _ := strings.Cut(errs, "cannot be undone")
		saysOnce(s.T, prompt, "; 3 records never reached", file, "--tail keep", "--tail forward", "--tail rebuild")
		saysOnce(s.T, out, "3 records, in "+file, "--tail keep")
		if out := awaitService(s.T, p, "status -o json", `"state": "copying"`); strings.Contains(out, "losses") {
			s.Error("the loss outlasts the failback")
		}
	})
}

//lockstep:race
func TestLoss_InAResumedFailback(t *testing.T) {
	t.Parallel()
	for _, choice := range []string{"keep", "forward", "rebuild"} {
		t.Run(choice, func(t *testing.T) {
			t.Parallel()
			simulateLoss(t, func(s *lossScene) {
				s.transact(3)(kgo.TryCommit)
				s.run(ui.ExitOK, "failover run dr --yes")
				file := filepath.Join(s.TempDir(), "tail")
				interrupted := lockstep(s.T).WithStderr(failsAtTurn{s})
				if _, _, code := interrupted.Run("failback", "run", "dr", "--yes", "--timeout", "30s", "--tail", choice, "--export", file, "-c", s.file); code == ui.ExitOK {
					s.Fatal("the failback was not interrupted")
				}
				s.sourceDown.Store(false)
				out, errs, _ := lockstep(s.T).Typing("y\n").Run("failback", "resume", "dr", "-c", s.file)
				saysOnce(s.T, errs, "export: 3 records, in "+file, "--tail "+choice)
				saysOnce(s.T, out, "export: 3 records, in "+file, "--tail "+choice)
			})
		})
	}
}

// failsAtTurn is a standard error that stops the source when a failback reports the step turn.
type failsAtTurn struct{ *lossScene }

func (f failsAtTurn) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "turn: ") {
		f.sourceDown.Store(true)
	}
	return len(line), nil
}

func TestLoss_NothingLostIsNoWarning(t *testing.T) {
	t.Parallel()
	for name, planned := range map[string]bool{"aborted records": false, "planned, then the source stops": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulateLoss(t, func(s *lossScene) {
				if planned {
					s.run(ui.ExitOK, "failover run dr --yes --planned")
					s.sourceDown.Store(true)
				} else {
					s.transact(2)(kgo.TryAbort)
					s.run(ui.ExitOK, "failover run dr --yes")
				}
				if out := awaitService(s.T, s.start(), "status", "lost no records"); strings.Contains(out, "WARNING") {
					s.Error("status warns")
				}
			})
		})
	}
}

func TestLoss_WaitsForAnOpenTransactionAndOmitsLaterWrites(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		end := s.transact(2)
		s.run(ui.ExitOK, "failover run dr --yes --force")
		p := s.start()
		awaitService(s.T, p, "status", "not known yet")
		later, _ := numbered("later", 5)
		for _, r := range later {
			r.Timestamp = time.Now()
		}
		kafkatest.Produce(s.T, s.src, "two", 0, later)
		awaitService(s.T, p, "status", "split brain")
		end(kgo.TryCommit)
		awaitService(s.T, p, "status", "lost 2 records")
	})
}

func TestFailoverStatus_OmitsNoSplitBrainInSilence(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string]string{"the whole link": "", "a wave": " --topics two"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulateLoss(t, func(s *lossScene) {
				const found, unchecked = "split_brain: ", "not checked for a split brain"
				p := s.start()
				s.run(ui.ExitOK, "failover run dr --yes --planned"+flags)
				if out := s.run(ui.ExitOK, "failover status dr") + awaitService(s.T, p, "failover status dr", "nothing was lost"); strings.Contains(out, "split") {
					s.Error("it mentions a split brain before any write")
				}
				late := kgo.StringRecord("late")
				late.Timestamp = time.Now()
				kafkatest.Produce(s.T, s.src, "two", 0, []*kgo.Record{late})
				s.run(ui.ExitOK, "failover status dr", found)
				awaitService(s.T, p, "failover status dr", found)

				s.sourceDown.Store(true)
				s.run(ui.ExitOK, "failover status dr", "nothing was lost", unchecked, "lockstep status")
				awaitService(s.T, p, "failover status dr -o json", `"split_brain": "`)
			})
		})
	}
}

func TestStatus_KeepsTheSplitBrainOfAWaveThroughLaterFailovers(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		p := s.start()
		s.run(ui.ExitOK, "failover run dr --yes --planned --topics two")
		late := kgo.StringRecord("late")
		late.Timestamp = time.Now()
		kafkatest.Produce(s.T, s.src, "two", 0, []*kgo.Record{late})
		awaitService(s.T, p, "status", "split brain")
		for _, flags := range []string{" --topics one", ""} {
			s.run(ui.ExitOK, "failover run dr --yes --force"+flags)
			<-time.After(10 * time.Second) // the service looks at the old source several times
			awaitService(s.T, p, "status", "a producer wrote to two/0")
		}
	})
}

func TestLoss_OfAnotherSourceIsNotZero(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.run(ui.ExitOK, "failover run dr --yes")
		s.deleteOnSource("one")
		kafkatest.Topic(s.T, s.src, kafkatest.TopicOptions{Name: "one", Partitions: 1})
		kafkatest.Produce(s.T, s.src, "one", 0, kafkatest.Records(100, 2))
		s.run(ui.ExitOK, "failover status dr", "differs from what was copied")
		other := kafkatest.NewFake(s.T, kfake.ClusterID("other"))
		awaitService(s.T, servicetest.StartBetween(s.T, other, s.dst, sharedLinks), "status", "not the one that was copied")
	})
}

func TestLoss_WhenTheClustersHaveOtherPartitions(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		source, target := kadm.NewClient(s.src.Admin()), kadm.NewClient(s.dst.Admin())
		if _, err := source.CreatePartitions(s.Context(), 1, "two"); err != nil {
			s.Fatal(err)
		}
		unseen, _ := numbered("unseen", 5)
		kafkatest.Produce(s.T, s.src, "two", 1, unseen)
		s.transact(3)(kgo.TryCommit)
		s.sourceDown.Store(true)
		s.run(ui.ExitOK, "failover run dr --yes --force")
		s.sourceDown.Store(false)
		s.run(ui.ExitOK, "failover status dr", "lost 8 records")

		if _, err := target.CreatePartitions(s.Context(), 1, "one"); err != nil {
			s.Fatal(err)
		}
		if _, err := target.DeleteTopic(s.Context(), "three"); err != nil {
			s.Fatal(err)
		}
		s.run(ui.ExitOK, "failover status dr", "lost 8 records")

		s.deleteOnSource("two")
		s.run(ui.ExitOK, "failover status dr", "one 3 ", "the loss in two is not known")
		awaitService(s.T, s.start(), "status", "WARNING dr: what failover")
	})
}

func TestLoss_OutlastsTheReturnToThePrimary(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		p := s.start()
		awaitService(s.T, p, "status", "dr: safe to fail over: yes")
		s.run(ui.ExitOK, "links pause dr --yes --server http://"+p.Listen+" --token-file "+p.TokenFile())
		s.transact(3)(kgo.TryCommit)
		id := regexp.MustCompile(`run ([0-9a-f]{8})`).FindStringSubmatch(s.run(ui.ExitOK, "failover run dr --yes --force"))[1]
		file := filepath.Join(s.TempDir(), "tail")
		s.run(ui.ExitOK, "failback run dr --yes --export "+file)
		awaitService(s.T, p, "status", "back: safe to fail over: yes")
		s.run(ui.ExitOK, "failover run back --yes --planned")
		s.run(ui.ExitOK, "failback run back --yes", "dr is paused", "lockstep links resume dr")
		s.run(ui.ExitOK, "failover status dr "+id, "found 3 records", file)
		s.transact(5)(kgo.TryCommit)
		if out := s.run(ui.ExitOK, "failover status dr -o json "+id); strings.Contains(out, `"lost"`) || strings.Contains(out, `"split_brain"`) {
			s.Error("the link's present lag counts for the old failover")
		}
	})
}

func TestStatus_StartedInAnOutageNoticesTheFailover(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.sourceDown.Store(true)
		p := s.start()
		awaitService(s.T, p, "status", "does not respond")
		s.run(ui.ExitOK, "failover run dr --yes --force")
		ended := time.Now()
		awaitService(s.T, p, "status", "failed_over")
		if took := time.Since(ended); took > 10*time.Second {
			s.Errorf("it took %s of simulated time", took)
		}
	})
}

func TestMetrics_ShowNoGroupAsSyncedOnceTheSourceIsDown(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		const synced = `lockstep_group_state{group="app",link="dr",state="synced"} 1`
		p := s.start()
		kafkatest.Eventually(s.T, time.Minute, func() (bool, string) { return strings.Contains(p.Metrics(), synced), p.Metrics() })
		s.src.Control(func(kmsg.Request) (kmsg.Response, error, bool) {
			s.src.KeepControl()
			s.src.SleepControl(func() { <-s.Context().Done() })
			return nil, kgo.ErrClientClosed, true
		})
		awaitService(s.T, p, "status", "does not respond")
		if strings.Contains(p.Metrics(), synced) {
			s.Error("the metrics still have " + synced)
		}
	})
}

func TestLoss_OfWavesOnThreeNodes(t *testing.T) {
	t.Parallel()
	s := &lossScene{sharedGroup: newSharedGroup(t)}
	s.transact(3)(kgo.TryCommit)
	s.run(ui.ExitOK, "failover run dr --yes --force --topics one,two")
	nodes := servicetest.StartCluster(s.T, s.src, s.dst, sharedLinks, 3)
	for _, p := range nodes {
		if out := awaitService(s.T, p, "status", "lost 3 records"); strings.Contains(out, "--tail") {
			s.Error("a wave cannot fail back alone")
		}
	}
	s.run(ui.ExitOK, "failover run dr --yes --force")
	for _, p := range nodes {
		saysOnce(s.T, awaitService(s.T, p, "status --verbose", "--tail forward"), "lost 3 records")
	}
}

func TestStatus_LeavesGroupAlarmsToTheGroups(t *testing.T) {
	t.Parallel()
	idle := groupBehind("idle", 20_000, 75)
	idle.Alarms = []api.Alarm{{Kind: "lag", Severity: "critical"}}
	link := api.Link{Name: "dr", Causes: []api.Cause{{Kind: "group_alarm", Severity: "warning", Summary: "group idle: lag critical"}}}
	url := lagBackend{link: link, groups: []api.Group{idle}}.serve(t)
	for line, want := range map[string]bool{"status": false, "status --verbose": true, "status -o json": true, "groups list": true, "lag --groups": true} {
		out, errs, code := lockstep(t).With("--server", url).Run(strings.Fields(line)...)
		if code != ui.ExitOK || strings.Contains(out+errs, "lag critical") != want {
			t.Errorf("%s: exit code %d, want 0 and the alarm shown: %t\n%s%s", line, code, want, out, errs)
		}
	}
}
