package replicator

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/replicator/batch"
)

// chunk is one partition's share of a fetch answer.
type chunk struct {
	gen     uint32
	from    int64 // the position that was asked for: what lies before it in its first batch is not wanted, or deleted
	raw     []byte
	aborted []kmsg.FetchResponseTopicPartitionAbortedTransaction
	buf     *buffer
	at      time.Time // of the answer
	holes   holes
}

// scan walks the batches of a chunk and notes its holes. It returns the offset after the last whole batch, that batch's leader
// epoch, and the size of the largest batch, which is 0 when none is whole.
func (c *chunk) scan() (next int64, epoch int32, largest int64) {
	epoch = -1
	for h := range batch.Split(c.raw) {
		if expected := max(next, c.from); h.BaseOffset > expected {
			c.holes.add(expected, h.BaseOffset)
		}
		if !h.Dense() && h.Magic == 2 && !h.Control() && h.Next() > c.from {
			c.holes.add(max(h.BaseOffset, c.from), h.Next())
		}
		next, epoch, largest = h.Next(), h.LeaderEpoch, max(largest, int64(h.Size()))
	}
	return next, epoch, largest
}
