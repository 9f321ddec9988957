package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// pace is a steady stream of single-record batches.
type pace struct {
	name       string
	dst        route
	partitions int32
	perSecond  int
	seconds    int // of a round
	warmUpRate int // records per second before the first round; 0: no warm-up
	lingerMS   int // of MirrorMaker 2
}

const (
	lockstepWarmUp = 3 * time.Second
	arrivalTimeout = 5 * time.Second // after the last record was sent
)

// live measures how far Lockstep lags behind busy producers when the target is far.
func (s *stage) live(ctx context.Context) (*latency, error) {
	return s.latency(ctx, pace{name: caseLive, dst: far, partitions: 1, perSecond: 2000, seconds: 15}, 1, lockstep)
}

// delay measures how long a single record takes when everything is near. MirrorMaker 2 runs with linger.ms=0.
func (s *stage) delay(ctx context.Context) (*latency, error) {
	return s.latency(ctx, pace{name: caseDelay, partitions: 1, perSecond: 100, seconds: 8, warmUpRate: 2000}, s.rounds, mirrorMaker, lockstep)
}

// steady measures the delay and the CPU time of 10 MB/s that are spread over many partitions.
func (s *stage) steady(ctx context.Context) (*latency, error) {
	p := pace{name: caseSteady, partitions: 500, perSecond: 10_000, seconds: 8, warmUpRate: 10_000, lingerMS: 20}
	return s.latency(ctx, p, s.rounds, mirrorMaker, lockstep)
}

// latency measures the time from a producer on the source to a consumer on the target, for those of the copiers that
// were selected.
func (s *stage) latency(ctx context.Context, p pace, rounds int, copiers ...copier) (*latency, error) {
	out := &latency{PerSecond: p.perSecond, Copiers: map[copier]delays{}}
	if p.warmUpRate > 0 { // first the brokers, so that they are warm for either copier
		if _, err := s.delaysOf(ctx, lockstep, p, warmAfter, 0); err != nil {
			return nil, fmt.Errorf("warm up the brokers: %w", err)
		}
	}
	for _, who := range copiers {
		if !slices.Contains(s.copiers, who) {
			continue
		}
		warmUp := lockstepWarmUp
		if who == mirrorMaker {
			warmUp = warmAfter
		}
		all, err := s.delaysOf(ctx, who, p, warmUp, rounds)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", who, err)
		}
		out.Copiers[who] = combineDelays(all)
	}
	return out, nil
}

// delaysOf runs one copier on a new topic, warms it up, and measures its rounds.
func (s *stage) delaysOf(ctx context.Context, who copier, p pace, warmUp time.Duration, rounds int) (all []delays, err error) {
	topic := fmt.Sprintf("%s-%d", p.name, s.runs)
	if err := createTopic(ctx, s.src.Admin(), topic, p.partitions); err != nil {
		return nil, err
	}
	defer func(ctx context.Context) {
		_, deleteErr := s.src.Kadm().DeleteTopic(ctx, topic)
		err = errors.Join(err, deleteErr, s.clearTarget(ctx))
	}(ctx)
	j, err := s.plan(ctx, who, task{label: p.name, topics: topic, dst: p.dst, tasks: 1, lingerMS: p.lingerMS})
	if err != nil {
		return nil, err
	}
	c, err := j.start()
	if err != nil {
		return nil, err
	}
	defer c.stop()
	ctx, cancel := c.watched(ctx)
	defer cancel()
	t, err := s.openTraffic(ctx, topic, j.prefix+topic, p.partitions)
	if err != nil {
		return nil, err
	}
	defer t.close()
	if p.warmUpRate > 0 {
		if _, err := t.run(ctx, p.warmUpRate*int(warmUp.Seconds()), p.warmUpRate, startLimit); err != nil {
			return nil, err
		}
	}
	for round := 1; round <= rounds; round++ {
		d, err := measureDelays(ctx, c, t, p)
		if err != nil {
			return nil, err
		}
		say("%s, round %d: %-8s p50 %.2f ms, p99 %.2f ms, max %.2f ms, %.1f µs CPU/record and %.1f in the brokers, %.0f MB",
			p.name, round, who, d.P50, d.P99, d.Max, d.cpuPerRecord(), d.brokerCPUPerRecord(), d.RSS/1e6)
		all = append(all, d)
	}
	return all, nil
}

func measureDelays(ctx context.Context, c *child, t *traffic, p pace) (delays, error) {
	before, err := c.sample(0)
	if err != nil {
		return delays{}, err
	}
	ms, err := t.run(ctx, p.perSecond*p.seconds, p.perSecond, arrivalTimeout)
	if err != nil {
		return delays{}, err
	}
	after, cpuErr := c.sample(0)
	d := newDelays(ms)
	d.Missing, d.CPU, d.BrokerCPU = t.sent-t.received, (after.cpu - before.cpu).Seconds(), (after.brokerCPU - before.brokerCPU).Seconds()
	d.RSS, err = c.peakMemory()
	return d, errors.Join(cpuErr, err)
}

// openTraffic returns when the copier has created the target topic and copied a first record of each partition.
func (s *stage) openTraffic(ctx context.Context, topic, dstTopic string, partitions int32) (*traffic, error) {
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	w := watch{admin: s.dst.Admin(), topic: dstTopic, parts: partitions, every: pollEvery}
	if err := w.until(ctx, func(int64) bool { return true }); err != nil {
		return nil, err
	}
	t, err := newTraffic(s.src, topic, int(partitions), s.dst, dstTopic)
	if err != nil {
		return nil, err
	}
	if _, err := t.run(ctx, int(partitions), 1000, startLimit); err != nil {
		t.close()
		return nil, fmt.Errorf("wait for the first records: %w", err)
	}
	return t, nil
}
