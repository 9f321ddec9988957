package offsetsync

import (
	"fmt"

	"lockstep/internal/model"
)

// Kind says how an offset was translated.
type Kind int8

// The kinds of a translation.
const (
	// Exact: the offset is that of a copied record, or the cursor.
	Exact Kind = iota
	// Hole: the offset has no copied record. The result is the next offset that the map has.
	Hole
	// BeforeStart: the offset is below the map's start. The result is that start's translation, or the first Unmapped copy if any.
	BeforeStart
	// Ahead: the offset is beyond the map's cursor. The result is the cursor.
	Ahead
)

// String returns the word that the command line and the HTTP interface use.
func (k Kind) String() string {
	switch k {
	case Exact:
		return "exact"
	case Hole:
		return "hole"
	case BeforeStart:
		return "before_start"
	case Ahead:
		return "ahead"
	}
	return fmt.Sprintf("kind(%d)", int8(k))
}

// MarshalText implements encoding.TextMarshaler.
func (k Kind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (k *Kind) UnmarshalText(b []byte) error {
	for _, c := range []Kind{Exact, Hole, BeforeStart, Ahead} {
		if string(b) == c.String() {
			*k = c
			return nil
		}
	}
	return fmt.Errorf("parse translation kind %q: want exact, hole, before_start or ahead", b)
}

// Translation is the result of translating one offset. Off is the distance from the requested offset to the one that was
// translated in its place: 0 for Exact, forward to the end of a Hole, forward to the map's start for BeforeStart, and back to
// the cursor for Ahead. Invert leaves Off at 0 for the records of a Prior.
type Translation struct {
	Offset int64
	Kind   Kind
	Off    int64
}

// Translate returns the target offset at which a group with committed offset src resumes: that of the same record, or of the
// next copied one. The result never skips a copied record at or after src.
func (m *Map) Translate(src int64) Translation { return m.translateLate(src, m.translate(src)) }

func (m *Map) translate(src int64) Translation {
	if t, ok := m.prior.translate(src); ok {
		return t
	}
	switch {
	case src > m.end.Src:
		return Translation{Offset: m.end.Dst, Kind: Ahead, Off: src - m.end.Src}
	case src == m.end.Src:
		return Translation{Offset: m.end.Dst}
	case src < m.start.Src && m.unmapped != nil:
		return Translation{Offset: m.unmapped.DstFrom, Kind: BeforeStart, Off: m.start.Src - src}
	case src < m.start.Src:
		return Translation{Offset: m.Translate(m.start.Src).Offset, Kind: BeforeStart, Off: m.start.Src - src}
	}
	next := m.spanAtOrAfter(src)
	if next.Src == src {
		return Translation{Offset: next.Dst}
	}
	return Translation{Offset: next.Dst, Kind: Hole, Off: next.Src - src}
}

// spanAtOrAfter returns the first run of copied records at or after source offset src, or the cursor as a span of no records.
func (m *Map) spanAtOrAfter(src int64) model.Span {
	at, next := m.find(src, bySrc)
	if d := src - at.Src; d < at.N {
		return model.Span{Src: src, Dst: at.Dst + d, N: at.N - d}
	}
	return m.skipMarks(next)
}

// skipMarks returns the first span with records from next on, or the cursor. Between a mark and that span the target has only
// transaction markers, other producers' records, and records that the source lost in a truncation.
func (m *Map) skipMarks(next model.Span) model.Span {
	for next.N == 0 && next.Src < m.end.Src {
		at, following := m.find(next.Src, bySrc)
		if at.N > 0 {
			return at
		}
		next = following
	}
	if next.N == 0 {
		return model.Span{Src: m.end.Src, Dst: m.end.Dst}
	}
	return next
}

// Invert is Translate in the other direction: it returns the source offset at which a group with target offset dst resumes.
// Other producers' records and transaction markers are holes.
func (m *Map) Invert(dst int64) Translation { return m.invertLate(dst, m.invert(dst)) }

func (m *Map) invert(dst int64) Translation {
	if t, ok := m.prior.invert(dst, m); ok {
		return t
	}
	switch {
	case dst > m.end.Dst:
		return Translation{Offset: m.end.Src, Kind: Ahead, Off: dst - m.end.Dst}
	case dst == m.end.Dst:
		return Translation{Offset: m.end.Src}
	case dst < m.start.Dst && m.unmapped != nil:
		return Translation{Offset: min(m.unmapped.SrcFrom, m.start.Src), Kind: BeforeStart, Off: m.start.Dst - dst}
	case dst < m.start.Dst:
		return Translation{Offset: m.Invert(m.start.Dst).Offset, Kind: BeforeStart, Off: m.start.Dst - dst}
	}
	at, next := m.find(dst, byDst)
	if d := dst - at.Dst; d < at.N {
		return Translation{Offset: at.Src + d}
	}
	return Translation{Offset: next.Src, Kind: Hole, Off: next.Dst - dst}
}

func bySrc(s model.Span) int64 { return s.Src }
func byDst(s model.Span) int64 { return s.Dst }
