package soakcheck

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestLedger_AnAbortCostsOnlyItsPartition(t *testing.T) {
	t.Parallel()
	var l Ledger
	for partition := range int32(2) {
		r := &kgo.Record{Topic: "orders", Partition: partition}
		l.Add(0, r)
		l.Resolve(Committed, r)
	}
	aborted, other := Lane{"orders", 0}, Lane{"orders", 1}
	l.AbortIn(aborted, []int{1, 2})
	if got := l.Committed(); len(got[aborted]) != 0 || len(got[other]) != 1 {
		t.Errorf("the committed records are %v", got)
	}
}
