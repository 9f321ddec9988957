package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

const forcedRun = "failover run dr --yes --force"

func (s *lossScene) deleteOnSource(topic string) {
	s.Helper()
	if _, err := kadm.NewClient(s.src.Admin()).DeleteTopic(s.Context(), topic); err != nil {
		s.Fatal(err)
	}
}

// wantOnePartial checks that the failback names one transaction, with its record of topic one copied, and that of two missing.
func (s *lossScene) wantOnePartial() {
	s.Helper()
	s.sourceDown.Store(false)
	got := s.transactionsIn("failback")
	if got.Incomplete || len(got.Partial) != 1 || got.Partial[0].Copied[0].Topic != "one" || got.Partial[0].Missing[0].Topic != "two" {
		s.Errorf("got %+v", got)
	}
}

func (s *lossScene) wantNoneAtRisk() {
	s.Helper()
	if got := s.transactionsIn("failover"); got.Incomplete || !strings.Contains(got.Summary, allWhole) {
		s.Errorf("got %+v", got)
	}
}

func TestWave_ListsTheOtherHalfInATopicThatStays(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		endOpen := s.cutTransfer()
		for _, line := range []string{"failover plan dr --topics two", forcedRun + " --topics two", "failover status dr"} {
			s.run(ui.ExitOK, line, "one/0 at least 2 from 102 from 101", lacksTwo)
		}
		endOpen(kgo.TryAbort)
		s.run(ui.ExitPartial, "run --once")
		s.run(ui.ExitOK, plannedRun+" --force", "except perhaps two", lacksTwo)
		s.run(ui.ExitOK, "failover status dr", lacksTwo)
		s.wantOnePartial()
	})
}

func TestWave_OfATopicWhoseFirstTransactionWasNotCopied(t *testing.T) {
	t.Parallel()
	for _, open := range []bool{true, false} {
		simulateLoss(t, func(s *lossScene) {
			s.transfer("first", "one")(kgo.TryCommit)
			s.run(ui.ExitOK, "run --once")
			if open {
				s.transfer("open", "two")
			}
			s.transfer("cut", "one", "two")(kgo.TryCommit)
			if out := s.run(ui.ExitOK, forcedRun+" --topics two", lacksTwo); open && !strings.Contains(out, "transactional producers of two") {
				s.Error("the producers are not named")
			}
			s.run(ui.ExitPartial, "run --once")
			s.sourceDown.Store(true)
			s.run(ui.ExitOK, forcedRun, lacksTwo)
			s.wantOnePartial()
		})
	}
}

func TestWave_StaysAtRiskUntilTheOtherTopicsCatchUp(t *testing.T) {
	t.Parallel()
	for _, catchUp := range []bool{true, false} {
		simulateLoss(t, func(s *lossScene) {
			endOpen := s.cutTransfer()
			s.run(ui.ExitOK, plannedRun+" --force --topics one")
			s.run(ui.ExitPartial, "run --once")
			s.run(ui.ExitOK, "failover plan dr", "one/0 2 102-107 101-102")
			if !catchUp {
				s.run(ui.ExitOK, forcedRun, "one/0 2 102-107 101-102")
				s.wantOnePartial()
				return
			}
			endOpen(kgo.TryCommit)
			s.run(ui.ExitPartial, "run --once")
			s.wantNoneAtRisk()
		})
	}
}

func TestWave_ThatWasPlannedRaisesNoDoubt(t *testing.T) {
	t.Parallel()
	for name, then := range map[string]func(*lossScene){
		"kept":        func(*lossScene) {},
		"deleted":     func(s *lossScene) { s.deleteOnSource("three") },
		"deselected":  func(s *lossScene) { s.editFile("one, two, three", "one, two") },
		"source down": func(s *lossScene) { s.sourceDown.Store(true) },
	} {
		t.Run(name, func(t *testing.T) {
			simulateLoss(t, func(s *lossScene) {
				s.transfer("first", "one", "two", "three")(kgo.TryCommit)
				s.run(ui.ExitOK, "run --once")
				s.copyHalf()
				s.run(ui.ExitOK, plannedRun+" --force --topics three")
				s.run(ui.ExitOK, forcedRun+" --topics two", lacksTwo)
				s.run(ui.ExitPartial, "run --once")
				then(s)
				s.run(ui.ExitOK, forcedRun+" --topics one", lacksTwo)
				s.run(ui.ExitOK, forcedRun, lacksTwo)
				s.wantOnePartial()
			})
		})
	}
}

