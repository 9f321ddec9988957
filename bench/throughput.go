package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	pollEvery  = 20 * time.Millisecond // the target's end offsets
	startLimit = 3 * time.Minute       // until a copier's first record is on the target
	// firstBurst is left out after the first record: what a copier sends at once took time that was not observed. It is
	// longer than farRoundTrip.
	firstBurst = 100 * time.Millisecond
)

// timeCap ends a run that has not copied the whole backlog. With a capped source one fetch takes seconds, and records arrive in
// large steps.
func (c throughputCase) timeCap() time.Duration {
	if c.src == capped {
		return 12 * time.Second
	}
	return 6 * time.Second
}

// throughput measures one case.
func (s *stage) throughput(ctx context.Context, c throughputCase) (*throughput, error) {
	b := c.backlog
	size, err := s.load(ctx, b)
	if err != nil {
		return nil, err
	}
	if err := s.warmUpRoute(ctx, c); err != nil {
		return nil, fmt.Errorf("warm up the brokers: %w", err)
	}
	t := &throughput{Name: c.name, Title: c.title, Records: b.records(), Bytes: size, Batches: int64(b.batches) * int64(b.partitions), Copiers: map[copier][]run{}}
	for round, who := range turns(s.copiers, s.rounds, t.comparisons) {
		// The bare loop cannot copy transactions, and runs once.
		if who == bareLoop && (b.transactional || !c.dst.suitsBareLoop() || round > 1) {
			continue
		}
		runs, err := s.runsOf(ctx, who, c, round)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", who, err)
		}
		t.Copiers[who] = append(t.Copiers[who], runs...)
	}
	t.setRatios(c)
	return t, nil
}

// runsOf measures a copier in one round. MirrorMaker 2 is warmed up once, and has all its runs in the middle round.
func (s *stage) runsOf(ctx context.Context, who copier, c throughputCase, round int) ([]run, error) {
	if who != mirrorMaker {
		r, err := s.copyOnce(ctx, who, c, round)
		return []run{r}, err
	}
	if round != (s.rounds+1)/2 {
		return nil, nil
	}
	runs, err := s.warmMirrorMaker(ctx, c)
	return runs, errors.Join(err, s.clearTarget(ctx))
}

// copyOnce runs one copier over the case's backlog, measures it, and checks the copy.
func (s *stage) copyOnce(ctx context.Context, who copier, c throughputCase, round int) (run, error) {
	return s.copyWith(ctx, who, c, round, c.linkSettings())
}

// copyWith is copyOnce with these further lines in Lockstep's link.
func (s *stage) copyWith(ctx context.Context, who copier, c throughputCase, round int, settings string) (run, error) {
	b := c.backlog
	j, err := s.plan(ctx, who, task{label: fmt.Sprintf("%s-%d", c.name, round), topics: b.topic, partitions: b.partitions, src: c.src, dst: c.dst, settings: settings})
	if err != nil {
		return run{}, err
	}
	want, err := c.expectation(who)
	if err != nil {
		return run{}, err
	}
	var total int64
	for p := range b.partitions {
		total += want.copies(p)
	}
	started := time.Now()
	p, err := j.start()
	if err != nil {
		return run{}, err
	}
	r, err := measureCopy(ctx, p, watch{admin: s.dst.Admin(), topic: j.prefix + b.topic, parts: b.partitions, every: pollEvery}, total, c.timeCap())
	p.stop()
	r.Process = time.Since(started).Seconds()
	if err == nil {
		err = verifyCopy(ctx, s.dst.Cluster, j.prefix+b.topic, b.partitions, want)
	}
	if err := errors.Join(err, s.clearTarget(ctx)); err != nil {
		return run{}, err
	}
	say("%s, round %d: %-8s %s of %.1f s", c.name, round, who, r.summary(), r.Process)
	return r, nil
}

var errNothingCounted = errors.New("nothing to measure")

// measureCopy counts records and CPU time over one interval: from the end of the first burst on the target until all
// records are there or the time cap is reached.
func measureCopy(ctx context.Context, p *child, w watch, total int64, timeCap time.Duration) (run, error) {
	ctx, cancel := p.watched(ctx)
	defer cancel()
	ctx, cancel = context.WithTimeoutCause(ctx, startLimit+timeCap, fmt.Errorf("no record was copied in time; see %s", p.log))
	defer cancel()
	sampleWhen := func(ready func(records int64) bool) (sample, error) {
		var records int64
		if err := w.until(ctx, func(sum int64) bool { records = sum; return ready(sum) }); err != nil {
			return sample{}, err
		}
		return p.sample(records)
	}
	first, err := sampleWhen(func(n int64) bool { return n > 0 })
	if err != nil {
		return run{}, err
	}
	from, err := sampleWhen(func(int64) bool { return time.Since(first.at) >= firstBurst })
	if err != nil {
		return run{}, err
	}
	to, err := sampleWhen(func(n int64) bool { return n >= total || time.Since(from.at) >= timeCap })
	if err != nil {
		return run{}, err
	}
	if to.records == from.records {
		return run{}, fmt.Errorf("%w: %d of %d records came in the first burst, and none after it; see %s", errNothingCounted, to.records, total, p.log)
	}
	r := run{Records: to.records - from.records, Wall: to.at.Sub(from.at).Seconds(), cost: to.since(from), CPUBefore: from.cpu.Seconds()}
	r.RSS, err = p.peakMemory()
	return r, err
}
