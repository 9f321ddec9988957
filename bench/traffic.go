package main

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"lockstep/internal/test/kafkatest"
)

// producerLinger is the Java producer's default. Records for different partitions that are due within it share a request.
const producerLinger = 5 * time.Millisecond

// timedEvery says which partitions are consumed. A consumer of all would cost the target about as much as the copier does, and the
// more the sooner records arrive.
const timedEvery = 10

// traffic writes numbered records to a source topic's partitions in turn, and times their arrival in another topic.
type traffic struct {
	topic      string
	partitions int
	values     [][]byte // are used in a cycle
	conn       net.Conn // a producer client would join records into larger batches
	consumer   *kgo.Client
	sent       int
	timed      int // of those, to partitions that are consumed
	received   int
}

// newTraffic connects to an existing, empty source topic and to the topic in which its records will arrive.
func newTraffic(src kafkatest.Target, topic string, partitions int, dst kafkatest.Target, dstTopic string) (*traffic, error) {
	conn, err := net.Dial("tcp", src.Brokers()[0])
	if err != nil {
		return nil, fmt.Errorf("connect to the source: %w", err)
	}
	starts := map[int32]kgo.Offset{}
	for p := 0; p < partitions; p += timedEvery {
		starts[int32(p)] = kgo.NewOffset().AtStart()
	}
	consumer, err := kgo.NewClient(kgo.SeedBrokers(dst.Brokers()...), kgo.DisableClientMetrics(), kgo.FetchMaxWait(500*time.Millisecond),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{dstTopic: starts}))
	if err != nil {
		_ = conn.Close() // nothing was written
		return nil, fmt.Errorf("create consumer: %w", err)
	}
	t, r := &traffic{topic: topic, partitions: partitions, conn: conn, consumer: consumer}, rand.New(rand.NewPCG(1, 1))
	for i := range distinctRecords {
		t.values = append(t.values, document(r, i))
	}
	return t, nil
}

func (t *traffic) close() {
	t.consumer.Close()
	_ = t.conn.Close() // nothing is waiting to be sent
}

// run sends n single-record batches at a steady rate and returns the delays of the timed ones in milliseconds. It waits at most
// timeout after the last one is due. A record that has not arrived by then counts with its delay so far.
func (t *traffic) run(ctx context.Context, n, perSecond int, timeout time.Duration) ([]float64, error) {
	every := time.Second / time.Duration(perSecond)
	sentAt, seenAt := make([]time.Time, n), make([]time.Time, n)
	deadline := time.Now().Add(time.Duration(n)*every + timeout)
	if err := t.conn.SetWriteDeadline(deadline); err != nil {
		return nil, fmt.Errorf("set deadline: %w", err)
	}
	g, groupCtx := errgroup.WithContext(ctx)
	receiving, cancel := context.WithDeadline(groupCtx, deadline)
	defer cancel()
	first := t.sent
	var timed []int
	for i := range n {
		if (first+i)%t.partitions%timedEvery == 0 {
			timed = append(timed, i)
		}
	}
	t.timed += len(timed)
	g.Go(func() error {
		return t.send(groupCtx, sentAt, every, min(t.partitions, max(1, int(producerLinger/every))))
	})
	g.Go(func() error { return t.receive(receiving, first, seenAt) })
	if err := g.Wait(); err != nil {
		return nil, err
	}
	var ms []float64
	for _, i := range timed {
		ms = append(ms, cmp.Or(seenAt[i], time.Now()).Sub(sentAt[i]).Seconds()*1000)
	}
	return ms, context.Cause(ctx)
}

// send produces with acks=0; receive notices a record that the broker did not take.
func (t *traffic) send(ctx context.Context, sentAt []time.Time, every time.Duration, perRequest int) error {
	formatter, due := kmsg.NewRequestFormatter(), time.Now()
	var wire []byte
	for times := range slices.Chunk(sentAt, perRequest) {
		if err := pause(ctx, time.Until(due)); err != nil {
			return err
		}
		due = due.Add(time.Duration(len(times)) * every)
		topic := kmsg.ProduceRequestTopic{Topic: t.topic}
		for range times {
			batch := kafkatest.NewBatch(-1, -1, -1, 1)
			batch.Records[0] = kafkatest.BatchRecord{Key: binary.BigEndian.AppendUint64(nil, uint64(t.sent)), Value: t.values[t.sent%len(t.values)]}
			topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: int32(t.sent % t.partitions), Records: batch.Bytes()})
			t.sent++
		}
		wire = formatter.AppendRequest(wire[:0], &kmsg.ProduceRequest{Version: 9, Topics: []kmsg.ProduceRequestTopic{topic}}, int32(t.sent))
		now := time.Now()
		for i := range times {
			times[i] = now
		}
		if _, err := t.conn.Write(wire); err != nil {
			return fmt.Errorf("produce a record to %s every %s (is the machine idle?): %w", t.topic, every, err)
		}
	}
	return nil
}

// receive notes the arrival of the records from number first on, until all are there or ctx ends. Records must arrive
// once and in order.
func (t *traffic) receive(ctx context.Context, first int, seenAt []time.Time) error {
	for t.received < t.timed {
		fetches := t.consumer.PollFetches(ctx)
		now := time.Now()
		for r := range fetches.RecordsAll() {
			n := int(r.Offset)*t.partitions + int(r.Partition)
			if len(r.Key) != 8 || binary.BigEndian.Uint64(r.Key) != uint64(n) {
				return fmt.Errorf("broken copy: record %d of %s/%d has the key %x", r.Offset, r.Topic, r.Partition, r.Key)
			}
			if n >= first {
				seenAt[n-first] = now
			}
			t.received++
		}
		if ctx.Err() != nil {
			return nil
		}
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("consume the copy of %s: %w", t.topic, err)
		}
	}
	return nil
}

// pause waits for d, or returns why ctx ended first.
func pause(ctx context.Context, d time.Duration) error {
	if d > 0 {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
	return context.Cause(ctx)
}
