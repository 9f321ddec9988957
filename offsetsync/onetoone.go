package offsetsync

// OneToOne returns how many source offsets from src on are copied records that follow each other without a hole, on the
// source and on the target from offset dst on. all reports that the map covers no other source offset from src on.
func (m *Map) OneToOne(src, dst int64) (n int64, all bool) {
	if _, reordered := m.prior.translate(src); reordered || src < m.start.Src {
		return 0, false
	}
	if run := m.spanAtOrAfter(src); run.Src == src && run.Dst == dst {
		n = run.N
	}
	return n, src+n == m.end.Src
}
