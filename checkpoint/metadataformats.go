package checkpoint

import (
	"encoding/base64"
	"encoding/binary"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// isStreamsMetadata recognises what Kafka Streams commits, in base64: a version byte, the partition time and, from version 2
// on, optionally a count and as many named timestamps of processors.
func isStreamsMetadata(metadata string) bool {
	b, err := base64.StdEncoding.DecodeString(metadata)
	if err != nil || len(b) < 9 || b[0] != 1 && b[0] != 2 {
		return false
	}
	if len(b) == 9 {
		return true
	}
	if b[0] == 1 || len(b) < 13 {
		return false
	}
	count, rest := binary.BigEndian.Uint32(b[9:]), b[13:]
	for ; count > 0 && len(rest) >= 4; count-- {
		size := 4 + int64(binary.BigEndian.Uint32(rest)) + 8
		if size > int64(len(rest)) {
			return false
		}
		rest = rest[size:]
	}
	return count == 0 && len(rest) == 0
}

// parallelEncoding is one way in which Confluent's Parallel Consumer encodes which offsets after the committed one are done.
type parallelEncoding struct {
	width int  // of a number, in bytes
	runs  bool // run lengths; otherwise the size of a bit set, and its bits
	zstd  bool
}

// parallelEncodings are by the first byte of the metadata.
var parallelEncodings = map[byte]parallelEncoding{
	'l': {width: 2}, 'a': {width: 2, zstd: true},
	'o': {width: 4}, 's': {width: 4, zstd: true},
	'n': {width: 2, runs: true}, 'J': {width: 2, runs: true, zstd: true},
	'e': {width: 4, runs: true}, 'p': {width: 4, runs: true, zstd: true},
}

var metadataDecoder = sync.OnceValues(func() (*zstd.Decoder, error) {
	return zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(16<<20))
})

// parallelConsumerOffsets returns how many offsets, from the committed one on, the Parallel Consumer's metadata covers. It
// reports false for other metadata.
func parallelConsumerOffsets(metadata string) (n int64, ok bool) {
	b, err := base64.StdEncoding.DecodeString(metadata)
	if err != nil || len(b) == 0 {
		return 0, false
	}
	e, ok := parallelEncodings[b[0]]
	if !ok {
		return 0, false
	}
	b = b[1:]
	if e.zstd {
		d, err := metadataDecoder()
		if err == nil {
			b, err = d.DecodeAll(b, nil)
		}
		if err != nil {
			return 0, false
		}
	}
	if !e.runs {
		if len(b) < e.width {
			return 0, false
		}
		return e.number(b), true
	}
	for ; len(b) >= e.width; b = b[e.width:] {
		n += e.number(b)
	}
	return n, len(b) == 0
}

func (e parallelEncoding) number(b []byte) int64 {
	if e.width == 2 {
		return int64(binary.BigEndian.Uint16(b))
	}
	return int64(binary.BigEndian.Uint32(b))
}
