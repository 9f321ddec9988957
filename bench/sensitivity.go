package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

const caseSensitivity = "sensitivity"

// pausingScript becomes the program whose name its own extends, and freezes that for a fifth of the time until it exits.
const pausingScript = `#!/bin/sh
while sleep 0.4 && kill -STOP $$ 2>/dev/null; do sleep 0.1; kill -CONT $$; done &
exec "${0%-pausing}" "$@"
`

// sensitivity tests the comparison with the previous release. This tree's binary takes the place of that release. It must pass against
// itself, and fail with a fifth more CPU, and if it is frozen for a fifth of the time.
func (s *stage) sensitivity(ctx context.Context) (checks []check, _ error) {
	plain, err := build(ctx, filepath.Join(s.dir, "lockstep-plain"))
	if err != nil {
		return nil, err
	}
	costly, err := buildCostly(ctx, s.dir)
	if err != nil {
		return nil, err
	}
	pausing := plain + "-pausing"
	if err := os.WriteFile(pausing, []byte(pausingScript), 0o700); err != nil { //nolint:gosec // it is a program
		return nil, fmt.Errorf("write the script: %w", err)
	}
	defer func(o options) { s.options = o }(s.options)
	s.copiers = []copier{lockstep, previous}
	s.previous = plain
	c := throughputCases()[0]
	measure := func(name, binary string) (*throughput, error) {
		c.name = caseSensitivity + "-" + name
		s.binary = binary
		return s.throughput(ctx, c)
	}
	same, err := measure("same", plain)
	if err != nil {
		return nil, err
	}
	spinning, err := measure("cpu", costly)
	if err != nil {
		return nil, err
	}
	slow, err := measure("speed", pausing)
	if err != nil {
		return nil, err
	}
	const speed, cpu = 0, 1
	return slices.Concat(same.comparisons().judge(caseSensitivity+", one binary"), []check{
		spinning.comparisons().judge(caseSensitivity + ", a fifth more CPU")[cpu].inverted(),
		slow.comparisons().judge(caseSensitivity + ", frozen for a fifth of the time")[speed].inverted(),
	}), nil
}

// inverted is met if c is missed.
func (c check) inverted() check {
	c.Relation = "not " + c.Relation
	c.Met = !c.Met
	return c
}

// buildCostly builds lockstep with testdata/planted.go.
func buildCostly(ctx context.Context, dir string) (string, error) {
	overlay := filepath.Join(dir, "overlay.json")
	text, err := json.Marshal(map[string]map[string]string{"Replace": {"cmd/lockstep/planted.go": "bench/testdata/planted.go"}})
	if err == nil {
		err = os.WriteFile(overlay, text, 0o600)
	}
	if err != nil {
		return "", fmt.Errorf("write the overlay: %w", err)
	}
	return build(ctx, filepath.Join(dir, "lockstep-costly"), "-overlay", overlay)
}
