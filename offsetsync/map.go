package offsetsync

import (
	"fmt"
	"iter"
	"slices"
	"sort"

	"lockstep/internal/model"
)

type offsetPair struct{ Src, Dst int64 }

// Map is a lane's offset map: a list of spans that ascend on both source and target. A span of no records is a mark, at which
// an opening starts. The zero Map is empty, and starts at the first span appended. A Map must not be read while it is
// modified; Clone is cheap.
//
// The spans are in blocks, then tail, then last. An encoded span takes three to six bytes, and a look-up decodes at most
// blockLen of them.
type Map struct {
	hasStart bool
	start    offsetPair   // the first offsets that the map covers
	end      offsetPair   // the cursor
	blocks   []block      // full blocks, shared between clones
	tail     []model.Span // fewer than blockLen, shared between clones
	last     model.Span   // the newest span, which may still grow; valid if hasLast
	hasLast  bool
	prior    *Prior // records that are out of order, and so not in the spans; may be nil
	late     *Map   // see Late; set only in snapshots

	// Set only in snapshots of an adopted lane, or of its reverse.
	adoption *Adoption
	unmapped *Unmapped

	// The newest opening's Rules and RulesFrom; set only in snapshots.
	rules     uint64
	rulesFrom int64

	shiftedBelow int64 // the newest opening's, until the target has deleted those records; set only in snapshots
}

// NewMap returns an empty map that starts at the given offsets. Lower offsets translate as BeforeStart.
func NewMap(src, dst int64) *Map {
	p := offsetPair{src, dst}
	return &Map{hasStart: true, start: p, end: p}
}

// Clone returns a copy. Changes to either map do not affect the other.
func (m *Map) Clone() *Map {
	c := *m
	// Clip, so that the copy's first append reallocates.
	c.blocks, c.tail = slices.Clip(c.blocks), slices.Clip(c.tail)
	return &c
}

// Start returns the first source and target offset that the map covers.
func (m *Map) Start() (src, dst int64) { return m.start.Src, m.start.Dst }

// End returns the cursor: the next source and target offset.
func (m *Map) End() (src, dst int64) { return m.end.Src, m.end.Dst }

// Rules returns the fingerprint of the rules under which all copies of source offsets from srcFrom on were made; 0 means no
// rules. Older copies may have been made under other rules.
func (m *Map) Rules() (fingerprint uint64, srcFrom int64) { return m.rules, m.rulesFrom }

// Append adds a span or a mark, and moves the map's end to the span's end. It rejects a span that starts before the end of the
// previous one, on the source or on the target.
func (m *Map) Append(s model.Span) error {
	if !m.hasStart {
		m.hasStart = true
		m.start = offsetPair{s.Src, s.Dst}
		m.end = offsetPair{s.Src, s.Dst}
	}
	low := m.start
	if m.hasLast {
		low.Src, low.Dst = spanEnd(m.last)
	}
	if s.N < 0 || s.Src < low.Src || s.Dst < low.Dst {
		return fmt.Errorf("extend offset map: span of %d records at %d → %d does not follow %d → %d", s.N, s.Src, s.Dst, low.Src, low.Dst)
	}
	if m.hasLast && s.Src == low.Src && s.Dst == low.Dst {
		m.last.N += s.N
	} else {
		m.push(s)
	}
	m.end.Src, m.end.Dst = spanEnd(s)
	return nil
}

// push makes s the last span. The previous one moves to tail, which is encoded as a block when it is full.
func (m *Map) push(s model.Span) {
	if m.hasLast {
		m.tail = append(m.tail, m.last)
	}
	m.last, m.hasLast = s, true
	if len(m.tail) == blockLen {
		b := encodeBlock(m.tail, m.recordsThroughBlocks())
		b.shiftedTo = m.shiftedThroughTail()
		m.blocks = append(m.blocks, b)
		m.tail = nil // never reused: clones still read it
	}
}

// SetEnd moves the map's end to the cursor. That may be after the last span's end, because some offsets, such as those of
// transaction markers, have no copied record. SetEnd rejects an end before the last span's.
func (m *Map) SetEnd(src, dst int64) error {
	low := m.start
	if m.hasLast {
		low.Src, low.Dst = spanEnd(m.last)
	}
	if src < low.Src || dst < low.Dst {
		return fmt.Errorf("end offset map at %d → %d: its last span ends at %d → %d", src, dst, low.Src, low.Dst)
	}
	m.hasStart = true
	m.end = offsetPair{src, dst}
	return nil
}

// DropBefore drops the records below dst, the target's log start offset. They translate as BeforeStart from then on. Uncopied
// source offsets after the last dropped record stay covered.
func (m *Map) DropBefore(dst int64) {
	m.unmapped = m.unmapped.remaining(dst, m.start.Dst)
	if dst <= m.start.Dst {
		return
	}
	if dst >= m.end.Dst {
		end := m.end
		*m = Map{hasStart: true, start: offsetPair{m.srcEndBefore(end.Src), end.Dst}, end: end, adoption: m.adoption, rules: m.rules, rulesFrom: m.rulesFrom}
		return
	}
	at, next := m.find(dst-1, byDst)
	if d := dst - at.Dst; d < at.N {
		m.start = offsetPair{at.Src + d, dst}
	} else {
		m.start = offsetPair{m.srcEndBefore(next.Src), next.Dst}
	}
	keep := sort.Search(len(m.blocks), func(i int) bool { return m.blocks[i].src > m.start.Src })
	m.blocks = slices.Clone(m.blocks[max(keep-1, 0):]) // a copy, so that the dropped ones are freed
}

