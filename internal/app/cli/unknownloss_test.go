package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

func TestLoss_IsNotKnownBehindAnOpenTransaction(t *testing.T) {
	t.Parallel()
	for _, down := range []bool{false, true} {
		simulateLoss(t, func(s *lossScene) {
			endOpen := s.cutTransfer()
			s.sourceDown.Store(down)
			s.run(ui.ExitOK, "failover plan dr", "two not known", "2 other topics complete", "what it would lose is not known yet", "open transaction")
			out := s.run(ui.ExitOK, forcedRun, "what it lacks is not known yet")
			s.sourceDown.Store(false)
			endOpen(kgo.TryAbort)
			out += s.run(ui.ExitOK, "failover status dr", "the failover lost 1 record", "two 1 ")
			if strings.Contains(out, "exported") {
				s.Error("a failover speaks of an export")
			}
		})
	}
}

func TestLoss_OfAWaveStaysUnknownAfterAPlannedRest(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		endOpen := s.cutTransfer()
		s.run(ui.ExitOK, forcedRun+" --topics two")
		s.run(ui.ExitOK, plannedRun+" --force", "except perhaps two", "what it lacks is not known yet")
		s.run(ui.ExitOK, "failover status dr", "the loss in two is not known until a transaction")
		endOpen(kgo.TryAbort)
		s.run(ui.ExitOK, "failover status dr", "the failover lost 1 record")
	})
}

func TestLoss_OfAWaveOutlastsItsSourceTopic(t *testing.T) {
	t.Parallel()
	for _, rest := range []string{forcedRun, plannedRun + " --force"} {
		for _, lost := range []int{0, 7} {
			for _, deselect := range []bool{false, true} {
				t.Run(fmt.Sprint(rest, lost, deselect), func(t *testing.T) {
					simulateLoss(t, func(s *lossScene) { s.checkLossAfterTidying(rest, lost, deselect) })
				})
			}
		}
	}
}

func (s *lossScene) checkLossAfterTidying(rest string, lost int, deselect bool) {
	wave := plannedRun + " --force"
	table := "3 topics complete"
	loss := "nothing was lost"
	if lost > 0 {
		loss = "the loss in two is not known exactly"
		kafkatest.Produce(s.T, s.src, "two", 0, kafkatest.Records(lost, 1))
		wave = forcedRun
		table = fmt.Sprint("two ", lost)
	}
	s.run(ui.ExitOK, wave+" --topics two")
	s.deleteOnSource("two")
	if deselect {
		s.editFile("one, two, three", "one, three")
	}
	lockstep(s.T).Run("run", "--once", "-c", s.file)
	s.run(ui.ExitOK, rest, table)
	out := s.run(ui.ExitOK, "failover status dr", loss)
	if strings.Contains(out, "nothing was lost") != (lost == 0) || strings.Contains(out, "0001-") {
		s.Errorf("the status is wrong for %d lost records", lost)
	}
}

//lockstep:race
func TestLoss_OfAWaveOutlastsARecreatedSourceTopic(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		kafkatest.Produce(s.T, s.src, "two", 0, kafkatest.Records(7, 1))
		s.run(ui.ExitOK, forcedRun+" --topics two")
		s.deleteOnSource("two")
		kafkatest.Topic(s.T, s.src, kafkatest.TopicOptions{Name: "two", Partitions: 1})
		s.run(ui.ExitOK, "failover plan dr", "two 7")
		s.run(ui.ExitOK, plannedRun+" --force", "two 7", "except perhaps two")
		s.run(ui.ExitOK, "failover status dr", "the loss in two is not known exactly")
	})
}

func TestLoss_IsNoneForATopicRetiredAfterItsPlannedWave(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.run(ui.ExitOK, plannedRun+" --force --topics two")
		s.deleteOnSource("two")
		s.editFile("one, two, three", "one, three")
		s.run(ui.ExitOK, "run --once")
		s.sourceDown.Store(true)
		s.run(ui.ExitOK, forcedRun)
		s.sourceDown.Store(false)
		s.run(ui.ExitOK, "failover status dr", "nothing was lost")
		kafkatest.Topic(s.T, s.src, kafkatest.TopicOptions{Name: "two", Partitions: 1}) // as an idle producer's metadata request does
		s.run(ui.ExitOK, "failover status dr", "nothing was lost")
	})
}

func TestLoss_NamesATopicDeletedBeforeItsFirstCopy(t *testing.T) {
	t.Parallel()
	for records, says := range map[int]string{3: "the loss in four is not known", 0: "nothing was lost"} {
		simulateLoss(t, func(s *lossScene) {
			s.editFile("three]", "three, four]")
			p := servicetest.StartBetween(s.T, s.src, s.dst, strings.ReplaceAll(sharedLinks, "three]", "three, four]"))
			awaitService(s.T, p, "status", "copying")
			awaitService(s.T, p, "links pause dr --yes", "1 step done")
			kafkatest.Topic(s.T, s.src, kafkatest.TopicOptions{Name: "four", Partitions: 1})
			kafkatest.Produce(s.T, s.src, "four", 0, kafkatest.Records(records, 1))
			awaitService(s.T, p, "failover plan dr", "4 lanes")
			s.deleteOnSource("four")
			awaitService(s.T, p, "status", "deleted on the source")
			s.run(ui.ExitOK, forcedRun)
			s.run(ui.ExitOK, "failover status dr", says)
		})
	}
}
