package reads

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

const (
	// describeEvery is how often a group is described while its state stays the same, and targetEvery how often the target is read.
	describeEvery, targetEvery = 30 * time.Second, 10 * time.Second
	// settleAfter is three of the clients' default intervals between commits.
	settleAfter = 15 * time.Second
	// keepGone is how long a group is kept that the source no longer lists. Without offsets, a group vanishes with its last member.
	keepGone = time.Hour
	// MaxPartitions keeps a group's record below a megabyte.
	MaxPartitions = 2000
)

// Source is what a Tracker requests from the source.
type Source interface {
	Assignments(ctx context.Context, types map[string]string) map[string]kafka.Assigned
	ShareStarts(ctx context.Context, groups []string) map[string]map[kafka.Part]kafka.Offset
	ListOffsets(ctx context.Context, parts []kafka.Part, at int64, committed bool) map[kafka.Part]kafka.Offset
	Metadata(ctx context.Context, topics ...string) (kafka.Meta, error)
}

// Tracker updates the groups of one link, and remembers which requests are not due yet. The zero value is ready to use, by one
// goroutine. Its methods do not change the groups that they are given.
type Tracker struct {
	// Assigned has the groups that the last ReadSource has described.
	Assigned map[string]kafka.Assigned
	// Bases, if set, keeps a partition listed after the group's first commit until the sync has stored that offset.
	Bases func() map[string]map[checkpoint.Key]checkpoint.Base

	described map[string]description
	selection [][]string // the patterns of topics and groups under which they were described
	targetDue time.Time
	highest   map[string]map[string]int32 // each group's highest assigned partition by topic, as last described
}

// description says when a group was last described, and in which state.
type description struct {
	state string
	at    time.Time
}

// ReadSource returns the groups after a read of the source's groups and committed offsets, listed.
func (t *Tracker) ReadSource(ctx context.Context, src Source, link config.Link, stored map[string]Group, listed checkpoint.Picture, now time.Time) map[string]Group {
	t.Assigned = nil
	filter, err := link.Groups.Filter()
	if err != nil || !link.Groups.Sync {
		return nil
	}
	now = now.UTC().Truncate(time.Second)
	selects := xslices.Cached(func(topic string) bool { ok, _ := link.Selects(topic); return ok })
	unsynced := t.unsynced(stored)
	uncommitted := func(group string, k checkpoint.Key) bool {
		_, committed := listed.Groups[group].Offsets[k]
		return !committed || unsynced[group][k]
	}
	// What is excluded stays listed, in case it is selected again: a group without members no longer shows its partitions. A share group does.
	next := make(map[string]Group, len(stored))
	for name, g := range stored {
		g.Partitions = xslices.Filter(g.Partitions, func(p Partition) bool {
			return uncommitted(name, p.Key()) && (!g.Share || selects(p.Topic) && filter.Excludes(name) == "")
		})
		if seen, exists := listed.Groups[name]; !exists || g.Share == (seen.Type == checkpoint.TypeShare) {
			next[name] = g
		}
	}
	t.noteSelection(link)
	due := t.due(listed, now, func(group string) bool { return filter.Excludes(group) == "" })
	maps.DeleteFunc(t.highest, func(name string, _ map[string]int32) bool { return t.described[name].at.IsZero() })
	t.describe(ctx, src, next, due, selects, uncommitted)
	describeShares(ctx, src, next, due, selects)
	for name, g := range next {
		if g = g.seenIn(listed, name, now); len(g.Partitions) == 0 || !g.Gone.IsZero() && now.Sub(g.Gone) >= keepGone {
			delete(next, name)
		} else {
			next[name] = g
		}
	}
	return next
}

// unsynced returns the stored partitions that have no base, as far as that is known.
func (t *Tracker) unsynced(stored map[string]Group) map[string]map[checkpoint.Key]bool {
	if t.Bases == nil || len(stored) == 0 {
		return nil
	}
	bases, out := t.Bases(), make(map[string]map[checkpoint.Key]bool)
	for name, g := range stored {
		for _, p := range g.Partitions {
			if _, synced := bases[name][p.Key()]; !synced {
				xslices.PutIn(out, name, p.Key(), true)
			}
		}
	}
	return out
}

// noteSelection makes all groups due if the link's patterns have changed.
func (t *Tracker) noteSelection(link config.Link) {
	selection := [][]string{link.Topics.Include, link.Topics.Exclude, link.Groups.Include, link.Groups.Exclude}
	if !slices.EqualFunc(selection, t.selection, slices.Equal) {
		t.selection = selection
		clear(t.described)
	}
}

