package e2e

import (
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/api"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/soakcheck"
)

// finishTransactions follows the failback's plan until no transaction is open on a cluster whose brokers and producers were killed. A
// coordinator that starts while a partition has no leader takes it for deleted, and completes its transaction without the marker.
func (s *soak) finishTransactions() {
	s.t.Helper()
	began := time.Now()
	kafkatest.Eventually(s.t, time.Minute, func() (bool, string) {
		r := s.nodes[0].command("failback", "plan", s.active.link, "-o", "json")
		if r.stdout == "" {
			return false, r.String()
		}
		var answer api.FailoverPlan
		decode(s.t, r, &answer)
		i := slices.IndexFunc(answer.Plan.Findings, func(f model.Finding) bool { return f.Kind == "transaction_open" })
		if i < 0 {
			return s.noTransactionIsOpen()
		}
		open := answer.Plan.Findings[i]
		for _, abort := range abortCommand.FindAllStringSubmatch(open.Remedy, -1) {
			var lane soakcheck.Lane
			var start int64
			if _, err := fmt.Sscanf(abort[1], "abort --topic %s --partition %d --start-offset %d", &lane.Topic, &lane.Partition, &start); err != nil {
				s.t.Fatalf("%s: %v", abort[0], err)
			}
			// The advice has a condition unless the transaction is known to hang. All of the soak's time out within seconds.
			if hangs(open.Detail, lane, start) || time.Since(began) > 30*time.Second {
				s.abortTransaction(lane, start)
			}
		}
		return false, open.String()
	})
}

func hangs(detail string, lane soakcheck.Lane, start int64) bool {
	return regexp.MustCompile(regexp.QuoteMeta(fmt.Sprintf("%s from offset %d,", lane, start)) + `[^;]* hangs`).MatchString(detail)
}

func (s *soak) noTransactionIsOpen() (bool, string) {
	for p := range int32(soakPartitions) {
		if kafkatest.StableEnd(s.t, s.active.Cluster, soakTxns, p) < kafkatest.End(s.t, s.active.Cluster, soakTxns, p) {
			return false, fmt.Sprintf("a transaction is open in %s/%d, and the plan does not name it", soakTxns, p)
		}
	}
	return true, ""
}

// abortTransaction sends the requests of kafka-transactions.sh abort. If the transaction was committed, that costs its records in the partition.
func (s *soak) abortTransaction(lane soakcheck.Lane, start int64) {
	s.t.Helper()
	partition := kadm.TopicsSet{lane.Topic: {lane.Partition: {}}}
	described, err := s.active.Kadm().DescribeProducers(s.t.Context(), partition)
	if err != nil {
		s.t.Fatal(err)
	}
	for _, p := range described.SortedProducers() {
		if p.CurrentTxnStartOffset != start {
			continue
		}
		s.checkCoordinatorForgot(lane, p.ProducerID)
		s.step(fmt.Sprintf("  the transaction that hangs in %s from offset %d is aborted", lane, start))
		marker := kadm.TxnMarkers{ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, CoordinatorEpoch: max(p.CoordinatorEpoch, 0), Topics: partition}
		if _, err := s.active.Kadm().WriteTxnMarkers(s.t.Context(), marker); err != nil {
			s.t.Fatal(err)
		}
		s.ledger.AbortIn(lane, s.apps.transactionAt(lane, start))
	}
}

// checkCoordinatorForgot fails if a coordinator would still end a producer's transaction in a lane, since an abort then costs records for nothing.
func (s *soak) checkCoordinatorForgot(lane soakcheck.Lane, producer int64) {
	s.t.Helper()
	described, err := s.active.Kadm().DescribeTransactions(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	for _, txn := range described {
		if txn.ProducerID == producer && txn.Topics.Lookup(lane.Topic, lane.Partition) {
			s.t.Errorf("the plan advises to abort the transaction of %s in %s, which is %s at its coordinator", txn.TxnID, lane, txn.State)
		}
	}
}

// transactionAt returns the ids of the committed transaction that had a record at an offset before the last failover, or nil.
func (a *soakApps) transactionAt(lane soakcheck.Lane, offset int64) []int {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, ids := range a.begun {
		for _, id := range ids {
			if e := a.s.ledger.Entry(id); e.Outcome == soakcheck.Committed && e.Phase == a.phase-1 && e.Lane == lane && e.Offset == offset {
				return ids
			}
		}
	}
	return nil
}
