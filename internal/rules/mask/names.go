package mask

// Step leads into a document, or else to a named field.
type Step struct {
	Name     string
	Document Document
}

// Steps returns those that follow the path's root. It reports false if the path can select several fields.
func (p Path) Steps() (steps []Step, single bool) {
	for _, s := range p.steps[1:] {
		if s.every || s.deep {
			return nil, false
		}
		steps = append(steps, Step{s.name, s.document})
	}
	return steps, true
}
