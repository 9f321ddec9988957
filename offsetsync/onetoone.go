package offsetsync

// OneToOne returns the length n of the run in which source offset src+i was copied to target offset dst+i, and whether that
// run reaches the map's end. Commit metadata that counts offsets from the committed one stays valid only within such a run.
func (m *Map) OneToOne(src, dst int64) (n int64, all bool) {
	if _, reordered := m.prior.translate(src); reordered || src < m.start.Src {
		return 0, false
	}
	if run := m.spanAtOrAfter(src); run.Src == src && run.Dst == dst {
		n = run.N
	}
	return n, src+n == m.end.Src
}
