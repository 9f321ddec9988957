package kafkatest

import (
	"context"
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// mayBeFull reports whether a read_committed response of that size may have reached the request's max bytes. It misses a response
// that ends before a batch of over half that limit.
func mayBeFull(req *kmsg.FetchRequest, size int) bool {
	return req.IsolationLevel == 1 && size > int(req.MaxBytes)/2
}

// listAborted completes a fake's full response. kfake lists no aborted transactions for the partition in which it reaches the
// request's max bytes, so their records would count as committed.
func listAborted(ctx context.Context, f *Fake, resp *kmsg.FetchResponse) error {
	for _, t := range resp.Topics {
		if info := f.TopicIDInfo(t.TopicID); info != nil {
			t.Topic = info.Topic
		}
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if len(p.AbortedTransactions) > 0 || !hasTransactions(p.RecordBatches) {
				continue
			}
			alone, err := askLeader(ctx, f, t.Topic, p.Partition, func(leader leaderOf) (kmsg.FetchResponseTopicPartition, error) {
				return fetchOnce(ctx, f, t.Topic, leader, int64(binary.BigEndian.Uint64(p.RecordBatches)), true)
			})
			if err != nil {
				return err
			}
			p.AbortedTransactions = alone.AbortedTransactions
		}
	}
	return nil
}

// hasTransactions reports whether whole batches include records of a transaction.
func hasTransactions(batches []byte) bool {
	const atLength, prefix, atAttributes, transactional, control = 8, 12, 21, 0x10, 0x20
	for ; len(batches) > 0; batches = batches[prefix+binary.BigEndian.Uint32(batches[atLength:]):] {
		if binary.BigEndian.Uint16(batches[atAttributes:])&(transactional|control) == transactional {
			return true
		}
	}
	return false
}
