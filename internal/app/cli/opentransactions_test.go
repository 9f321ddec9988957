package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// skipMarker lets the source's coordinator say that it has committed the transaction that is open in one/0, as after a crash.
func (s *lossScene) skipMarker() {
	s.Helper()
	open := kafkatest.Headers(s.T, s.src, "one", 0, 100)[0]
	s.src.ControlKey(kmsg.DescribeTransactions.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		s.src.KeepControl()
		return &kmsg.DescribeTransactionsResponse{Version: r.GetVersion(), TransactionStates: []kmsg.DescribeTransactionsResponseTransactionState{
			{TransactionalID: "shop", State: "CompleteCommit", ProducerID: open.PID, ProducerEpoch: open.Epoch + 1, StartTimestamp: -1}}}, nil, true
	})
}

func (s *lossScene) abortCommand() string {
	return fmt.Sprintf("kafka-transactions.sh --bootstrap-server %s abort --topic one --partition 0 --start-offset 100", s.src.Brokers()[0])
}

func (s *lossScene) failbackLine() string {
	return "failback run dr --yes --quiet 10ms --export " + filepath.Join(s.TempDir(), "tail")
}

//lockstep:race
func TestHangingTransaction_IsNamedAtOnce(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		end := s.transact(3)
		s.skipMarker()
		says := []string{`one/0 from offset 100, of transactional id "shop", hangs`, "CompleteCommit", "--isolation-level read_uncommitted", s.abortCommand()}
		began := time.Now()
		s.run(ui.ExitOK, "failover plan dr --planned", says...)
		s.run(ui.ExitFailed, plannedRun+" --force", says...)
		s.run(ui.ExitOK, "failover abort dr --yes")
		s.run(ui.ExitOK, "failover run dr --yes --force")
		s.run(ui.ExitOK, "failback plan dr", says...)
		if out := s.run(ui.ExitFailed, s.failbackLine(), says...); strings.Contains(out, "stop its producer") || time.Since(began) > time.Minute {
			s.Errorf("the commands took %s, or say to stop a producer", time.Since(began))
		}
		end(kgo.TryAbort)
		s.run(ui.ExitOK, "failback resume dr --yes --export "+filepath.Join(s.TempDir(), "tail"))
	})
}

// An abort of one partition would make such a transaction partial.
func TestOpenTransaction_ThatItsCoordinatorEndsIsAwaited(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		end := s.transact(3)
		s.run(ui.ExitOK, "failover run dr --yes --force")
		out := s.run(ui.ExitFailed, s.failbackLine(), `one/0 from offset 100, of transactional id "shop", times out at 2000-01-01T00:10:00Z`)
		if strings.Contains(out, "kafka-transactions.sh") {
			s.Error("the failback advises an abort")
		}
		time.AfterFunc(20*time.Second, func() { end(kgo.TryCommit) })
		s.run(ui.ExitOK, "failback resume dr --yes --export "+filepath.Join(s.TempDir(), "tail"), "3 records")
	})
}

// A busy producer's transaction ends between two requests.
func TestOpenTransaction_ThatHasEndedGetsNoAbort(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		end := s.transact(3)
		s.run(ui.ExitOK, "failover run dr --yes --force")
		s.src.ControlKey(kmsg.DescribeProducers.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			s.src.DropControl()
			s.src.SleepControl(func() { end(kgo.TryCommit) })
			return nil, nil, false
		})
		if out := s.run(ui.ExitOK, "failback plan dr", "one/0 from offset 100, which has just ended"); strings.Contains(out, "kafka-transactions.sh") {
			s.Error("the plan advises an abort")
		}
	})
}

func TestOpenTransaction_ThatMayHangIsAwaitedAndNamed(t *testing.T) {
	t.Parallel()
	for _, denied := range []kfake.Fault{
		{Keys: []kmsg.Key{kmsg.DescribeTransactions}, Err: kerr.TransactionalIDAuthorizationFailed, Count: -1},
		{Keys: []kmsg.Key{kmsg.DescribeProducers}, Err: kerr.TopicAuthorizationFailed, Count: -1},
	} {
		simulateLoss(t, func(s *lossScene) {
			s.transact(3)
			s.run(ui.ExitOK, "failover run dr --yes --force")
			s.src.Fault(denied)
			began := time.Now()
			s.run(ui.ExitFailed, s.failbackLine(), "one/0 from offset 100", "if it outlasts", s.abortCommand())
			if waited := time.Since(began); waited < 5*time.Minute {
				s.Errorf("the failback gave up after %s, although the transaction may end", waited)
			}
		})
	}
}
