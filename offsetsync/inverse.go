package offsetsync

import (
	"fmt"

	"lockstep/internal/model"
)

// Inverse returns the map from m's target to its source. earlier is nil, or the inverse of an earlier snapshot of the same
// opening: then only the spans that were added since are read. Records in a Prior are not covered.
func (m *Map) Inverse(earlier *Map) (*Map, error) {
	inv := NewMap(m.start.Dst, m.start.Src)
	if earlier != nil && m.start.Src <= earlier.end.Dst && earlier.end.Dst <= m.end.Src && earlier.end.Src <= m.end.Dst {
		inv = earlier.Clone()
	}
	for s := m.spanAtOrAfter(inv.end.Dst); s.N > 0; s = m.spanAtOrAfter(s.Src + s.N) {
		if err := inv.Append(model.Span{Src: s.Dst, Dst: s.Src, N: s.N}); err != nil {
			return nil, fmt.Errorf("invert offset map: %w", err)
		}
	}
	if err := inv.SetEnd(m.end.Dst, m.end.Src); err != nil {
		return nil, fmt.Errorf("invert offset map: %w", err)
	}
	inv.DropBefore(m.start.Src)
	inv.unmapped = m.inverseUnmapped()
	return inv, nil
}
