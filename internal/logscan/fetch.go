package logscan

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
)

// throttledFor bounds the retries of one fetch under a quota.
const throttledFor = 2 * time.Minute

// throttled is a Cluster that reports quotas, as [kafka.Cluster] does. One that retries fetches itself need not.
type throttled interface{ ThrottledSince(t time.Time) bool }

// Poll fetches once, for a caller that knows no end offset or needs franz-go's records. It returns the records from an offset on,
// also those before an error, and the offset after the response: from itself at the end of what the isolation level can read.
func (l Log) Poll(ctx context.Context, from int64) (records []*kgo.Record, next int64, _ error) {
	resp, err := l.fetch(ctx, from, cmp.Or(l.FetchBytes, firstFetch), l.committed())
	if err != nil {
		return nil, from, err
	}
	opts := kgo.ProcessFetchPartitionOpts{Offset: from, Topic: l.Part.Topic, Partition: l.Part.Partition}
	if l.committed() {
		opts.IsolationLevel = kgo.ReadCommitted()
	}
	got, next := kgo.ProcessFetchPartition(opts, &resp, kgo.DefaultDecompressor(), nil)
	if got.Err != nil {
		err = fmt.Errorf("read %s at %d: %w", l.Part, from, got.Err)
	}
	return got.Records, next, err
}

// fetch returns one response. While a quota delays the responses it retries the same fetch: otherwise a long read would start
// over each time and never finish. A broker never returns a batch that exceeds a whole window of the quota, so after
// throttledFor the error says that.
func (l Log) fetch(ctx context.Context, from int64, size int32, committed bool) (kmsg.FetchResponseTopicPartition, error) {
	quota, reports := l.Cluster.(throttled)
	for first := time.Now(); ; {
		began := time.Now()
		got, err := l.fetchOnce(ctx, from, size, committed)
		if err == nil || ctx.Err() != nil || !reports || !quota.ThrottledSince(began) {
			return got, err
		}
		if action, _ := kafka.Classify(err); action != kafka.Refresh && action != kafka.Retry {
			return got, err
		}
		if time.Since(first) >= throttledFor {
			return got, fmt.Errorf("a quota on cluster %s has withheld the batch at %s offset %d for %s: raise Lockstep's consumer_byte_rate "+
				"there to at least a tenth of the topic's max.message.bytes: %w", l.Cluster.Name(), l.Part, from, throttledFor, kerr.ThrottlingQuotaExceeded)
		}
	}
}

func (l Log) fetchOnce(ctx context.Context, from int64, size int32, committed bool) (kmsg.FetchResponseTopicPartition, error) {
	if l.FetchTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, l.FetchTimeout)
		defer cancel()
	}
	got, err := l.Cluster.ReadAt(ctx, l.Part, from, size, committed)
	if l.Fetched != nil {
		*l.Fetched += int64(len(got.RecordBatches))
	}
	return got, cmp.Or(err, kerr.ErrorForCode(got.ErrorCode))
}
