package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

//lockstep:race
func TestOpenTransaction_HangsOnlyIfItsCoordinatorHasDroppedThePartition(t *testing.T) {
	t.Parallel()
	type topics = []kmsg.DescribeTransactionsResponseTransactionStateTopic
	for name, c := range map[string]struct {
		state  string
		topics topics
		hangs  bool
	}{
		"live":                     {"Ongoing", topics{{Topic: "orders", Partitions: []int32{0, 1}}}, false},
		"its marker is due":        {"PrepareCommit", topics{{Topic: "orders", Partitions: []int32{1}}}, false},
		"no partition is listed":   {"Ongoing", nil, false},
		"its marker was skipped":   {"CompleteCommit", nil, true},
		"a later one is elsewhere": {"Ongoing", topics{{Topic: "orders", Partitions: []int32{0}}, {Topic: "other", Partitions: []int32{1}}}, true},
	} {
		open := OpenTransaction{Part: Part{Topic: "orders", Partition: 1}}
		open.setCoordinatorState(kmsg.DescribeTransactionsResponseTransactionState{TransactionalID: "shop", State: c.state, Topics: c.topics})
		if open.Hangs != c.hangs {
			t.Errorf("%s: it hangs: %t", name, open.Hangs)
		}
	}
}
