package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/storetest"
)

const caseArchiveWhole = "archive-whole"

// commitWithoutCuts is the last one that lacks transactions: whole.
const commitWithoutCuts = "7f8c36a8"

// archiveWhole compares writers with and without transactions: whole, on large batches and on more headers than a cutter keeps.
func (s *stage) archiveWhole(ctx context.Context, store *storetest.MinIO) (checks []check, _ error) {
	earlier, err := buildCommit(ctx, s.dir, commitWithoutCuts)
	if err != nil {
		return nil, err
	}
	large := &backlog{topic: "large-batches", partitions: 16, batches: 1000, batchRecords: 147, document: document}
	small := &backlog{topic: "small-transactions", partitions: 100, batches: 1, batchRecords: 1, document: document}
	for _, b := range []*backlog{large, small} {
		if _, err := s.load(ctx, b); err != nil {
			return nil, err
		}
	}
	if err := s.addTransactions(ctx, small, 5000); err != nil {
		return nil, err
	}
	const before, without, with = 0, 1, 2
	for _, b := range []*backlog{large, small} {
		var runs [3][]run
		for range 3 * s.rounds { // each takes seconds
			for i, binary := range [...]string{before: earlier, without: s.binary, with: s.binary} {
				r, err := s.timeWriter(ctx, store, b, binary, i == with)
				if err != nil {
					return nil, err
				}
				runs[i] = append(runs[i], r)
			}
		}
		seconds := func(i int) float64 { return medianOf(runs[i], func(r run) float64 { return r.Process }) }
		memory := func(i int) float64 { return medianOf(runs[i], func(r run) float64 { return r.RSS / 1e6 }) }
		checks = append(checks,
			atLeast(caseArchiveWhole, b.topic+", speed without the option against commit "+commitWithoutCuts, seconds(before)/seconds(without), 0.95),
			figure(caseArchiveWhole, b.topic+", speed with the option against without", seconds(without)/seconds(with)),
			under(caseArchiveWhole, b.topic+", further peak memory with the option in MB", memory(with)-memory(without), 100))
	}
	return checks, nil
}

// timeWriter writes a backlog to a new archive in a directory.
func (s *stage) timeWriter(ctx context.Context, store *storetest.MinIO, b *backlog, binary string, whole bool) (run, error) {
	directory := filepath.Join(s.dir, "vault")
	write, _, err := s.archiveJobs(ctx, store, b, directory, near, "10s")
	if err != nil {
		return run{}, err
	}
	file := filepath.Join(write.dir, "lockstep.yaml")
	config, err := os.ReadFile(file)
	if err == nil && whole {
		err = os.WriteFile(file, bytes.Replace(config, []byte("every:"), []byte("transactions: whole, every:"), 1), 0o600)
	}
	if err != nil {
		return run{}, err
	}
	write.argv[0] = binary
	r, err := write.runToExit(ctx)
	return r, errors.Join(err, os.RemoveAll(directory))
}

// addTransactions commits transactions that each have one record in every partition of a backlog.
func (s *stage) addTransactions(ctx context.Context, b *backlog, n int64) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.src.addrs[near]), kgo.TransactionalID(b.topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer cl.Close()
	for i := range n {
		records := make([]*kgo.Record, b.partitions)
		for p := range b.partitions {
			records[p] = &kgo.Record{Topic: b.topic, Partition: p, Value: b.value(p, i)}
		}
		if err := errors.Join(cl.BeginTransaction(), cl.ProduceSync(ctx, records...).FirstErr(), cl.EndTransaction(ctx, kgo.TryCommit)); err != nil {
			return fmt.Errorf("write a transaction to %s: %w", b.topic, err)
		}
	}
	return nil
}
