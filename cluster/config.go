package cluster

import (
	"cmp"
	"maps"
	"slices"
)

// All members should have the same configuration file. While the files differ, the active configuration (View.Config) stays:
// running nodes keep using it until every file has changed, and a node that was started with another file gets no lanes.

// Agrees reports whether a member runs with the active configuration, or has it in its file and is about to. All members agree
// while no configuration is active.
func (v *View) Agrees(m Member) bool {
	return v.Config == nil || maps.Equal(m.Config, v.Config) || maps.Equal(m.File, v.Config)
}

// Conflict returns the sorted keys in which a member's file differs from the active configuration.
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

// nextConfig returns the configuration to activate, or nil for no change. If all live members have the same file, that file
// wins. Otherwise the active configuration stays while a live member agrees with it, and else the most common file wins.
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
	allEqual := !slices.ContainsFunc(files, func(f map[string]string) bool { return !maps.Equal(f, want) })
	if allEqual {
		keepActive = false
	} else if !keepActive {
		want = mostCommon(files, v.Members[self].File)
	}
	if keepActive || want == nil || maps.Equal(want, v.Config) {
		return nil
	}
	return want
}

// mostCommon returns the most frequent of files. A tie goes to own, the leader's file, or else to the first.
func mostCommon(files []map[string]string, own map[string]string) map[string]string {
	count := func(f map[string]string) (n int) {
		for _, o := range files {
			if maps.Equal(f, o) {
				n += 2
			}
		}
		if maps.Equal(f, own) {
			n++ // breaks a tie
		}
		return n
	}
	return slices.MaxFunc(files, func(a, b map[string]string) int { return cmp.Compare(count(a), count(b)) })
}
