package failover

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"lockstep/checkpoint"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/difference"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
)

// This file gives package outcome its inputs from a Picture.

func (p *Picture) lanesByKey() map[checkpoint.Key]*Lane {
	lanes := make(map[checkpoint.Key]*Lane, len(p.Lanes))
	for i := range p.Lanes {
		lanes[checkpoint.Key{Topic: p.Lanes[i].Topic, Partition: p.Lanes[i].Partition}] = &p.Lanes[i]
	}
	return lanes
}

func eachGroup(offsets []groupOffset) iter.Seq[[]groupOffset] {
	return xslices.Runs(offsets, func(o *groupOffset) string { return o.group })
}

// groupOffsets returns the offsets of all synced groups with their outcomes, in the order of groups.
func (v *verdict) groupOffsets(lanes map[checkpoint.Key]*Lane) []groupOffset {
	if v.Link.Name != "" && !v.Link.Groups.Sync {
		return nil
	}
	all, partition := v.joinOffsets(lanes), xslices.Cached(v.partition)
	for i := range all {
		o := &all[i]
		if o.state == checkpoint.StatePending && o.target < 0 && v.Source == nil && v.linkRunning() {
			o.state = "" // the running link will commit this offset
		}
		if l := lanes[o.Key]; l != nil && l.State.Map != nil && o.isJudged() {
			o.read(partition(l), l)
		} else if o.committer == checkpoint.Member {
			o.readAhead, o.Ahead = o.Ahead > 0, 0
		}
	}
	return all
}

// isJudged reports whether it is known where the group resumes. One that waits for its first offset is only lagging.
func (o *groupOffset) isJudged() bool {
	waits := o.state == checkpoint.StateLaneHeld || o.state == checkpoint.StateNotYetCopied || o.state == ""
	return !o.unknown && o.state != checkpoint.StateFailedOver && (o.target >= 0 || !waits)
}

// past returns the stored past, with what the group's members have read on the target since lockstep's last commit.
func (o *groupOffset) past() outcome.Past {
	if o.committer != checkpoint.Member {
		return o.base.Past
	}
	return o.base.Past.WithMembers(o.base.Next, o.target)
}

// read sets the outcome.
func (o *groupOffset) read(p outcome.Partition, l *Lane) {
	if o.translated < 0 || o.base.Past.Rewound {
		o.translated = p.At(o.source, o.target).Translated
	} else if o.base.Home && !p.Map.Reorders(o.source) { // the offset that a failback has left may be from before a rewind
		o.translated = max(o.translated, p.At(o.source, o.target).Translated)
	}
	o.Outcome = p.Of(outcome.Offsets{Source: o.source, Translated: o.translated, Target: o.target, ByMember: o.committer == checkpoint.Member, Past: o.past()})
	o.readAhead = o.ReadAhead > 0
	o.blocked = o.blocked || o.Behind > 0 && o.state == checkpoint.StateActiveOnTarget && o.committer == checkpoint.NoMember && !o.base.Past.Rewound
	if l.Expires && o.source < l.Seen.Start { // the source has deleted its next record too
		o.OnSource = slices.DeleteFunc(o.OnSource, isHead)
	}
}

// onSource counts the unread records that only the source has, for one reason.
func (o *groupOffset) onSource(why model.DifferenceReason) int64 {
	return outcome.Sum(xslices.Filter(o.OnSource, func(d model.Difference) bool { return d.Reason == why && !d.Earlier })).Records
}

func isHead(d model.Difference) bool {
	return d.Side == model.SideSource && (d.Reason == model.DiffersBeforeStart || d.Reason == model.DiffersByDeletion)
}

// partition returns what is known of a lane's logs. What the mirror lacks at its start is one difference, as missingHead has it.
func (v *verdict) partition(l *Lane) outcome.Partition {
	list, counted := v.counted[l.Lane]
	if !counted {
		list = v.skippable(l)
	}
	p := outcome.Partition{Map: l.State.Map, TargetStart: l.TargetStart}
	h, missing := v.missingHead(l)
	if missing {
		d := model.Difference{Side: model.SideSource, Reason: model.DiffersBeforeStart, From: h.from, To: h.to, Tally: model.Tally{Records: h.to - h.from, Count: model.CountAtMost}}
		if h.deleted || h.asSource {
			d.Reason = model.DiffersByDeletion
		}
		p.Differences = append(p.Differences, d)
	}
	for _, d := range list {
		if missing && d.Side == model.SideSource && d.Reason != model.DiffersByHole {
			d = d.Within(h.to, d.To)
		}
		p.Differences = append(p.Differences, d)
	}
	return p
}

// skippable returns the differences of a lane that a group may skip, and the target's offsets that were not checked for such records.
func (p *Picture) skippable(l *Lane) difference.List {
	return p.accounted(l).All().Where(func(d model.Difference) bool {
		return !isHead(d) && (outcome.MayBeSkipped(d) || d.Reason == model.DiffersUnchecked)
	})
}

// Bounds of countUnread.
const (
	uncheckedLanes = 64 // lanes that are read only because they have unchecked offsets
	splitsPerSide  = 16 // offsets of groups at which a lane's differences are divided
)

