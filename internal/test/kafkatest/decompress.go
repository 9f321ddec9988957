package kafkatest

import (
	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kgo"
)

// decompressor is franz-go's, but closes its zstd decoder itself. franz-go leaves that to a finalizer, which ends the process if the
// decoder was made under [Simulate].
type decompressor struct{ others kgo.Decompressor }

// Decompress implements kgo.Decompressor.
func (c decompressor) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if codec != kgo.CodecZstd {
		return c.others.Decompress(src, codec)
	}
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	defer d.Close()
	return d.DecodeAll(src, nil)
}
