package offsetsync

import (
	"encoding/binary"

	"lockstep/internal/model"
)

// blockLen is how many spans are encoded together: a look-up decodes at most this many.
const blockLen = 128

// block holds blockLen spans of a Map as varints. Each span is its distance from the end of the previous span on the source
// and on the target, then its length. The first span starts at (src, dst).
type block struct {
	src, dst       int64
	recordsThrough int64 // running total of records, up to the end of this block
	shiftedTo      int64 // Map.shiftedTo, up to the end of this block
	data           []byte
}

// spanEnd returns the offsets after a span's last record.
func spanEnd(s model.Span) (src, dst int64) { return s.Src + s.N, s.Dst + s.N }

// encodeBlock encodes ascending spans. before is the number of records that precede them.
func encodeBlock(spans []model.Span, before int64) block {
	b := block{src: spans[0].Src, dst: spans[0].Dst, recordsThrough: before + countRecords(spans)}
	data := appendSpans(make([]byte, 0, 4*len(spans)), b.src, b.dst, spans)
	b.data = append(make([]byte, 0, len(data)), data...)
	return b
}

// appendSpans appends the encoding of spans, the first one relative to (src, dst).
func appendSpans(out []byte, src, dst int64, spans []model.Span) []byte {
	for _, s := range spans {
		out = binary.AppendUvarint(out, uint64(s.Src-src))
		out = binary.AppendUvarint(out, uint64(s.Dst-dst))
		out = binary.AppendUvarint(out, uint64(s.N))
		src, dst = spanEnd(s)
	}
	return out
}

// decode appends the block's spans to buf.
func (b block) decode(buf []model.Span) []model.Span {
	src, dst := b.src, b.dst
	data := b.data
	for len(data) > 0 {
		var s model.Span
		s, data = nextSpan(src, dst, data)
		src, dst = spanEnd(s)
		buf = append(buf, s)
	}
	return buf
}

// nextSpan decodes one span. It checks nothing, because data comes from encodeBlock.
func nextSpan(src, dst int64, data []byte) (model.Span, []byte) {
	ds, i := binary.Uvarint(data)
	dd, j := binary.Uvarint(data[i:])
	n, k := binary.Uvarint(data[i+j:])
	return model.Span{Src: src + int64(ds), Dst: dst + int64(dd), N: int64(n)}, data[i+j+k:]
}

func (b block) first() model.Span {
	s, _ := nextSpan(b.src, b.dst, b.data)
	return s
}