// due returns the synced groups that are to be described now.
func (t *Tracker) due(listed checkpoint.Picture, now time.Time, synced func(group string) bool) map[string]checkpoint.Group {
	if t.described == nil {
		t.described = make(map[string]description)
	}
	maps.DeleteFunc(t.described, func(name string, d description) bool {
		return d.state != listed.Groups[name].State || now.Sub(d.at).Abs() >= describeEvery
	})
	due := make(map[string]checkpoint.Group)
	for name, g := range listed.Groups {
		if _, recent := t.described[name]; !recent {
			t.described[name] = description{g.State, now}
			if synced(name) {
				due[name] = g
			}
		}
	}
	return due
}

// describe adds to next the selected and uncommitted partitions that the due groups are assigned, and checks those that they had.
func (t *Tracker) describe(ctx context.Context, src Source, next map[string]Group, due map[string]checkpoint.Group, selects func(topic string) bool,
	uncommitted func(string, checkpoint.Key) bool) {
	t.Assigned = src.Assignments(ctx, WithMembers(due))
	added := t.addedBeforeStop(ctx, src, due, selects)
	reading, all := make(map[string]map[kafka.Part]bool), make(map[kafka.Part]bool)
	for name, g := range due {
		for _, part := range slices.Concat(xslices.Map(next[name].Partitions, Partition.part), t.Assigned[name].Parts, added[name]) {
			if g.Supported() && selects(part.Topic) && uncommitted(name, checkpoint.Key{Topic: part.Topic, Partition: part.Partition}) {
				xslices.PutIn(reading, name, part, true)
				all[part] = true
			}
		}
	}
	if len(all) == 0 {
		return
	}
	ends := src.ListOffsets(ctx, slices.Collect(maps.Keys(all)), kafka.AtEnd, true)
	for name, parts := range reading {
		g := next[name]
		listed := withEnds(g.Partitions, parts, ends)
		if len(listed) > len(g.Partitions) {
			t.targetDue = time.Time{}
		}
		if len(listed) > MaxPartitions { // excluded topics make room first
			listed = xslices.Filter(listed, func(p Partition) bool { return selects(p.Topic) })
		}
		g.Partitions = bounded(listed)
		next[name] = g
	}
}

// addedBeforeStop returns, for groups that have just stopped, the partitions that were added to their topics since they were last
// described. They may have been assigned those in a rebalance that was too short to be seen.
func (t *Tracker) addedBeforeStop(ctx context.Context, src Source, due map[string]checkpoint.Group, selects func(topic string) bool) map[string][]kafka.Part {
	if t.highest == nil {
		t.highest = make(map[string]map[string]int32)
	}
	stopped, topics := make(map[string]map[string]int32), make(map[string]bool)
	for name, g := range due {
		if parts := t.Assigned[name].Parts; len(parts) > 0 {
			t.highest[name] = highestOf(xslices.Filter(parts, func(p kafka.Part) bool { return selects(p.Topic) }))
		} else if g.Idle() {
			stopped[name] = t.highest[name]
			delete(t.highest, name)
		}
		for topic := range stopped[name] {
			topics[topic] = true
		}
	}
	if len(topics) == 0 {
		return nil
	}
	meta, _ := src.Metadata(ctx, slices.Collect(maps.Keys(topics))...) // after an error, no topic has partitions
	added := make(map[string][]kafka.Part)
	for name, highest := range stopped {
		for topic, last := range highest {
			for p := last + 1; int(p) < len(meta.Topics[topic].Parts); p++ {
				added[name] = append(added[name], kafka.Part{Topic: topic, Partition: p})
			}
		}
	}
	return added
}

func highestOf(parts []kafka.Part) map[string]int32 {
	highest := make(map[string]int32)
	for _, p := range parts {
		highest[p.Topic] = max(highest[p.Topic], p.Partition)
	}
	return highest
}

// WithMembers returns the types of the groups that have assignments.
func WithMembers(groups map[string]checkpoint.Group) map[string]string {
	types := make(map[string]string)
	for name, g := range groups {
		if g.Supported() && !g.Idle() {
			types[name] = string(g.Type)
		}
	}
	return types
}

