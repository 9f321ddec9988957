package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"lockstep/internal/test/storetest"
)

const caseArchiveSpeed = "archive-speed"

// archiveSpeed times whole commands on one backlog: a copy to Kafka, and for each store the writer and a restore.
func (s *stage) archiveSpeed(ctx context.Context, store *storetest.MinIO) (checks []check, _ error) {
	b := &backlog{topic: "timed", partitions: 16, batches: 1000, batchRecords: 147, document: document}
	size, err := s.load(ctx, b)
	if err != nil {
		return nil, err
	}
	const copying = "copy"
	runs, order := make(map[string][]run), []string{}
	timed := func(what string, j *job) error {
		r, err := j.runToExit(ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
		say("%s, %s: %.0f MB/s, %.1f s, %.1f s of CPU, %.0f MB", caseArchiveSpeed, what, float64(size)/1e6/r.Process, r.Process, r.CPU, r.RSS/1e6)
		if runs[what] = append(runs[what], r); len(runs[what]) == 1 && what != copying {
			order = append(order, what)
		}
		return s.clearTarget(ctx)
	}
	for round := range s.rounds {
		j, err := s.plan(ctx, lockstep, task{label: caseArchiveSpeed, topics: b.topic})
		if err != nil {
			return nil, err
		}
		j.argv = append(j.argv, "--once")
		if err := timed(copying, j); err != nil {
			return nil, err
		}
		directory := filepath.Join(s.dir, "vault")
		for _, place := range [][2]string{{"a directory", directory}, {"MinIO", store.URL(fmt.Sprint(b.topic, round))}} {
			write, restore, err := s.archiveJobs(ctx, store, b, place[1], near, "10s")
			if err == nil {
				err = timed("archive to "+place[0], write)
			}
			if err == nil {
				restore.argv = append(restore.argv, "--no-verify") // a copy does not verify either; it still checks each partition's end
				err = timed("restore from "+place[0], restore)
			}
			if err := errors.Join(err, os.RemoveAll(directory)); err != nil {
				return nil, err
			}
		}
	}
	seconds := func(what string) float64 { return medianOf(runs[what], func(r run) float64 { return r.Process }) }
	for _, what := range order {
		checks = append(checks, figure(caseArchiveSpeed, what+", speed against a copy's", seconds(copying)/seconds(what)))
	}
	return checks, nil
}
