package kafka

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/xslices"
)

// OpenTransaction is a transaction's part in one partition that has no marker yet.
type OpenTransaction struct {
	Part  Part
	Start int64 // its first offset
	PID   int64

	// The fields below are the coordinator's. They are zero if the brokers are older than Kafka 3.0, the user lacks DESCRIBE on the
	// transactional id, or no coordinator knows the producer.
	ID, State string
	Began     time.Time
	Timeout   time.Duration
	// Hangs says that the coordinator has no open transaction in the partition, so it will never write the marker.
	Hangs bool
}

// OpenTransactions returns the partitions' open transactions, sorted, and the partitions whose leaders do not describe their producers.
func OpenTransactions(ctx context.Context, c *Cluster, parts []Part) (open []OpenTransaction, undescribed map[Part]bool) {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	open, undescribed = c.openOnLeaders(ctx, parts)
	if len(open) == 0 {
		return nil, undescribed
	}
	known := c.describeTransactions(ctx, open)
	for i := range open {
		if t, ok := known[open[i].PID]; ok {
			open[i].setCoordinatorState(t)
		}
	}
	if !slices.ContainsFunc(open, func(t OpenTransaction) bool { return t.Hangs }) {
		return open, undescribed
	}
	// A coordinator drops a partition only after its marker. So a transaction that has just ended is missing from a second response.
	again, undescribed := c.openOnLeaders(ctx, parts)
	still := xslices.SetOf(again)
	return slices.DeleteFunc(open, func(t OpenTransaction) bool {
		return t.Hangs && !still[OpenTransaction{Part: t.Part, Start: t.Start, PID: t.PID}]
	}), undescribed
}

func (c *Cluster) openOnLeaders(ctx context.Context, parts []Part) (open []OpenTransaction, undescribed map[Part]bool) {
	undescribed = make(map[Part]bool)
	for part, producers := range c.DescribeProducers(ctx, parts) {
		undescribed[part] = producers.Err != nil
		for _, p := range producers.Active {
			if p.TxnStart >= 0 {
				open = append(open, OpenTransaction{Part: part, Start: p.TxnStart, PID: p.PID})
			}
		}
	}
	slices.SortFunc(open, func(a, b OpenTransaction) int {
		return cmp.Or(CompareParts(a.Part, b.Part), cmp.Compare(a.Start, b.Start))
	})
	return open, undescribed
}

// TransactionalIDs returns those of some producer ids, as far as the coordinators show them; see [OpenTransaction].
func TransactionalIDs(ctx context.Context, c *Cluster, producers []int64) map[int64]string {
	if len(producers) == 0 { // no filter would list all
		return nil
	}
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	list := kmsg.NewPtrListTransactionsRequest()
	list.ProducerIDFilters = producers
	listed, err := list.RequestWith(ctx, c.admin)
	if err != nil {
		return nil
	}
	ids := make(map[int64]string)
	for _, t := range listed.TransactionStates {
		ids[t.ProducerID] = t.TransactionalID
	}
	return ids
}

// describeTransactions returns what the coordinators show of the transactions' producers, by producer id.
func (c *Cluster) describeTransactions(ctx context.Context, open []OpenTransaction) map[int64]kmsg.DescribeTransactionsResponseTransactionState {
	ids := TransactionalIDs(ctx, c, xslices.Map(open, func(t OpenTransaction) int64 { return t.PID }))
	if len(ids) == 0 {
		return nil
	}
	describe := kmsg.NewPtrDescribeTransactionsRequest()
	describe.TransactionalIDs = slices.Collect(maps.Values(ids))
	described, err := describe.RequestWith(ctx, c.admin)
	if err != nil {
		return nil
	}
	known := make(map[int64]kmsg.DescribeTransactionsResponseTransactionState)
	for _, t := range described.TransactionStates {
		if t.ErrorCode == 0 {
			known[t.ProducerID] = t
		}
	}
	return known
}

func (t *OpenTransaction) setCoordinatorState(s kmsg.DescribeTransactionsResponseTransactionState) {
	t.ID = s.TransactionalID
	t.State = s.State
	t.Timeout = time.Duration(s.TimeoutMillis) * time.Millisecond
	if s.StartTimestamp > 0 {
		t.Began = time.UnixMilli(s.StartTimestamp)
	}
	if s.State == "Ongoing" && len(s.Topics) == 0 { // a service that does not list the partitions
		return
	}
	t.Hangs = !slices.ContainsFunc(s.Topics, func(topic kmsg.DescribeTransactionsResponseTransactionStateTopic) bool {
		return topic.Topic == t.Part.Topic && slices.Contains(topic.Partitions, t.Part.Partition)
	})
}

// TransactionStarts returns when the open transactions began that have these first offsets. A partition is absent if that is not
// known: the brokers are older than Kafka 3.0, the user lacks DESCRIBE on the transactional id, or the transaction hangs.
func (c *Cluster) TransactionStarts(ctx context.Context, firstOffsets map[Part]int64) map[Part]time.Time {
	out := make(map[Part]time.Time)
	open, _ := OpenTransactions(ctx, c, slices.Collect(maps.Keys(firstOffsets)))
	for _, t := range open {
		if t.Start == firstOffsets[t.Part] && !t.Began.IsZero() {
			out[t.Part] = t.Began
		}
	}
	return out
}
