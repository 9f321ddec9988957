package adopt

import (
	"context"
	"fmt"
	"sort"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
	"lockstep/replicator/batch"
)

// record is one record of a memoryLog. origin is the source offset that it was copied from.
type record struct {
	offset, time    int64
	value           string
	aborted, marker bool
	origin          int64
}

// memoryLog is a broker with one partition, which holds each record in a batch of its own.
type memoryLog struct {
	records    []record
	start, end int64
	logAppend  bool
	lowestRead int64
	onFetch    func()
}

func (l *memoryLog) append(r record) {
	r.offset = l.end
	l.records = append(l.records, r)
	l.end++
}

// produce appends n distinct records, three per millisecond.
func (l *memoryLog) produce(n int) *memoryLog {
	for range n {
		l.append(record{time: 1000 + l.end/3, value: fmt.Sprint("v", l.end)})
	}
	return l
}

// values appends one record per letter, all with one timestamp. Capitals are aborted, and a dot is a marker.
func (l *memoryLog) values(time int64, letters string) *memoryLog {
	for _, c := range letters {
		r := record{time: time, value: string(c), marker: c == '.'}
		if 'A' <= c && c <= 'Z' {
			r.value, r.aborted = string(c-'A'+'a'), true
		}
		l.append(r)
	}
	return l
}

// copyFrom appends source offsets [from, to), as a consumer and a producer would.
func (l *memoryLog) copyFrom(src *memoryLog, from, to int64, uncommitted bool) *memoryLog {
	for _, r := range src.records {
		if from <= r.offset && r.offset < to && !r.marker && (uncommitted || !r.aborted) {
			l.append(record{time: r.time, value: r.value, origin: r.offset})
		}
	}
	return l
}

func (l *memoryLog) Name() string { return "memory" }

func (l *memoryLog) ReadAt(_ context.Context, _ kafka.Part, off int64, maxBytes int32, committed bool) (kmsg.FetchResponseTopicPartition, error) {
	if l.onFetch != nil {
		l.onFetch()
	}
	out := kmsg.FetchResponseTopicPartition{HighWatermark: l.end, LastStableOffset: l.end, LogStartOffset: l.start}
	if off < l.start || off > l.end {
		return out, kerr.OffsetOutOfRange
	}
	l.lowestRead = min(l.lowestRead, off)
	for _, r := range l.records[sort.Search(len(l.records), func(i int) bool { return l.records[i].offset >= off }):] {
		if len(out.RecordBatches) >= int(maxBytes)/16 { // brokers may return less
			break
		}
		b := kafkatest.NewBatch(-1, 0, 0, 1).At(r.time)
		b.BaseOffset, b.Records[0].Value = r.offset, []byte(r.value)
		switch {
		case r.marker:
			b.Attrs = kafkatest.AttrControl | kafkatest.AttrTransactional
		case r.aborted:
			b.Attrs, b.PID = kafkatest.AttrTransactional, r.offset
			if committed {
				out.AbortedTransactions = append(out.AbortedTransactions, kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: r.offset, FirstOffset: r.offset})
			}
		case l.logAppend:
			b.Attrs, b.MaxTimestamp = kafkatest.AttrLogAppend, 1e9+r.offset
		}
		out.RecordBatches = append(out.RecordBatches, b.Bytes()...)
	}
	return out, nil
}

func (l *memoryLog) ReadMany(ctx context.Context, reads map[kafka.Part]kafka.Read, committed bool) map[kafka.Part]kafka.Fetched {
	out := make(map[kafka.Part]kafka.Fetched)
	for p, r := range reads {
		got, err := l.ReadAt(ctx, p, r.Offset, r.MaxBytes, committed)
		out[p] = kafka.Fetched{Partition: got, Err: err}
	}
	return out
}

func (l *memoryLog) ListOffsets(_ context.Context, parts []kafka.Part, at int64, _ bool) map[kafka.Part]kafka.Offset {
	offset := l.start
	if at != kafka.AtStart {
		offset = -1
		for _, r := range l.records {
			if r.offset >= l.start && r.time >= at {
				offset = r.offset
				break
			}
		}
	}
	return map[kafka.Part]kafka.Offset{parts[0]: {Offset: offset}}
}

var codecs, codecsErr = batch.NewCodecs(1 << 20)

// request is for the entire source.
func request(t testing.TB, src, dst *memoryLog) Request {
	t.Helper()
	if codecsErr != nil {
		t.Fatal(codecsErr)
	}
	src.lowestRead, dst.lowestRead = src.end, dst.end
	return Request{
		Source: Log{Cluster: src, Start: src.start, End: src.end},
		Target: Log{Cluster: dst, Start: dst.start, End: dst.end},
		Codecs: codecs, Stored: -1,
	}
}