func TestWaves_WhileTheSourceIsDownEndWithAllRecordsAtRisk(t *testing.T) {
	t.Parallel()
	for _, order := range [][]string{{"one", "two"}, {"two", "one"}} {
		simulateLoss(t, func(s *lossScene) {
			s.cutTransfer()
			s.sourceDown.Store(true)
			for _, topic := range order {
				s.run(ui.ExitOK, forcedRun+" --topics "+topic, "2 copied records")
			}
			if got := s.transactionsIn("failover"); got.Incomplete || len(got.AtRisk) != 1 {
				s.Errorf("got %+v", got)
			}
			s.run(ui.ExitOK, forcedRun, "one/0 2 102-107 101-102")
			s.wantOnePartial()
		})
	}
}

func TestWave_WhoseProducerStaysOnTheSource(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.transfer("first", "one", "two")(kgo.TryCommit)
		s.run(ui.ExitOK, "run --once")
		s.run(ui.ExitOK, "failover plan dr --topics two", allWhole)
		s.run(ui.ExitOK, plannedRun+" --force --topics two")
		s.transfer("late", "one", "two")(kgo.TryCommit)
		s.run(ui.ExitPartial, "run --once")
		s.run(ui.ExitOK, "failover plan dr", lacksTwo)
		s.run(ui.ExitOK, plannedRun+" --force")
		s.wantOnePartial()
	})
}

func TestWave_WhoseUncopiedRecordsAreGone(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.cutTransfer()
		s.run(ui.ExitOK, forcedRun+" --topics two")
		s.deleteOnSource("two")
		s.run(ui.ExitOK, plannedRun+" --force", "except perhaps two")
		if got := s.transactionsIn("failback"); !got.Incomplete || !strings.Contains(got.Summary, "two") {
			s.Errorf("got %+v", got)
		}
	})
}

//lockstep:race
func TestWave_WhoseRecordsAtRiskAreGone(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.cutTransfer()
		s.run(ui.ExitOK, plannedRun+" --force --topics one")
		s.deleteOnSource("one")
		s.run(ui.ExitOK, forcedRun, "one/0 2 102-107 101-102")
		if got := s.transactionsIn("failback"); !got.Incomplete || !strings.Contains(got.Summary, "one/0 are gone") {
			s.Errorf("got %+v", got)
		}
	})
}

func TestWave_WithOnlyPlainRecordsMissingLeavesNonePartial(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.transfer("first", "one", "two")(kgo.TryCommit)
		s.run(ui.ExitOK, "run --once")
		kafkatest.Produce(s.T, s.src, "three", 0, kafkatest.Records(1, 1))
		s.run(ui.ExitOK, forcedRun+" --topics three")
		s.transfer("second", "one", "two")(kgo.TryCommit)
		s.run(ui.ExitPartial, "run --once")
		s.run(ui.ExitOK, forcedRun)
		if _, err := kadm.NewClient(s.src.Admin()).DeleteRecords(s.Context(), kadm.Offsets{"one": {0: {Topic: "one", At: 104}}}); err != nil {
			s.Fatal(err)
		}
		if got := s.transactionsIn("failback"); got.Incomplete || len(got.Partial) > 0 {
			s.Errorf("got %+v", got)
		}
	})
}

//lockstep:race
func TestWave_DuringTheFirstTransactionOfALink(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		end := s.transfer("first", "one", "two")
		s.run(ui.ExitOK, "failover plan dr --topics three", "none at risk")
		s.run(ui.ExitOK, forcedRun+" --topics two", lacksTwo)
		end(kgo.TryCommit)
		s.run(ui.ExitPartial, "run --once")
		s.run(ui.ExitOK, forcedRun, lacksTwo)
		s.wantOnePartial()
	})
}

func TestWave_WhoseLateWritesOnlyANodeHasSeen(t *testing.T) {
	t.Parallel()
	for _, deleted := range []bool{false, true} {
		simulateLoss(t, func(s *lossScene) {
			p := s.start()
			s.awaitCopyOfTransfer(p, "two", allWhole)
			s.run(ui.ExitOK, plannedRun+" --topics two")
			s.transfer("late", "one", "two")(kgo.TryCommit)
			awaitService(s.T, p, "status", "split")
			s.awaitCopyOfTransfer(p, "one", "no others")
			s.sourceDown.Store(!deleted)
			if !deleted {
				s.run(ui.ExitOK, forcedRun, lacksTwo)
				return
			}
			s.deleteOnSource("two")
			s.run(ui.ExitOK, forcedRun, lacksTwo)
			s.run(ui.ExitOK, "failback plan dr", "it is not known whether any is partial", "two not known")
		})
	}
}

//lockstep:race
func TestWave_SuggestsAMistypedTopic(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.run(ui.ExitFailed, "failover plan dr --topics thre", "copies no topic thre; did you mean three?")
	})
}
