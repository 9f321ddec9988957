package logscan

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/replicator/batch"
)

// Attributes of a batch.
const (
	transactional = 0x10
	control       = 0x30
)

// stored is a batch in a broker's log.
type stored struct {
	last int64
	raw  []byte
}

// v2 returns a batch of producer 1 with a record at each offset.
func v2(attrs int16, offsets ...int64) stored {
	first, last := offsets[0], offsets[len(offsets)-1]
	b := kmsg.RecordBatch{FirstOffset: first, Magic: 2, Attributes: attrs, LastOffsetDelta: int32(last - first), ProducerID: 1, NumRecords: int32(len(offsets))}
	for _, offset := range offsets {
		r := kmsg.Record{OffsetDelta: int32(offset - first), Key: make([]byte, 4), Value: make([]byte, 6)} // also an abort marker
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		b.Records = r.AppendTo(b.Records)
	}
	b.Length = int32(batch.HeaderSize - 12 + len(b.Records))
	b.CRC = int32(crc32.Checksum(b.AppendTo(nil)[21:], crc32.MakeTable(crc32.Castagnoli)))
	return stored{last, b.AppendTo(nil)}
}

// v0 returns a message of the oldest format.
func v0(offset int64, codec int8, value []byte) stored {
	raw := (&kmsg.MessageV0{Offset: offset, Attributes: codec, Value: value}).AppendTo(nil)
	binary.BigEndian.PutUint32(raw[8:], uint32(len(raw)-12))
	binary.BigEndian.PutUint32(raw[12:], crc32.ChecksumIEEE(raw[16:]))
	return stored{offset, raw}
}

// compressedV0 returns a compressed message of the oldest format, which has the offset of its last record.
func compressedV0(offsets ...int64) stored {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	for _, offset := range offsets {
		_, _ = w.Write(v0(offset, batch.CodecNone, nil).raw) // a buffer does not fail
	}
	_ = w.Close()
	return v0(offsets[len(offsets)-1], batch.CodecGzip, packed.Bytes())
}

// broker serves one log, and cuts responses at the requested size as old brokers do.
type broker struct {
	log       []stored
	end       int64
	open      int64   // the offset of an open transaction; 0 for none
	endsAfter int     // the fetches after which it ends; 0 for never
	aborted   []int64 // where aborted transactions start
	failures  int     // so many fetches fail, each after ten seconds
	failure   *kerr.Error
	quota     bool

	sizes []int32 // of the fetches
}

func (b *broker) Name() string                  { return "primary" }
func (b *broker) ThrottledSince(time.Time) bool { return b.quota }

func (b *broker) ReadAt(ctx context.Context, _ kafka.Part, from int64, size int32, committed bool) (got kmsg.FetchResponseTopicPartition, _ error) {
	b.sizes = append(b.sizes, size)
	if len(b.sizes) <= b.failures {
		if !pause.For(ctx, 10*time.Second) {
			return got, ctx.Err()
		}
		return got, b.failure
	}
	got.HighWatermark, got.LastStableOffset = b.end, b.end
	if b.open > 0 && (b.endsAfter == 0 || len(b.sizes) <= b.endsAfter) {
		got.LastStableOffset = b.open
	}
	for _, s := range b.log {
		if s.last >= from && (!committed || s.last < got.LastStableOffset) {
			got.RecordBatches = append(got.RecordBatches, s.raw...)
		}
	}
	got.RecordBatches = got.RecordBatches[:min(int(size), len(got.RecordBatches))]
	for _, first := range b.aborted {
		if committed {
			got.AbortedTransactions = append(got.AbortedTransactions, kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: 1, FirstOffset: first})
		}
	}
	return got, nil
}

