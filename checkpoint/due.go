package checkpoint

import (
	"maps"
	"reflect"
	"slices"
)

// dueGroups returns the groups to plan in this pass: those whose source, target or lanes changed, those in a transient state,
// and a rotating share of the rest. Skipping the others saves fetching their offsets from the target. All are due in the first
// pass and after a change of settings. dueGroups also advances the cache's round, settings and lanes.
func (run *passRun) dueGroups() []string {
	all := run.cache.sourceReadAt.IsZero() || run.changedSettings()
	run.cache.settings = run.settings
	run.cache.writeHold = run.hold.Writes
	run.cache.round++
	changed, longer := run.changedLanes()
	var out []string
	for _, name := range run.candidateGroups(all || len(changed) > 0) { // a group that only has bases is not cached until its topic has lanes
		if _, unread := run.unreadable[name]; unread && run.cache.groups[name] != nil {
			continue
		}
		if all || run.isDue(name, changed, longer) {
			out = append(out, name)
		}
	}
	return out
}

func (run *passRun) changedSettings() bool {
	old := run.cache.settings
	return old.Filter != run.settings.Filter || old.Sync != run.settings.Sync || old.MaxRewind != run.settings.MaxRewind ||
		old.RewindHold != run.settings.RewindHold || run.cache.writeHold != run.hold.Writes
}

// candidateGroups returns, sorted, the selected groups that are on the source or in the cache, and with withStored also those
// that have bases.
func (run *passRun) candidateGroups(withStored bool) []string {
	set := make(map[string]struct{}, len(run.source.Groups))
	add := func(name string) {
		if _, out := run.selection.excluded[name]; !out && run.settings.Filter.Excludes(name) == "" {
			set[name] = struct{}{}
		}
	}
	for name := range run.source.Groups {
		set[name] = struct{}{}
	}
	for name := range run.source.Failed {
		set[name] = struct{}{}
	}
	for name := range run.cache.groups {
		if _, there := set[name]; !there {
			add(name)
		}
	}
	if withStored { // otherwise the cache has them from an earlier pass
		for name := range run.bases {
			add(name)
		}
	}
	return slices.Sorted(maps.Keys(set))
}

func (run *passRun) isDue(name string, changed, longer map[Key]bool) bool {
	cached := run.cache.groups[name]
	if cached == nil || cached.replan || !cached.staleSince.IsZero() || run.cache.dueForRecheck(name) {
		return true
	}
	now, exists := run.source.Groups[name]
	old, existed := run.cache.source[name]
	if exists != existed || exists && !sameOffsets(old, now) {
		return true
	}
	if cached.hasNewerBase(run.bases[name]) {
		return true
	}
	dst := run.settings.Filter.Target(name)
	if is, exists := run.targetList.Groups[dst]; changedOnTarget(run.cache.target[dst], is, exists) {
		return true
	}
	if slices.ContainsFunc(cached.ahead, func(cached Key) bool { return longer[cached] }) {
		return true
	}
	return len(changed) > 0 && slices.ContainsFunc(cached.rows, func(r Row) bool { return changed[r.Key] })
}

// hasNewerBase reports whether a command, such as a repair, has stored a base since the group was planned.
func (g *cachedGroup) hasNewerBase(bases map[Key]Base) bool {
	if sameMap(g.checkedBases, bases) {
		return false
	}
	g.checkedBases = bases
	return slices.ContainsFunc(g.rows, func(r Row) bool { return bases[r.Key].At.After(r.Base.At) })
}

// changedOnTarget reports whether a target group was deleted, changed its type or protocol, or became active or idle. A new group that
// has never had members does not count: most likely lockstep's own commit created it.
func changedOnTarget(was, is Group, exists bool) bool {
	if was.Name == "" {
		return exists && (!is.Idle() || is.Protocol != "")
	}
	return !exists || was.Idle() != is.Idle() || was.Type != is.Type || was.Protocol != is.Protocol
}

// sameOffsets reports whether two reads of a group agree in offsets, type, protocol and the number of unstable offsets.
func sameOffsets(a, b Group) bool {
	same := sameMap(a.Offsets, b.Offsets) // Observer reuses the map of an unchanged group
	return a.Type == b.Type && a.Protocol == b.Protocol && len(a.Unstable) == len(b.Unstable) && (same || maps.Equal(a.Offsets, b.Offsets))
}

// sameMap reports whether a and b are the same map in memory. It does not compare their contents.
func sameMap[V Committed | Lane | Base](a, b map[Key]V) bool {
	return reflect.ValueOf(a).Pointer() == reflect.ValueOf(b).Pointer()
}

// changedLanes compares the lanes with the cached ones, and caches them. changed are those that were added or removed, or may
// translate differently now; longer are those whose offset map has a new end.
func (run *passRun) changedLanes() (changed, longer map[Key]bool) {
	changed, longer = make(map[Key]bool), make(map[Key]bool)
	if sameMap(run.lanes, run.cache.lanes) {
		return changed, longer
	}
	kept := 0
	for k, now := range run.lanes {
		old, found := run.cache.lanes[k]
		if found {
			kept++
		}
		if !found || old.DstTopic != now.DstTopic || old.Opening != now.Opening || old.Held != now.Held || (old.Map == nil) != (now.Map == nil) {
			changed[k] = true
		}
		if now.Map != nil && mapEnd(now) != mapEnd(old) {
			longer[k] = true
		}
	}
	if kept < len(run.cache.lanes) {
		for k := range run.cache.lanes {
			if _, found := run.lanes[k]; !found {
				changed[k] = true
			}
		}
	}
	run.cache.lanes = run.lanes
	return changed, longer
}

// mapEnd is the source offset at which a lane's map ends, 0 without a map.
func mapEnd(l Lane) (src int64) {
	if l.Map != nil {
		src, _ = l.Map.End()
	}
	return src
}
