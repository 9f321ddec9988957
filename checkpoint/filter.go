package checkpoint

import "sync"

// Filter decides which groups of the source are kept on the target, and under which names.
type Filter interface {
	// Excludes says why a group is left out; "" is that it is not.
	Excludes(group string) string
	// Target returns the name on the target. Different groups have different ones.
	Target(group string) string
}

// groupSelection is a filter at work: it remembers which of the groups that were listed it left out.
type groupSelection struct {
	filter Filter

	mu       sync.Mutex        // guards excluded while groups are being listed
	excluded map[string]string // group → why
}

func newGroupSelection(f Filter) *groupSelection {
	return &groupSelection{filter: f, excluded: make(map[string]string)}
}

// want reports whether a group is kept. Several goroutines may call it.
func (s *groupSelection) want(group string) bool {
	why := s.filter.Excludes(group)
	if why != "" {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.excluded[group] = why
	}
	return why == ""
}

// excludedRow is what is shown of a group that is left out.
func (s *groupSelection) excludedRow(group string) Row {
	return Row{Group: group, DstGroup: s.filter.Target(group), Source: -1, Translated: -1, Target: -1, State: StateExcluded, Detail: s.excluded[group]}
}