// describeShares puts into next the start offsets of the due share groups. A partition that cannot be read keeps its entry.
func describeShares(ctx context.Context, src Source, next map[string]Group, due map[string]checkpoint.Group, selects func(topic string) bool) {
	names := xslices.Filter(slices.Collect(maps.Keys(due)), func(name string) bool { return due[name].Type == checkpoint.TypeShare })
	for name, starts := range src.ShareStarts(ctx, names) {
		g := next[name]
		partitions := xslices.Filter(g.Partitions, func(p Partition) bool { return starts[p.part()].Err != nil })
		for part, start := range starts {
			if start.Err == nil && selects(part.Topic) {
				partitions = append(partitions, Partition{Topic: part.Topic, Partition: part.Partition, Offset: start.Offset})
			}
		}
		g.Share, g.Partitions = true, bounded(partitions)
		next[name] = g
	}
}

func (p Partition) part() kafka.Part { return kafka.Part{Topic: p.Topic, Partition: p.Partition} }

// withEnds adds or checks the entries of parts. A known one keeps its offset, unless the log has been truncated or recreated below it.
func withEnds(known []Partition, parts map[kafka.Part]bool, ends map[kafka.Part]kafka.Offset) (out []Partition) {
	entries := make(map[kafka.Part]Partition, len(known))
	for _, p := range known {
		entries[p.part()] = p
		if !parts[p.part()] {
			out = append(out, p)
		}
	}
	for part := range parts {
		p, had := entries[part]
		switch end, listed := ends[part]; {
		case listed && end.Err == nil && (!had || end.Offset < p.Offset):
			out = append(out, Partition{Topic: part.Topic, Partition: part.Partition, Offset: end.Offset, OnTarget: p.OnTarget})
		case had && !errors.Is(end.Err, kerr.UnknownTopicOrPartition):
			out = append(out, p)
		}
	}
	return out
}

// bounded sorts partitions, and returns as many as a record holds.
func bounded(partitions []Partition) []Partition {
	slices.SortFunc(partitions, func(a, b Partition) int { return a.Key().Compare(b.Key()) })
	return partitions[:min(len(partitions), MaxPartitions)]
}

// WithEarlier adds to groups the partitions that only an earlier read has found, and that may not have been stored since.
func WithEarlier(groups, earlier map[string]Group) map[string]Group {
	all := make(map[string]Group, len(groups))
	maps.Copy(all, earlier)
	for name, g := range groups {
		known := xslices.Set(g.Partitions, Partition.Key)
		g.Partitions = bounded(append(xslices.Filter(earlier[name].Partitions, func(p Partition) bool { return !known[p.Key()] }), g.Partitions...))
		all[name] = g
	}
	return all
}

// seenIn returns the group with what the source's list of groups says of it.
func (g Group) seenIn(listed checkpoint.Picture, name string, now time.Time) Group {
	seen, exists := listed.Groups[name]
	switch {
	case exists:
		if g.Since.IsZero() || !g.Gone.IsZero() && !g.Settled {
			g.Since = now
		}
		g.Gone = time.Time{}
		g.Commits = len(seen.Offsets) > 0
		g.Settled = g.Settled || g.Commits || !seen.Idle() && now.Sub(g.Since) >= settleAfter
	case g.Gone.IsZero() && listed.Partial == nil && listed.Failed[name] == nil:
		g.Gone = now
	}
	return g
}

// ReadTarget returns the groups with what the target has of them, if that is due.
func (t *Tracker) ReadTarget(ctx context.Context, dst *kafka.Cluster, link config.Link, groups map[string]Group, now time.Time) map[string]Group {
	filter, err := link.Groups.Filter()
	names := xslices.Filter(slices.Sorted(maps.Keys(groups)), func(name string) bool { return !groups[name].Share })
	if err != nil || len(names) == 0 || now.Before(t.targetDue) {
		return groups
	}
	t.targetDue = now.Add(targetEvery)
	target := checkpoint.Reread(ctx, dst, xslices.Map(names, filter.Target))
	assigned := dst.Assignments(ctx, WithMembers(target.Groups))
	next := maps.Clone(groups)
	for _, name := range names {
		g := groups[name]
		if target.Failed[filter.Target(name)] != nil {
			continue
		}
		there, exists := target.Groups[filter.Target(name)]
		g.Blocked = exists && (!there.Idle() || !there.Supported())
		g.Partitions = xslices.Map(g.Partitions, func(p Partition) Partition {
			mirror := Partition{Topic: link.TargetTopic(p.Topic), Partition: p.Partition}
			_, committed := there.Offsets[mirror.Key()]
			p.OnTarget = committed || slices.Contains(assigned[filter.Target(name)].Parts, mirror.part())
			return p
		})
		next[name] = g
	}
	return next
}
