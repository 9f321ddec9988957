package failover

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/connect"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/feature/pending"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// The choices for a suspect committed offset: one that moved far back or was deleted on the source.
const (
	SuspectHold   = "hold"   // resume at the offset that was synced before
	SuspectFollow = "follow" // resume at the new offset
)

// planGroups is planAllGroups without the topics that waves have moved.
func (s *Standby) planGroups(ctx context.Context, o model.FailoverOptions, scope linkstate.Scope, lanes []Lane, frozen map[model.Lane]Frozen,
	atCut []pending.Offset, readSource bool) (rows []checkpoint.Row, unread, err error) {
	rows, unread, err = s.planAllGroups(ctx, o, scope, lanes, frozen, atCut, readSource)
	moved := s.HandedOver()
	return slices.DeleteFunc(rows, func(r checkpoint.Row) bool { return moved[r.Topic] }), unread, err
}

// planAllGroups decides at which target offset each group resumes. A planned failover with readSource fetches the committed
// offsets from the source. Otherwise, or where that fails, the stored offsets are used; unread is the error of that fetch.
// frozen is nil in a plan, and not nil in a run.
func (s *Standby) planAllGroups(ctx context.Context, o model.FailoverOptions, scope linkstate.Scope, lanes []Lane, frozen map[model.Lane]Frozen,
	atCut []pending.Offset, readSource bool) (rows []checkpoint.Row, unread, err error) {
	filter, err := s.Link.Groups.Filter()
	if err != nil || !s.Link.Groups.Sync {
		return nil, nil, err
	}
	bases := withoutDeletedSuspects(s.Bases.All(), lanes)
	in := checkpoint.Input{Now: time.Now(), Bases: bases, Lanes: s.groupLanes(ctx, lanes, frozen), Accept: map[string]bool{},
		Rules: checkpoint.Rules{Link: s.Link.Name, Sync: true, MaxRewind: int64(s.Link.Groups.MaxRewind), RewindHold: time.Duration(s.Link.Groups.RewindHold), DstGroup: filter.Target}}
	follow := func(string) bool { return o.Suspect == SuspectFollow }
	due, err := s.Journal.uncommitted()
	if err != nil {
		return nil, nil, err
	}
	due = usableOffsets(due, in, filter)
	newest := withOffsets(bases, append(usableOffsets(s.Inventory.Stored().uncommitted(), in, filter), due...))
	observed, sinks := false, connect.Found{}
	var held map[string]map[checkpoint.Key]heldOffset
	in.Source = checkpoint.LastSource(newest, follow)
	resumeAtCut(&in, atCut, filter, o.Suspect == SuspectFollow)
	if o.Planned && readSource {
		awaits := s.awaitedInRun(o)
		if frozen == nil {
			awaits = s.awaitedInPlan(o)
		}
		now, err := s.observeResumable(ctx, filter, in.Lanes, newest, awaits)
		var recreated map[checkpoint.Key]bool
		if err == nil {
			recreated, err = s.recreatedKeys(ctx, lanes)
		}
		last := in.Source
		in.Source, unread = checkpoint.OrLast(now.Picture, err, last)
		observed = err == nil
		sinks = now.sinks
		held = now.held
		s.readHighWatermarks(ctx, in.Lanes, recreated)
		keepOldTopicOffsets(in.Source, last, recreated)
		restoreOffsets(in.Source, due)
	}
	in.Bases = s.Bases.WithRecommitted(bases, in.Source)
	if frozen != nil { // store the sinks now, since a resumed run may not reach the source
		if err := s.Sinks.Store(ctx, sinks); err != nil {
			return nil, unread, err
		}
	}
	if len(o.Topics) == 0 { // a wave moves only the link's own topics
		if err := s.addInverseLanes(ctx, &in, observed); err != nil {
			return nil, unread, err
		}
	}
	if o.Suspect == SuspectFollow {
		acceptSuspects(&in)
	}
	names := slices.Collect(xslices.Union(maps.Keys(in.Source.Groups), maps.Keys(in.Bases)))
	in.Target = s.readTargetGroups(ctx, xslices.Map(names, filter.Target))
	rows = checkpoint.Plan(in)
	for i := range rows {
		r := &rows[i]
		if !in.Accept[r.Group] {
			checkpoint.Doubt(r, bases[r.Group][r.Key].Suspect)
		}
		keepOwnCommit(r, in)
		if h, ok := held[r.Group][r.Key]; ok {
			markHeld(r, h, in.Lanes[r.Key].Map)
		}
		r.Blocked = r.Blocked && (filter.Excludes(r.Group) == "" || sinks[r.Group] != "")
	}
	rows = slices.DeleteFunc(rows, func(r checkpoint.Row) bool { return !scope.Has(r.Topic) })
	sinkExcluded := excludedSinks(s.Link)
	own := xslices.Set(lanes, func(l Lane) string { return l.Topic }) // not the opposite link's mirrors
	selected, excludes := selector(s.Link), xslices.Cached(filter.Excludes)
	unsynced := func(r checkpoint.Row) bool { // the stored offset is stale, because the link no longer syncs it
		_, known := bases[r.Group][r.Key]
		return known && !r.Write && (own[r.Topic] && !selected(r.Topic) || excludes(r.Group) != "" && sinks[r.Group] == "")
	}
	return slices.DeleteFunc(rows, func(r checkpoint.Row) bool { return sinkExcluded(r.Group) || unsynced(r) }), unread, ctx.Err()
}

// acceptSuspects adds to in.Accept each group with a suspect committed offset in one of in.Lanes.
func acceptSuspects(in *checkpoint.Input) {
	for name, groupBases := range in.Bases {
		for k, b := range groupBases {
			if _, covered := in.Lanes[k]; covered && b.Suspect != nil {
				in.Accept[name] = true
			}
		}
	}
}

