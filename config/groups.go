package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/base/input"
)

// groupVariable is the placeholder in groups.rename for the source group's name.
const groupVariable = "{group}"

// ownGroups is the prefix of Lockstep's own groups.
const ownGroups = "lockstep."

// GroupFilter decides which consumer groups a link syncs to the target, and under which names.
type GroupFilter struct {
	include, exclude []*regexp.Regexp
	pipelines        []*regexp.Regexp
	excludes         []string // the texts that exclude was made from
	rename           string
	forwardRename    string // on a reverse link: the forward link's groups.rename, which is undone before patterns are matched
	connectSinks     bool
	sinks            sinkSet
}

// Filter compiles the patterns. The error names one that is not a regular expression; a configuration from Load has none.
func (g Groups) Filter() (*GroupFilter, error) {
	f := &GroupFilter{excludes: slices.Clone(g.Exclude), rename: g.Rename, forwardRename: g.forwardRename, connectSinks: g.ConnectSinks, sinks: g.sinks}
	var err error
	f.include, err = compileAll("groups.include", g.Include)
	if err != nil {
		return nil, err
	}
	f.exclude, err = compileAll("groups.exclude", g.Exclude)
	if err != nil {
		return nil, err
	}
	f.pipelines, err = compileAll("groups.pipelines", g.Pipelines)
	if err != nil {
		return nil, err
	}
	return f, nil
}

func compileAll(key string, patterns []string) ([]*regexp.Regexp, error) {
	out := make([]*regexp.Regexp, 0, len(patterns))
	for _, p := range patterns {
		re, err := input.CompileWhole(p)
		if err != nil {
			return nil, fmt.Errorf("compile %s %q: %w", key, p, err)
		}
		out = append(out, re)
	}
	return out, nil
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
	for i, re := range f.exclude {
		switch {
		case !re.MatchString(original):
		case f.excludes[i] == connectGroups:
			ofConnect = true
		default:
			return fmt.Sprintf("groups.exclude %q matches", f.excludes[i])
		}
	}
	switch {
	case !slices.ContainsFunc(f.include, func(re *regexp.Regexp) bool { return re.MatchString(original) }):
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
	return ok && slices.ContainsFunc(f.pipelines, func(re *regexp.Regexp) bool { return re.MatchString(original) })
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
