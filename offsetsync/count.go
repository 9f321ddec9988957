package offsetsync

import (
	"sort"

	"lockstep/internal/model"
)

// Records returns how many copied records the map has at target offsets [dstFrom, dstTo). It decodes at most two blocks.
func (m *Map) Records(dstFrom, dstTo int64) int64 {
	dstFrom, dstTo = max(dstFrom, m.start.Dst), min(dstTo, m.end.Dst)
	if dstFrom >= dstTo {
		return 0
	}
	return m.recordsBelow(dstTo) - m.recordsBelow(dstFrom)
}

// recordsBelow counts the records below target offset dst. The result may include records that DropBefore removed, so only the
// difference between two results is meaningful.
func (m *Map) recordsBelow(dst int64) int64 {
	if m.hasLast && m.last.Dst < dst {
		return m.recordsThroughBlocks() + countRecords(m.tail) + min(m.last.N, dst-m.last.Dst)
	}
	if len(m.tail) > 0 && m.tail[0].Dst < dst {
		return m.recordsThroughBlocks() + countBelow(m.tail, dst)
	}
	i := sort.Search(len(m.blocks), func(i int) bool { return m.blocks[i].dst >= dst })
	if i == 0 {
		return m.recordsBeforeBlocks()
	}
	var buf [blockLen]model.Span
	spans := m.blocks[i-1].decode(buf[:0])
	return m.blocks[i-1].recordsThrough - countRecords(spans) + countBelow(spans, dst)
}

// recordsThroughBlocks returns the running total of records at the end of the last block.
func (m *Map) recordsThroughBlocks() int64 {
	if len(m.blocks) == 0 {
		return 0
	}
	return m.blocks[len(m.blocks)-1].recordsThrough
}

// recordsBeforeBlocks returns the number of records in the blocks that DropBefore removed.
func (m *Map) recordsBeforeBlocks() int64 {
	if len(m.blocks) == 0 {
		return 0
	}
	var buf [blockLen]model.Span
	return m.blocks[0].recordsThrough - countRecords(m.blocks[0].decode(buf[:0]))
}

func countRecords(spans []model.Span) (n int64) {
	for _, s := range spans {
		n += s.N
	}
	return n
}

// countBelow counts the records of spans below target offset dst.
func countBelow(spans []model.Span, dst int64) (n int64) {
	for _, s := range spans {
		if s.Dst >= dst {
			break
		}
		n += min(s.N, dst-s.Dst)
	}
	return n
}
