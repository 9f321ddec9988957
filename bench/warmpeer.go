package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	// warmAfter is for how long MirrorMaker 2 copies before it is counted. Its JVM compiles meanwhile, which about halves its speed.
	warmAfter = 28 * time.Second
	// shortestRun keeps the last records of a backlog from counting as a run.
	shortestRun = 2 * time.Second
	// warmRecords end the warm-up earlier on a fast machine, which bounds the disk space of the copies.
	warmRecords = 4_000_000
)

// warmMirrorMaker has one process copy the case's backlog again and again, under new topic names. It returns a run for each
// round, measured after the warm-up.
func (s *stage) warmMirrorMaker(ctx context.Context, c throughputCase) ([]run, error) {
	b := c.backlog
	j, err := s.plan(ctx, mirrorMaker, task{label: c.name, topics: c.name + "-copy[0-9]+", src: c.src, dst: c.dst, tasks: c.tasks, lingerMS: 20,
		properties: "refresh.topics.interval.seconds = 1\n"})
	if err != nil {
		return nil, err
	}
	p, err := j.start()
	if err != nil {
		return nil, err
	}
	defer p.stop()
	peer := warmPeer{child: p, of: c, rounds: s.rounds, started: time.Now()}
	var copies []string
	for len(peer.runs) < s.rounds {
		topic := fmt.Sprintf("%s-copy%d", c.name, len(copies)+1)
		if err := b.repeat(ctx, s.src.BenchCluster, topic); err != nil {
			return nil, fmt.Errorf("repeat backlog %s: %w", b.topic, err)
		}
		copies = append(copies, j.prefix+topic)
		if err := peer.measure(ctx, watch{admin: s.dst.Admin(), topic: j.prefix + topic, parts: b.partitions, every: pollEvery}); err != nil {
			return nil, err
		}
	}
	p.stop()
	for _, topic := range copies { // also finds records that a restarted task copied twice, uncounted
		if err := verifyCopy(ctx, s.dst.Cluster, topic, b.partitions, b); err != nil {
			return nil, err
		}
	}
	return peer.runs, nil
}

// warmPeer collects the runs of one MirrorMaker 2 process.
type warmPeer struct {
	*child
	of      throughputCase
	rounds  int
	started time.Time
	copying time.Duration // so far
	records int64
	runs    []run
}

// measure counts one interval after another, until a topic is copied or there are enough runs.
func (p *warmPeer) measure(ctx context.Context, w watch) error {
	total := p.of.backlog.records()
	for first := true; len(p.runs) < p.rounds; first = false {
		r, err := measureCopy(ctx, p.child, w, total, p.of.timeCap())
		if !first && errors.Is(err, errNothingCounted) {
			if n, err := w.look(ctx); err != nil || n >= total {
				return err
			}
		}
		if err != nil {
			return err
		}
		took, what := time.Duration(r.Wall*float64(time.Second)), "not counted"
		if (p.copying >= warmAfter || p.records >= warmRecords) && (first || took >= shortestRun) {
			r.Process = time.Since(p.started).Seconds()
			p.runs = append(p.runs, r)
			what = fmt.Sprintf("round %d", len(p.runs))
		}
		p.copying, p.records = p.copying+took, p.records+r.Records
		say("%s, %s: %-8s %s s", p.of.name, what, mirrorMaker, r.summary())
	}
	return nil
}
