package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/pause"
)

// A fetch response without records and without an error does not mean that the log has none. A broker sends one when a read from
// tiered storage is late. Only in a compacted log can the offsets up to the high watermark really be empty.

// ErrEmpty says that a broker kept returning no records for an offset at which its log must have some.
var ErrEmpty = errors.New("the broker returns no records")

const (
	// The wait of a retry doubles from firstWait to longestWait. It is the fetch's MaxWaitMillis, which bounds a remote read up to
	// Kafka 3.7.
	firstWait    = 100 * time.Millisecond
	longestWait  = 2 * time.Second
	emptyRetries = 7
	// holeRetries is after how many retries the tail of a compacted log counts as empty.
	holeRetries = 2
)

// readable returns the offset up to which a fetch could have returned records.
func readable(p kmsg.FetchResponseTopicPartition, committed bool) int64 {
	if committed && p.LastStableOffset >= 0 {
		return p.LastStableOffset
	}
	return p.HighWatermark
}

// retryEmpty reads again the partitions of out that have no records although the log reaches beyond their offset. Each of them gets
// records, an error, or is omitted as by ReadMany; or its log is compacted, and it stays as it is.
func (c *Cluster) retryEmpty(ctx context.Context, reads map[Part]Read, committed bool, out map[Part]Fetched) {
	empty := make(map[Part]Read)
	isEmpty := func(p Part, f Fetched) bool {
		return f.Err == nil && len(f.Partition.RecordBatches) == 0 && reads[p].Offset < readable(f.Partition, committed)
	}
	for p, f := range out {
		if isEmpty(p, f) {
			empty[p] = reads[p]
		}
	}
	for try := 0; try < emptyRetries && len(empty) > 0; try++ {
		wait, began := min(firstWait<<try, longestWait), time.Now()
		got := c.readLeaders(ctx, c.read, empty, committed, wait)
		if ctx.Err() != nil {
			break
		}
		for p := range empty {
			f, ok := got[p]
			if out[p] = f; !ok {
				delete(out, p)
			}
			if !ok || !isEmpty(p, f) {
				delete(empty, p)
			}
		}
		if try+1 >= holeRetries {
			c.dropCompacted(ctx, empty)
		}
		if len(empty) > 0 && !pause.For(ctx, wait-time.Since(began)) {
			break
		}
	}
	for p, r := range empty {
		f := out[p]
		f.Err = fmt.Errorf("read %s at %d on cluster %s: %w, although the log reaches offset %d; if the topic has tiered storage, check the remote store and remote.fetch.max.wait.ms",
			p, r.Offset, c.Name(), ErrEmpty, readable(f.Partition, committed))
		out[p] = f
	}
}

// dropCompacted removes the partitions of topics that are known to be compacted and not tiered.
func (c *Cluster) dropCompacted(ctx context.Context, reads map[Part]Read) {
	topics := c.Cleanups(ctx, topicsOf(slices.Collect(maps.Keys(reads))))
	maps.DeleteFunc(reads, func(p Part, _ Read) bool { return topics[p.Topic].Compacted && !topics[p.Topic].Tiered })
}
