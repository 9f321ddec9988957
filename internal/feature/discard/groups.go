package discard

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"lockstep/checkpoint"
	"lockstep/failover"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/grants"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// targetGroup is a group of the target with committed offsets in the mirrors.
type targetGroup struct {
	checkpoint.Group
	name string // on the source; "" if its offsets on the target are its own
	// onlyHere says that the link would sync it if the source had it.
	onlyHere bool
	// extra are the partitions in which the link has synced no offset for it, and the opposite link syncs none.
	extra []checkpoint.Key
}

func (j *job) byMirror() map[checkpoint.Key]partition {
	out := make(map[checkpoint.Key]partition, len(j.parts))
	for _, p := range j.parts {
		out[checkpoint.Key{Topic: p.Mirror, Partition: p.Partition}] = p
	}
	return out
}

// targetGroups reads the target's groups, with only their offsets in the mirrors. One that cannot be read is left to the link.
func (j *job) targetGroups(ctx context.Context) (out []targetGroup, _ error) {
	filter, err := j.Link.Groups.Filter()
	if err != nil || !j.Link.Groups.Sync {
		return nil, err
	}
	all, err := checkpoint.Observe(ctx, j.Dst, func(string) bool { return true })
	if err != nil {
		return nil, fmt.Errorf("read the groups of cluster %s: %w", j.Dst.Name(), err)
	}
	_ = all.ResolveUnstable(ctx, j.Dst) // the link reports an offset that is missed here
	mirrors, bases, staying := j.byMirror(), j.Bases.All(), xslices.SetOf(j.staying())
	onSource := sync.OnceValue(func() map[string]checkpoint.Group {
		p, _ := checkpoint.Observe(ctx, j.Src, func(group string) bool { return len(bases[group]) == 0 && filter.Excludes(group) == "" })
		return p.Groups // without a response, a group keeps its offsets, and the link reports them
	})
	syncedBack := sync.OnceValue(func() (bases map[string]map[checkpoint.Key]checkpoint.Base) {
		if j.Link.Renames() { // only then can the clusters be active/active
			bases, _ = checkpoint.SyncedBack(ctx, j.Src, j.Dst) // an unreadable state topic may be any link's
		}
		return bases
	})
	for _, dst := range slices.Sorted(maps.Keys(all.Groups)) {
		g := targetGroup{Group: all.Groups[dst]}
		g.Name, g.Offsets = dst, maps.Clone(g.Offsets)
		maps.DeleteFunc(g.Offsets, func(k checkpoint.Key, _ checkpoint.Committed) bool { _, ok := mirrors[k]; return !ok })
		switch name, ok := filter.Source(dst); {
		case len(g.Offsets) == 0:
			continue
		case !ok || filter.Excludes(name) != "" || j.movedFirst(name) || readsOneOf(bases[name], staying):
		case len(bases[name]) == 0 && len(onSource()[name].Offsets) == 0:
			g.onlyHere = true
		default:
			g.name = name
			g.extra = xslices.Filter(slices.Collect(maps.Keys(g.Offsets)), func(k checkpoint.Key) bool {
				if _, synced := bases[name][mirrors[k].key()]; synced {
					return false
				}
				_, own := syncedBack()[dst][k]
				return !own
			})
		}
		out = append(out, g)
	}
	return out, nil
}

func readsOneOf(bases map[checkpoint.Key]checkpoint.Base, topics map[string]bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(bases)), func(k checkpoint.Key) bool { return topics[k.Topic] })
}

// movedFirst reports whether a group was on the target before the failover, which then left its offsets as they were.
func (j *job) movedFirst(group string) bool {
	return slices.ContainsFunc(j.failover.Plan.Groups, func(o model.GroupOutcome) bool {
		return o.Group == group && (checkpoint.State(o.State).CommittedOnTarget() || o.State == string(checkpoint.StateActiveOnTarget))
	})
}

