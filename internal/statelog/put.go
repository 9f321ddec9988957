package statelog

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/kafka"
)

// ErrClosed is returned by Put after Close.
var ErrClosed = errors.New("state log is closed")

// ErrBacklog is returned by Put while so many entries are unacknowledged that more would only fill memory: the target is not
// accepting writes.
var ErrBacklog = errors.New("too many state entries wait for the target's response")

// Put writes entries and returns when all in-sync replicas have them. Within a partition they are written in the given order,
// after those that earlier Puts queued; partitions have no order between them. After an error the outcome is unknown: some
// entries may have been written or, if ctx is done, may still be.
func (l *Log) Put(ctx context.Context, entries ...Entry) error {
	wait, err := l.Queue(ctx, entries...)
	if err != nil {
		return err
	}
	return wait(ctx)
}

// Queue enqueues entries and returns at once; the order of calls is the order in the log. wait blocks until they are durable
// or its context is done, and returns Put's result. The entries are written even if wait is never called.
func (l *Log) Queue(ctx context.Context, entries ...Entry) (wait func(context.Context) error, err error) {
	for _, e := range entries {
		if e.Partition < 0 || e.Partition >= Partitions {
			return nil, fmt.Errorf("write state entry %s: partition %d does not exist", e.Key, e.Partition)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	cl, err := l.producerLocked()
	if err != nil {
		return nil, err
	}
	if cl.BufferedProduceRecords() > l.backlog {
		return nil, l.errorf("write to", ErrBacklog)
	}
	b := &pending{left: len(entries), done: make(chan struct{})}
	if len(entries) == 0 {
		close(b.done)
	}
	for _, e := range entries {
		// Ignore the caller's cancellation: the library fails a whole batch for one cancelled record, including other callers' entries.
		cl.Produce(context.WithoutCancel(ctx), l.record(e), func(r *kgo.Record, err error) { b.settle(string(r.Key), err) })
	}
	return func(ctx context.Context) error {
		defer kafka.RefreshWhileOverdue(cl)()
		return l.wait(ctx, cl, b)
	}, nil
}

func (l *Log) record(e Entry) *kgo.Record {
	return &kgo.Record{Topic: l.topic, Partition: e.Partition, Key: []byte(e.Key), Value: e.Value}
}

// pending counts the unacknowledged entries of one Queue call, and holds their first error.
type pending struct {
	mu   sync.Mutex // guards left, err
	left int
	err  error
	done chan struct{}
}

func (b *pending) settle(key string, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if errors.Is(err, kerr.PolicyViolation) {
		err = &kafka.RefusedError{Err: kerr.PolicyViolation, Base: -1} // in a produce response it means throttling
	}
	if err != nil && b.err == nil {
		b.err = fmt.Errorf("entry %s: %w", key, err)
	}
	b.left--
	if b.left == 0 {
		close(b.done)
	}
}

func (l *Log) wait(ctx context.Context, cl *kgo.Client, b *pending) error {
	defer l.beginWait(ctx, "a write to").End(ctx)
	select {
	case <-b.done:
	case <-ctx.Done():
		return l.errorf("write to", fmt.Errorf("no response yet: %w", context.Cause(ctx)))
	}
	if b.err == nil {
		return nil
	}
	if producerIsOver(b.err) {
		l.discard(cl)
	}
	return l.errorf("write to", b.err)
}

// producerIsOver reports whether err makes the client's producer id unusable. The client is then discarded, because letting
// the library continue under a new id may write a record twice. Compaction would keep the later copy of an opening or a claim,
// at an offset where it loses against a competing one.
func producerIsOver(err error) bool {
	return errors.Is(err, kerr.OutOfOrderSequenceNumber) || errors.Is(err, kerr.UnknownProducerID) ||
		errors.Is(err, kerr.InvalidProducerEpoch) || errors.Is(err, kerr.InvalidProducerIDMapping) ||
		errors.Is(err, kerr.ProducerFenced) ||
		errors.Is(err, kerr.PolicyViolation) // the library would reuse the sequence of a batch that may have been written
}

func (l *Log) discard(cl *kgo.Client) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.producer == cl {
		l.producer = nil
	}
	cl.Close()
}

// producerLocked returns the producing client, and creates it if there is none.
func (l *Log) producerLocked() (*kgo.Client, error) {
	if l.closed {
		return nil, ErrClosed
	}
	if l.producer != nil {
		return l.producer, nil
	}
	cl, err := l.dst.NewProducer("state",
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.ProducerLinger(0),
		// A frozen leader keeps its connection open: the sooner the request times out, the sooner it goes to the new leader.
		kgo.ProduceRequestTimeout(produceWait),
		kgo.RequestTimeoutOverhead(produceOverhead),
		kgo.StopProducerOnDataLossDetected(),
		kgo.MaxBufferedRecords(maxBuffered),
		kgo.MetadataMinAge(retryEvery),
	)
	if err != nil {
		return nil, l.errorf("open", err)
	}
	l.producer = cl
	return cl, nil
}

// How long a leader may wait for its replicas, and how much longer its response may take.
const (
	produceWait     = 5 * time.Second
	produceOverhead = 3 * time.Second
)

// retryEvery is the minimum time between the retries of a rejected write: the library refreshes its metadata before each one.
const retryEvery = 500 * time.Millisecond

// A Put is refused when maxBacklog entries are outstanding, so that the library's own limit is never reached: at that
// limit queueing would block, with the lock held.
const (
	maxBacklog  = 1 << 18
	maxBuffered = 1 << 24
)
