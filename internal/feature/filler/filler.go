// Package filler appends a filler record, which readers ignore, to partitions that end in a transaction marker.
//
// Some readers load a topic until they have seen the offset before its end. Consumers never see a marker, so these readers
// would wait for ever. Only topics of known readers get a filler record.
package filler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/kafka"
	"lockstep/replicator/batch"
)

// Header marks a filler record. Its value is the id of the run that wrote it.
const Header = "lockstep.filler"

const (
	readBytes    = 1100 << 10 // a batch of the default maximum size
	decodedBytes = 64 << 20
	partsPerRead = 500
	writeTime    = 15 * time.Second
)

// Append appends a filler record to each partition that needs one; ends are their end offsets. The result has nil for a partition
// that got one, and the error of one that could not be read or written. A second call appends nothing more.
func Append(ctx context.Context, c *kafka.Cluster, ends map[kafka.Part]int64, run string) (map[kafka.Part]error, error) {
	codecs, err := batch.NewCodecs(decodedBytes)
	if err != nil {
		return nil, err
	}
	s := search{cluster: c, codecs: codecs, ends: ends, needed: map[kafka.Part]content{}, results: map[kafka.Part]error{}}
	for parts := range slices.Chunk(slices.Collect(maps.Keys(ends)), partsPerRead) {
		s.readBack(ctx, parts)
	}
	if len(s.needed) == 0 {
		return s.results, nil
	}
	// An idempotent producer cannot give up a record that it has sent, and a second filler record does no harm.
	cl, err := c.NewClient("filler", kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite())
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	parts := make(map[*kgo.Record]kafka.Part, len(s.needed))
	for p, n := range s.needed {
		parts[&kgo.Record{Topic: p.Topic, Partition: p.Partition, Key: n.key, Value: n.value, Headers: []kgo.RecordHeader{{Key: Header, Value: []byte(run)}}}] = p
	}
	ctx, cancel := context.WithTimeout(ctx, writeTime)
	defer cancel()
	for _, r := range cl.ProduceSync(ctx, slices.Collect(maps.Keys(parts))...) {
		if r.Err != nil {
			r.Err = fmt.Errorf("write to %s: %w", parts[r.Record], r.Err)
		}
		s.results[parts[r.Record]] = r.Err
	}
	return s.results, nil
}

// search finds the partitions that need a filler record.
type search struct {
	cluster *kafka.Cluster
	codecs  *batch.Codecs
	ends    map[kafka.Part]int64
	needed  map[kafka.Part]content
	results map[kafka.Part]error
}

// readBack reads each partition's last offset, and then from twice as far back each time, until it finds a record.
func (s *search) readBack(ctx context.Context, parts []kafka.Part) {
	reads := make(map[kafka.Part]kafka.Read, len(parts))
	for _, p := range parts {
		if s.ends[p] > 0 {
			reads[p] = kafka.Read{Offset: s.ends[p] - 1, MaxBytes: readBytes}
		}
	}
	for len(reads) > 0 {
		for p, got := range s.cluster.ReadMany(ctx, reads, false) {
			from, start := reads[p].Offset, max(got.Partition.LogStartOffset, 0)
			delete(reads, p)
			raw := firstWithRecords(got.Partition.RecordBatches)
			switch err := cmp.Or(got.Err, ctx.Err()); {
			case errors.Is(err, kerr.OffsetOutOfRange): // its records are deleted
			case err != nil:
				s.results[p] = err
			case raw == nil && from > start:
				reads[p] = kafka.Read{Offset: max(start, 2*from-s.ends[p]), MaxBytes: readBytes}
			case raw != nil && from < s.ends[p]-1:
				s.recognise(p, raw)
			}
		}
	}
}

func firstWithRecords(batches []byte) []byte {
	for h, raw := range batch.Split(batches) {
		if !h.Control() && h.Count != 0 {
			return raw
		}
	}
	return nil
}

// recognise decides by a batch's first record. A batch that cannot be decoded is of no known reader.
func (s *search) recognise(p kafka.Part, raw []byte) {
	records, err := s.codecs.AppendRecords(nil, raw, 0)
	if err != nil || len(records) == 0 {
		return
	}
	if c, known := contentFor(records[0]); known {
		s.needed[p] = c
	}
}