func (j *job) judgeGroups(ctx context.Context, f *finding.List) error {
	groups, err := j.targetGroups(ctx)
	bases, mirrors := j.Bases.All(), j.byMirror()
	var active, rewound, rereading, onlyHere, deleting []string
	for _, g := range groups {
		var moved, emptied bool
		for k, c := range g.Offsets {
			b, synced := bases[g.name][mirrors[k].key()]
			moved, emptied = moved || synced && b.Next != c.Offset, emptied || !synced && mirrors[k].Empty
		}
		switch {
		case g.name != "" && g.State != "" && !g.Idle():
			active = append(active, g.Name)
		case moved || len(g.extra) > 0:
			rewound = append(rewound, g.Name)
		case emptied:
			rereading = append(rereading, g.Name)
		}
		if g.onlyHere {
			onlyHere = append(onlyHere, g.Name)
		}
		if len(g.extra) > 0 {
			deleting = append(deleting, g.Name)
		}
	}
	src, dst := j.Src.Name(), j.Dst.Name()
	f.Count(blocker(finding.GroupActive.Name), "group", finding.Groups(active), "{count} with members on "+dst+": stop them first. One that was killed stays a member for about 45 seconds", nil)
	f.Count(note("rewound"), "group", finding.Groups(rewound), "{count} will get the offsets of "+src+" again, over what was committed on "+dst, nil)
	f.Count(note("rereading"), "group", finding.Groups(rereading), "{count} with offsets of their own on "+dst+" will read the emptied partitions again", nil)
	f.Count(note("only_on_target"), "group", finding.Groups(onlyHere), "{count} that only "+dst+" has will stay: delete those of the test, or a group of the same name on "+src+" is not synced", nil)
	j.needsDelete(ctx, f, grants.Group, deleting, stepGroups)
	return err
}

// groups makes the offsets that were committed since the failover count as Lockstep's own, and commits the synced ones again. The
// link repeats a commit that fails here. Offsets without a synced one are deleted, or their group would skip records.
func (j *job) groups(ctx context.Context, _ *model.FailoverRun) (failover.Result, error) {
	groups, err := j.targetGroups(ctx)
	if err != nil {
		return failover.Result{}, err
	}
	bases, mirrors := j.Bases.All(), j.byMirror()
	var rows []checkpoint.Row
	var left []string
	deleted := 0
	for _, g := range groups {
		for k, c := range g.Offsets {
			if b, synced := bases[g.name][mirrors[k].key()]; synced && (c.Offset != b.Next || mirrors[k].Empty) {
				rows = append(rows, takeBack(g, c.Offset, mirrors[k], b, time.Now()))
			}
		}
		if len(g.extra) == 0 {
			continue
		}
		if err := checkpoint.DeleteOffsets(ctx, j.Dst, g.Name, g.extra); err != nil {
			left = append(left, fmt.Sprintf("group %s keeps offsets that %s does not have: %v", g.Name, j.Src.Name(), err))
			continue
		}
		deleted += len(g.extra)
	}
	if err := j.Bases.Save(ctx, rows); err != nil {
		return failover.Result{}, err
	}
	checkpoint.Apply(ctx, j.Dst, rows)
	n := len(rows) + deleted
	return failover.Result{Detail: phrase.Count(n, "committed offset"), Left: phrase.List(left), Skipped: n+len(left) == 0}, ctx.Err()
}

// takeBack returns the row for an offset on the target. In an emptied partition the group waits at the end for the new copies.
func takeBack(g targetGroup, theirs int64, p partition, b checkpoint.Base, now time.Time) checkpoint.Row {
	if p.Empty {
		b.Next, b.Home, b.Ahead = p.End, false, true
		b.Past.Rewound = false
	}
	b.At, b.Was = now, []checkpoint.Stamped{{Offset: theirs, At: now, Landed: true}}
	return checkpoint.Row{Group: g.name, DstGroup: g.Name, Key: p.key(), DstTopic: p.Mirror, Target: theirs, Translated: b.Next,
		Base: b, Write: theirs != b.Next, Save: true}
}
