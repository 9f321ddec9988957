package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
	"lockstep/replicator/batch"
)

func TestBacklog_HasTheStatedShape(t *testing.T) {
	t.Parallel()
	// Bytes per batch as stored, and before compression.
	sizes := map[string][2]int{"large": {50_000, 145_000}, "wide": {50_000, 145_000}, "small": {3200, 8000}, "single": {800, 1000}, "commits": {2300, 6000},
		"zstd": {12_000, 48_000}, "gzip": {12_000, 48_000}}
	codecs, err := batch.NewCodecs(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range throughputCases() {
		b := *c.backlog
		want, ok := sizes[b.topic]
		if !ok {
			continue
		}
		delete(sizes, b.topic)
		b.batches = 3
		var records int64
		for h, raw := range batch.Split(segmentOf(t, &b, 1)) {
			if h.Control() {
				continue
			}
			plain := 0
			err := codecs.Decode(raw, func(r batch.Record) error {
				if !bytes.Equal(r.Value, b.value(1, records)) {
					t.Errorf("%s: record %d has another value", b.topic, records)
				}
				records, plain = records+1, plain+len(r.Value)
				return nil
			})
			if err != nil || h.Transactional() != b.transactional || !within10Percent(len(raw), want[0]) || !within10Percent(plain, want[1]) {
				t.Errorf("%s: batch of %d bytes, %d before compression, transactional %t, %v; want about %v", b.topic, len(raw), plain, h.Transactional(), err, want)
			}
		}
		if records != b.partitionRecords() {
			t.Errorf("%s: %d records; want %d", b.topic, records, b.partitionRecords())
		}
	}
}

func within10Percent(got, want int) bool { return got > want*9/10 && got < want*11/10 }

func segmentOf(t *testing.T, b *backlog, partition int32) []byte {
	t.Helper()
	batches, err := b.encode()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "partition")
	if _, err := b.writeSegment(dir, partition, batches); err != nil {
		t.Fatal(err)
	}
	segment, err := os.ReadFile(filepath.Join(dir, "00000000000000000000.log"))
	if err != nil {
		t.Fatal(err)
	}
	return segment
}

func TestVerifyCopy_RejectsLostAndRepeatedRecords(t *testing.T) {
	t.Parallel()
	dst := kafkatest.NewFake(t, kfake.NumBrokers(1))
	b := &backlog{partitions: 1, batches: 4, batchRecords: 1, document: payment}
	for name, tc := range map[string]struct {
		copied []int64
		broken bool
	}{
		"complete": {[]int64{0, 1, 2, 3}, false},
		"partial":  {[]int64{0, 1}, false},
		"lost":     {[]int64{0, 2, 3}, true},
		"repeated": {[]int64{0, 1, 1, 2}, true},
		"too many": {[]int64{0, 1, 2, 3, 4}, true},
	} {
		var records []*kgo.Record
		for _, n := range tc.copied {
			records = append(records, &kgo.Record{Value: b.value(0, n)})
		}
		topic := kafkatest.Topic(t, dst)
		kafkatest.Produce(t, dst, topic, 0, records)
		if err := verifyCopy(t.Context(), dst, topic, b.partitions, b); (err != nil) != tc.broken || err != nil && !strings.Contains(err.Error(), "broken copy") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
