package offsetsync

import (
	"fmt"

	"lockstep/internal/model"
)

// Inverse returns the map from m's target to its source. earlier is nil, or the inverse of an earlier picture of the same
// opening: then only the spans that were added since are read. Records in a Prior are not covered.
func (m *Map) Inverse(earlier *Map) (*Map, error) {
	inv := NewMap(m.start.Dst, m.start.Src)
	if earlier != nil && m.start.Src <= earlier.stop.Dst && earlier.stop.Dst <= m.stop.Src && earlier.stop.Src <= m.stop.Dst {
		inv = earlier.Clone()
	}
	for s := m.from(inv.stop.Dst); s.N > 0; s = m.from(s.Src + s.N) {
		if err := inv.Append(model.Span{Src: s.Dst, Dst: s.Src, N: s.N}); err != nil {
			return nil, fmt.Errorf("invert offset map: %w", err)
		}
	}
	if err := inv.SetEnd(m.stop.Dst, m.stop.Src); err != nil {
		return nil, fmt.Errorf("invert offset map: %w", err)
	}
	inv.DropBefore(m.start.Src)
	inv.unmapped = m.inverseUnmapped()
	return inv, nil
}
