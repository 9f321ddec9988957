package mm2

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
)

const (
	writeTimeout = 15 * time.Second // including retries
	writeRetries = 8                // few enough that the broker's error is reported before the timeout
	fetchBytes   = 4 << 20          // for one fetch
)

// topicClient creates, reads and writes one of MirrorMaker's topics. It uses only partition 0.
type topicClient struct {
	topic         string
	cluster       *kafka.Cluster
	producer      *kgo.Client
	log           *slog.Logger
	policyChecked bool // checkPolicy has read cleanup.policy
}

// newProducer returns the producer that a cluster's topicClients share. The caller closes it. It is not idempotent, because
// duplicates are harmless.
func newProducer(c *kafka.Cluster) (*kgo.Client, error) {
	return c.NewClient("mm2", kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(1),
		kgo.RequiredAcks(kgo.AllISRAcks()), kgo.ProducerLinger(0), kgo.RecordRetries(writeRetries))
}

// listOffset returns the log start offset for kafka.AtStart, and the high watermark for kafka.AtEnd.
func (tc *topicClient) listOffset(ctx context.Context, which int64) (int64, error) {
	part := kafka.Part{Topic: tc.topic}
	o := tc.cluster.ListOffsets(ctx, []kafka.Part{part}, which, false)[part]
	if o.Err != nil {
		return 0, fmt.Errorf("list offsets of topic %s: %w", tc.topic, o.Err)
	}
	return o.Offset, nil
}

// bounds returns the topic's log start offset and high watermark.
func (tc *topicClient) bounds(ctx context.Context) (start, end int64, err error) {
	if start, err = tc.listOffset(ctx, kafka.AtStart); err != nil {
		return 0, 0, err
	}
	end, err = tc.listOffset(ctx, kafka.AtEnd)
	return start, end, err
}

// readAll passes all records up to the current high watermark to fn, in order.
func (tc *topicClient) readAll(ctx context.Context, fn func(*kgo.Record)) error {
	start, end, err := tc.bounds(ctx)
	if err == nil {
		_, err = tc.readRange(ctx, start, end, fn)
	}
	return err
}

// readRange gives the records from pos up to at least end to fn, and returns the offset after them.
func (tc *topicClient) readRange(ctx context.Context, pos, end int64, fn func(*kgo.Record)) (int64, error) {
	log := logscan.Log{Cluster: tc.cluster, Part: kafka.Part{Topic: tc.topic}, Isolation: logscan.Uncommitted, FetchBytes: fetchBytes}
	for pos < end {
		records, next, err := log.Poll(ctx, pos)
		if err != nil {
			return 0, err
		}
		if next <= pos {
			return 0, fmt.Errorf("read topic %s at %d: the fetch response is empty, although the end offset is %d", tc.topic, pos, end)
		}
		for _, r := range records {
			fn(r)
		}
		pos = next
	}
	return pos, nil
}

// write produces records and reports for each whether it was acknowledged. It returns the first error.
func (tc *topicClient) write(ctx context.Context, records []*kgo.Record) (stored []bool, err error) {
	if len(records) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	stored = make([]bool, len(records))
	index := make(map[*kgo.Record]int, len(records))
	for i, r := range records {
		r.Topic = tc.topic
		index[r] = i
	}
	for _, res := range tc.producer.ProduceSync(ctx, records...) {
		stored[index[res.Record]] = res.Err == nil
		if res.Err != nil && err == nil {
			err = fmt.Errorf("write to topic %s: %w", tc.topic, res.Err)
		}
	}
	if err != nil {
		tc.producer.PurgeTopicsFromProducing(tc.topic) // the topic may have been recreated, and the client would keep using the old one
	}
	return stored, err
}
