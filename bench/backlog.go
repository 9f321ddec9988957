package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// backlog describes a source topic: compressed batches of JSON records, all with the same number of records.
type backlog struct {
	topic         string
	partitions    int32
	batches       int // per partition
	batchRecords  int
	codec         kgo.CompressionCodec // the zero value means lz4
	transactional bool                 // every batch is one committed transaction
	document      func(r *rand.Rand, i int) []byte
}

// distinctRecords is about how many different values a backlog cycles through. They span more than one merged batch,
// which so compresses no better than a real one.
const distinctRecords = 10_007

func (b *backlog) partitionRecords() int64 { return int64(b.batches * b.batchRecords) }
func (b *backlog) records() int64          { return b.partitionRecords() * int64(b.partitions) }
func (b *backlog) distinctBatches() int    { return distinctRecords / b.batchRecords }

// value returns the value of the n-th record of a partition. Each partition starts at another place in the cycle.
func (b *backlog) value(partition int32, n int64) []byte {
	i := b.place(partition, n)
	return b.document(rand.New(rand.NewPCG(uint64(i), 1)), i)
}

func (b *backlog) place(partition int32, n int64) int {
	return (int(n) + int(partition)*b.batchRecords) % (b.distinctBatches() * b.batchRecords)
}

// load creates the topic with its records and returns its size in bytes.
//
// A produce request carries at most one batch per partition, so producing half a million batches takes minutes.
// Instead the log segments are written into the broker's directory before the topic is created. The broker then
// recovers them as it does after a crash: it checks every CRC and builds the indexes and the producer state.
func (b *backlog) load(ctx context.Context, broker *kafkatest.BenchCluster) (size int64, err error) {
	batches, err := b.encode()
	if err != nil {
		return 0, err
	}
	if size := int64(len(batches[0])) * int64(b.batches) * int64(b.partitions); size > maxBacklog {
		return 0, fmt.Errorf("it would have %d MB, and may have %d", size/1e6, maxBacklog/1_000_000)
	}
	for p := range b.partitions {
		n, err := b.writeSegment(partitionDir(broker, b.topic, p), p, batches)
		if err != nil {
			return 0, fmt.Errorf("write segment of %s/%d: %w", b.topic, p, err)
		}
		size += n
	}
	return size, b.create(ctx, broker, b.topic)
}

const segmentFile = "00000000000000000000.log"

func partitionDir(broker *kafkatest.BenchCluster, topic string, partition int32) string {
	return filepath.Join(broker.LogDir(), fmt.Sprintf("%s-%d", topic, partition))
}

// repeat gives a loaded backlog a further topic. Its segments are hard links, and take no disk space.
func (b *backlog) repeat(ctx context.Context, broker *kafkatest.BenchCluster, topic string) error {
	for p := range b.partitions {
		dir := partitionDir(broker, topic, p)
		if err := os.Mkdir(dir, 0o700); err != nil {
			return err
		}
		if err := os.Link(filepath.Join(partitionDir(broker, b.topic, p), segmentFile), filepath.Join(dir, segmentFile)); err != nil {
			return err
		}
	}
	return b.create(ctx, broker, topic)
}

// create creates a topic whose segments are in place, and waits until the broker has recovered them.
func (b *backlog) create(ctx context.Context, broker *kafkatest.BenchCluster, topic string) error {
	if err := createTopic(ctx, broker.Admin(), topic, b.partitions); err != nil {
		return err
	}
	want := b.records()
	if b.transactional {
		want += int64(b.batches) * int64(b.partitions)
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	w := watch{admin: broker.Admin(), topic: topic, parts: b.partitions, every: pollEvery}
	return w.until(ctx, func(sum int64) bool { return sum == want })
}

// encode returns the distinct batches, compressed. writeSegment fills in their headers.
func (b *backlog) encode() ([][]byte, error) {
	const headerSize = 61
	compressor, err := kgo.DefaultCompressor(cmp.Or(b.codec, kgo.Lz4Compression()))
	if err != nil {
		return nil, fmt.Errorf("create compressor: %w", err)
	}
	out := make([][]byte, b.distinctBatches())
	for i := range out {
		batch := kafkatest.Batch{Count: int32(b.batchRecords), LastOffsetDelta: int32(b.batchRecords - 1)}
		if b.transactional {
			batch.Attrs |= kafkatest.AttrTransactional
		}
		for r := range b.batchRecords {
			batch.Records = append(batch.Records, kafkatest.BatchRecord{OffsetDelta: int32(r), Value: b.value(0, int64(i*b.batchRecords+r))})
		}
		plain := batch.Bytes()
		packed, codec := compressor.Compress(new(bytes.Buffer), plain[headerSize:])
		if codec <= kgo.CodecNone {
			return nil, errors.New("compress batch: the codec was not applied")
		}
		out[i] = append(plain[:headerSize:headerSize], packed...)
		out[i][22] |= byte(codec) // the attributes
		binary.BigEndian.PutUint32(out[i][8:], uint32(len(out[i])-12))
	}
	return out, nil
}

// writeSegment writes what one idempotent or transactional producer would have written during the last minute.
func (b *backlog) writeSegment(dir string, partition int32, batches [][]byte) (size int64, err error) {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return 0, err
	}
	f, err := os.Create(filepath.Join(dir, segmentFile))
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	w := bufio.NewWriterSize(f, 1<<20)
	pid, start := 1_000_000+int64(partition), time.Now().Add(-time.Minute).UnixMilli()
	var offset int64
	write := func(raw []byte, timestamp int64, epoch int16, seq int32) {
		binary.BigEndian.PutUint64(raw[27:], uint64(timestamp))
		binary.BigEndian.PutUint64(raw[35:], uint64(timestamp))
		kafkatest.Restamp(raw, offset, pid, epoch, seq)
		_, _ = w.Write(raw) // Flush returns the error
		offset, size = offset+count(raw), size+int64(len(raw))
	}
	marker := commitMarker()
	for i := range b.batches {
		raw, timestamp := batches[(i+int(partition))%len(batches)], start+int64(i)*time.Minute.Milliseconds()/int64(b.batches)
		if b.transactional { // since Kafka 4.0 every commit bumps the producer epoch
			epoch := int16(i % math.MaxInt16)
			if epoch == 0 && i > 0 { // the producer id has run out of epochs
				pid += int64(b.partitions)
			}
			write(raw, timestamp, epoch, 0)
			write(marker, timestamp, epoch+1, -1)
		} else {
			write(raw, timestamp, 0, int32(offset))
		}
	}
	return size, errors.Join(w.Flush(), f.Sync()) // so that no write-back runs during a measurement
}

func commitMarker() []byte {
	commit := kafkatest.BatchRecord{Key: []byte{0, 0, 0, 1}, Value: make([]byte, 6)}
	return kafkatest.Batch{Attrs: kafkatest.AttrControl | kafkatest.AttrTransactional, Count: 1, Records: []kafkatest.BatchRecord{commit}}.Bytes()
}
