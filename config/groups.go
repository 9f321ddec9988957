package config

import (
	"fmt"
	"strings"

	"lockstep/internal/base/input"
)

// groupVariable is the placeholder in groups.rename for the source group's name.
const groupVariable = "{group}"

// ownGroups is the prefix of Lockstep's own groups.
const ownGroups = "lockstep."

// GroupFilter decides which consumer groups a link syncs to the target, and under which names.
type GroupFilter struct {
	include, exclude input.Patterns
	pipelines        input.Patterns
	rename           string
	forwardRename    string // on a reverse link: the forward link's groups.rename, which is undone before patterns are matched
	connectSinks     bool
	sinks            sinkSet
}

// Filter compiles the patterns. The error names one that is not a regular expression; a configuration from Load has none.
func (g Groups) Filter() (*GroupFilter, error) {
	f := &GroupFilter{rename: g.Rename, forwardRename: g.forwardRename, connectSinks: g.ConnectSinks, sinks: g.sinks}
	var err error
	f.include, err = compileKey("groups.include", g.Include)
	if err != nil {
		return nil, err
	}
	f.exclude, err = compileKey("groups.exclude", g.Exclude)
	if err != nil {
		return nil, err
	}
	f.pipelines, err = compileKey("groups.pipelines", g.Pipelines)
	if err != nil {
		return nil, err
	}
	return f, nil
}

// Excludes returns why a source group is excluded, or "". groups.exclude wins over groups.include.
func (f *GroupFilter) Excludes(group string) string {
	original, ok := invert(f.forwardRename, groupVariable, group)
	switch {
	case ownGroup(group) || ok && ownGroup(original):
		return "the group is lockstep's own"
	case !ok:
		return fmt.Sprintf("its name does not match the forward link's groups.rename %q", f.forwardRename)
	}
	ofConnect := false
	for i := range f.exclude.Matching(original) {
		if text := f.exclude.Text(i); text != connectGroups {
			return fmt.Sprintf("groups.exclude %q matches", text)
		}
		ofConnect = true
	}
	switch {
	case !f.include.Matches(original):
		return "no pattern of groups.include matches"
	case ofConnect:
		return f.excludesSink(group)
	}
	return ""
}

func ownGroup(name string) bool {
	return strings.HasPrefix(name, ownGroups) || strings.HasPrefix(name, DrillGroups)
}

// Pipeline reports whether a source group matches groups.pipelines.
func (f *GroupFilter) Pipeline(group string) bool {
	original, ok := invert(f.forwardRename, groupVariable, group)
	return ok && f.pipelines.Matches(original)
}

// Target returns the name that a source group has on the target.
func (f *GroupFilter) Target(group string) string {
	if original, ok := invert(f.forwardRename, groupVariable, group); ok {
		group = original
	}
	return apply(f.rename, groupVariable, group)
}

// Source is the inverse of Target. ok is false for a name that the link gives to no group.
func (f *GroupFilter) Source(group string) (src string, ok bool) {
	original, ok := invert(f.rename, groupVariable, group)
	if !ok {
		return "", false
	}
	return apply(f.forwardRename, groupVariable, original), true
}
