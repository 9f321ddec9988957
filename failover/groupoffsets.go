package failover

import (
	"cmp"
	"slices"

	"lockstep/checkpoint"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
)

// groupOffset is a group's committed offset in one partition: on the source, and on the target after the failover.
type groupOffset struct {
	group string
	checkpoint.Key
	source, target int64            // target is -1 when the group has no committed offset there
	state          checkpoint.State // "" if the running link has yet to sync the offset
	translated     int64            // of source, or of the offset at which a pipeline is held; -1 if only the offset map can tell
	resumeAt       int64            // the highest target offset that lockstep may commit; -1 if none is known
	base           checkpoint.Base
	outcome.Outcome
	unknown   bool // the target's offset could not be read, so target is meaningless
	detail    string
	readAhead bool // its members have read copies on the target that it has not read on the source
	blocked   bool // a commit is due, but the target's group has members or another type
	committer checkpoint.Committer
	rewoundTo *int64 // the source offset of a rewind that became suspect in a pause, and is not followed
}

func (o *groupOffset) subject() model.Subject {
	return model.Subject{Group: o.group, Topic: o.Topic, Partition: new(o.Partition)}
}

// joinOffsets joins the plan's rows with the committed offsets that only the inventory knows, in the order of groups.
func (v *verdict) joinOffsets(lanes map[checkpoint.Key]*Lane) []groupOffset {
	type id struct {
		group string
		checkpoint.Key
	}
	all, at := make([]groupOffset, 0, len(v.Groups)), make(map[id]int, len(v.Groups))
	for i := range v.Groups {
		if r := &v.Groups[i]; r.Topic != "" && r.Source >= 0 {
			at[id{r.Group, r.Key}] = len(all)
			all = append(all, plannedOffset(r))
		}
	}
	for name, g := range v.Inventory.Groups {
		for _, s := range g.Unsynced {
			i, planned := at[id{name, s.key()}]
			switch {
			case !planned:
				i = len(all)
				all = append(all, v.unplannedOffset(name, s))
			case all[i].state == checkpoint.StateSuspectSource:
				continue // a suspect offset has its own finding
			case s.State == checkpoint.StateSuspectSource && s.Offset < all[i].source && !overwritten(all[i].state):
				all[i].rewoundTo = &s.Offset
				continue
			case s.State == checkpoint.StateSyncOff && all[i].target < 0 && all[i].state == checkpoint.StateSourceUnreadable:
				all[i].state = checkpoint.StateNotYetCopied // the link is paused, and a failover commits the stored offset
				continue
			case s.State == checkpoint.StateSyncOff && all[i].state == checkpoint.StateSourceUnreadable && s.Offset == all[i].source:
				all[i].target, all[i].Ahead = all[i].translated, 0 // a failover commits the stored rewind
				continue
			case s.State == checkpoint.StateSynced && all[i].target < 0 && all[i].state == s.State:
				all[i].state = checkpoint.StateNotYetCopied // the consumer's own offset was deleted, and a failover commits the stored one
				continue
			case !overwritten(all[i].state) && (v.linkRunning() || v.Source != nil):
				continue // the link syncs this offset, so the row is newer than the inventory
			}
			all[i].source, all[i].translated = s.Offset, -1
		}
	}
	all = slices.DeleteFunc(all, func(o groupOffset) bool { return !v.covers(o.Topic) || slices.Contains(v.FailedOver, o.Topic) })
	sinkExcluded := excludedSinks(v.Link) // the inventory may be older than the configuration
	all = slices.DeleteFunc(all, func(o groupOffset) bool { return sinkExcluded(o.group) })
	all = slices.DeleteFunc(all, func(o groupOffset) bool { // the source has no offset left that the target's could differ from
		return o.target >= 0 && lanes[o.Key] != nil && lanes[o.Key].deleted()
	})
	slices.SortFunc(all, func(a, b groupOffset) int { return cmp.Or(cmp.Compare(a.group, b.group), a.Key.Compare(b.Key)) })
	return all
}

// plannedOffset returns a row's offsets as they are once its commit is done.
func plannedOffset(r *checkpoint.Row) groupOffset {
	o := groupOffset{group: r.Group, Key: r.Key, source: r.Source, target: r.Target, state: r.State, translated: r.Translated, resumeAt: r.Translated, base: r.Base,
		unknown: r.TargetUnknown || r.State == checkpoint.StateTargetUnreadable, detail: r.Detail, blocked: r.Blocked, committer: r.Committer}
	o.Ahead = max(0, -r.Again)                         // an opposite link's mirror has no lane, and so no other count
	if r.Write || r.State == checkpoint.StateSyncOff { // a failover commits what a pause has held back
		o.target, o.Ahead = r.Translated, 0
	}
	if r.State == checkpoint.StateSuspectSource && !r.Base.At.IsZero() {
		o.source = r.Base.Source
	}
	return o
}

// overwritten reports whether the target's committed offset in this state is not, or may not stay, the one that lockstep wrote.
func overwritten(s checkpoint.State) bool {
	return s == checkpoint.StateMovedOnTarget || s == checkpoint.StateExistsOnTarget || s == checkpoint.StateActiveOnTarget || s == checkpoint.StateTypeConflict
}

// unplannedOffset returns a committed offset that the failover does not write, with the group's present offset and state on
// the target.
func (v *verdict) unplannedOffset(group string, s SourceOffset) groupOffset {
	o := groupOffset{group: group, Key: s.key(), source: s.Offset, target: -1, translated: -1, resumeAt: -1, state: s.State}
	onTarget, exists := v.TargetGroups.Groups[group]
	key := checkpoint.Key{Topic: v.Link.TargetTopic(s.Topic), Partition: s.Partition}
	if c, ok := onTarget.Offsets[key]; ok {
		o.target = c.Offset
		if onTarget.Protocol != "" || !onTarget.Idle() {
			o.committer = checkpoint.MaybeMember
		}
	}
	o.unknown = v.Running // a node reads from the target only the groups of its last pass
	switch err := cmp.Or(v.TargetGroups.Failed[group], onTarget.Unstable[key]); {
	case err != nil:
		o.state = checkpoint.StateTargetUnreadable // the offset on the target may be ahead
		o.unknown = true
		o.detail = err.Error()
	case exists && !onTarget.Idle() && s.State != checkpoint.StateTypeConflict:
		o.state = checkpoint.StateActiveOnTarget
	case o.state != checkpoint.StateActiveOnTarget && (o.state != "" || v.linkRunning()):
	case o.target >= 0:
		o.state = checkpoint.StateExistsOnTarget
	default:
		o.state = checkpoint.StatePending
	}
	return o
}
