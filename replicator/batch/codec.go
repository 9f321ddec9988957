package batch

import (
	"bytes"
	"errors"
	"fmt"
	"sync"

	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kgo"
)

// ErrTooBig is wrapped by the errors for batches whose records decompress to more than the limit given to [NewCodecs]. Such a
// batch may be intact and able to pass through; it only cannot be decoded.
var ErrTooBig = errors.New("batch decompresses to more than the limit")

// Codecs decompresses and compresses records, with franz-go's codecs and, for most LZ4 frames, lz4frame.go. It is safe for use
// by many goroutines, and holds nothing that must be closed.
type Codecs struct {
	decompressor    kgo.Decompressor
	maxDecompressed int
	fast            [CodecZstd + 1]kgo.Compressor // nil for CodecNone
	best            [CodecZstd + 1]kgo.Compressor // slower, for a record that does not fit otherwise
	merging         [CodecZstd + 1]kgo.Compressor // like fast, but with zstd's fastest level
	scratch         sync.Pool                     // of *scratch
}

// scratch is the working memory of one Encode, Merge or Visit.
type scratch struct {
	raw          []byte       // encoded records, before compression
	out          bytes.Buffer // the same, compressed
	decompressed []byte       // the records of the batch that Merge or Visit is reading
}

// MaxDecompressed is the copy path's limit for one decompressed batch. Readers of copied records use it too, so that they can
// decode every batch.
const MaxDecompressed = 1 << 30

// NewCodecs prepares the codecs. No batch is decompressed to more than maxDecompressed bytes, and none is compressed from
// more, so that encoded batches can be decoded again. A zstd batch needs a window that depends on the producer's level, up to
// 128 MiB however small the batch is. With a lower limit, such batches cannot be decoded.
func NewCodecs(maxDecompressed int32) (*Codecs, error) {
	decompressor, err := cappedDecompressor(int(maxDecompressed))
	if err != nil {
		return nil, err
	}
	c := &Codecs{decompressor: decompressor, maxDecompressed: int(maxDecompressed)}
	c.scratch.New = func() any { return new(scratch) }
	// The levels are those of the libraries that kgo uses: gzip.BestCompression, lz4.Level9 and zstd.SpeedBetterCompression,
	// because zstd's best level keeps 34 MB of tables. Snappy has no levels.
	fast := []kgo.CompressionCodec{kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}
	level := []int{9, 0, 1 << 17, 3}
	for i, codec := range fast {
		c.fast[i+1], err = kgo.DefaultCompressor(codec)
		if err != nil {
			return nil, fmt.Errorf("prepare codec %d: %w", i+1, err)
		}
		c.best[i+1], err = kgo.DefaultCompressor(codec.WithLevel(level[i]))
		if err != nil {
			return nil, fmt.Errorf("prepare codec %d: %w", i+1, err)
		}
	}
	c.fast[CodecLZ4] = newLZ4Framer()
	c.merging = c.fast // gzip's fastest level would make merged batches larger than their parts
	c.merging[CodecZstd], err = kgo.DefaultCompressor(kgo.ZstdCompression().WithLevel(int(zstd.SpeedFastest)))
	if err != nil {
		return nil, fmt.Errorf("prepare codec %d: %w", CodecZstd, err)
	}
	return c, nil
}

// cappedDecompressor returns the decompressor of a client that never connects. kgo's standalone decompressor takes no limit,
// and would expand a corrupt or hostile batch to 2 GiB.
func cappedDecompressor(limit int) (kgo.Decompressor, error) {
	cl, err := kgo.NewClient(kgo.MaxDecompressBatchBytes(limit), kgo.DisableClientMetrics())
	if err != nil {
		return nil, fmt.Errorf("prepare decompressor: %w", err)
	}
	defer cl.Close()
	d, ok := cl.OptValue(kgo.WithDecompressor).(kgo.Decompressor)
	if !ok || d == nil {
		return nil, errors.New("prepare decompressor: the client has none")
	}
	return d, nil
}

// decompress returns src itself for an uncompressed batch, and otherwise new memory. If s is not nil, the result may instead
// point into s, and is then valid until s is used again.
func (c *Codecs) decompress(h Header, src []byte, s *scratch) ([]byte, error) {
	codec := h.Codec()
	if codec == CodecNone {
		return src, nil
	}
	if h.Magic == 0 && codec == CodecLZ4 {
		src = repairLZ4(src)
	}
	if s != nil && codec == CodecLZ4 {
		var ok bool
		s.decompressed, ok = decompressLZ4(s.decompressed, src, c.maxDecompressed)
		if ok {
			return s.decompressed, nil
		}
	}
	out, err := c.decompressor.Decompress(src, kgo.CompressionCodecType(codec))
	// A zstd window above the limit is rejected before the decompressed size is known.
	if errors.Is(err, kgo.ErrMaxDecompress) || errors.Is(err, zstd.ErrWindowSizeExceeded) {
		return nil, fmt.Errorf("decompress batch at offset %d: %w of %d bytes", h.BaseOffset, ErrTooBig, c.maxDecompressed)
	}
	if err != nil {
		return nil, fmt.Errorf("decompress batch at offset %d: %w: %w", h.BaseOffset, ErrCorrupt, err)
	}
	return out, nil
}

// compress compresses raw into s.out; the result is valid until s is used again. It fails if the compressor falls back to
// another codec: the caller must handle a target that does not support the requested one.
func compress(compressor kgo.Compressor, codec int8, s *scratch, raw []byte) ([]byte, error) {
	if codec == CodecNone {
		return raw, nil
	}
	s.out.Reset()
	out, used := compressor.Compress(&s.out, raw)
	if used != kgo.CompressionCodecType(codec) {
		return nil, fmt.Errorf("compress %d bytes: requested codec %d, got %d", len(raw), codec, used)
	}
	return out, nil
}
