package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"lockstep/internal/test/storetest"
)

const (
	caseArchivePeer = "archive-peer"
	s3Scheme        = "s3://"
)

// archiver is a program that writes a backlog to a store and restores it.
type archiver struct {
	name string
	peer bool
	jobs func(url string) (write, restore *job, _ error)
}

// roundTrip is one write and its restore.
type roundTrip struct {
	write, restore run
	storedBytes    int64
}

// archivePeer races kafka-backup, with its fastest codec and with its default one, to a directory and to MinIO.
func (s *stage) archivePeer(ctx context.Context, store *storetest.MinIO) (checks []check, _ error) {
	driver, err := buildKafkaBackup(ctx)
	if err != nil {
		return nil, err
	}
	b := &backlog{topic: "raced", partitions: 16, batches: 334, batchRecords: 147, document: document} // 800 MB before compression
	if _, err := s.load(ctx, b); err != nil {
		return nil, err
	}
	tools := []archiver{{name: "Lockstep", jobs: func(url string) (*job, *job, error) {
		write, restore, err := s.archiveJobs(ctx, store, b, url, near, "10s")
		if err == nil {
			restore.argv = append(restore.argv, "--no-verify") // kafka-backup does not verify either
		}
		return write, restore, err
	}}}
	for _, codec := range []string{"lz4", "zstd"} {
		tools = append(tools, archiver{name: "kafka-backup with " + codec, peer: true, jobs: func(url string) (*job, *job, error) {
			return s.kafkaBackupJobs(driver, codec, store, b, url)
		}})
	}
	for _, place := range []string{"a directory", "MinIO"} {
		trips := map[string][]roundTrip{}
		for round, order := 0, slices.Clone(tools); round < s.rounds; round++ {
			for i, tool := range order {
				url := filepath.Join(s.dir, "raced-vault")
				if place == "MinIO" {
					url = store.URL(fmt.Sprintf("raced-%d-%d", round, i))
				}
				trip, err := s.timeRoundTrip(ctx, store, tool, b, url)
				if err != nil {
					return nil, fmt.Errorf("%s, %s: %w", tool.name, place, err)
				}
				say("%s, %s, %s: %s", caseArchivePeer, place, tool.name, trip)
				trips[tool.name] = append(trips[tool.name], trip)
			}
			slices.Reverse(order) // so that drift affects all alike
		}
		checks = append(checks, judgeRace(place, tools, trips)...)
	}
	return checks, nil
}

func (t roundTrip) String() string {
	return fmt.Sprintf("write %.2f s, %.2f s of CPU, %.0f MB; restore %.2f s, %.2f s of CPU, %.0f MB; %.0f MB stored",
		t.write.Process, t.write.CPU, t.write.RSS/1e6, t.restore.Process, t.restore.CPU, t.restore.RSS/1e6, float64(t.storedBytes)/1e6)
}

// timeRoundTrip also compares every restored record with the backlog.
func (s *stage) timeRoundTrip(ctx context.Context, store *storetest.MinIO, tool archiver, b *backlog, url string) (t roundTrip, err error) {
	defer func() { err = errors.Join(err, s.clearTarget(ctx)) }()
	write, restore, err := tool.jobs(url)
	if err != nil {
		return t, err
	}
	flushFiles()
	t.write, err = write.runToExit(ctx)
	if err == nil {
		flushFiles()
		t.restore, err = restore.runToExit(ctx)
	}
	if err == nil {
		err = verifyEveryRecord(ctx, s.dst.Cluster, b)
	}
	if err != nil && tool.peer {
		return t, fmt.Errorf("%w: %w", errNoPeer, err)
	}
	if err != nil {
		return t, err
	}
	if strings.HasPrefix(url, s3Scheme) {
		t.storedBytes, err = store.Bytes(ctx, url)
		return t, err
	}
	t.storedBytes, err = directoryBytes(url)
	return t, errors.Join(err, os.RemoveAll(url))
}

func directoryBytes(dir string) (sum int64, err error) {
	err = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		if err == nil {
			sum += info.Size()
		}
		return err
	})
	return sum, err
}

// judgeRace reports each tool's medians, and the first tool's ratios to the best of the others. Only its memory has a limit.
func judgeRace(place string, tools []archiver, trips map[string][]roundTrip) (checks []check) {
	for _, step := range []struct {
		what string
		of   func(roundTrip) run
	}{
		{"write to " + place, func(t roundTrip) run { return t.write }},
		{"restore from " + place, func(t roundTrip) run { return t.restore }},
	} {
		var seconds, cpu []float64
		for i, tool := range tools {
			seconds = append(seconds, medianOf(trips[tool.name], func(t roundTrip) float64 { return step.of(t).Process }))
			cpu = append(cpu, medianOf(trips[tool.name], func(t roundTrip) float64 { return step.of(t).CPU }))
			mb := 0.0
			for _, t := range trips[tool.name] {
				mb = max(mb, step.of(t).RSS/1e6)
			}
			what := step.what + ", " + tool.name
			memory := figure(caseArchivePeer, what+", peak memory in MB", mb)
			if !tool.peer {
				memory = under(caseArchivePeer, memory.What, mb, archiveMemoryLimit)
			}
			checks = append(checks, figure(caseArchivePeer, what+", seconds", seconds[i]), figure(caseArchivePeer, what+", CPU seconds", cpu[i]), memory)
		}
		checks = append(checks,
			figure(caseArchivePeer, step.what+", speed against kafka-backup's best (aim: 2)", ratio(slices.Min(seconds[1:]), seconds[0])),
			figure(caseArchivePeer, step.what+", CPU against kafka-backup's best (aim: 0.333)", ratio(cpu[0], slices.Min(cpu[1:]))))
	}
	for _, tool := range tools {
		stored := medianOf(trips[tool.name], func(t roundTrip) float64 { return float64(t.storedBytes) / 1e6 })
		checks = append(checks, figure(caseArchivePeer, "MB in "+place+", "+tool.name, stored))
	}
	return checks
}
