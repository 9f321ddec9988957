package cli

import (
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

const (
	allWhole = "the failover cuts through no transaction"
	lacksTwo = "may lack records of two, so any transaction"
)

// transfer writes one record to each topic in a transaction.
func (s *lossScene) transfer(id string, topics ...string) (end func(kgo.TransactionEndTry)) {
	s.Helper()
	cl := kafkatest.NewClient(s.T, s.src, kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
	err := cl.BeginTransaction()
	for i := 0; i < len(topics) && err == nil; i++ {
		err = cl.ProduceSync(s.Context(), &kgo.Record{Topic: topics[i], Value: []byte(id)}).FirstErr()
	}
	if err != nil {
		s.Fatal(err)
	}
	return func(how kgo.TransactionEndTry) {
		if err := cl.EndTransaction(s.Context(), how); err != nil {
			s.Fatal(err)
		}
	}
}

func (s *lossScene) transactionsIn(command string) model.Transactions {
	s.Helper()
	got := clitest.JSON[api.FailoverPlan](lockstep(s.T).With("-c", s.file), command, "plan", "dr")
	if got.Plan.Transactions == nil {
		s.Fatalf("the plan has no transactions: %+v", got.Plan)
	}
	return *got.Plan.Transactions
}

// cutTransfer copies a whole transfer. An open transaction in topic two then holds back half of the next.
func (s *lossScene) cutTransfer() (endOpen func(kgo.TransactionEndTry)) {
	s.Helper()
	s.transfer("first", "one", "two")(kgo.TryCommit)
	s.run(ui.ExitOK, "run --once")
	s.run(ui.ExitOK, "failover plan dr", allWhole, "transactional producers of one, two")
	return s.copyHalf()
}

func (s *lossScene) copyHalf() (endOpen func(kgo.TransactionEndTry)) {
	s.Helper()
	endOpen = s.transfer("open", "two")
	s.transfer("cut", "one", "two")(kgo.TryCommit)
	s.transfer("aborted", "one", "two")(kgo.TryAbort)
	s.transfer("whole", "one")(kgo.TryCommit)
	s.run(ui.ExitOK, "run --once")
	return endOpen
}

func TestRecordsAtRisk_AreListedAndThenNamed(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.run(ui.ExitOK, "failover plan dr", "no transactional record has been seen")
		endOpen := s.cutTransfer()
		if strings.Contains(s.run(ui.ExitOK, "failover plan dr --planned"), "transactions:") {
			s.Error("a planned failover lists records at risk")
		}
		s.sourceDown.Store(true)
		for _, line := range []string{"failover plan dr", "failover run dr --yes", "failover status dr"} {
			s.run(ui.ExitOK, line, "2 copied records in 1 partition", "one/0 2 102-107 101-102")
		}
		s.sourceDown.Store(false)
		cut := kafkatest.Headers(s.T, s.src, "one", 0, 102)[0]
		want := []model.PartialTransaction{{ProducerID: cut.PID, Epoch: cut.Epoch, Exact: kafkatest.Headers(s.T, s.src, "one", 0, 103)[0].Epoch > cut.Epoch,
			Copied:  []model.CopiedRange{{SourceRange: model.SourceRange{Topic: "one", From: 102, To: 103}, TargetTopic: "one", TargetFrom: 101, TargetTo: 102}},
			Missing: []model.SourceRange{{Topic: "two", From: 103, To: 104}}}}
		if got := s.transactionsIn("failback"); got.Incomplete || !reflect.DeepEqual(got.Partial, want) {
			s.Errorf("got %+v, want %+v", got, want)
		}
		endOpen(kgo.TryAbort)
		s.run(ui.ExitOK, "failback run dr --yes --quiet 10ms --tail rebuild --export "+filepath.Join(s.TempDir(), "tail"), "one/0 101 two/0 103")
		s.run(ui.ExitOK, "failover status dr", "one/0 101 two/0 103")
	})
}

func TestPartialTransactions_AreNotKnownOnceRecordsAreGone(t *testing.T) {
	t.Parallel()
	for _, topic := range []string{"one", "two"} {
		for _, remove := range []func(*lossScene) error{
			func(s *lossScene) error {
				_, err := kadm.NewClient(s.src.Admin()).DeleteRecords(s.Context(), kadm.Offsets{topic: {0: {Topic: topic, At: 105}}})
				return err
			},
			func(s *lossScene) error {
				_, err := kadm.NewClient(s.src.Admin()).DeleteTopic(s.Context(), topic)
				return err
			},
		} {
			simulateLoss(t, func(s *lossScene) {
				s.cutTransfer()(kgo.TryAbort)
				s.run(ui.ExitOK, "failover run dr --yes --force")
				if err := remove(s); err != nil {
					s.Fatal(err)
				}
				if got := s.transactionsIn("failback"); !got.Incomplete || !strings.Contains(got.Summary, topic+"/0 are gone") {
					s.Errorf("got %+v", got)
				}
			})
		}
	}
}

