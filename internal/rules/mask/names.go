package mask

// Names returns the names that follow the path's root. It reports false if the path can select several fields.
func (p Path) Names() (names []string, single bool) {
	for _, s := range p.steps[1:] {
		if s.every || s.deep {
			return nil, false
		}
		names = append(names, s.name)
	}
	return names, true
}
