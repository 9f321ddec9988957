package main

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

// verifyCopy checks a complete or partial copy of a backlog. No partition may hold more records than the source, and its
// last record must be the source's record with the same number, which a lost or duplicated record would shift.
func verifyCopy(ctx context.Context, dst kafkatest.Target, topic string, partitions int32, want expectation) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	ends, err := listOffsets(ctx, dst.Admin(), topic, partitions, -1)
	if err != nil {
		return err
	}
	if err := checkReplicas(ctx, dst, topic); err != nil {
		return err
	}
	last := map[int32]kgo.Offset{}
	for p, end := range ends {
		if end > want.copies(int32(p)) {
			return fmt.Errorf("broken copy: %s/%d has %d records, the source has %d", topic, p, end, want.copies(int32(p)))
		}
		if end > 0 {
			last[int32(p)] = kgo.NewOffset().At(end - 1)
		}
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(dst.Brokers()...), kgo.DisableClientMetrics(), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: last}))
	if err != nil {
		return fmt.Errorf("create consumer: %w", err)
	}
	defer cl.Close()
	for checked := map[int32]bool{}; len(checked) < len(last); {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("read the last records of %s: %w", topic, err)
		}
		for r := range fetches.RecordsAll() {
			if !want.isCopy(r.Partition, r.Offset, r.Value) {
				return fmt.Errorf("broken copy: record %d of %s/%d differs from the source's", r.Offset, topic, r.Partition)
			}
			checked[r.Partition] = true
		}
	}
	return nil
}

// checkReplicas checks that a copier has created a topic with a replica on every broker.
func checkReplicas(ctx context.Context, dst kafkatest.Target, topic string) error {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	resp, err := req.RequestWith(ctx, dst.Admin())
	if err != nil {
		return fmt.Errorf("describe topic %s: %w", topic, err)
	}
	for _, p := range resp.Topics[0].Partitions {
		if len(p.ISR) != len(resp.Brokers) {
			return fmt.Errorf("%s/%d has %d in-sync replicas on %d brokers", topic, p.Partition, len(p.ISR), len(resp.Brokers))
		}
	}
	return nil
}

// verifyEveryRecord reads a whole restored backlog. Its offsets may differ from the source's.
func verifyEveryRecord(ctx context.Context, dst kafkatest.Target, b *backlog) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	ends, err := listOffsets(ctx, dst.Admin(), b.topic, b.partitions, -1)
	if err != nil {
		return err
	}
	values := make([][]byte, b.distinctBatches()*b.batchRecords)
	for i := range values {
		values[i] = b.value(0, int64(i))
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(dst.Brokers()...), kgo.DisableClientMetrics(), kgo.ConsumeTopics(b.topic), kgo.KeepControlRecords())
	if err != nil {
		return fmt.Errorf("create consumer: %w", err)
	}
	defer cl.Close()
	next, counts := make([]int64, b.partitions), make([]int64, b.partitions)
	for !slices.Equal(next, ends) {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("read %s: %w", b.topic, err)
		}
		for r := range fetches.RecordsAll() {
			next[r.Partition] = r.Offset + 1
			if r.Attrs.IsControl() {
				continue
			}
			if r.Key != nil || len(r.Headers) > 0 || !bytes.Equal(r.Value, values[b.place(r.Partition, counts[r.Partition])]) {
				return fmt.Errorf("broken copy: record %d of %s/%d differs from the source's", counts[r.Partition], b.topic, r.Partition)
			}
			counts[r.Partition]++
		}
	}
	for p, n := range counts {
		if n != b.partitionRecords() {
			return fmt.Errorf("broken copy: %s/%d has %d records, the source has %d", b.topic, p, n, b.partitionRecords())
		}
	}
	return nil
}
