package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"lockstep/internal/test/kafkatest"
)

const (
	caseRate = "rate"
	// rateLimit is the link's limits.bytes_per_second, and rateWindow the time over which it must hold, from the first fetch on.
	rateLimit  = 3_000_000
	rateWindow = 20 * time.Second
	// rateTolerance is by how much the measured rate may differ from the limit, in both directions.
	rateTolerance = 0.05
)

// dropMostYAML continues lockstepYAML with a rule that copies one key in a hundred.
const dropMostYAML = `    purpose: staging
    unmasked: [".*"]
    rules: [{topics: [".*"], format: text, sample: 0.01}]
`

// rate counts in a relay what a link with limits.bytes_per_second fetches from the source while it has a backlog.
func (s *stage) rate(ctx context.Context) (checks []check, err error) {
	var (
		usual = &backlog{topic: "rate", partitions: 4, batches: 500, batchRecords: 147, document: document}
		large = &backlog{topic: "rate-large", partitions: 4, batches: 40, batchRecords: 2000, document: document}
		many  = &backlog{topic: "rate-many", partitions: 1000, batches: 4, batchRecords: 75, document: document}
	)
	for _, c := range []struct {
		name    string
		backlog *backlog
		more    string
	}{{"50 KB batches", usual, ""}, {"700 KB batches", large, ""}, {"1,000 partitions", many, ""}, {"99 % dropped", usual, dropMostYAML}} {
		rate, err := s.fetchRate(ctx, c.backlog, c.more)
		if err := errors.Join(err, s.clearTarget(ctx)); err != nil {
			return nil, fmt.Errorf("%s: %w", c.name, err)
		}
		say("%s, %s: fetched %.3f MB/s with a limit of %.3f", caseRate, c.name, rate/1e6, rateLimit/1e6)
		what := "fetched bytes as a share of the limit, " + c.name
		checks = append(checks, atMost(caseRate, what, rate/rateLimit, 1+rateTolerance), atLeast(caseRate, what, rate/rateLimit, 1-rateTolerance))
	}
	return checks, nil
}

func (s *stage) fetchRate(ctx context.Context, b *backlog, more string) (rate float64, err error) {
	if _, err := s.load(ctx, b); err != nil {
		return 0, err
	}
	var relay *kafkatest.Relay
	var src string
	if err := s.host.catch(func() { relay = kafkatest.NewRelay(s.host, s.src.Cluster); src = relay.Brokers()[0] }); err != nil {
		return 0, err
	}
	j, err := s.plan(ctx, lockstep, task{label: fmt.Sprintf("%s-%d", caseRate, s.runs), topics: b.topic})
	if err != nil {
		return 0, err
	}
	// A broker takes many seconds to create a thousand partitions, and the limit is not reached meanwhile.
	if err := createTopic(ctx, s.dst.Admin(), j.prefix+b.topic, b.partitions); err != nil {
		return 0, err
	}
	name := fmt.Sprintf("%s%d", caseRate, s.runs)
	text := fmt.Sprintf(lockstepYAML, plainCluster(src), s.dst.yaml(near), filepath.Join(s.dir, name), name, b.topic, j.prefix) +
		fmt.Sprintf("    limits: {bytes_per_second: %d}\n", rateLimit) + more
	if err := os.WriteFile(filepath.Join(j.dir, "lockstep.yaml"), []byte(text), 0o600); err != nil {
		return 0, err
	}
	err = runUntil(ctx, j, func(ctx context.Context) error {
		// began is before the first records, however late this loop sees them.
		began := time.Now()
		for now := began; relay.Fetched() < 10_000; now = time.Now() { // more than responses without records
			began = now
			if err := pause(ctx, time.Millisecond); err != nil {
				return err
			}
		}
		err := pause(ctx, rateWindow)
		rate = float64(relay.Fetched()) / time.Since(began).Seconds()
		return err
	})
	return rate, err
}
