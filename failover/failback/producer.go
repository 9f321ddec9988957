package failback

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/kafka"
	"lockstep/internal/waiting"
)

const (
	// flushBytes bounds the records that a producer buffers, unless one record is larger.
	flushBytes = 16 << 20
	// slowestLink is the rate, in bytes a second, at which the largest batch is still sent in time.
	slowestLink = 1 << 20
)

// producer writes records of any size that topics with one batch limit accept.
//
// The client library applies its own limit before compression, and so would reject a record that the broker accepts. That limit
// is therefore lifted, and the producer flushes before the buffered records could exceed the topics' limit.
type producer struct {
	*kgo.Client
	to       *kafka.Cluster
	limit    int
	buffered int    // bytes since the last flush
	topic    string // of the latest record

	mu  sync.Mutex // guards err
	err error      // the first one of a record
}

func newProducer(to *kafka.Cluster, limit int) (*producer, error) {
	cl, err := to.NewClient("tail", kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.StopProducerOnDataLossDetected(),
		// One request at a time: a partition that does not know the producer yet takes any first sequence, so that of several on
		// their way a later one could stand in a refused one's place.
		kgo.MaxProduceRequestsInflightPerBroker(1),
		kgo.WithCompressor(fitter{limit}), kgo.ProducerBatchMaxBytes(clientBytes), kgo.BrokerMaxWriteBytes(clientBytes),
		kgo.RequestTimeoutOverhead(10*time.Second+time.Duration(limit/slowestLink)*time.Second))
	return &producer{Client: cl, to: to, limit: limit}, err
}

// put buffers a record. The error may be that of an earlier one.
func (p *producer) put(ctx context.Context, r *kgo.Record) error {
	size := sizeBound(r)
	if p.buffered > 0 && batchHeaderBytes+p.buffered+size > min(p.limit, flushBytes) || p.BufferedProduceRecords() >= flushRecords {
		if err := p.flush(ctx); err != nil {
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

// flush waits until all records are written.
func (p *producer) flush(ctx context.Context) error {
	defer waiting.Begin(ctx, "a write to topic "+p.topic+" on cluster "+p.to.Name(), p.to.TopicsCause(p.topic)).End(ctx)
	p.buffered = 0
	return firstErr(p.Flush(ctx), p.failed())
}

func (p *producer) note(r *kgo.Record, err error) {
	if err == nil {
		return
	}
	if errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) {
		err = fmt.Errorf("%w; raise the topic's max.message.bytes or segment.bytes above %d, then resume", err, batchHeaderBytes+sizeBound(r))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.err = firstErr(p.err, fmt.Errorf("write to topic %s: %w", r.Topic, err))
}

func (p *producer) failed() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.err
}
