package failover

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"lockstep/checkpoint"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/reads"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
)

// checkReads names the partitions that groups read without a committed offset, unless the failover gives them one.
func (v *verdict) checkReads() {
	for _, r := range v.uncommitted() {
		if !r.needsRepair() || !v.covers(r.key.Topic) {
			continue
		}
		repair := model.CmdRepairGroups.With(checkpoint.GroupArgument(r.group), v.link)
		d := finding.Draft{Kind: finding.GroupNoOffset, Remedy: repair.In("if it does, ", " sets its offset"),
			Text: "without a committed offset: if it starts at the latest offset, it skips those records, and whatever is written before it starts"}
		if r.blocked {
			d.Key, d.Remedy = "blocked", repair.In("stop the members on the target; then ", " sets its offset")
		}
		if r.doubtful {
			d.Kind = d.Kind.At(model.LevelNote)
		}
		v.Add(d, r.subject().Saying("("+phrase.Records(r.Skips())+")"))
	}
	v.checkUnlistedReads()
}

// checkUnlistedReads warns of the groups whose list of partitions without a commit is full, and so may lack some.
func (v *verdict) checkUnlistedReads() {
	filter, err := v.Link.Groups.Filter()
	if err != nil || !v.Link.Groups.Sync {
		return
	}
	selects := selector(v.Link)
	copied := func(p reads.Partition) bool { return selects(p.Topic) && v.covers(p.Topic) }
	for _, name := range slices.Sorted(maps.Keys(v.reads)) {
		g := v.reads[name]
		if len(g.Partitions) < reads.MaxPartitions || g.Share || filter.Excludes(name) != "" || !slices.ContainsFunc(g.Partitions, copied) {
			continue
		}
		v.Add(finding.Draft{Kind: finding.GroupNoOffset.For("unlisted"), Remedy: model.Say("if it starts at the latest offset, start it on the target before the producers"),
			Text: fmt.Sprintf("without a committed offset in %d or more partitions: Lockstep lists only that many, and sets no offset in the others", reads.MaxPartitions)}, model.OfGroup(name))
	}
}

// needsRepair reports whether the failover's commit is not enough. Where another producer writes to the mirror, the group may follow it early.
func (r uncommittedRead) needsRepair() bool { return !r.automatic || len(r.OnTarget) > 0 }

// withUnset adds to the groups' outcomes those of the partitions that a failover leaves without an offset.
func (v *verdict) withUnset(groups []outcome.Group) []outcome.Group {
	for _, r := range v.uncommitted() {
		if r.automatic || r.doubtful || r.records == 0 || !v.covers(r.key.Topic) {
			continue
		}
		i, listed := slices.BinarySearchFunc(groups, r.group, func(g outcome.Group, name string) int { return cmp.Compare(g.Name, name) })
		if !listed {
			groups = slices.Insert(groups, i, outcome.Group{Name: r.group})
		}
		groups[i].Repairable = true
		groups[i].Partitions = append(groups[i].Partitions, outcome.InPartition{Topic: r.key.Topic, Partition: r.key.Partition, Outcome: r.Outcome})
		slices.SortFunc(groups[i].Partitions, outcome.InPartition.Compare)
	}
	return groups
}

func (r uncommittedRead) subject() model.Subject {
	return model.Subject{Group: r.group, Topic: r.key.Topic, Partition: new(r.key.Partition), Records: r.records}
}
