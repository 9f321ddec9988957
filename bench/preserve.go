package main

import (
	"context"
	"fmt"
	"slices"
)

const (
	casePreserveNear = "preserve-near"
	casePreserveFar  = "preserve-far"
)

// preserve copies one backlog with offsets: map and offsets: preserve in turn, and judges the median of the pairs' ratios. The backlog
// starts at offset 0, so no padding is timed.
func (s *stage) preserve(ctx context.Context, name string) ([]check, error) {
	c := throughputCase{name: "warm-up", backlog: &backlog{topic: name, partitions: 4, batches: 2800, batchRecords: 147, document: document}}
	if name == casePreserveFar {
		c.dst = far
		c.backlog.batches /= 2
	}
	if _, err := s.load(ctx, c.backlog); err != nil {
		return nil, err
	}
	if _, err := s.copyOnce(ctx, lockstep, c, 1); err != nil {
		return nil, fmt.Errorf("warm up the brokers: %w", err)
	}
	runs := map[string][]run{}
	soFar := func() comparisons {
		return comparisons{compare("speed against offsets: map", true, runs["preserve"], runs["map"], run.rate)}
	}
	for pair, order := 1, []string{"map", "preserve"}; !soFar().decided(); pair++ {
		for _, offsets := range order {
			c.name = name + "-" + offsets
			r, err := s.copyWith(ctx, lockstep, c, pair, "    offsets: "+offsets+"\n")
			if err != nil {
				return nil, fmt.Errorf("offsets: %s: %w", offsets, err)
			}
			runs[offsets] = append(runs[offsets], r)
		}
		slices.Reverse(order) // so that drift affects both alike
	}
	return soFar().judge(name), nil
}