func newCodecs(t *testing.T) *batch.Codecs {
	t.Helper()
	codecs, err := batch.NewCodecs(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	return codecs
}

func says(err error, text string) bool {
	return (err == nil) == (text == "") && strings.Contains(fmt.Sprint(err), text)
}

func TestRecords(t *testing.T) {
	t.Parallel()
	codecs := newCodecs(t)
	plain := []stored{v2(0, 0, 1, 2), v2(0, 3, 4, 5)}
	txn := []stored{v2(0, 0), v2(transactional, 1, 2), v2(control, 3), v2(0, 4)}
	garbage := stored{5, bytes.Repeat([]byte{0xff}, 80)}
	flipped := v2(0, 3, 4, 5)
	flipped.raw[len(flipped.raw)-2]++
	for name, c := range map[string]struct {
		broker    broker
		log       Log
		from, to  int64
		want, err string // an aborted record has a star
	}{
		"a range inside batches":             {broker: broker{log: plain, end: 6}, from: 1, to: 5, want: "1 2 3 4"},
		"an empty range":                     {broker: broker{failures: 1, failure: kerr.OffsetOutOfRange}, from: 3, to: 3},
		"batches larger than the fetch":      {broker: broker{log: plain, end: 6}, log: Log{FetchBytes: 16}, to: 6, want: "0 1 2 3 4 5"},
		"compaction removed the end":         {broker: broker{log: plain, end: 9}, from: 4, to: 9, want: "4 5"},
		"the log is too short":               {broker: broker{log: plain, end: 6}, from: 5, to: 9, want: "5", err: "shorter than expected: it ends at offset 6"},
		"an old compressed message ends it":  {broker: broker{log: []stored{compressedV0(0, 1), compressedV0(2, 3, 4)}, end: 5}, from: 1, to: 4, want: "1 2 3"},
		"an old compressed message holds it": {broker: broker{log: []stored{compressedV0(2, 3, 4)}, end: 5}, from: 3, to: 4, want: "3"},
		"committed":                          {broker: broker{log: txn, end: 5, aborted: []int64{1}}, to: 5, want: "0 4"},
		"uncommitted":                        {broker: broker{log: txn, end: 5, aborted: []int64{1}}, log: Log{Isolation: Uncommitted}, to: 5, want: "0 1 2 4"},
		"aborted records are flagged":        {broker: broker{log: txn, end: 5, aborted: []int64{1}}, log: Log{Isolation: FlagAborted}, to: 5, want: "0 1* 2* 4"},
		"flagging passes a transaction":      {broker: broker{log: txn[:2], end: 3, open: 1}, log: Log{Isolation: FlagAborted}, to: 3, want: "0 1 2"},
		"a transaction ends":                 {broker: broker{log: txn, end: 5, open: 1, endsAfter: 9}, to: 5, want: "0 1 2 4"},
		"a transaction stays open":           {broker: broker{log: txn[:2], end: 3, open: 1}, to: 3, want: "0", err: "a transaction is open at offset 1"},
		"damage in the range":                {broker: broker{log: []stored{plain[0], garbage}, end: 6}, from: 2, to: 6, want: "2", err: "at 3: parse batch"},
		"damage after the range":             {broker: broker{log: []stored{plain[0], garbage}, end: 6}, from: 2, to: 3, want: "2"},
		"a wrong checksum":                   {broker: broker{log: []stored{plain[0], flipped}, end: 6}, from: 2, to: 6, want: "2", err: "corrupt batch"},
		"no batch is ever complete":          {broker: broker{log: []stored{{2, plain[0].raw[:20]}}, end: 3}, to: 3, err: "complete batch that reaches offset 0"},
		"a quota delays the response":        {broker: broker{log: plain, end: 6, quota: true, failures: 11, failure: kerr.RequestTimedOut}, to: 2, want: "0 1"},
		"a quota withholds the batch":        {broker: broker{log: plain, end: 6, quota: true, failures: 12, failure: kerr.RequestTimedOut}, to: 2, err: "consumer_byte_rate"},
		"a timeout without a quota":          {broker: broker{log: plain, end: 6, failures: 1, failure: kerr.RequestTimedOut}, to: 2, err: "REQUEST_TIMED_OUT"},
		"a lasting error under a quota":      {broker: broker{log: plain, end: 6, quota: true, failures: 1, failure: kerr.OffsetOutOfRange}, to: 2, err: "OFFSET_OUT_OF_RANGE"},
		"a fetch exceeds its timeout":        {broker: broker{failures: 1, failure: kerr.RequestTimedOut}, log: Log{FetchTimeout: time.Second}, to: 2, err: "deadline exceeded"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c.log.Cluster, c.log.Codecs = &c.broker, codecs
				var got []string
				var failure error
				for r, err := range c.log.Records(t.Context(), c.from, c.to) {
					if failure = err; err == nil {
						got = append(got, fmt.Sprint(r.Offset, map[bool]string{true: "*"}[r.Aborted]))
					}
				}
				if strings.Join(got, " ") != c.want || !says(failure, c.err) {
					t.Errorf("read %v with error %v, want [%s] and %q", got, failure, c.want, c.err)
				}
			})
		})
	}
}

