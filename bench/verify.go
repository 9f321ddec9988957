package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// manyKeys is more than lockstep verify keeps in memory at a time.
const manyKeys = 2_000_000

// verification is lockstep verify over one backlog, beside Lockstep's copy of it. Rates are medians in records per second.
type verification struct {
	Name     string  `json:"name"`
	Rate     float64 `json:"records_per_second"`
	CopyRate float64 `json:"copy_records_per_second"` // 0 where the speed is not judged
	RSS      float64 `json:"rss_bytes"`               // peak
}

// verified reports whether the verify case reads the case's backlog over its routes.
func (c throughputCase) verified() bool {
	return slices.Contains([]string{"near-50k", "near-8k", "near-single", "source-far-50k", "capped-source"}, c.name)
}

// verifications measures the backlogs of some throughput cases, and a compacted topic.
func (s *stage) verifications(ctx context.Context) (out []verification, err error) {
	for _, c := range throughputCases() {
		if !c.verified() {
			continue
		}
		v := verification{Name: c.name}
		var rates, copyRates []float64
		for round := 1; round <= s.rounds; round++ {
			j, copied, err := s.copyAll(ctx, c, fmt.Sprintf("%s-%s-%d", caseVerify, c.name, round))
			if err != nil {
				return nil, err
			}
			r, err := s.verifyOnce(ctx, j, c.backlog.records())
			if err := errors.Join(err, s.clearTarget(ctx)); err != nil {
				return nil, err
			}
			say("%s of %s, round %d: %8.0f records/s, %.2f µs CPU/record, %4.0f MB; the copy: %8.0f records/s, %.2f µs", caseVerify, c.name, round,
				r.rate(), r.perRecord().copier, r.RSS/1e6, copied.rate(), copied.perRecord().copier)
			rates, copyRates, v.RSS = append(rates, r.rate()), append(copyRates, copied.rate()), max(v.RSS, r.RSS)
		}
		v.Rate, v.CopyRate = median(rates), median(copyRates)
		out = append(out, v)
	}
	v, err := s.verifyCompacted(ctx)
	return append(out, v), errors.Join(err, s.clearTarget(ctx))
}

// copyAll has Lockstep copy a whole backlog, and measures that as a throughput case does.
func (s *stage) copyAll(ctx context.Context, c throughputCase, label string) (*job, run, error) {
	b := c.backlog
	if _, err := s.load(ctx, b); err != nil {
		return nil, run{}, err
	}
	j, err := s.plan(ctx, lockstep, task{label: label, topics: b.topic, partitions: b.partitions, src: c.src, dst: c.dst})
	if err != nil {
		return nil, run{}, err
	}
	p, err := j.start()
	if err != nil {
		return nil, run{}, err
	}
	defer p.stop()
	r, err := measureCopy(ctx, p, watch{admin: s.dst.Admin(), topic: j.prefix + b.topic, parts: b.partitions, every: pollEvery}, b.records(), startLimit)
	return j, r, err
}

// verifyOnce runs lockstep verify with a finished copy's configuration. The time is the report's: it starts when the state topic
// has been read. The run must find exactly so many equal records, and no difference.
func (s *stage) verifyOnce(ctx context.Context, copied *job, records int64) (r run, err error) {
	var report bytes.Buffer
	j := &job{stdout: &report, argv: []string{s.binary, "verify", "-c", "../lockstep.yaml", "-o", "json"}, dir: filepath.Join(copied.dir, "verify"), grace: time.Second}
	if err := os.Mkdir(j.dir, 0o700); err != nil {
		return r, fmt.Errorf("create log directory: %w", err)
	}
	r, err = j.runToExit(ctx)
	if err := errors.Join(err, os.WriteFile(filepath.Join(j.dir, "report.json"), report.Bytes(), 0o600)); err != nil {
		return r, fmt.Errorf("run lockstep verify: %w", err)
	}
	var answer struct {
		Verify struct {
			Began, Ended time.Time
			Records      int64
		}
	}
	err = json.Unmarshal(report.Bytes(), &answer)
	if v := answer.Verify; err != nil || v.Records != records {
		return r, fmt.Errorf("lockstep verify found %d of %d records equal; see %s", v.Records, records, j.dir)
	}
	r.Records, r.Wall = records, answer.Verify.Ended.Sub(answer.Verify.Began).Seconds()
	return r, nil
}

