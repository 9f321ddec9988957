package discard

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/failover"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// targetGroup is a group of the target with committed offsets in the mirrors.
type targetGroup struct {
	checkpoint.Group
	name string // on the source; "" if the link does not sync it, or it had its own offsets on the target at the failover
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
	mirrors := j.byMirror()
	for _, dst := range slices.Sorted(maps.Keys(all.Groups)) {
		g := targetGroup{Group: all.Groups[dst]}
		g.Name, g.Offsets = dst, maps.Clone(g.Offsets)
		maps.DeleteFunc(g.Offsets, func(k checkpoint.Key, _ checkpoint.Committed) bool { _, ok := mirrors[k]; return !ok })
		if name, ok := filter.Source(dst); ok && filter.Excludes(name) == "" && !j.movedFirst(name) {
			g.name = name
		}
		if len(g.Offsets) > 0 {
			out = append(out, g)
		}
	}
	return out, nil
}

// movedFirst reports whether a group was on the target before the failover, which then left its offsets as they were.
func (j *job) movedFirst(group string) bool {
	return slices.ContainsFunc(j.failover.Plan.Groups, func(o model.GroupOutcome) bool {
		return o.Group == group && (checkpoint.State(o.State).CommittedOnTarget() || o.State == string(checkpoint.StateActiveOnTarget))
	})
}

func (j *job) judgeGroups(ctx context.Context, f *findings) error {
	groups, err := j.targetGroups(ctx)
	bases, mirrors := j.Bases.All(), j.byMirror()
	var active, rewound, rereading []string
	for _, g := range groups {
		var moved, emptied bool
		for k, c := range g.Offsets {
			p := mirrors[k]
			b, synced := bases[g.name][checkpoint.Key{Topic: p.Topic, Partition: p.Partition}]
			moved, emptied = moved || synced && b.Next != c.Offset, emptied || p.Empty
		}
		switch synced := len(bases[g.name]) > 0; {
		case synced && g.State != "" && !g.Idle():
			active = append(active, g.Name)
		case moved:
			rewound = append(rewound, g.Name)
		case !synced && emptied:
			rereading = append(rereading, g.Name)
		}
	}
	dst := j.Dst.Name()
	f.add(model.LevelUnsafe, "group", active, "with members on "+dst+": stop them first. One that was killed stays a member for about 45 seconds")
	f.add(model.LevelNote, "group", rewound, "will get the offsets of "+j.Src.Name()+" again, over what was committed on "+dst)
	f.add(model.LevelNote, "group", rereading, "with offsets of their own on "+dst+" will read the emptied partitions again")
	return err
}

// groups makes the offsets that were committed since the failover count as Lockstep's own, and commits the synced ones again. The
// link repeats a commit that fails here.
func (j *job) groups(ctx context.Context, _ *model.FailoverRun) (failover.Result, error) {
	groups, err := j.targetGroups(ctx)
	if err != nil {
		return failover.Result{}, err
	}
	bases, mirrors := j.Bases.All(), j.byMirror()
	var rows []checkpoint.Row
	for _, g := range groups {
		for k, c := range g.Offsets {
			if g.name == "" {
				break
			}
			if row := takeBack(g, c.Offset, mirrors[k], bases[g.name], time.Now()); row.Save {
				rows = append(rows, row)
			}
		}
	}
	if err := j.Bases.Save(ctx, rows); err != nil {
		return failover.Result{}, err
	}
	commits := xslices.Count(rows, func(r checkpoint.Row) bool { return r.Write })
	checkpoint.Apply(ctx, j.Dst, rows)
	return failover.Result{Detail: phrase.Count(commits, "committed offset"), Skipped: len(rows) == 0}, ctx.Err()
}

// takeBack returns the row for an offset on the target. Without a synced offset it stays, as one that has expired on the source.
func takeBack(g targetGroup, theirs int64, p partition, bases map[checkpoint.Key]checkpoint.Base, now time.Time) checkpoint.Row {
	row := checkpoint.Row{Group: g.name, DstGroup: g.Name, Key: checkpoint.Key{Topic: p.Topic, Partition: p.Partition}, DstTopic: p.Mirror, Target: theirs}
	b, synced := bases[row.Key]
	if !synced {
		row.Base, row.Save = checkpoint.Base{Next: theirs, At: now, Expired: now}, true
		if g.name != g.Name {
			row.Base.DstGroup = g.Name
		}
		return row
	}
	if p.Empty {
		b.Next, b.Home, b.Ahead = p.End, false, true
	}
	b.At, b.Was = now, []checkpoint.Stamped{{Offset: theirs, At: now, Landed: true}}
	row.Base, row.Translated = b, b.Next
	row.Write, row.Save = theirs != b.Next, theirs != b.Next || p.Empty
	return row
}