// countUnread reads the differences of the lanes that groups read, so that a plan has counts where a node has bounds.
func (s *Standby) countUnread(ctx context.Context, p *Picture) map[model.Lane]difference.List {
	lanes, rows := p.lanesByKey(), make(map[checkpoint.Key][]*checkpoint.Row)
	for i := range p.Groups {
		rows[p.Groups[i].Key] = append(rows[p.Groups[i].Key], &p.Groups[i])
	}
	var listed, unchecked []difference.Listed
	for key, readers := range rows {
		l := lanes[key]
		if l == nil || l.State.Map == nil {
			continue
		}
		switch list := p.skippable(l); {
		case slices.ContainsFunc(list, outcome.MayBeSkipped):
			listed = append(listed, difference.Listed{Lane: p.accounted(l), List: splitAtGroups(list, readers)})
		case len(list) > 0:
			unchecked = append(unchecked, difference.Listed{Lane: p.accounted(l), List: list})
		}
	}
	slices.SortFunc(unchecked, func(a, b difference.Listed) int {
		return cmp.Or(cmp.Compare(b.List.Sum().Records, a.List.Sum().Records), a.Lane.Compare(b.Lane.Lane))
	})
	listed = append(listed, unchecked[:min(len(unchecked), uncheckedLanes)]...)
	reader := s.Reader()
	if p.Source != nil {
		reader.Src = nil
	}
	ctx, done := waiting.Optional(ctx, countInRun)
	defer done()
	reader.Count(ctx, listed)
	counted := make(map[model.Lane]difference.List, len(listed))
	for _, l := range listed {
		counted[l.Lane.Lane] = l.List
	}
	return counted
}

// hasOtherProducer reports whether countUnread has found another producer's records, written since the last failback.
func (p *Picture) hasOtherProducer() bool {
	for _, list := range p.counted {
		if slices.ContainsFunc(list, func(d model.Difference) bool { return d.Reason == model.DiffersByProducer && !d.Earlier }) {
			return true
		}
	}
	return false
}

// splitAtGroups divides a lane's differences where groups have stopped reading them.
func splitAtGroups(list difference.List, rows []*checkpoint.Row) difference.List {
	at := make(map[model.Side][]int64)
	for _, r := range rows {
		at[model.SideSource] = append(at[model.SideSource], r.Source)
		at[model.SideTarget] = append(at[model.SideTarget], r.Target, r.Translated, r.Base.Next)
		for _, read := range r.Base.Past.Read {
			at[model.SideTarget] = append(at[model.SideTarget], read.From, read.To)
		}
	}
	for side, offsets := range at {
		slices.Sort(offsets)
		offsets = xslices.Filter(slices.Compact(offsets), func(offset int64) bool {
			return slices.ContainsFunc(list, func(d model.Difference) bool {
				return d.Side == side && outcome.MayBeSkipped(d) && d.From < offset && offset < d.To
			})
		})
		list = list.SplitAt(side, offsets[:min(len(offsets), splitsPerSide)])
	}
	return list
}

// byGroup returns the outcomes in which a record is skipped or repeated.
func byGroup(offsets []groupOffset) (groups []outcome.Group) {
	for group := range eachGroup(offsets) {
		g := outcome.Group{Name: group[0].group}
		for i := range group {
			if o := &group[i]; o.Skips().Records > 0 || o.Repeats() > 0 {
				g.Partitions = append(g.Partitions, outcome.InPartition{Topic: o.Topic, Partition: o.Partition, Outcome: o.Outcome})
				_, moves := o.repaired()
				g.Repairable = g.Repairable || moves
			}
		}
		if len(g.Partitions) > 0 {
			groups = append(groups, g)
		}
	}
	return groups
}

// repaired returns the target offset to which `groups repair` moves the group, and whether that spares it a skip or a repeat. It does
// not decide about a suspect offset, or one that members may have read up to, and moves a pipeline no further than its output is copied.
func (o *groupOffset) repaired() (to int64, moves bool) {
	switch {
	case o.unknown || o.state == checkpoint.StateSuspectSource || o.state == checkpoint.StateTypeConflict || o.state == checkpoint.StateLaneHeld:
		return 0, false
	case o.Ahead > 0 && o.committer == checkpoint.MaybeMember:
		return 0, false
	case o.target >= 0 && o.Best < o.target:
		return o.Best, o.Avoidable().Records > 0
	}
	to = min(o.Best, o.resumeAt)
	return to, to > o.target && o.Behind > 0
}

// withReads adds what groups skip and repeat to the outcomes of their states. Both are in the order of groups, and so is the result.
func withReads(states []model.GroupOutcome, groups []outcome.Group, link string) []model.GroupOutcome {
	at := make(map[string]int, len(states))
	for i, o := range states {
		at[o.Group] = i
	}
	for _, g := range groups {
		i, listed := at[g.Name]
		if !listed {
			i = len(states)
			states = append(states, model.GroupOutcome{Group: g.Name, State: string(checkpoint.StateSynced), Detail: g.Cause()})
		}
		o := &states[i]
		o.Again = max(o.Again, g.Repeats())
		if skips := g.Skips(); skips.Records > 0 {
			o.Skips = skips
		}
		if g.Repairable {
			o.Remedy = model.CmdRepairGroups.With(checkpoint.GroupArgument(g.Name), link).Line
		}
	}
	slices.SortFunc(states, func(a, b model.GroupOutcome) int { return cmp.Compare(a.Group, b.Group) })
	return states
}
