package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/test/soakcheck"
)

// withWholeTransactions gives both links transactions: whole.
func withWholeTransactions(*testing.T) soakFeature {
	return soakFeature{
		ending: endUnplanned,
		configure: func(_ *soak, _ int, c *conf) {
			for i := range c.links {
				c.links[i].more = append(slices.Clone(c.links[i].more), wholeTransactions)
			}
		},
		afterStart: func(s *soak) {
			s.apps.transactionPause.Store(int64(200 * time.Millisecond))
			s.observer.record(func(h *soakcheck.History) { h.CutTopic = soakTxns })
		},
		afterRound: func(s *soak) { s.nodes[0].awaitCut() },
		beforeLoss: func(s *soak) { // without the option, the other partitions would get their part of the next transactions
			s.nodes[0].awaitCut()
			s.src.Proxy(s.src.Leader(s.t, soakTxns, 0)).Drop(true)
			s.apps.awaitWritten()
		},
		afterFailover: (*soak).checkTransactionsWhole,
	}
}

// checkTransactionsWhole wants the target to have all records of a transaction or none.
func (s *soak) checkTransactionsWhole() {
	target, copied := s.readAgain(s.target), make(map[int]bool)
	for p := range int32(soakPartitions) {
		for _, r := range target.of(soakcheck.Lane{Topic: soakTxns, Partition: p}).records {
			copied[r.ID] = true
		}
	}
	s.apps.mu.Lock()
	defer s.apps.mu.Unlock()
	whole := 0
	for _, ids := range s.apps.begun {
		switch n := xslices.Count(ids, func(id int) bool { return copied[id] }); n {
		case 0:
		case len(ids):
			whole++
		default:
			s.t.Errorf("the target has %d of the records %v of one transaction", n, ids)
		}
	}
	s.step(fmt.Sprintf("the target has %d of %d transactions wholly", whole, len(s.apps.begun)))
	if whole == 0 {
		s.t.Error("no transaction is on the target")
	}
}
