package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"lockstep/internal/test/storetest"
)

const (
	caseArchive = "archive-memory"
	// archiveMemoryLimit is in MB, for a writer and for a restore.
	archiveMemoryLimit = 300
)

const archiveYAML = `clusters:
  source: {brokers: [%q]}
  target: {brokers: [%q]}
node: {data_dir: %q}
api: {listen: "127.0.0.1:0"}
archives:
  - {name: vault, source: source, url: %q, key: "file:vault.key", topics: {include: [%q]}, every: %s}
`

// archiveCase runs a case with a MinIO of its own, so that the bucket is deleted before the next case.
func (s *stage) archiveCase(ctx context.Context, name string) (checks []check, err error) {
	var store *storetest.MinIO
	h, err := newHost(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, h.close()) }()
	if err := h.catch(func() { store = storetest.StartMinIO(h) }); err != nil {
		return nil, err
	}
	switch name {
	case caseArchiveSpeed:
		return s.archiveSpeed(ctx, store)
	case caseArchivePeer:
		return s.archivePeer(ctx, store)
	case caseArchiveWhole:
		return s.archiveWhole(ctx, store)
	case caseArchiveAge:
		return s.archiveAge(ctx, store)
	case caseArchiveFar:
		return s.archiveFar(ctx, store)
	}
	return s.archiveMemory(ctx, store)
}

// archiveMemory writes backlogs of 100 MB and 1 GB, restores them, and checks the peak memory of each process.
func (s *stage) archiveMemory(ctx context.Context, store *storetest.MinIO) (checks []check, err error) {
	for _, batches := range []int{125, 1250} {
		b := &backlog{topic: fmt.Sprint("archived-", batches), partitions: 16, batches: batches, batchRecords: 147, document: document}
		more, err := s.archiveAndRestore(ctx, store, b)
		checks = append(checks, more...)
		if err := errors.Join(err, s.clearTarget(ctx)); err != nil {
			return checks, err
		}
	}
	return checks, nil
}

// archiveJobs prepares the commands that write a backlog to a new encrypted archive, and restore it.
func (s *stage) archiveJobs(ctx context.Context, store *storetest.MinIO, b *backlog, url string, src route, every string) (write, restore *job, _ error) {
	dir, data := filepath.Join(s.logDir, b.topic), filepath.Join(s.dir, b.topic)
	config := fmt.Appendf(nil, archiveYAML, s.src.addrs[src], s.dst.addrs[near], data, url, b.topic, every)
	if err := errors.Join(os.RemoveAll(data), os.RemoveAll(dir), os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "lockstep.yaml"), config, 0o600)); err != nil {
		return nil, nil, fmt.Errorf("write the configuration: %w", err)
	}
	if out, err := exec.CommandContext(ctx, s.binary, "archive", "keygen", filepath.Join(dir, "vault.key")).CombinedOutput(); err != nil {
		return nil, nil, fmt.Errorf("create a key: %w: %s", err, out)
	}
	command := func(args ...string) *job {
		return &job{argv: slices.Concat([]string{s.binary}, args, []string{"-c", "lockstep.yaml"}), env: store.Env(), dir: dir, grace: time.Second}
	}
	return command("run", "--once"), command("restore", url, "--key", "vault.key", "--to", "target", "--yes"), nil
}

func (s *stage) archiveAndRestore(ctx context.Context, store *storetest.MinIO, b *backlog) (checks []check, _ error) {
	size, err := s.load(ctx, b)
	if err != nil {
		return nil, err
	}
	write, restore, err := s.archiveJobs(ctx, store, b, store.URL(b.topic), near, "10s")
	if err != nil {
		return nil, err
	}
	for _, j := range []*job{write, restore} {
		r, err := j.runToExit(ctx)
		if err != nil {
			return checks, err
		}
		what := fmt.Sprintf("%s with %.0f MB", j.argv[1], float64(size)/1e6)
		say("%s, %s: %.1f s, %.1f s of CPU, %.0f MB", caseArchive, what, r.Process, r.CPU, r.RSS/1e6)
		checks = append(checks, under(caseArchive, what+", peak memory in MB", r.RSS/1e6, archiveMemoryLimit))
	}
	return checks, s.checkRestored(ctx, b)
}

// checkRestored returns an error unless the target's topic is as long as the backlog. The restore has compared the records.
func (s *stage) checkRestored(ctx context.Context, b *backlog) error {
	ends, err := s.dst.Kadm().ListEndOffsets(ctx, b.topic)
	if err != nil {
		return fmt.Errorf("list the end offsets of %s: %w", b.topic, err)
	}
	for p := range b.partitions {
		if end := ends[b.topic][p].Offset; end < b.partitionRecords() { // seals take offsets too
			return fmt.Errorf("the restored %s/%d ends at %d, and should have %d records", b.topic, p, end, b.partitionRecords())
		}
	}
	return nil
}
