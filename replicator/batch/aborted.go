package batch

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Aborted filters markers and aborted batches out of one partition of one fetch response. The response lists the producer id
// and first offset of each aborted transaction, which ends at that producer's next marker.
type Aborted struct {
	upcoming []kmsg.FetchResponseTopicPartitionAbortedTransaction // not reached yet, sorted by first offset
	open     map[int64]struct{}                                   // producer ids inside an aborted transaction
}

// NewAborted returns the filter for one response's list of aborted transactions. The list need not be sorted; Redpanda's is
// not. With an empty list, as in read_uncommitted responses, only control batches are dropped.
func NewAborted(txns []kmsg.FetchResponseTopicPartitionAbortedTransaction) *Aborted {
	if len(txns) == 0 {
		return new(Aborted)
	}
	upcoming := slices.Clone(txns)
	slices.SortStableFunc(upcoming, func(a, b kmsg.FetchResponseTopicPartitionAbortedTransaction) int {
		return cmp.Compare(a.FirstOffset, b.FirstOffset)
	})
	return &Aborted{upcoming: upcoming, open: make(map[int64]struct{})}
}

// Keep reports whether batch b with header h holds data to copy: it is neither a control batch nor part of an aborted
// transaction. Keep must be called for every batch of the response, in order.
//
// A batch whose checksum fails is always kept. A flipped bit must not make data vanish, and decoding or producing the batch
// then reports the corruption.
func (a *Aborted) Keep(h Header, b []byte) bool {
	if h.Magic < 2 {
		return true
	}
	for len(a.upcoming) > 0 && a.upcoming[0].FirstOffset <= h.LastOffset() {
		a.open[a.upcoming[0].ProducerID] = struct{}{}
		a.upcoming = a.upcoming[1:]
	}
	_, aborted := a.open[h.PID]
	if !h.Control() && !(aborted && h.Transactional()) {
		return true
	}
	if VerifyCRC(h, b) != nil {
		return true
	}
	if h.Control() {
		delete(a.open, h.PID)
	}
	return false
}
