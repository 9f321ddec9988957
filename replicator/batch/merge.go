package batch

import (
	"encoding/binary"
	"errors"
)

// Merge joins the first n of batches into one batch without a producer id, ready for [Stamp]. The records keep their order and
// everything that a consumer sees, and get consecutive offsets.
//
// Merge stops before a batch that fails its checksum, is not of magic 2, cannot be decoded or has a record that the limits
// reject, so that the error is later reported for that batch alone. It also stops before the result would exceed
// limits.MaxBytes or, before compression, the size given to [NewCodecs]. If that leaves fewer than two batches, merged is nil
// and n is 0.
//
// The result has the codec of its last batch, which every consumer of its records would have needed on the source too. So a
// merge does not end with an uncompressed batch after a compressed one.
func (c *Codecs) Merge(batches [][]byte, limits Limits) (merged []byte, n int) {
	s := c.scratch.Get().(*scratch)
	defer c.scratch.Put(s)
	m := merger{codecs: c, scratch: s, limits: limits, raw: s.raw[:0], ends: make([]mergeEnd, 0, len(batches))}
	for _, b := range batches {
		if m.add(b) != nil {
			break
		}
	}
	s.raw = m.raw
	for n = len(m.ends); n >= 2; {
		end := m.ends[n-1]
		if end.codec == CodecNone && end.anyCompressed {
			n--
			continue
		}
		packed, err := compress(c.merging[end.codec], end.codec, s, m.raw[:end.size])
		if err != nil {
			break
		}
		size := HeaderSize + len(packed)
		if limits.MaxBytes <= 0 || size <= int(limits.MaxBytes) {
			return prependHeader(packed, end.codec, end.count, m.baseTime, end.maxTime), n
		}
		// Too large: retry with fewer batches. Their records are a prefix of m.raw, so only the compression is repeated.
		fits := int(int64(end.size) * int64(limits.MaxBytes) / int64(size) * 9 / 10)
		n--
		for n > 2 && m.ends[n-1].size > fits {
			n--
		}
	}
	return nil, 0
}

// merger encodes the records of several batches as those of one.
type merger struct {
	codecs   *Codecs
	scratch  *scratch
	limits   Limits
	raw      []byte     // the records so far, encoded but not compressed
	baseTime int64      // the first record's timestamp, from which the deltas count
	ends     []mergeEnd // one for each batch that was added
}

// mergeEnd describes the merged batch if it ends with a certain source batch.
type mergeEnd struct {
	size          int // of all records so far, before compression
	count         int
	maxTime       int64
	codec         int8 // of that source batch
	anyCompressed bool // that source batch or an earlier one is compressed
}

var (
	errMergeFull      = errors.New("the merged batch is full")
	errNotMergeable   = errors.New("the batch is empty or of an old format")
	errRecordTooLarge = errors.New("a record exceeds max.decompressed.message.bytes")
)

// add appends the records of b. After an error, m.raw may be longer than the last entry of m.ends says.
func (m *merger) add(b []byte) error {
	h, body, err := m.codecs.verifiedBody(b, m.scratch)
	if err != nil {
		return err
	}
	if h.Magic != 2 || h.Count == 0 {
		return errNotMergeable
	}
	limit := m.maxRawSize(h.Codec())
	if len(m.raw)+len(body) > limit {
		return errMergeFull
	}
	end := mergeEnd{maxTime: -1}
	if len(m.ends) > 0 {
		end = m.ends[len(m.ends)-1]
	}
	err = decodeRecords(h, body, func(r Record) error {
		if refusal := checkRecord(&r, m.limits); refusal != nil {
			return refusal
		}
		if end.count == 0 {
			m.baseTime = r.Timestamp
		}
		timeDelta, offsetDelta := r.Timestamp-m.baseTime, int64(end.count)
		size := bodySize(&r, timeDelta, offsetDelta)
		if !m.limits.mayCompress(size) {
			return errRecordTooLarge
		}
		m.raw = binary.AppendVarint(m.raw, int64(size))
		m.raw = appendRecord(m.raw, &r, timeDelta, offsetDelta)
		end.count++
		end.maxTime = max(end.maxTime, r.Timestamp)
		return nil
	})
	if err != nil {
		return err
	}
	end.size = len(m.raw)
	if end.size > limit {
		return errMergeFull // larger deltas take more bytes
	}
	end.codec = h.Codec()
	end.anyCompressed = end.anyCompressed || h.Codec() != CodecNone
	m.ends = append(m.ends, end)
	return nil
}

// compressionTypes are the codecs as compression.type names them.
var compressionTypes = [...]string{CodecNone: "uncompressed", CodecGzip: "gzip", CodecSnappy: "snappy", CodecLZ4: "lz4", CodecZstd: "zstd"}

// maxRawSize bounds the records of a merged batch before compression. If the broker recompresses the batch with another codec,
// the stored size is unknown, so MaxBytes applies to the uncompressed records.
func (m *merger) maxRawSize(codec int8) int {
	limit := m.codecs.maxDecompressed
	if m.limits.MaxBytes > 0 && m.limits.Compression != "" && m.limits.Compression != compressionTypes[codec] {
		limit = min(limit, int(m.limits.MaxBytes)-HeaderSize)
	}
	if m.limits.ZstdBytes > 0 && codec == CodecZstd {
		limit = min(limit, int(m.limits.ZstdBytes))
	}
	return limit
}