func TestRecordsAtRisk_EndWhenTheServiceCatchesUp(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		endOpen := s.cutTransfer()
		p := s.start()
		awaitService(s.T, p, "failover plan dr", "2 copied records")
		endOpen(kgo.TryCommit)
		awaitService(s.T, p, "failover plan dr", allWhole)

		s.run(ui.ExitOK, plannedRun+" --topics three")
		kafkatest.Produce(s.T, s.src, "three", 0, kafkatest.Records(1, 1))
		s.awaitCopyOfTransfer(p, "one", allWhole)
		s.deleteOnSource("two")
		s.awaitCopyOfTransfer(p, "one", "no others are at risk")
	})
}

// awaitCopyOfTransfer writes a transaction, and waits until it is copied and no longer at risk.
func (s *lossScene) awaitCopyOfTransfer(p *servicetest.Node, topic, says string) {
	s.Helper()
	before := kafkatest.End(s.T, s.dst, topic, 0)
	s.transfer("later", topic)(kgo.TryCommit)
	kafkatest.Eventually(s.T, time.Minute, func() (bool, string) { return kafkatest.End(s.T, s.dst, topic, 0) > before, "not copied" })
	awaitService(s.T, p, "failover plan dr", says)
}

func TestRecordsAtRisk_IncludeOldOnesWhileAnAddedTopicIsCopied(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		kafkatest.Topic(s.T, s.src, kafkatest.TopicOptions{Name: "four", Partitions: 1})
		s.transfer("first", "one", "four")(kgo.TryCommit)
		s.run(ui.ExitOK, "run --once")
		s.run(ui.ExitOK, "failover plan dr", allWhole)
		s.editFile("three]", "three, four]")
		if got := s.transactionsIn("failover"); len(got.AtRisk) != 3 || got.AtRisk[0].Records != 101 || got.AtRisk[1].Transactional {
			s.Errorf("got %+v, want all records", got)
		}
		s.run(ui.ExitOK, "run --once")
		s.run(ui.ExitOK, "failover plan dr", allWhole)
	})
}

func TestRecordsAtRisk_NameATopicThatLeftWhileBehind(t *testing.T) {
	t.Parallel()
	for name, leave := range map[string]func(*lossScene){
		"wave":       func(s *lossScene) { s.run(ui.ExitOK, "failover run dr --yes --force --topics two") },
		"deselected": func(s *lossScene) { s.editFile("one, two, three", "one, three") },
		"deleted":    func(s *lossScene) { s.deleteOnSource("two") },
	} {
		t.Run(name, func(t *testing.T) {
			simulateLoss(t, func(s *lossScene) {
				s.cutTransfer()(kgo.TryAbort)
				leave(s)
				code := ui.ExitOK
				if name == "wave" {
					code = ui.ExitPartial // for the moved topic
				}
				s.run(code, "run --once")
				s.sourceDown.Store(true)
				if out := s.run(ui.ExitOK, "failover run dr --yes --force", lacksTwo); strings.Contains(out, "none at risk") {
					s.Error("the run says that none is at risk")
				}
				s.sourceDown.Store(false)
				if name == "wave" {
					s.wantOnePartial()
				} else if got := s.transactionsIn("failback"); !got.Incomplete {
					s.Errorf("got %+v", got)
				}
			})
		})
	}
}

func TestRecordsAtRisk_NameAMovedTopicWithRecordsBehindAnOpenTransaction(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.cutTransfer()
		s.run(ui.ExitOK, "failover run dr --yes --force --topics two")
		s.run(ui.ExitPartial, "run --once")
		if got := s.transactionsIn("failover"); !got.Incomplete {
			s.Errorf("got %+v", got)
		}
		s.run(ui.ExitOK, "failover run dr --yes --force")
		s.run(ui.ExitOK, "failover status dr", lacksTwo)
	})
}

func TestRecordsAtRisk_AreNoneAfterACompleteWave(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.transfer("first", "one", "two")(kgo.TryCommit)
		s.run(ui.ExitOK, "run --once")
		s.run(ui.ExitOK, plannedRun+" --force --topics two")
		if got := s.transactionsIn("failover"); got.Incomplete || !strings.Contains(got.Summary, allWhole) {
			s.Errorf("got %+v", got)
		}
	})
}

func TestPartialTransactions_OfAnEarlierWave(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.cutTransfer()(kgo.TryAbort)
		s.run(ui.ExitOK, "failover run dr --yes --force --topics one,two", "2 copied records")
		s.run(ui.ExitPartial, "run --once")
		s.run(ui.ExitOK, plannedRun+" --force")
		if got := s.transactionsIn("failback"); len(got.Partial) != 1 {
			s.Errorf("got %+v", got)
		}
	})
}

func (s *lossScene) editFile(from, to string) {
	s.Helper()
	clitest.WriteFile(s.T, s.file, strings.ReplaceAll(clitest.ReadFile(s.T, s.file), from, to))
}
