package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	caseHoles        = "holes"
	preserveSettings = "    offsets: preserve\n"
	// exactTail is how many of a backlog's last offsets must be equal, even if the lane wrote markers ahead before.
	exactTail = 1000
)

// holes measures offsets: preserve on transactional topics, where each commit marker is a hole. The backlog comes first, since it
// also warms up the target's path for markers.
func (s *stage) holes(ctx context.Context) (checks []check, err error) {
	for _, measure := range []func(context.Context) ([]check, error){s.holesBacklog, s.holesLag, s.holesRates} {
		more, failed := measure(ctx)
		checks = append(checks, more...)
		err = errors.Join(err, failed, s.clearTarget(ctx))
	}
	return checks, err
}

func transactionBacklog(partitions int32, transactions int) *backlog {
	topic := fmt.Sprintf("%s-%d", caseHoles, partitions)
	return &backlog{topic: topic, partitions: partitions, batches: transactions, batchRecords: 9, transactional: true, document: payment}
}

// filledEnds is the sum of the end offsets of a transactional backlog's complete mirror, which lacks only the last markers.
func (b *backlog) filledEnds() int64 { return b.records() + int64(b.batches-1)*int64(b.partitions) }

// startPreserving runs Lockstep with offsets: preserve on a topic, and returns a watch of the mirror.
func (s *stage) startPreserving(ctx context.Context, topic string, partitions int32, dst route) (*child, watch, error) {
	j, err := s.plan(ctx, lockstep, task{label: fmt.Sprintf("%s-%d", caseHoles, s.runs), topics: topic, dst: dst, settings: preserveSettings})
	if err != nil {
		return nil, watch{}, err
	}
	p, err := j.start()
	return p, watch{admin: s.dst.Admin(), topic: j.prefix + topic, parts: partitions, every: 5 * pollEvery}, err
}

// holesBacklog times the copy of 100,000 transactions in one partition, from the start of the process.
func (s *stage) holesBacklog(ctx context.Context) ([]check, error) {
	b := transactionBacklog(1, 100_000)
	if _, err := s.load(ctx, b); err != nil {
		return nil, err
	}
	started := time.Now()
	p, mirror, err := s.startPreserving(ctx, b.topic, b.partitions, near)
	if err != nil {
		return nil, err
	}
	defer p.stop()
	ctx, cancel := p.watched(ctx)
	defer cancel()
	ctx, cancel = context.WithTimeout(ctx, startLimit)
	defer cancel()
	if err := mirror.until(ctx, func(sum int64) bool { return sum >= b.filledEnds() }); err != nil {
		return nil, err
	}
	seconds := time.Since(started).Seconds()
	say("%s: the backlog took %.1f s", caseHoles, seconds)
	return []check{under(caseHoles, "seconds for a backlog of 100,000 transactions", seconds, 120)}, s.verifyFilled(ctx, b, mirror.topic, b.filledEnds()-exactTail)
}

// holesRates measures how many holes a second a lane passes while each record keeps its offset. That is the speed of a backlog's
// first seconds.
func (s *stage) holesRates(ctx context.Context) (checks []check, err error) {
	for _, b := range []*backlog{transactionBacklog(1, 100_000), transactionBacklog(100, 2000)} {
		if _, err := s.load(ctx, b); err != nil {
			return checks, err
		}
		for _, dst := range []route{nextZone, nextRegion} {
			var rates []float64
			for range s.rounds {
				rate, err := s.holesRate(ctx, b, dst)
				if err := errors.Join(err, s.clearTarget(ctx)); err != nil {
					return checks, err
				}
				rates = append(rates, rate)
			}
			what := fmt.Sprintf("holes a second per partition, %d at a time, %s away", b.partitions, addedRoundTrips[dst])
			say("%s: %s: %.1f", caseHoles, what, rates)
			checks = append(checks, figure(caseHoles, what, median(rates)))
		}
	}
	return checks, nil
}

func (s *stage) holesRate(ctx context.Context, b *backlog, dst route) (float64, error) {
	p, mirror, err := s.startPreserving(ctx, b.topic, b.partitions, dst)
	if err != nil {
		return 0, err
	}
	defer p.stop()
	ctx, cancel := p.watched(ctx)
	defer cancel()
	ctx, cancel = context.WithTimeout(ctx, startLimit)
	defer cancel()
	perHole := int64(b.batchRecords+1) * int64(b.partitions) // offsets, in all partitions together
	// A lane reopens at its first hole, which is not timed.
	if err := mirror.until(ctx, func(sum int64) bool { return sum > 5*perHole }); err != nil {
		return 0, err
	}
	r, err := measureCopy(ctx, p, mirror, b.filledEnds(), 4*time.Second)
	if err != nil {
		return 0, err
	}
	return r.rate() / float64(perHole), s.verifyFilled(ctx, b, mirror.topic, 0)
}

// verifyFilled checks partition 0 of a complete or partial mirror of a transactional backlog. Its records must be the source's, none
// below its source offset, and from source offset exactFrom on none above it.
func (s *stage) verifyFilled(ctx context.Context, b *backlog, mirror string, exactFrom int64) error {
	ends, err := listOffsets(ctx, s.dst.Admin(), mirror, 1, -1)
	if err != nil {
		return err
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.dst.Brokers()...), kgo.DisableClientMetrics(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{mirror: {0: kgo.NewOffset().AtStart()}}))
	if err != nil {
		return fmt.Errorf("create consumer: %w", err)
	}
	defer cl.Close()
	for n, next := int64(0), int64(0); next < ends[0]-1; { // the last offset may be a marker
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("read %s: %w", mirror, err)
		}
		for r := range fetches.RecordsAll() {
			src := n + n/int64(b.batchRecords)
			if !bytes.Equal(r.Value, b.value(0, n)) {
				return fmt.Errorf("broken copy: record %d of %s differs from the source's", n, mirror)
			}
			if r.Offset < src || r.Offset > src && src >= exactFrom {
				return fmt.Errorf("broken copy: source offset %d is at offset %d of %s", src, r.Offset, mirror)
			}
			n++
			next = r.Offset + 1
		}
	}
	return nil
}
