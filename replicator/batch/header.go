package batch

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

// HeaderSize is the number of bytes before the first record of a magic 2 batch.
const HeaderSize = 61

// Positions of a magic 2 batch's fields. The checksum covers everything from atAttrs on; base offset, length,
// leader epoch and magic lie outside of it.
// Source of the layout: Kafka's DefaultRecordBatch (KIP-98).
const (
	atBaseOffset  = 0
	atLength      = 8
	atLeaderEpoch = 12
	atMagic       = 16
	atCRC         = 17
	atAttrs       = 21
	atLastDelta   = 23
	atBaseTime    = 27
	atMaxTime     = 35
	atPID         = 43
	atEpoch       = 51
	atBaseSeq     = 53
	atCount       = 57
)

// logOverhead is the size of the base offset and the length field, which a batch's length does not include.
const logOverhead = 12

// Bits of a batch's attributes.
const (
	attrCodec         = 0x07
	attrLogAppend     = 0x08
	attrTransactional = 0x10
	attrControl       = 0x20
	attrDeleteHorizon = 0x40
)

// Compression codecs, as in the lowest three bits of the attributes.
const (
	CodecNone   int8 = 0
	CodecGzip   int8 = 1
	CodecSnappy int8 = 2
	CodecLZ4    int8 = 3
	CodecZstd   int8 = 4
)

// ErrCorrupt is wrapped by every error for bytes that a healthy broker would not have sent. The lane stops with
// [model.ReasonCorrupt]. Fetching the batch again may help; producing it never does.
var ErrCorrupt = errors.New("corrupt batch")

// ErrCut is wrapped by the errors for a truncated batch. A fetch with a higher size limit returns all of it.
var ErrCut = errors.New("batch is truncated")

// Header is the fixed-size header of one batch.
//
// It also represents a legacy message (Magic 0 and 1). BaseOffset is then the message's offset, which for a compressed wrapper
// is that of its last inner message. LastOffsetDelta is 0. Count is 1, or -1 for a wrapper, whose count is unknown until it is
// decompressed. Both timestamps are the message's, or -1 for magic 0. The producer fields and the leader epoch are -1.
type Header struct {
	BaseOffset      int64
	Length          int32 // bytes after the length field; the whole batch is 12 bytes longer
	LeaderEpoch     int32
	Magic           int8
	CRC             uint32
	Attrs           int16
	LastOffsetDelta int32
	BaseTimestamp   int64
	MaxTimestamp    int64
	PID             int64
	Epoch           int16
	BaseSeq         int32
	Count           int32
}

// Parse reads the header of b, which must hold exactly one batch (or one message of magic 0 or 1). It does not check the
// records or the checksum. Errors wrap [ErrCut] if b is truncated, else [ErrCorrupt].
func Parse(b []byte) (Header, error) {
	h, err := parseFirst(b)
	if err != nil {
		return Header{}, err
	}
	if h.Size() != len(b) {
		return Header{}, fmt.Errorf("parse batch at offset %d: %w: %d bytes follow its end", h.BaseOffset, ErrCorrupt, len(b)-h.Size())
	}
	return h, nil
}

// parseFirst reads the header of the first batch in b. More bytes may follow that batch.
func parseFirst(b []byte) (Header, error) {
	if len(b) < logOverhead {
		return Header{}, fmt.Errorf("parse batch: %w: %d bytes are too few for a header", ErrCut, len(b))
	}
	length := int32(binary.BigEndian.Uint32(b[atLength:]))
	if length < messageSizeV0-logOverhead || length > math.MaxInt32-logOverhead {
		return Header{}, corruptf(b, "length field is %d", length)
	}
	if len(b) > atMagic && b[atMagic] > 2 {
		return Header{}, corruptf(b, "magic is %d", b[atMagic])
	}
	if need := int(length) + logOverhead; len(b) < need {
		return Header{}, fmt.Errorf("parse batch at offset %d: %w: %d of %d bytes", offsetOf(b), ErrCut, len(b), need)
	}
	if b[atMagic] < 2 {
		return parseMessage(b)
	}
	return parseV2(b, length)
}

