package batch

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/klauspost/compress/zstd"
)

// paddingBlock is how many records share a zstd block. Their offset deltas then have the same last byte, which compresses far better.
const paddingBlock = 8192

// Padding returns a zstd batch of n records that only take offsets, ready for [Stamp]. Each has an empty key, so that a compacted
// topic accepts it, and no value.
//
// They have no timestamp either. A broker looks up a time only in the first segment that has a later one, even if that record is
// deleted, and would find nothing there.
func Padding(n int) ([]byte, error) {
	var packed bytes.Buffer
	w, err := zstd.NewWriter(&packed, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20))
	if err != nil {
		return nil, fmt.Errorf("compress padding: %w", err)
	}
	r := &Record{Key: []byte{}}
	var raw []byte
	for from := 0; from < n; from += paddingBlock {
		raw = raw[:0]
		for i := int64(from); i < int64(min(from+paddingBlock, n)); i++ {
			raw = appendRecord(binary.AppendVarint(raw, int64(bodySize(r, 0, i))), r, 0, i)
		}
		if _, err := w.Write(raw); err != nil {
			return nil, fmt.Errorf("compress padding: %w", err)
		}
		if err := w.Flush(); err != nil {
			return nil, fmt.Errorf("compress padding: %w", err)
		}
	}
	if err := w.Close(); err != nil {
		return nil, fmt.Errorf("compress padding: %w", err)
	}
	return prependHeader(packed.Bytes(), CodecZstd, n, -1, -1), nil
}
