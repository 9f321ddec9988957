package checkpoint

import "sync"

// Filter decides which groups of the source are synced, and under which names.
type Filter interface {
	// Excludes returns why a group is not synced, or "" if it is.
	Excludes(group string) string
	// Target returns the group's name on the target. No two groups get the same name.
	Target(group string) string
}

// groupSelection applies a Filter during one pass, and records the groups that it excludes.
type groupSelection struct {
	filter Filter

	mu       sync.Mutex        // guards excluded while groups are being listed
	excluded map[string]string // group → why
}

func newGroupSelection(f Filter) *groupSelection {
	return &groupSelection{filter: f, excluded: make(map[string]string)}
}

// want reports whether a group is synced. It is safe for concurrent use.
func (s *groupSelection) want(group string) bool {
	why := s.filter.Excludes(group)
	if why != "" {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.excluded[group] = why
	}
	return why == ""
}

// excludedRow returns the single row that represents an excluded group.
func (s *groupSelection) excludedRow(group string) Row {
	sinks, ok := s.filter.(interface{ NeedsConnectSinks(group string) bool })
	return Row{Group: group, DstGroup: s.filter.Target(group), Source: -1, Translated: -1, Target: -1, State: StateExcluded, Detail: s.excluded[group],
		NeedsSinks: ok && sinks.NeedsConnectSinks(group)}
}
