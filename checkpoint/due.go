package checkpoint

import (
	"maps"
	"reflect"
	"slices"
)

// due returns the groups that have to be decided about: whose source, target or lanes changed, those that wait for
// something, and a share of the others.
func (a *attempt) due() []string {
	all := a.m.at.IsZero() || a.changedSettings()
	a.m.settings, a.m.writes = a.settings, a.hold.Writes
	a.m.round++
	changed, longer := a.changedLanes()
	var out []string
	for _, name := range a.names(all || len(changed) > 0) { // a group that has vanished has no rows until its topic has lanes
		if _, unread := a.unread[name]; unread && a.m.groups[name] != nil {
			continue
		}
		if all || a.isDue(name, changed, longer) {
			out = append(out, name)
		}
	}
	return out
}

func (a *attempt) changedSettings() bool {
	old := a.m.settings
	return old.Filter != a.settings.Filter || old.Sync != a.settings.Sync || old.MaxRewind != a.settings.MaxRewind ||
		old.RewindHold != a.settings.RewindHold || a.m.writes != a.hold.Writes
}

// names returns all groups that there are, or were.
func (a *attempt) names(all bool) []string {
	set := make(map[string]struct{}, len(a.source.Groups))
	add := func(name string) {
		if _, out := a.chosen.excluded[name]; !out && a.settings.Filter.Excludes(name) == "" {
			set[name] = struct{}{}
		}
	}
	for name := range a.source.Groups {
		set[name] = struct{}{}
	}
	for name := range a.source.Failed {
		set[name] = struct{}{}
	}
	for name := range a.m.groups {
		if _, there := set[name]; !there {
			add(name)
		}
	}
	if all { // otherwise they are known from the pass before
		for name := range a.bases {
			add(name)
		}
	}
	return slices.Sorted(maps.Keys(set))
}

func (a *attempt) isDue(name string, changed, longer map[Key]bool) bool {
	k := a.m.groups[name]
	if k == nil || k.open || !k.stale.IsZero() || a.m.share(name) {
		return true
	}
	now, there := a.source.Groups[name]
	old, was := a.m.source[name]
	if there != was || there && !sameOffsets(old, now) {
		return true
	}
	dst := a.settings.Filter.Target(name)
	if is, there := a.listed.Groups[dst]; changedOnTarget(a.m.target[dst], is, there) {
		return true
	}
	if slices.ContainsFunc(k.ahead, func(k Key) bool { return longer[k] }) {
		return true
	}
	return len(changed) > 0 && slices.ContainsFunc(k.rows, func(r Row) bool { return changed[r.Key] })
}

// changedOnTarget reports whether a group has become another one on the target. One that appears without members was
// most likely written by us.
func changedOnTarget(was, is Group, there bool) bool {
	if was.Name == "" {
		return there && !is.Idle()
	}
	return !there || was.Idle() != is.Idle() || was.Type != is.Type
}

// sameOffsets reports whether a group stands where it stood.
func sameOffsets(a, b Group) bool {
	same := sameMap(a.Offsets, b.Offsets) // one map in both pictures: see Observer
	return a.Type == b.Type && a.Protocol == b.Protocol && len(a.Unstable) == len(b.Unstable) && (same || maps.Equal(a.Offsets, b.Offsets))
}

func sameMap[V Committed | Lane](a, b map[Key]V) bool {
	return reflect.ValueOf(a).Pointer() == reflect.ValueOf(b).Pointer()
}

// changedLanes returns the lanes whose map means something else than before, and those whose map has become longer.
func (a *attempt) changedLanes() (changed, longer map[Key]bool) {
	changed, longer = make(map[Key]bool), make(map[Key]bool)
	if sameMap(a.lanes, a.m.lanes) {
		return changed, longer
	}
	kept := 0
	for k, now := range a.lanes {
		old, there := a.m.lanes[k]
		if there {
			kept++
		}
		if !there || old.DstTopic != now.DstTopic || old.Opening != now.Opening || old.Held != now.Held || (old.Map == nil) != (now.Map == nil) {
			changed[k] = true
		}
		if now.Map != nil && mapEnd(now) != mapEnd(old) {
			longer[k] = true
		}
	}
	if kept < len(a.m.lanes) {
		for k := range a.m.lanes {
			if _, there := a.lanes[k]; !there {
				changed[k] = true
			}
		}
	}
	a.m.lanes = a.lanes
	return changed, longer
}

// mapEnd is the source offset at which a lane's map ends, 0 without a map.
func mapEnd(l Lane) (src int64) {
	if l.Map != nil {
		src, _ = l.Map.End()
	}
	return src
}