func TestBatches_WithMarkers(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		log      []stored
		from, to int64
		want     []int64 // last offsets
	}{
		"markers and aborted batches":       {[]stored{v2(transactional, 1, 2), v2(control, 3), v2(0, 4)}, 2, 4, []int64{2, 3}},
		"a hole at the end":                 {[]stored{v2(0, 0), v2(0, 5)}, 0, 3, []int64{0}},
		"an old message after a hole":       {[]stored{v0(0, batch.CodecNone, nil), v0(5, batch.CodecNone, nil)}, 0, 3, []int64{0}},
		"an old compressed message ends it": {[]stored{compressedV0(2, 3, 4), compressedV0(5, 6)}, 2, 3, []int64{4}},
	} {
		log := Log{Cluster: &broker{log: c.log, end: 9, open: 1, aborted: []int64{1}}, Isolation: WithMarkers}
		var got []int64
		for b, err := range log.Batches(t.Context(), c.from, c.to) {
			if got = append(got, b.LastOffset()); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: batches end at %v, want %v", name, got, c.want)
		}
	}
}

func TestBatches_FetchSizes(t *testing.T) {
	t.Parallel()
	value := make([]byte, 200<<10)
	stored := []stored{v0(0, 0, value), v0(1, 0, value), v0(2, 0, value)}
	for fixed, want := range map[int32][]int32{0: {256 << 10, 512 << 10}, 128 << 10: {128 << 10, 256 << 10, 256 << 10, 256 << 10}} {
		b := &broker{log: stored, end: 3}
		for _, err := range (Log{Cluster: b, FetchBytes: fixed}).Batches(t.Context(), 0, 3) {
			if err != nil {
				t.Fatal(err)
			}
		}
		if !slices.Equal(b.sizes, want) {
			t.Errorf("with FetchBytes %d the fetches are %v, want %v", fixed, b.sizes, want)
		}
	}
}

func TestRecords_FetchNothingAfterABreak(t *testing.T) {
	t.Parallel()
	b := &broker{log: []stored{v2(0, 0, 1), v2(0, 2)}, end: 9}
	for _, err := range (Log{Cluster: b, Codecs: newCodecs(t)}).Records(t.Context(), 0, 9) {
		if err != nil {
			t.Fatal(err)
		}
		break
	}
	if len(b.sizes) != 1 {
		t.Errorf("%d fetches, want 1", len(b.sizes))
	}
}

func TestPollAndDecode_Agree(t *testing.T) {
	t.Parallel()
	b := &broker{log: []stored{v2(0, 0, 1), v2(transactional, 2), v2(control, 3), v2(0, 4), v2(transactional, 5)}, end: 6, open: 5, aborted: []int64{2}}
	for _, c := range []struct {
		isolation  Isolation
		from, next int64
		want       []int64
	}{{Committed, 1, 5, []int64{1, 4}}, {Uncommitted, 1, 6, []int64{1, 2, 4, 5}}, {Committed, 5, 5, nil}} {
		var fetched int64
		log := Log{Cluster: b, Codecs: newCodecs(t), Isolation: c.isolation, Fetched: &fetched}
		var polled, decoded []int64
		records, afterPoll, pollErr := log.Poll(t.Context(), c.from)
		for _, r := range records {
			polled = append(polled, r.Offset)
		}
		got, _ := b.ReadAt(t.Context(), log.Part, c.from, firstFetch, log.committed())
		afterDecode, err := log.Decode(got, c.from, func(r batch.Record) { decoded = append(decoded, r.Offset) })
		if err = errors.Join(err, pollErr); err != nil || !slices.Equal(polled, c.want) || !slices.Equal(decoded, c.want) || afterPoll != c.next || afterDecode != c.next {
			t.Errorf("%+v: polled %v up to %d, decoded %v up to %d: %v", c, polled, afterPoll, decoded, afterDecode, err)
		}
		if fetched != int64(len(got.RecordBatches)) {
			t.Errorf("%+v: counted %d bytes of %d", c, fetched, len(got.RecordBatches))
		}
	}
}
