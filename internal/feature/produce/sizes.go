package produce

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"fmt"
	"strconv"
	"sync"

	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/topicsync"
)

const (
	batchHeaderBytes = 61
	// requestOverhead is more than a produce request adds to its only batch.
	requestOverhead = 1 << 10
	// DefaultMessageBytes is Kafka's default of max.message.bytes, for clusters that do not report it.
	DefaultMessageBytes = 1<<20 + 12
	// DefaultLargestBatch is what fits in a request under Kafka's default of socket.request.max.bytes.
	DefaultLargestBatch = 100<<20 - requestOverhead
	// ClientBytes is the client library's highest limit for a batch before compression.
	ClientBytes = 1 << 30
)

// BatchLimits returns the size of the largest batch that each topic accepts.
func BatchLimits(ctx context.Context, c *kafka.Cluster, topics []string) (map[string]int, error) {
	largest := DefaultLargestBatch
	if text, ok, _ := c.BrokerConfig(ctx, "socket.request.max.bytes"); ok { // reading it needs an ACL that is not required
		if n, err := strconv.Atoi(text); err == nil {
			largest = n - requestOverhead
		}
	}
	limits, errs := topicsync.ReadLimits(ctx, c, topics)
	out := make(map[string]int, len(topics))
	for _, t := range topics {
		if errs[t] != nil {
			return nil, fmt.Errorf("read the configs of topic %s of cluster %s: %w", t, c.Name(), errs[t])
		}
		out[t] = BatchLimit(limits[t], largest)
	}
	return out, nil
}

// BatchLimit returns the size of the largest batch that a topic accepts, up to largest.
func BatchLimit(l topicsync.TopicLimits, largest int) int {
	return min(cmp.Or(int(l.MaxMessageBytes), DefaultMessageBytes), cmp.Or(int(l.SegmentBytes), largest), largest)
}

// sizeBound returns at least the bytes that a record adds to a batch.
func sizeBound(r *kgo.Record) int {
	const perRecord, perHeader = 36, 10 // the longest varints
	n := perRecord + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += perHeader + len(h.Key) + len(h.Value)
	}
	return n
}

// BatchBytes returns at least the size of a batch with only this record, before compression.
func BatchBytes(r *kgo.Record) int { return batchHeaderBytes + sizeBound(r) }

// Fits reports whether a batch with only this record has at most limit bytes, as a [Producer] compresses it.
func Fits(r *kgo.Record, limit int) bool {
	if BatchBytes(r) <= limit {
		return true
	}
	if BatchBytes(r) > ClientBytes-requestOverhead {
		return false
	}
	rec := kmsg.Record{Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		rec.Headers = append(rec.Headers, kmsg.Header{Key: h.Key, Value: h.Value})
	}
	raw := rec.AppendTo(nil)
	rec.Length = int32(len(raw) - 1) // a length of 0 took one byte
	raw = rec.AppendTo(raw[:0])
	packed, _ := fitter{limit}.Compress(new(bytes.Buffer), raw)
	return batchHeaderBytes+min(len(raw), len(packed)) <= limit
}

// fitter is a compressor that tries stronger codecs while a batch exceeds a limit. Brokers limit the compressed size, so a topic
// can hold records that are larger than its max.message.bytes.
type fitter struct{ limit int }

// compressors returns the codecs of a fitter, the cheapest first.
var compressors = sync.OnceValue(func() (all []kgo.Compressor) {
	for _, codec := range []kgo.CompressionCodec{kgo.SnappyCompression(), kgo.ZstdCompression(), kgo.Lz4Compression(),
		kgo.GzipCompression().WithLevel(gzip.BestCompression), kgo.ZstdCompression().WithLevel(int(zstd.SpeedBestCompression))} {
		c, _ := kgo.DefaultCompressor(codec, kgo.SnappyCompression()) // fails only for an unknown codec; old brokers lack zstd
		all = append(all, c)
	}
	return all
})

// Compress implements kgo.Compressor. The client sends src where that is shorter than the result.
func (f fitter) Compress(dst *bytes.Buffer, src []byte, flags ...kgo.CompressFlag) (out []byte, codec kgo.CompressionCodecType) {
	for _, c := range compressors() {
		dst.Reset()
		if out, codec = c.Compress(dst, src, flags...); batchHeaderBytes+min(len(src), len(out)) <= f.limit {
			break
		}
	}
	return out, codec
}