// srcEndBefore returns the source offset after the last copied record below src, or the map's start if there is none.
func (m *Map) srcEndBefore(src int64) int64 {
	if s, ok := m.Newest(src - 1); ok {
		return s.Src + 1
	}
	return m.start.Src
}

// lowerSrcStart extends the map back to source offset *src, unless src is nil. No record in between may have been copied.
func (m *Map) lowerSrcStart(src *int64) {
	if src != nil {
		m.start.Src = min(m.start.Src, *src)
	}
}

// truncate removes the records and marks at or after source offset src, and those at or after target offset dst.
func (m *Map) truncate(src, dst int64) {
	for m.hasLast {
		keep := min(src-m.last.Src, dst-m.last.Dst)
		if keep > 0 {
			m.last.N = min(m.last.N, keep)
			break
		}
		m.pop()
	}
	m.resetEnd()
}

// removeLastRecords removes the last n records, and the marks among and after them. It returns the records' spans in order.
func (m *Map) removeLastRecords(n int64) (cut []model.Span) {
	for n > 0 && m.hasLast {
		if m.last.N > n {
			m.last.N -= n
			cut = append(cut, model.Span{Src: m.last.Src + m.last.N, Dst: m.last.Dst + m.last.N, N: n})
			break
		}
		if m.last.N > 0 {
			cut = append(cut, m.last)
		}
		n -= m.last.N
		m.pop()
	}
	m.resetEnd()
	slices.Reverse(cut)
	return cut
}

// pop removes the last span, without modifying memory that clones share.
func (m *Map) pop() {
	if len(m.tail) == 0 && len(m.blocks) > 0 {
		n := len(m.blocks) - 1
		m.tail = m.blocks[n].decode(make([]model.Span, 0, blockLen))
		m.blocks = slices.Clip(m.blocks[:n])
	}
	if len(m.tail) == 0 {
		m.last, m.hasLast = model.Span{}, false
		return
	}
	n := len(m.tail) - 1
	m.last = m.tail[n]
	m.tail = slices.Clip(m.tail[:n])
}

func (m *Map) resetEnd() {
	m.end = m.start
	if m.hasLast {
		src, dst := spanEnd(m.last)
		m.end = offsetPair{max(src, m.start.Src), max(dst, m.start.Dst)}
	}
}

// find returns the last span that starts at or before offset x, and the next span. side is bySrc or byDst. After the last
// span, next is the map's end as a span of no records.
func (m *Map) find(x int64, side func(model.Span) int64) (at, next model.Span) {
	next = model.Span{Src: m.end.Src, Dst: m.end.Dst}
	if !m.hasLast {
		return noSpan(x), next
	}
	if side(m.last) <= x {
		return m.last, next
	}
	next = m.last
	if len(m.tail) > 0 && side(m.tail[0]) <= x {
		return findIn(m.tail, x, side, next)
	}
	if len(m.tail) > 0 {
		next = m.tail[0]
	}
	i := sort.Search(len(m.blocks), func(i int) bool { return side(model.Span{Src: m.blocks[i].src, Dst: m.blocks[i].dst}) > x })
	if i < len(m.blocks) {
		next = m.blocks[i].first()
	}
	if i == 0 {
		return noSpan(x), next
	}
	var buf [blockLen]model.Span
	return findIn(m.blocks[i-1].decode(buf[:0]), x, side, next)
}

// noSpan is find's result if no span starts at or before x. Its negative length makes it contain no offset.
func noSpan(x int64) model.Span { return model.Span{Src: x, Dst: x, N: -1} }

// findIn is find within spans, the first of which starts at or before x. next is the span after them.
func findIn(spans []model.Span, x int64, side func(model.Span) int64, next model.Span) (at, n model.Span) {
	i := sort.Search(len(spans), func(i int) bool { return side(spans[i]) > x })
	if i < len(spans) {
		next = spans[i]
	}
	return spans[i-1], next
}

// Spans returns the spans from the map's start on, in order, marks without records included.
func (m *Map) Spans() iter.Seq[model.Span] {
	return func(yield func(model.Span) bool) {
		each := func(s model.Span) bool {
			if d := m.start.Src - s.Src; d > 0 {
				s = model.Span{Src: s.Src + d, Dst: s.Dst + d, N: s.N - d}
				if s.N <= 0 {
					return true
				}
			}
			return s.Dst < m.start.Dst || yield(s)
		}
		var buf [blockLen]model.Span
		for _, b := range m.blocks {
			for _, s := range b.decode(buf[:0]) {
				if !each(s) {
					return
				}
			}
		}
		for _, s := range m.tail {
			if !each(s) {
				return
			}
		}
		if m.hasLast {
			each(m.last)
		}
	}
}

// Len returns the number of spans in memory. That includes marks, and spans below the map's start that DropBefore has not freed.
func (m *Map) Len() int {
	n := len(m.blocks)*blockLen + len(m.tail)
	if m.hasLast {
		n++
	}
	return n
}

// Bytes returns about how much memory the map takes.
func (m *Map) Bytes() int {
	n := 128 + 24*cap(m.tail) + 56*cap(m.blocks)
	for _, b := range m.blocks {
		n += len(b.data)
	}
	return n
}
