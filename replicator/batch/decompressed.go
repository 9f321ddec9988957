package batch

import "fmt"

// Oversized describes the first record of b that exceeds max.decompressed.message.bytes, "" if it finds none. A broker rejects
// such a record with INVALID_RECORD, which has other causes too, so the error code does not show this one. Uncompressed
// batches have no such limit.
//
// Source of the rule: DefaultRecord.readFrom in Kafka 4.4.
func (c *Codecs) Oversized(b []byte, l Limits) (detail string) {
	h, err := Parse(b)
	if err != nil || l.MaxDecompressed <= 0 || h.Codec() == CodecNone {
		return ""
	}
	_ = c.Visit(b, func(r Record) error { // a corrupt batch is reported elsewhere
		if size := bodySize(&r, r.Timestamp-h.BaseTimestamp, r.Offset-h.BaseOffset); detail == "" && size > int(l.MaxDecompressed) {
			detail = fmt.Sprintf("%d bytes before compression, the target's max.decompressed.message.bytes is %d", size, l.MaxDecompressed)
		}
		return nil
	})
	return detail
}

// mayCompress reports whether the source topic and its mirror allow a record of this size in a compressed batch. Above the
// limit, a broker also fails to compact the partition, and to find offsets by timestamp.
func (l Limits) mayCompress(size int) bool {
	within := func(limit int32) bool { return limit <= 0 || size <= int(limit) }
	return within(l.MaxDecompressed) && within(l.SourceMaxDecompressed)
}
