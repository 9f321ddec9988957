package cluster

import (
	"cmp"
	"maps"
	"slices"
)

// The members' files have to say the same. While they do not, what was in force before stays in force: a process that runs
// goes on with what it has until every file was changed, and one that was started with another file gets no lanes.

// Agrees reports whether a member works by the settings in force, or is about to.
func (v *View) Agrees(m Member) bool {
	return v.Config == nil || maps.Equal(m.Config, v.Config) || maps.Equal(m.File, v.Config)
}

// Conflict names the settings in which a member's file differs from what is in force, in order; none when it does not.
func (v *View) Conflict(m Member) (keys []string) {
	if v.Config == nil {
		return nil
	}
	for k := range m.File {
		if m.File[k] != v.Config[k] {
			keys = append(keys, k)
		}
	}
	for k := range v.Config {
		if _, ok := m.File[k]; !ok {
			keys = append(keys, k)
		}
	}
	slices.Sort(keys)
	return keys
}

// nextConfig returns the settings that are to be in force: those of every living member's file when all are the same; what is
// in force as long as a living member works by it; else what most living members' files say. nil: no change.
func (v *View) nextConfig(alive []string, self string) map[string]string {
	var files []map[string]string
	keepActive := false
	for _, id := range alive {
		m := v.Members[id]
		files = append(files, m.File)
		keepActive = keepActive || v.Config != nil && v.Agrees(m)
	}
	if len(files) == 0 {
		return nil
	}
	want := files[0]
	if !slices.ContainsFunc(files, func(f map[string]string) bool { return !maps.Equal(f, want) }) {
		keepActive = false // all are the same
	} else if !keepActive {
		want = mostCommon(files, v.Members[self].File)
	}
	if keepActive || want == nil || maps.Equal(want, v.Config) {
		return nil
	}
	return want
}

// mostCommon returns the settings that occur most often; of several such, the leader's own, or else the first in the order of members.
func mostCommon(files []map[string]string, own map[string]string) map[string]string {
	count := func(f map[string]string) (n int) {
		for _, o := range files {
			if maps.Equal(f, o) {
				n += 2
			}
		}
		if maps.Equal(f, own) {
			n++ // which decides between equals
		}
		return n
	}
	return slices.MaxFunc(files, func(a, b map[string]string) int { return cmp.Compare(count(a), count(b)) })
}
