package failover

import (
	"context"
	"maps"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/members"
	"lockstep/internal/feature/reads"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
)

// neverCommitsAfter is how long a group may read without any commit before it is taken for one that keeps no offsets in Kafka.
const neverCommitsAfter = time.Hour

// uncommittedRead is a copied partition that a group reads, and in which it has no committed offset on either cluster.
type uncommittedRead struct {
	group        string
	key          checkpoint.Key
	lane         *Lane
	sourceOffset int64 // the partition's end offset when the assignment was first seen
	targetOffset int64 // where the group should start on the mirror
	records      int64 // what it skips if it starts at the latest offset, at most
	outcome.Outcome
	automatic bool // a failover commits targetOffset, which is right for any auto.offset.reset
	commits   bool // the group has committed offsets in other partitions
	// doubtful says that the group has only just joined, or keeps no offsets in Kafka. It then starts the same way after any restart.
	doubtful bool
	blocked  bool // the target would reject a commit
}

// uncommitted returns such partitions of the topics that have not failed over, sorted by group and partition.
func (p *Picture) uncommitted() []uncommittedRead {
	return slices.DeleteFunc(p.readsWithout(p.Groups), func(r uncommittedRead) bool {
		return r.lane.Moved || slices.Contains(p.FailedOver, r.key.Topic)
	})
}

// readsWithout returns the stored reads for which neither rows nor the inventory have an offset.
func (p *Picture) readsWithout(rows []checkpoint.Row) (out []uncommittedRead) {
	filter, err := p.Link.Groups.Filter()
	if len(p.reads) == 0 || err != nil || !p.Link.Groups.Sync {
		return nil
	}
	committed := make(map[string]map[checkpoint.Key]bool)
	for i := range rows {
		if r := &rows[i]; len(p.reads[r.Group].Partitions) > 0 && hasOffset(r) {
			xslices.PutIn(committed, r.Group, r.Key, true)
		}
	}
	lanes := p.lanesByKey()
	for _, name := range slices.Sorted(maps.Keys(p.reads)) {
		if p.reads[name].Share || filter.Excludes(name) != "" {
			continue
		}
		for _, o := range p.Inventory.Groups[name].Unsynced {
			xslices.PutIn(committed, name, o.key(), true)
		}
		for _, part := range p.reads[name].Partitions {
			if l := lanes[part.Key()]; l != nil && !l.deleted() && !part.OnTarget && !committed[name][part.Key()] {
				out = append(out, p.readOf(name, part, l))
			}
		}
	}
	return out
}

func (p *Picture) readOf(group string, part reads.Partition, l *Lane) uncommittedRead {
	g := p.reads[group]
	r := uncommittedRead{group: group, key: part.Key(), lane: l, sourceOffset: part.Offset, commits: g.Commits, blocked: g.Blocked}
	r.targetOffset = l.TargetStart
	start, empty := l.TargetStart, l.Seen.State != model.StateStopped
	if m := l.State.Map; m != nil {
		logs := outcome.Partition{Map: m, TargetStart: l.TargetStart, Differences: p.skippable(l)}
		r.Outcome = logs.AtLatest(part.Offset)
		r.targetOffset, r.records = r.Best, r.Skips().Records
		_, first := m.Start()
		start = min(max(start, first), r.Best)
		empty = l.Err == nil && !m.HasUnmapped() && m.Copies(start, logs.At(part.Offset, -1).Translated) == 0
	}
	// The group may have read those records long ago, and would read all of them again.
	replays := r.records > 0 && p.At.Sub(g.Since) > neverCommitsAfter
	r.doubtful = !g.Settled || replays && !g.Commits
	if empty && !replays {
		r.targetOffset, r.automatic = start, !g.Blocked
	}
	return r
}

// row plans the commit of targetOffset. Its base is that of an expired offset: the sync ignores it until the group commits on the
// source, and then knows that the target's offset is its own.
func (r uncommittedRead) row(link config.Link) checkpoint.Row {
	now := time.Now()
	row := checkpoint.Row{Group: r.group, DstGroup: r.group, Key: r.key, DstTopic: r.lane.Part.Topic, Source: -1, Translated: r.targetOffset, Target: -1,
		State: checkpoint.StatePending, Save: true, Write: true,
		Base: checkpoint.Base{Source: r.sourceOffset, Next: r.targetOffset, At: now, Opening: r.lane.State.Opening.N, Expired: now}}
	if filter, err := link.Groups.Filter(); err == nil && filter.Target(r.group) != r.group {
		row.DstGroup = filter.Target(r.group)
		row.Base.DstGroup = row.DstGroup
	}
	return row
}

// observeReads returns the partitions that groups read without a committed offset: the stored ones, brought up to date as far
// as the clusters respond. listed is nil if the source's groups were not read. It returns the groups' members too.
func (s *Standby) observeReads(ctx context.Context, link config.Link, listed *checkpoint.Picture) (map[string]reads.Group, map[string]members.Group) {
	var tracker reads.Tracker
	groups, clients := s.Inventory.Reads().All(), s.Inventory.Clients()
	if listed != nil && !s.Src.IsArchive() {
		describing, done := waiting.Optional(ctx, sourceLimit(ctx, sourceTimeout))
		groups = tracker.ReadSource(describing, s.Src, link, groups, *listed, time.Now())
		done()
		clients = members.Update(link, clients, *listed, tracker.Assigned, time.Now())
	}
	reading, done := waiting.Optional(ctx, listTimeout)
	defer done()
	return tracker.ReadTarget(reading, s.Dst, link, groups, time.Now()), clients
}
