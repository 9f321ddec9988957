package batch

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync"

	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kgo"
)

// LZ4 dominates the cost of a merge. The library's stream reader and writer add buffers, copies and a content checksum, which
// the batch's CRC makes redundant. So frames are read and written here, and the library only handles their blocks.
// Source of the layout: the LZ4 Frame Format Description, version 1.6.

const (
	// Bits of a frame descriptor's first byte, besides those in lz4.go.
	lz4VersionMask     = 0xc2 // with the reserved bit
	lz4Version1        = 0x40
	lz4Independent     = 0x20
	lz4BlockChecksum   = 0x10
	lz4ContentChecksum = 0x04

	// lz4Plain starts a frame as Kafka's Java client writes it: independent blocks of lz4Block bytes, no checksums.
	lz4Plain = lz4Magic + "\x60\x40\x82"
	lz4Block = 64 << 10
	// lz4Raw in a block's size says that it is not compressed.
	lz4Raw = 1 << 31
	// lz4MaxRatio bounds how much a block can expand: one byte adds at most 255 to a match's length.
	lz4MaxRatio = 255
	// lz4Acceleration takes about half the time of the default of 1, for a few per cent more bytes.
	lz4Acceleration = 4
)

// lz4Framer is a kgo.Compressor that writes lz4Plain frames. blocks pools its block compressors.
type lz4Framer struct{ blocks sync.Pool }

func newLZ4Framer() *lz4Framer {
	f := new(lz4Framer)
	f.blocks.New = func() any { return &lz4.CompressorCCompat{Acceleration: lz4Acceleration} }
	return f
}

// Compress implements kgo.Compressor.
func (f *lz4Framer) Compress(dst *bytes.Buffer, src []byte, _ ...kgo.CompressFlag) ([]byte, kgo.CompressionCodecType) {
	c := f.blocks.Get().(*lz4.CompressorCCompat)
	defer f.blocks.Put(c)
	dst.WriteString(lz4Plain)
	for block := range slices.Chunk(src, lz4Block) {
		room := 4 + lz4.CompressBlockBound(len(block))
		dst.Grow(room)
		out := dst.AvailableBuffer()[:room]
		n, err := c.CompressBlock(block, out[4:])
		if err != nil {
			return nil, kgo.CodecError
		}
		size := uint32(n)
		if n == 0 || n >= len(block) {
			n = copy(out[4:], block)
			size = uint32(n) | lz4Raw
		}
		binary.LittleEndian.PutUint32(out, size)
		dst.Write(out[:4+n]) // out is dst's spare capacity, so this only extends dst
	}
	dst.WriteString("\x00\x00\x00\x00")
	return dst.Bytes(), kgo.CodecLz4
}

// decompressLZ4 decompresses one frame of independent blocks into buf, which it may grow. It returns false for other kinds of
// frame, for corrupt data and for more than limit bytes. The caller then uses the library's reader, which reports any error.
func decompressLZ4(buf, frame []byte, limit int) ([]byte, bool) {
	r := reader{b: frame}
	start := r.take(7) // magic, two bytes of descriptor, its checksum
	if r.bad || string(start[:4]) != lz4Magic || start[6] != byte(xxh32(start[4:6])>>8) {
		return buf, false
	}
	flags, sizeCode := start[4], start[5]>>4
	supported := flags&(lz4VersionMask|lz4Independent|lz4BlockChecksum|lz4ContentSize|lz4DictID) == lz4Version1|lz4Independent
	reservedBits := start[5] & 0x8f
	if !supported || reservedBits != 0 || sizeCode < 4 {
		return buf, false
	}
	maxBlock := 1 << (8 + 2*sizeCode)
	for buf = buf[:0]; len(buf) <= limit; {
		head := r.take(4)
		if r.bad {
			break
		}
		size := binary.LittleEndian.Uint32(head)
		if size == 0 {
			if flags&lz4ContentChecksum != 0 {
				r.take(4)
			}
			return buf, !r.bad && len(r.b) == 0
		}
		block := r.take(int(size &^ lz4Raw))
		if r.bad || len(block) == 0 || len(block) > maxBlock {
			break
		}
		if size&lz4Raw != 0 {
			buf = append(buf, block...)
			continue
		}
		room := min(maxBlock, lz4MaxRatio*len(block))
		buf = slices.Grow(buf, room)
		n, err := lz4.UncompressBlock(block, buf[len(buf):len(buf)+room])
		if err != nil {
			break
		}
		buf = buf[:len(buf)+n]
	}
	return buf, false
}