// keepOwnCommit cancels a planned commit that would rewind an offset which the group's members have committed on the target.
func keepOwnCommit(r *checkpoint.Row, in checkpoint.Input) {
	if r.Write && r.Translated < r.Target && r.Committer != checkpoint.NoMember {
		r.Write = false
		r.Save = false
		r.Base = in.Bases[r.Group][r.Key]
		r.State, r.Detail = checkpoint.StateMovedOnTarget, fmt.Sprintf("the group has committed %d on the target", r.Target)
	}
}

// readHighWatermarks sets the lanes' SrcEnd, except in recreated topics. Call it after fetching the committed offsets, or
// those could be beyond the high watermarks.
func (s *Standby) readHighWatermarks(ctx context.Context, lanes map[checkpoint.Key]checkpoint.Lane, recreated map[checkpoint.Key]bool) {
	var parts []kafka.Part
	for k := range lanes {
		if !recreated[k] {
			parts = append(parts, kafka.Part{Topic: k.Topic, Partition: k.Partition})
		}
	}
	for p, end := range s.Src.ListOffsets(ctx, parts, kafka.AtEnd, false) {
		k := checkpoint.Key{Topic: p.Topic, Partition: p.Partition}
		if l := lanes[k]; end.Err == nil {
			l.SrcEnd = end.Offset
			lanes[k] = l
		}
	}
}

// groupLanes converts lanes for checkpoint.Plan, and adds the mirrors' log start offsets, below which no group can resume. It
// leaves the source's end offsets unknown: each stored offset was checked against the end offset when it was synced, and the
// last known end offset may be older than that.
func (s *Standby) groupLanes(ctx context.Context, lanes []Lane, frozen map[model.Lane]Frozen) map[checkpoint.Key]checkpoint.Lane {
	starts := s.listTargetStarts(ctx, lanes)
	out := make(map[checkpoint.Key]checkpoint.Lane, len(lanes))
	for _, l := range lanes {
		g := checkpoint.Lane{DstTopic: l.Part.Topic, SrcStart: -1, SrcEnd: -1, DstStart: -1, DstEnd: -1, Readable: l.Readable, Incomplete: l.Missing() > 0}
		if l.Found {
			g.Map = l.State.Map
			g.Opening = l.State.Opening.N
			g.SrcID = l.State.Opening.Identity.Src
		}
		if l.Err != nil {
			g.Held = model.ReasonPlanLost
		}
		if at, ok := starts[l.Part]; ok && at.Err == nil {
			g.DstStart = at.Offset
		}
		if f, ok := frozen[l.Lane]; ok && l.Found && l.Led && l.Err == nil {
			at, err := s.FirstStranger(ctx, l.Part, l.State, max(f.Dst, g.DstStart))
			if err != nil {
				g.Held = model.ReasonPlanLost
			} else if at < l.State.Cursor.Dst {
				g.TakenOver = &at
			}
		}
		out[checkpoint.Key{Topic: l.Topic, Partition: l.Partition}] = g
	}
	return out
}

// outcomes returns the worst state of each group that does not simply resume at its committed offsets, sorted by name.
func outcomes(rows []checkpoint.Row) []model.GroupOutcome {
	worst := make(map[string]model.GroupOutcome)
	for _, r := range rows {
		if r.State == checkpoint.StateSynced || r.State == checkpoint.StatePending && r.Write || r.State == checkpoint.StateNoMirroredTopics ||
			r.State == checkpoint.StateExcluded || r.State == checkpoint.StateUnsupportedType {
			continue
		}
		o, known := worst[r.Group]
		again := o.Again + max(0, r.Again)
		skips := r.Again < 0 && r.Committer != checkpoint.Member
		if order := checkpoint.State(o.State).Compare(r.State); !known || order < 0 || order == 0 && skips {
			o = model.GroupOutcome{Group: r.Group, State: string(r.State), Detail: outcomeDetail(r)}
		}
		o.Again = again
		worst[r.Group] = o
	}
	return slices.SortedFunc(maps.Values(worst), func(a, b model.GroupOutcome) int { return cmp.Compare(a.Group, b.Group) })
}

// outcomeDetail explains a row's state, and says how far the group is ahead on the target.
func outcomeDetail(r checkpoint.Row) string {
	switch ahead := phrase.Count(int(-r.Again), "record"); {
	case r.AheadBy(checkpoint.Member) && r.Base.Past.Visit.Tested > r.Translated:
		return fmt.Sprintf("members have read %s ahead in %s, and the group has stayed on the source", ahead, r.Key)
	case r.AheadBy(checkpoint.Member):
		return fmt.Sprintf("it has read %s ahead in %s", ahead, r.Key)
	case r.Again < 0:
		return fmt.Sprintf("%s; it may skip %s of %s, from offset %d", r.Detail, ahead, r.Key, r.Translated)
	}
	return r.Detail
}

// suspects returns the groups with a suspect committed offset that no operator has accepted.
func suspects(rows []checkpoint.Row) (names []string) {
	for _, r := range rows {
		if r.State == checkpoint.StateSuspectSource && !r.SuspectUnstored && !slices.Contains(names, r.Group) {
			names = append(names, r.Group)
		}
	}
	return names
}

func countGroups(rows []checkpoint.Row) int { return len(groupsWithOffsets(rows)) }

// groupsWithOffsets returns the names of the groups that have a row for a partition, sorted.
func groupsWithOffsets(rows []checkpoint.Row) []string {
	names := xslices.Pick(rows, func(r *checkpoint.Row) (string, bool) { return r.Group, r.Topic != "" })
	slices.Sort(names)
	return slices.Compact(names)
}
