package main

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	idleTopics     = 100
	idlePartitions = 100 // of each topic
	idleSettle     = 10 * time.Second
	idleWindow     = 30 * time.Second // CPU use is averaged over this time
	idleCaseLimit  = 15 * time.Minute
)

func idleTopic(n int) string { return fmt.Sprintf("idle-%d", n) }

// idle measures what 10,000 lanes without traffic cost, without and with a console, and how long it takes after kill -9 until each has copied a new
// record.
func (s *stage) idle(ctx context.Context) (*idle, error) {
	ctx, cancel := context.WithTimeout(ctx, idleCaseLimit)
	defer cancel()
	for n := range idleTopics {
		if err := createTopic(ctx, s.src.Admin(), idleTopic(n), idlePartitions); err != nil {
			return nil, err
		}
	}
	if err := s.produceToIdleLanes(ctx); err != nil {
		return nil, err
	}
	say("idle: created %d partitions", idleTopics*idlePartitions)
	j, err := s.plan(ctx, lockstep, task{label: caseIdle, topics: "idle-.*"})
	if err != nil {
		return nil, err
	}
	first, err := j.start()
	if err != nil {
		return nil, err
	}
	defer first.stop()
	out := &idle{Lanes: idleTopics * idlePartitions}
	if err := s.awaitIdleLanes(ctx, first, j, 1); err != nil {
		return nil, err
	}
	out.Cores, err = idleCores(ctx, first)
	if err != nil {
		return nil, err
	}
	out.RSS, err = first.peakMemory()
	if err != nil {
		return nil, err
	}
	say("idle: %.1f %% of a core, %.0f MB", out.Cores*100, out.RSS/1e6)
	if err := out.openConsole(ctx, first); err != nil {
		return nil, err
	}

	// The process is frozen while the new records are written, so that it copies none of them and writing them is not timed.
	if err := errors.Join(first.cmd.Process.Signal(syscall.SIGSTOP), s.produceToIdleLanes(ctx)); err != nil {
		return nil, err
	}
	killed := time.Now()
	first.kill()
	second, err := j.start()
	if err != nil {
		return nil, err
	}
	defer second.stop()
	const twoRecordsAndASeal = 3
	if err := s.awaitIdleLanes(ctx, second, j, twoRecordsAndASeal); err != nil {
		return nil, err
	}
	out.Resume = time.Since(killed).Seconds()
	// Once more: a lane that was sealed twice had its third offset before its record.
	if err := s.awaitIdleLanes(ctx, second, j, twoRecordsAndASeal); err != nil {
		return nil, err
	}
	rss, err := second.peakMemory()
	out.RSS = max(out.RSS, rss)
	say("idle: all lanes copied again %.1f s after kill -9, %.0f MB", out.Resume, rss/1e6)
	return out, err
}

// idleCores returns the share of one core that a process uses once its start-up work is over.
func idleCores(ctx context.Context, c *child) (float64, error) {
	ctx, cancel := c.watched(ctx)
	defer cancel()
	if err := pause(ctx, idleSettle); err != nil {
		return 0, err
	}
	before, err := c.cpu()
	if err := errors.Join(err, pause(ctx, idleWindow)); err != nil {
		return 0, err
	}
	after, err := c.cpu()
	return (after - before).Seconds() / idleWindow.Seconds(), err
}

// produceToIdleLanes writes one record to every source partition.
func (s *stage) produceToIdleLanes(ctx context.Context) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.src.Brokers()...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableClientMetrics(), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		return fmt.Errorf("create producer: %w", err)
	}
	defer cl.Close()
	var records []*kgo.Record
	for n := range idleTopics {
		for p := range int32(idlePartitions) {
			records = append(records, &kgo.Record{Topic: idleTopic(n), Partition: p, Value: []byte(`{"status":"ok"}`)})
		}
	}
	if err := cl.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return fmt.Errorf("produce to the idle topics: %w", err)
	}
	return nil
}

// awaitIdleLanes waits until every target partition ends at offset n exactly. It polls one topic at a time, which costs the
// broker little.
func (s *stage) awaitIdleLanes(ctx context.Context, c *child, j *job, n int64) error {
	ctx, cancel := c.watched(ctx)
	defer cancel()
	for t := range idleTopics {
		w := watch{admin: s.dst.Admin(), topic: j.prefix + idleTopic(t), parts: idlePartitions, every: 100 * time.Millisecond}
		var got int64
		if err := w.until(ctx, func(sum int64) bool { got = sum; return sum >= n*idlePartitions }); err != nil {
			return err
		}
		if got != n*idlePartitions {
			return fmt.Errorf("broken copy: the partitions of %s take %d offsets, want %d", w.topic, got, n*idlePartitions)
		}
	}
	return nil
}
