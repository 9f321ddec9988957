package offsetsync

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

const (
	segmentVersion = 1
	// activeSegmentBytes limits the segment that is being filled. Each new entry rewrites that segment under the same key, so a
	// larger limit makes every entry cost more.
	activeSegmentBytes = 128
	// mergedSegmentBytes is the total size at which full segments are merged. The result replaces the first, and the others get
	// tombstones. This keeps a failover's read near three bytes per entry.
	mergedSegmentBytes = 8 << 10
)

// point is one entry of a plan or a landing: the records from Count on have the offsets Off, Off+1, ….
type point struct{ Count, Off int64 }

// jumpFrom returns how many offsets are skipped between last and p: 0 if p continues last consecutively.
func (p point) jumpFrom(last point) int64 { return p.Off - last.Off - (p.Count - last.Count) }

// A segment is a version byte, the index of its first entry in the opening's list, and its entries. The first entry is a count
// and an offset. Each later one is the number of records since the previous entry, and the number of skipped offsets. A longer
// version of a segment starts with the shorter one's bytes.

func appendSegmentHead(out []byte, first int64) []byte {
	return binary.AppendUvarint(append(out, segmentVersion), uint64(first))
}

// appendPoint appends an entry. last is the segment's previous entry, or nil.
func appendPoint(out []byte, last *point, p point) []byte {
	if last == nil {
		return binary.AppendUvarint(binary.AppendUvarint(out, uint64(p.Count)), uint64(p.Off))
	}
	return binary.AppendUvarint(binary.AppendUvarint(out, uint64(p.Count-last.Count)), uint64(p.jumpFrom(*last)))
}

// segmentReader decodes successive versions of a growing segment, and each byte only once.
type segmentReader struct {
	first int64 // index of the first entry
	n     int64 // entries so far
	last  point
	pos   int    // bytes so far
	sum   uint32 // checksum of those bytes
}

// readNew returns the entries that were appended since the previous call. It fails if the earlier bytes have changed.
func (s *segmentReader) readNew(value []byte) ([]point, error) {
	if len(value) < s.pos || crc32.Checksum(value[:s.pos], castagnoli()) != s.sum {
		return nil, fmt.Errorf("read segment: %w: it was rewritten with other entries", ErrMalformed)
	}
	next := *s
	r := reader{b: value[s.pos:]}
	if s.pos == 0 {
		next.first = segmentHead(&r)
	}
	var out []point
	for len(r.b) > 0 && r.err == nil {
		p := nextPoint(&r, next.n > 0, next.last)
		if p.Count > maxOffset || p.Off > maxOffset {
			r.fail("a number is too large")
		}
		if r.err == nil {
			next.last = p
			next.n++
			out = append(out, p)
		}
	}
	if r.err != nil {
		return nil, segmentError(r.err)
	}
	next.pos = len(value)
	next.sum = crc32.Checksum(value, castagnoli())
	*s = next
	return out, nil
}

// nextPoint decodes an entry. delta is false for a segment's first entry, which is not relative to last.
func nextPoint(r *reader, delta bool, last point) point {
	if !delta {
		return point{r.number(0), r.number(0)}
	}
	c := r.number(last.Count)
	return point{c, r.number(r.add(last.Off, c-last.Count))}
}

// add returns a+b, or fails on overflow.
func (r *reader) add(a, b int64) int64 {
	if a > 0 && b > 0 && a+b < 0 {
		r.fail("a number is too large")
		return 0
	}
	return a + b
}

// segmentFirst returns the index of a segment's first entry.
func segmentFirst(value []byte) (int64, error) {
	r := reader{b: value}
	first := segmentHead(&r)
	if r.err != nil {
		return 0, segmentError(r.err)
	}
	return first, nil
}

// segmentHead checks the version byte, and returns the index of the segment's first entry.
func segmentHead(r *reader) int64 {
	if v := r.byte(); r.err == nil && v != segmentVersion {
		r.err = &NewerFormatError{Version: int(v), Known: segmentVersion}
	}
	return r.number(0)
}

func segmentError(err error) error {
	if newer, ok := errors.AsType[*NewerFormatError](err); ok {
		return newer
	}
	return fmt.Errorf("read segment: %w: %w", ErrMalformed, err)
}

// encodePoints encodes a whole list, as one segment.
func encodePoints(pts []point) []byte {
	out := appendSegmentHead(nil, 0)
	for i, p := range pts {
		if i == 0 {
			out = appendPoint(out, nil, p)
		} else {
			out = appendPoint(out, &pts[i-1], p)
		}
	}
	return out
}

// decodePoints decodes the output of encodePoints.
func decodePoints(b []byte) ([]point, error) {
	var r segmentReader
	return r.readNew(b)
}

func castagnoli() *crc32.Table { return crc32.MakeTable(crc32.Castagnoli) }