// parseV2 reads a magic 2 header. b must hold the complete batch.
func parseV2(b []byte, length int32) (Header, error) {
	if length < HeaderSize-logOverhead {
		return Header{}, corruptf(b, "length field is %d", length)
	}
	be := binary.BigEndian
	_ = b[HeaderSize-1]
	h := Header{
		BaseOffset:      int64(be.Uint64(b[atBaseOffset:])),
		Length:          length,
		LeaderEpoch:     int32(be.Uint32(b[atLeaderEpoch:])),
		Magic:           2,
		CRC:             be.Uint32(b[atCRC:]),
		Attrs:           int16(be.Uint16(b[atAttrs:])),
		LastOffsetDelta: int32(be.Uint32(b[atLastDelta:])),
		BaseTimestamp:   int64(be.Uint64(b[atBaseTime:])),
		MaxTimestamp:    int64(be.Uint64(b[atMaxTime:])),
		PID:             int64(be.Uint64(b[atPID:])),
		Epoch:           int16(be.Uint16(b[atEpoch:])),
		BaseSeq:         int32(be.Uint32(b[atBaseSeq:])),
		Count:           int32(be.Uint32(b[atCount:])),
	}
	return h, h.checkRanges(b)
}

// checkRanges rejects offsets and counts that no batch in a log can have, so that arithmetic on them is safe.
func (h Header) checkRanges(b []byte) error {
	switch {
	case h.BaseOffset < 0 || h.BaseOffset > math.MaxInt64-math.MaxInt32-1:
		return corruptf(b, "base offset is %d", h.BaseOffset)
	case h.LastOffsetDelta < 0:
		return corruptf(b, "last offset delta is %d", h.LastOffsetDelta)
	case h.Count < 0 || int64(h.Count) > int64(h.LastOffsetDelta)+1:
		return corruptf(b, "%d records on %d offsets", h.Count, int64(h.LastOffsetDelta)+1)
	}
	return nil
}

// Size returns the number of bytes of the whole batch.
func (h Header) Size() int { return int(h.Length) + logOverhead }

// LastOffset returns the batch's last offset, even if compaction has removed the record there.
func (h Header) LastOffset() int64 { return h.BaseOffset + int64(h.LastOffsetDelta) }

// Next returns the first offset after the batch.
func (h Header) Next() int64 { return h.LastOffset() + 1 }

// Dense reports whether each of the batch's offsets holds a record, which a broker requires of a produced batch. Compaction
// removes records from a batch without changing its last offset.
func (h Header) Dense() bool {
	return h.Magic == 2 && h.Count > 0 && int64(h.Count) == int64(h.LastOffsetDelta)+1
}

// Control reports whether the batch holds a transaction marker and no data.
func (h Header) Control() bool { return h.Attrs&attrControl != 0 }

// Transactional reports whether the batch belongs to a transaction.
func (h Header) Transactional() bool { return h.Attrs&attrTransactional != 0 }

// LogAppend reports whether the timestamp type is LogAppendTime. Every record's timestamp is then MaxTimestamp.
func (h Header) LogAppend() bool { return h.Attrs&attrLogAppend != 0 }

// DeleteHorizon reports whether BaseTimestamp is the time at which the cleaner may drop the batch's tombstones.
func (h Header) DeleteHorizon() bool { return h.Attrs&attrDeleteHorizon != 0 }

// Codec returns the compression codec. Values above [CodecZstd] are not known to any broker.
func (h Header) Codec() int8 { return int8(h.Attrs & attrCodec) }

// Passable reports whether the batch can pass through to the target without being decoded, if from is the next source offset
// to copy. It must be dense, start at or after from, and not be a control batch. Its timestamps must mean the same on any
// topic: CreateTime, and no delete horizon.
func (h Header) Passable(from int64) bool {
	const never = attrControl | attrLogAppend | attrDeleteHorizon
	return h.Dense() && h.BaseOffset >= from && h.Attrs&never == 0
}

// CodecOf returns the codec of a batch of magic 2 without parsing it.
func CodecOf(b []byte) int8 { return int8(binary.BigEndian.Uint16(b[atAttrs:]) & attrCodec) }

// MaxTimestamp returns the maximum timestamp of a magic 2 batch without parsing it.
func MaxTimestamp(b []byte) int64 { return int64(binary.BigEndian.Uint64(b[atMaxTime:])) }

// offsetOf returns the base offset of b, which must have at least 8 bytes.
func offsetOf(b []byte) int64 { return int64(binary.BigEndian.Uint64(b)) }

// corruptf returns an ErrCorrupt for the first batch in b, which must have at least 8 bytes.
func corruptf(b []byte, format string, args ...any) error {
	return fmt.Errorf("parse batch at offset %d: %w: %s", offsetOf(b), ErrCorrupt, fmt.Sprintf(format, args...))
}
