package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
)

const (
	lagPartitions = 100
	// lagTransactions is the number of transactions in a round, which has one every lagInterval.
	lagTransactions = 100
	lagInterval     = 100 * time.Millisecond
)

// holesLag measures the time from a transaction's start on the source to a consumer on the target. Each transaction has a record
// for every partition.
func (s *stage) holesLag(ctx context.Context) ([]check, error) {
	const topic, warmUpRounds = caseHoles + "-live", 2
	if err := createTopic(ctx, s.src.Admin(), topic, lagPartitions); err != nil {
		return nil, err
	}
	p, mirror, err := s.startPreserving(ctx, topic, lagPartitions, near)
	if err != nil {
		return nil, err
	}
	defer p.stop()
	ctx, cancel := p.watched(ctx)
	defer cancel()
	ctx, cancel = context.WithTimeout(ctx, startLimit+time.Duration(s.rounds)*lagTransactions*lagInterval)
	defer cancel()
	if err := mirror.until(ctx, func(int64) bool { return true }); err != nil {
		return nil, err
	}
	producer, err := kgo.NewClient(kgo.SeedBrokers(s.src.Brokers()...), kgo.DisableClientMetrics(), kgo.TransactionalID(topic),
		kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return nil, fmt.Errorf("create producer: %w", err)
	}
	defer producer.Close()
	consumer, err := kgo.NewClient(kgo.SeedBrokers(s.dst.Brokers()...), kgo.DisableClientMetrics(), kgo.ConsumeTopics(mirror.topic))
	if err != nil {
		return nil, fmt.Errorf("create consumer: %w", err)
	}
	defer consumer.Close()
	var rounds []delays
	var rates []float64
	for round := 1 - warmUpRounds; round <= s.rounds; round++ {
		flushFiles()
		var d delays
		var rate float64
		g, ctx := errgroup.WithContext(ctx)
		g.Go(func() (err error) {
			rate, err = sendTransactions(ctx, producer)
			return err
		})
		g.Go(func() (err error) {
			d, err = receiveTransactions(ctx, consumer, int64(round+warmUpRounds-1)*lagTransactions)
			return err
		})
		if err := g.Wait(); err != nil {
			return nil, err
		}
		say("%s, round %d: %.1f transactions a second; lag p50 %.0f ms, highest %.0f ms", caseHoles, round, rate, d.P50, d.Max)
		if round > 0 {
			rounds = append(rounds, d)
			rates = append(rates, rate)
		}
	}
	all := combineDelays(rounds)
	return []check{
		atLeast(caseHoles, "transactions a second that the source took", median(rates), 9.9),
		figure(caseHoles, "median lag in ms", all.P50),
		under(caseHoles, "highest lag in ms", all.Max, 1000),
	}, nil
}

// sendTransactions commits one round, and returns how many transactions a second that were.
func sendTransactions(ctx context.Context, producer *kgo.Client) (float64, error) {
	started, r := time.Now(), rand.New(rand.NewPCG(1, 1))
	for i := range lagTransactions {
		if err := producer.BeginTransaction(); err != nil {
			return 0, fmt.Errorf("begin transaction: %w", err)
		}
		records := make([]*kgo.Record, lagPartitions)
		for p := range records {
			records[p] = &kgo.Record{Partition: int32(p), Value: payment(r, i)}
		}
		if err := producer.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return 0, fmt.Errorf("produce: %w", err)
		}
		if err := producer.EndTransaction(ctx, kgo.TryCommit); err != nil {
			return 0, fmt.Errorf("commit transaction: %w", err)
		}
		if err := pause(ctx, time.Until(started.Add(time.Duration(i+1)*lagInterval))); err != nil {
			return 0, err
		}
	}
	return lagTransactions / time.Since(started).Seconds(), nil
}

// receiveTransactions times the records of a round that follows so many earlier transactions. Each must have its source offset.
func receiveTransactions(ctx context.Context, consumer *kgo.Client, earlier int64) (delays, error) {
	var ms []float64
	var received [lagPartitions]int64
	for len(ms) < lagPartitions*lagTransactions {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return delays{}, fmt.Errorf("consume the mirror: %w", err)
		}
		for r := range fetches.RecordsAll() {
			if src := 2 * (earlier + received[r.Partition]); r.Offset != src {
				return delays{}, fmt.Errorf("broken copy: source offset %d is at offset %d of %s/%d", src, r.Offset, r.Topic, r.Partition)
			}
			received[r.Partition]++
			ms = append(ms, time.Since(r.Timestamp).Seconds()*1000)
		}
	}
	return newDelays(ms), nil
}
