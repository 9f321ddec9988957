package main

import (
	"context"
	"fmt"
	"slices"
)

const (
	casePreserveNear = "preserve-near"
	casePreserveFar  = "preserve-far"
	// preserveLimit is the least share of the speed with offsets: map that offsets: preserve must have.
	preserveLimit = 0.9
	// preservePairs is the number of pairs of runs in a round. Single runs vary by more than the limit allows.
	preservePairs = 3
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
	var ratios []float64
	order := []string{"map", "preserve"}
	for pair := 1; pair <= preservePairs*s.rounds; pair++ {
		rates := map[string]float64{}
		for _, offsets := range order {
			c.name = name + "-" + offsets
			r, err := s.copyWith(ctx, lockstep, c, pair, "    offsets: "+offsets+"\n")
			if err != nil {
				return nil, fmt.Errorf("offsets: %s: %w", offsets, err)
			}
			rates[offsets] = r.rate()
		}
		ratios = append(ratios, ratio(rates["preserve"], rates["map"]))
		slices.Reverse(order) // so that drift affects both alike
	}
	say("%s: the pairs' ratios are %.2f", name, ratios)
	return []check{atLeast(name, "speed as a share of that with offsets: map", median(ratios), preserveLimit)}, nil
}
