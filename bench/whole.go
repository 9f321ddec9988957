package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
)

const (
	caseWhole     = "link-whole"
	wholeSettings = "    transactions: whole\n"
	// commitWithoutLinkCuts is the last one whose links lack transactions: whole.
	commitWithoutLinkCuts = "d023b3e9"
)

// whole measures what transactions: whole costs a link.
func (s *stage) whole(ctx context.Context) ([]check, error) {
	backlogs, err := s.wholeBacklogs(ctx)
	delays, delayErr := s.wholeDelay(ctx)
	return append(backlogs, delays...), errors.Join(err, delayErr, s.clearTarget(ctx))
}

func (s *stage) wholeBacklogs(ctx context.Context) (checks []check, _ error) {
	earlier, err := buildCommit(ctx, s.dir, commitWithoutLinkCuts)
	if err != nil {
		return nil, err
	}
	const before, without, with = 0, 1, 2
	for _, b := range []*backlog{
		{topic: "large-transactions", partitions: 16, batches: 1000, batchRecords: 147, transactional: true, document: document},
		{topic: "many-transactions", partitions: 16, batches: 20_000, batchRecords: 9, transactional: true, document: payment},
	} {
		if _, err := s.load(ctx, b); err != nil {
			return checks, err
		}
		var seconds [3][]float64
		for i := range 3 * 3 * s.rounds { // each takes seconds
			kind := (i + i/3) % 3 // each goes first in turn
			took, err := s.timeBacklog(ctx, b, [3]string{earlier, s.binary, s.binary}[kind], [3]string{with: wholeSettings}[kind])
			if err := errors.Join(err, s.clearTarget(ctx)); err != nil {
				return checks, err
			}
			seconds[kind] = append(seconds[kind], took.Seconds())
		}
		say("%s: %s, seconds before, without and with the option: %.1f", caseWhole, b.topic, seconds)
		checks = append(checks,
			atLeast(caseWhole, b.topic+", speed without the option against commit "+commitWithoutLinkCuts, median(seconds[before])/median(seconds[without]), 0.95),
			atLeast(caseWhole, b.topic+", speed with the option against without", median(seconds[without])/median(seconds[with]), 0.8))
	}
	return checks, nil
}

// timeBacklog returns the time from the start of the process until the mirror is complete.
func (s *stage) timeBacklog(ctx context.Context, b *backlog, binary, settings string) (time.Duration, error) {
	j, err := s.plan(ctx, lockstep, task{label: caseWhole, topics: b.topic, settings: settings})
	if err != nil {
		return 0, err
	}
	j.argv[slices.Index(j.argv, s.binary)] = binary
	started := time.Now()
	p, err := j.start()
	if err != nil {
		return 0, err
	}
	defer p.stop()
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	mirror := watch{admin: s.dst.Admin(), topic: j.prefix + b.topic, parts: b.partitions, every: pollEvery}
	err = mirror.until(ctx, func(sum int64) bool { return sum == b.records() })
	return time.Since(started), err
}

const (
	wholeInput, wholeOutput = "whole-input", "whole-output"
	wholePartitions         = 4
	wholeWarmUp, wholeTimed = 15 * time.Second, time.Minute
)

// wholeDelay times transactional records from a far source to the mirror. They arrive only after the cut that has them is stored.
func (s *stage) wholeDelay(ctx context.Context) ([]check, error) {
	j, err := s.plan(ctx, lockstep, task{label: caseWhole + "-delay", topics: "whole-.*", src: far, settings: wholeSettings})
	if err := errors.Join(err, createTopic(ctx, s.src.Admin(), wholeInput, wholePartitions), createTopic(ctx, s.src.Admin(), wholeOutput, wholePartitions)); err != nil {
		return nil, err
	}
	p, err := j.start()
	if err != nil {
		return nil, err
	}
	defer p.stop()
	ctx, cancel := context.WithTimeout(ctx, wholeWarmUp+2*wholeTimed)
	defer cancel()
	var producers errgroup.Group
	for partition := range int32(wholePartitions) {
		producers.Go(func() error { return s.processInTransactions(ctx, partition) })
	}
	ms, err := s.timeArrivals(ctx, j.prefix+wholeOutput, time.Now().Add(wholeWarmUp))
	plan := exec.CommandContext(ctx, j.argv[0], slices.Concat(j.argv[1:slices.Index(j.argv, "run")], []string{"failover", "plan"})...)
	plan.Dir = j.dir
	if out, _ := plan.CombinedOutput(); err == nil && !bytes.Contains(out, []byte("transactions: whole;")) {
		err = fmt.Errorf("the lanes did not wait for cuts:\n%s", out)
	}
	cancel()
	if err := errors.Join(err, producers.Wait()); err != nil {
		return nil, err
	}
	d := newDelays(ms)
	return []check{figure(caseWhole, "ms from a transaction to its mirror, 70 ms away, median", d.P50), under(caseWhole, "the same, p99", d.P99, 3000)}, nil
}

// processInTransactions acts like one thread of Kafka Streams: ten times a second, it commits a record in each output partition
// together with the offsets of its input. It also writes that input.
func (s *stage) processInTransactions(ctx context.Context, partition int32) error {
	common := []kgo.Opt{kgo.SeedBrokers(s.src.addrs[near]), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0)}
	plain, err := kgo.NewClient(common...)
	if err != nil {
		return err
	}
	defer plain.Close()
	name := fmt.Sprint(caseWhole, partition)
	session, err := kgo.NewGroupTransactSession(append(common, kgo.TransactionalID(name), kgo.ConsumerGroup(name), kgo.ConsumeTopics(wholeInput))...)
	if err != nil {
		return err
	}
	defer session.Close()
	for tick := time.Tick(100 * time.Millisecond); err == nil; {
		err = errors.Join(plain.ProduceSync(ctx, &kgo.Record{Topic: wholeInput, Partition: partition}).FirstErr(), session.PollFetches(ctx).Err(), session.Begin())
		for p := range int32(wholePartitions) {
			session.Produce(ctx, &kgo.Record{Topic: wholeOutput, Partition: p}, nil)
		}
		<-tick
		_, endErr := session.End(ctx, kgo.TryCommit)
		err = errors.Join(err, endErr)
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// timeArrivals returns the delays, in ms, of the records that are produced within wholeTimed from a time on.
func (s *stage) timeArrivals(ctx context.Context, mirror string, from time.Time) (ms []float64, _ error) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.dst.Brokers()...), kgo.ConsumeTopics(mirror), kgo.MetadataMaxAge(5*time.Second))
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	for done := make(map[int32]bool); len(done) < wholePartitions && ctx.Err() == nil; {
		for r := range cl.PollFetches(ctx).RecordsAll() {
			if r.Timestamp.After(from.Add(wholeTimed)) {
				done[r.Partition] = true
			} else if r.Timestamp.After(from) {
				ms = append(ms, float64(time.Since(r.Timestamp).Milliseconds()))
			}
		}
	}
	return ms, ctx.Err()
}
