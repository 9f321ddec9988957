package kafka

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TransactionStarts returns when the open transactions began that have these first offsets. A partition is absent if that is not
// known: the brokers are older than Kafka 3.0, the user lacks DESCRIBE on the transactional id, or the transaction hangs.
func (c *Cluster) TransactionStarts(ctx context.Context, firstOffsets map[Part]int64) map[Part]time.Time {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	out, partsOf := make(map[Part]time.Time), make(map[int64][]Part)
	for part, producers := range c.DescribeProducers(ctx, slices.Collect(maps.Keys(firstOffsets))) {
		for _, p := range producers.Active {
			if p.TxnStart == firstOffsets[part] {
				partsOf[p.PID] = append(partsOf[p.PID], part)
			}
		}
	}
	if len(partsOf) == 0 {
		return out
	}
	list, describe := kmsg.NewPtrListTransactionsRequest(), kmsg.NewPtrDescribeTransactionsRequest()
	list.ProducerIDFilters = slices.Collect(maps.Keys(partsOf))
	listed, err := list.RequestWith(ctx, c.admin)
	if err != nil || len(listed.TransactionStates) == 0 {
		return out
	}
	for _, t := range listed.TransactionStates {
		describe.TransactionalIDs = append(describe.TransactionalIDs, t.TransactionalID)
	}
	described, err := describe.RequestWith(ctx, c.admin)
	if err != nil {
		return out
	}
	for _, t := range described.TransactionStates {
		for _, part := range partsOf[t.ProducerID] {
			if t.ErrorCode == 0 && t.StartTimestamp > 0 {
				out[part] = time.UnixMilli(t.StartTimestamp)
			}
		}
	}
	return out
}
