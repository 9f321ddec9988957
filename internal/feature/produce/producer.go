// Package produce writes decoded records with the client library's producer, where no lane does: in a failback, and for repartitioned
// topics.
package produce

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/base/waiting"
	"lockstep/internal/kafka"
	"lockstep/replicator/batch"
)

const (
	// flushBytes bounds the records that a producer buffers, unless one record is larger.
	flushBytes = 16 << 20
	// slowestLink is the rate, in bytes a second, at which the largest batch is still sent in time.
	slowestLink = 1 << 20
)

// Producer writes records of any size that topics with one batch limit accept.
//
// The client library applies its own limit before compression, and so would reject a record that the broker accepts. That limit
// is therefore lifted, and the producer flushes before the buffered records could exceed the topics' limit.
type Producer struct {
	*kgo.Client
	to       *kafka.Cluster
	Limit    int    // of a batch, in bytes
	buffered int    // bytes since the last flush
	topic    string // of the latest record

	mu  sync.Mutex // guards err
	err error      // the first one of a record
}

// NewProducer returns a producer for topics that accept batches of limit bytes. role names it in the log. The caller closes it.
func NewProducer(to *kafka.Cluster, role string, limit int, partitioner kgo.Partitioner) (*Producer, error) {
	cl, err := to.NewProducer(role, kgo.RecordPartitioner(partitioner), kgo.StopProducerOnDataLossDetected(),
		// One request at a time: a partition that does not know the producer yet accepts any first sequence. With several in flight, a
		// later batch could be appended in place of a rejected one.
		kgo.MaxProduceRequestsInflightPerBroker(1),
		kgo.WithCompressor(fitter{limit}), kgo.ProducerBatchMaxBytes(ClientBytes), kgo.BrokerMaxWriteBytes(ClientBytes),
		kgo.RequestTimeoutOverhead(10*time.Second+time.Duration(limit/slowestLink)*time.Second))
	return &Producer{Client: cl, to: to, Limit: limit}, err
}

// Put buffers a record. The error may be that of an earlier one.
func (p *Producer) Put(ctx context.Context, r *kgo.Record) error {
	size := sizeBound(r)
	if p.buffered > 0 && batchHeaderBytes+p.buffered+size > min(p.Limit, flushBytes) || p.BufferedProduceRecords() >= flushRecords {
		if err := p.Flush(ctx); err != nil {
			return err
		}
	}
	if err := p.failed(); err != nil {
		return err
	}
	p.buffered, p.topic = p.buffered+size, r.Topic
	p.Produce(ctx, r, p.note)
	return nil
}

// flushRecords is below the library's limit of buffered records, at which Produce would block without a report.
const flushRecords = 8192

// Flush waits until all records are written.
func (p *Producer) Flush(ctx context.Context) error {
	defer waiting.Begin(ctx, "a write to topic "+p.topic+" on cluster "+p.to.Name(), p.to.TopicsCause(p.topic)).End(ctx)
	p.buffered = 0
	return cmp.Or(p.Client.Flush(ctx), p.failed())
}

func (p *Producer) note(r *kgo.Record, err error) {
	if err == nil {
		return
	}
	if errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) {
		err = fmt.Errorf("%w; raise the topic's max.message.bytes or segment.bytes above %d, then resume", err, BatchBytes(r))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.err = cmp.Or(p.err, fmt.Errorf("write to topic %s: %w", r.Topic, err))
}

func (p *Producer) failed() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.err
}

// RecordOf returns a record as a client sends it. Both share their bytes.
func RecordOf(r batch.Record) *kgo.Record {
	out := &kgo.Record{Key: r.Key, Value: r.Value}
	if r.Timestamp >= 0 {
		out.Timestamp = time.UnixMilli(r.Timestamp)
	}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: string(h.Key), Value: h.Value})
	}
	return out
}