// verifyCompacted measures the case that needs most memory: every key was written twice, and only the source has compacted.
func (s *stage) verifyCompacted(ctx context.Context) (verification, error) {
	const topic = "keys"
	v := verification{Name: "compacted"}
	configs := map[string]*string{"cleanup.policy": new("compact"), "min.compaction.lag.ms": new("86400000"), "min.cleanable.dirty.ratio": new("0")}
	if _, err := s.src.Kadm().CreateTopic(ctx, 1, 1, configs, topic); err != nil {
		return v, fmt.Errorf("create topic %s: %w", topic, err)
	}
	if err := s.produceKeys(ctx, topic); err != nil {
		return v, err
	}
	j, err := s.plan(ctx, lockstep, task{label: caseVerify + "-" + v.Name, topics: topic, partitions: 1})
	if err != nil {
		return v, err
	}
	j.argv = append(j.argv, "--once")
	p, err := j.start()
	if err != nil {
		return v, err
	}
	running, cancel := p.watched(ctx)
	<-running.Done()
	cancel()
	p.stop()
	if err := s.compactSource(ctx, topic); err != nil {
		return v, err
	}
	r, err := s.verifyOnce(ctx, j, manyKeys)
	say("%s of %s: %8.0f records/s, %.2f µs CPU/record, %4.0f MB", caseVerify, v.Name, r.rate(), r.perRecord().copier, r.RSS/1e6)
	v.Rate, v.RSS = r.rate(), r.RSS
	return v, err
}

// produceKeys writes each of manyKeys keys twice.
func (s *stage) produceKeys(ctx context.Context, topic string) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.src.Brokers()...), kgo.DisableClientMetrics(), kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(kgo.Lz4Compression()))
	if err != nil {
		return fmt.Errorf("create producer: %w", err)
	}
	defer cl.Close()
	first := kgo.AbortingFirstErrPromise(cl)
	for i := range 2 * manyKeys {
		cl.Produce(ctx, kgo.KeyStringRecord(strconv.Itoa(i%manyKeys), strconv.Itoa(i)), first.Promise())
	}
	if err := first.Err(); err != nil {
		return fmt.Errorf("produce to %s: %w", topic, err)
	}
	return nil
}

// compactSource lets the source's cleaner work on a topic, and waits until it has removed the first record of each key.
func (s *stage) compactSource(ctx context.Context, topic string) error {
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	changes := []kadm.AlterConfig{{Name: "min.compaction.lag.ms", Value: new("0")}, {Name: "segment.ms", Value: new("1")}}
	if _, err := s.src.Kadm().AlterTopicConfigs(ctx, changes, topic); err != nil {
		return fmt.Errorf("alter topic %s: %w", topic, err)
	}
	for {
		// A new record starts a new segment; the cleaner leaves the newest one alone.
		if err := s.src.Admin().ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte("roll"), Value: []byte("x")}).FirstErr(); err != nil {
			return fmt.Errorf("produce to %s: %w", topic, err)
		}
		first, err := s.firstOffset(ctx, topic)
		if err != nil || first >= manyKeys {
			return err
		}
		if err := pause(ctx, time.Second); err != nil {
			return fmt.Errorf("wait for the compaction of %s: %w", topic, err)
		}
	}
}

// firstOffset returns the offset of the first record of a source topic with one partition.
func (s *stage) firstOffset(ctx context.Context, topic string) (int64, error) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.src.Brokers()...), kgo.DisableClientMetrics(), kgo.ConsumeTopics(topic))
	if err != nil {
		return 0, fmt.Errorf("create consumer: %w", err)
	}
	defer cl.Close()
	for {
		fetches := cl.PollRecords(ctx, 1)
		if err := fetches.Err(); err != nil {
			return 0, fmt.Errorf("read %s: %w", topic, err)
		}
		if records := fetches.Records(); len(records) > 0 {
			return records[0].Offset, nil
		}
	}
}
