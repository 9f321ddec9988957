package failback

import (
	"context"
	"maps"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// goneOffset is a committed offset that the forward link had synced and that the old source still has, although it was deleted
// on the new source or has expired there.
type goneOffset struct {
	group, oldGroup string         // the group's names on the new source and on the old one
	key             checkpoint.Key // on the new source
	offset          int64          // on the old source
}

// goneOffsets returns every goneOffset of the groups that can be read on both clusters.
func (j *job) goneOffsets(ctx context.Context, filter *config.GroupFilter, newGroups checkpoint.Picture, denied []deniedGroup) (gone []goneOffset) {
	lanes := j.lanesByKey(func(l *lane) kafka.Part { return l.oldPart })
	oldKeys := make(map[goneOffset]checkpoint.Key)
	for oldName, bases := range j.Forth.Bases.All() {
		name, ok := filter.Source(oldName)
		if !ok || filter.Excludes(name) != "" || slices.ContainsFunc(denied, func(g deniedGroup) bool { return g.name == name }) {
			continue
		}
		for k := range bases {
			if l := lanes[k]; l != nil {
				o := goneOffset{group: name, oldGroup: oldName, key: checkpoint.Key{Topic: l.newPart.Topic, Partition: k.Partition}}
				if _, has := newGroups.Groups[name].Offsets[o.key]; !has && newGroups.Groups[name].Unstable[o.key] == nil {
					oldKeys[o] = k
				}
			}
		}
	}
	if len(oldKeys) == 0 {
		return nil
	}
	oldGroups := checkpoint.Reread(ctx, j.Forth.Src, xslices.SortedKeys(slices.Collect(maps.Keys(oldKeys)), func(o goneOffset) string { return o.oldGroup }))
	for o, k := range oldKeys {
		if c, ok := oldGroups.Groups[o.oldGroup].Offsets[k]; ok {
			o.offset = c.Offset
			gone = append(gone, o)
		}
	}
	return gone
}

// checkGoneOffsets adds a finding that names the groups with gone offsets.
func (j *job) checkGoneOffsets(f *checks, gone []goneOffset) {
	old := j.Forth.Src.Name()
	f.Count(finding.GroupsDeleted, "group", finding.Groups(xslices.SortedKeys(gone, func(o goneOffset) string { return o.oldGroup })),
		"{count} with committed offsets that "+j.Forth.Dst.Name()+" no longer has will keep the former ones on "+old, model.Say("if that was intended, delete them on "+old+" too"))
}

// withOutdatedBases adds rows that delete or replace the bases which the reverse link stored before its own failover.
// Otherwise that link would treat an offset that was deleted since as one that has just vanished. A gone offset is stored as
// expired, so the link overwrites it if the group commits again.
func (j *job) withOutdatedBases(rows []checkpoint.Row, gone []goneOffset) []checkpoint.Row {
	for _, o := range gone {
		b := checkpoint.Base{Next: o.offset, At: time.Now(), Expired: time.Now()}
		if o.oldGroup != o.group {
			b.DstGroup = o.oldGroup
		}
		rows = append(rows, checkpoint.Row{Group: o.group, Key: o.key, Base: b, Save: true})
	}
	known := xslices.Group(rows, func(r checkpoint.Row) string { return r.Group })
	lanes := j.lanesByKey(func(l *lane) kafka.Part { return l.newPart })
	for group, bases := range j.reverseState.Bases.All() {
		current := xslices.Set(known[group], func(r checkpoint.Row) checkpoint.Key { return r.Key })
		for k := range bases {
			if lanes[k] != nil && !current[k] {
				rows = append(rows, checkpoint.Row{Group: group, Key: k, Forget: true})
			}
		}
	}
	return rows
}
