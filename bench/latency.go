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

// arrivalTimeout counts from when the last record was due. It only detects a hang: the quantiles show a slow copy.
const arrivalTimeout = 30 * time.Second

// live measures how far Lockstep lags behind busy producers when the target is far.
func (s *stage) live(ctx context.Context) (*latency, error) {
	return s.latency(ctx, pace{name: caseLive, dst: far, partitions: 1, perSecond: 2000, seconds: 15}, 1, lockstep)
}

// delay measures how long a single record takes when everything is near. MirrorMaker 2 runs with linger.ms=0.
func (s *stage) delay(ctx context.Context) (*latency, error) {
	return s.latency(ctx, pace{name: caseDelay, partitions: 1, perSecond: 100, seconds: 8, warmUpRate: 2000}, s.rounds, lockstep, previous, mirrorMaker)
}

// steady measures the delay and the CPU time of 10 MB/s that are spread over many partitions.
func (s *stage) steady(ctx context.Context) (*latency, error) {
	p := pace{name: caseSteady, partitions: 500, perSecond: 10_000, seconds: 8, warmUpRate: 10_000, lingerMS: 20}
	return s.latency(ctx, p, s.rounds, lockstep, previous, mirrorMaker)
}

// latency measures the time from a producer on the source to a consumer on the target, for those of the copiers that
// were selected. All of them run throughout, each on its own topic, and get traffic in turn.
func (s *stage) latency(ctx context.Context, p pace, rounds int, copiers ...copier) (_ *latency, err error) {
	defer func() { err = errors.Join(err, s.clearTarget(ctx)) }()
	streams := map[copier]*stream{}
	copiers = slices.DeleteFunc(copiers, func(who copier) bool { return !slices.Contains(s.copiers, who) })
	for _, who := range copiers {
		st, err := s.startStream(ctx, who, p)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", who, err)
		}
		defer st.stop()
		streams[who] = st
	}
	out := &latency{PerSecond: p.perSecond, Copiers: map[copier]delays{}, Rounds: map[copier][]delays{}}
	for round, who := range turns(copiers, rounds, out.comparisons) {
		d, err := streams[who].measure(ctx, p)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", who, err)
		}
		say("%s, round %d: %-8s %s", p.name, round, who, d.summary())
		out.add(who, d)
	}
	return out, nil
}

// stream is a running copier, and the traffic of its topic.
type stream struct {
	copier  *child
	traffic *traffic
	target  watch
}

// startStream runs a copier on a new topic, and warms up both it and the brokers.
func (s *stage) startStream(ctx context.Context, who copier, p pace) (*stream, error) {
	topic := fmt.Sprintf("%s-%d", p.name, s.runs)
	if err := createTopic(ctx, s.src.Admin(), topic, p.partitions); err != nil {
		return nil, err
	}
	j, err := s.plan(ctx, who, task{label: p.name, topics: topic, dst: p.dst, tasks: 1, lingerMS: p.lingerMS})
	if err != nil {
		return nil, err
	}
	c, err := j.start()
	if err != nil {
		return nil, err
	}
	ctx, cancel := c.watched(ctx)
	defer cancel()
	target := watch{admin: s.dst.Admin(), topic: j.prefix + topic, parts: p.partitions, every: pollEvery}
	t, err := s.openTraffic(ctx, topic, target)
	if err != nil {
		c.stop()
		return nil, err
	}
	st := &stream{c, t, target}
	if p.warmUpRate > 0 {
		if _, err := t.run(ctx, p.warmUpRate*int(warmAfter.Seconds()), p.warmUpRate, startLimit); err != nil {
			st.stop()
			return nil, err
		}
	}
	return st, nil
}

func (st *stream) stop() {
	st.traffic.close()
	st.copier.stop()
}

// measure sends the traffic of one round.
func (st *stream) measure(ctx context.Context, p pace) (delays, error) {
	ctx, cancel := st.copier.watched(ctx)
	defer cancel()
	flushFiles()
	before, err := st.copier.sample(0)
	if err != nil {
		return delays{}, err
	}
	ms, err := st.traffic.run(ctx, p.perSecond*p.seconds, p.perSecond, arrivalTimeout)
	if err != nil {
		return delays{}, err
	}
	missing, err := st.missing(ctx)
	if err != nil {
		return delays{}, err
	}
	after, cpuErr := st.copier.sample(0)
	d := newDelays(ms)
	d.Records, d.Missing = int64(p.perSecond*p.seconds), missing
	d.cost = after.since(before)
	d.RSS, err = st.copier.peakMemory()
	return d, errors.Join(cpuErr, err)
}

// missing waits for the records of all partitions, and returns how many did not arrive in time.
func (st *stream) missing(ctx context.Context) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, arrivalTimeout)
	defer cancel()
	t, missing := st.traffic, st.traffic.sent
	err := st.target.until(ctx, func(arrived int64) bool {
		missing = t.sent - int(arrived)
		return missing <= 0
	})
	switch {
	case missing < 0:
		return 0, fmt.Errorf("broken copy: %s has %d records too many", st.target.topic, -missing)
	case err != nil && !errors.Is(err, context.DeadlineExceeded):
		return 0, err
	}
	return max(missing, t.timed-t.received), nil
}

// openTraffic returns when the copier has created the target topic and copied first records.
func (s *stage) openTraffic(ctx context.Context, topic string, w watch) (*traffic, error) {
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	if err := w.until(ctx, func(int64) bool { return true }); err != nil {
		return nil, err
	}
	t, err := newTraffic(s.src, topic, int(w.parts), s.dst, w.topic)
	if err != nil {
		return nil, err
	}
	if _, err := t.run(ctx, int(w.parts), 1000, startLimit); err != nil {
		t.close()
		return nil, fmt.Errorf("wait for the first records: %w", err)
	}
	return t, nil
}
