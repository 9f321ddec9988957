package checkpoint

import (
	"fmt"
	"slices"
	"time"

	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// partitionPlan is one position that is being planned: what is known of it, and the row that becomes of it.
type partitionPlan struct {
	planner     *planner
	group       *groupInput
	row         *Row
	lane        Lane
	base        Base
	hasBase     bool // there is a base
	baseApplies bool // and it tells of this target group, not of the one that groups.rename made before
	// targetErr is why the target's position is not known.
	targetErr error
	// newlySuspect says that the position became suspect in this plan, in a way that lasts.
	newlySuspect bool
}

// plan fills in the row.
func (pp *partitionPlan) plan() {
	r := pp.row
	r.Target, pp.targetErr = pp.group.target.committedOffset(Key{pp.lane.DstTopic, r.Partition})
	r.TargetUnknown = pp.targetErr != nil || pp.group.blocked == StateTargetUnreadable
	switch {
	case pp.lane.Held == model.ReasonFailedOver:
		r.State, r.Detail = StateFailedOver, failedOverDetail
		pp.fillFromBase()
	case pp.lane.Map == nil:
		r.State = StateNotYetCopied
		pp.refreshOwnCommit()
	case pp.lane.Held == model.ReasonSourceDeleted && r.Target >= 0:
		pp.keepTarget(StateSynced, "the source partition was deleted; the target keeps the last committed offset")
	case pp.lane.Held != "":
		pp.keepTarget(StateLaneHeld, string(pp.lane.Held))
	case pp.group.sourceErr != nil:
		pp.keepTarget(StateSourceUnreadable, pp.group.sourceErr.Error())
	case pp.group.src.Unstable[r.Key] != nil:
		pp.keepTarget(StateUnstable, pp.group.src.Unstable[r.Key].Error())
	case pp.mayExceedLogEnd():
		pp.keepTarget(StatePending, fmt.Sprintf("it is not known at present whether the source's log reaches offset %d", r.Source))
	default:
		pp.syncFromSource()
	}
	pp.finishRow()
}

// finishRow says what the row means for the group, and holds writes back where nothing is to be written.
func (pp *partitionPlan) finishRow() {
	r := pp.row
	if r.State != StateSynced && r.Translated >= 0 && pp.lane.Map != nil && !r.TargetUnknown {
		r.Again = pp.rereadCount()
		r.Blocked, r.Committer = pp.blocked(), pp.committer()
	}
	if pp.planner.Rules.Sync {
		return
	}
	if r.Write {
		r.Write = false
		if r.State == StatePending {
			r.State = StateSyncOff
		}
	}
	r.Save = false
}

// fillFromBase shows what is known from before, where the present position is not known or not to be followed.
func (pp *partitionPlan) fillFromBase() {
	if !pp.hasBase {
		return
	}
	pp.row.Translated = pp.base.Next
	if pp.row.Source < 0 {
		pp.row.Source = pp.base.Source
	}
}

// keepTarget leaves the target as it is, shows what is known from before, and stays.
func (pp *partitionPlan) keepTarget(state State, detail string) {
	pp.row.State, pp.row.Detail = state, detail
	pp.fillFromBase()
	pp.refreshOwnCommit()
}

// refreshOwnCommit lets the target not forget what lockstep wrote there, however long nothing new is written.
func (pp *partitionPlan) refreshOwnCommit() {
	if pp.baseApplies && pp.base.Expired.IsZero() && pp.group.blocked == "" && pp.targetErr == nil && pp.row.Target == pp.base.Next {
		pp.refreshIfDue()
	}
}

// refreshIfDue writes the target's position again before the target drops it for its age: it has no members there that would
// keep it.
func (pp *partitionPlan) refreshIfDue() {
	age := 12 * time.Hour
	if half := pp.planner.Rules.Retention / 2; half > 0 {
		age = min(age, half)
	}
	if since := pp.planner.Now.Sub(pp.base.At); since >= 0 && since < age { // a clock that was wrong keeps nothing from it
		return
	}
	r := pp.row
	r.Base.At = pp.planner.Now
	r.Translated = pp.base.Next
	r.Write = true
	r.Save = true
	if r.State == StateSynced {
		r.State, r.Detail = StatePending, "committed again before the offset expires on the target"
		return
	}
	// The source's metadata belongs to its own position.
	r.Metadata = pp.group.target.Offsets[Key{pp.lane.DstTopic, r.Partition}].Metadata
}

// syncFromSource plans a position whose place on the source is known, or has vanished there.
func (pp *partitionPlan) syncFromSource() {
	if pp.holdIfSuspect() {
		return
	}
	pp.translate()
	pp.decide()
}

// translate finds where the group goes on. What the target's log no longer holds is left out, as its consumers would
// have to.
func (pp *partitionPlan) translate() {
	r, t := pp.row, pp.lane.Map.Translate(pp.row.Source)
	if end, ok := pp.truncationFromMap(); ok {
		t = offsetsync.Translation{Offset: pp.lane.Map.Translate(end).Offset, Kind: offsetsync.Hole}
		r.Detail = truncatedAt(end, r.Source)
	}
	r.Kind, r.Off, r.Translated = t.Kind, t.Off, pp.raiseToLogStart(t.Offset)
	r.Unmapped = pp.lane.Map.Unmapped(t)
	switch {
	case r.Unmapped:
		r.Detail = fmt.Sprintf("the offset map of the adopted topic starts at source offset %d, so the group resumes at the target's log start and reads records again", r.Source+t.Off)
	case r.Translated > t.Offset:
		r.Detail = fmt.Sprintf("target offsets %d to %d are no longer in the target's log", t.Offset, min(pp.lane.DstStart, r.Translated)-1)
	case t.Kind == offsetsync.BeforeStart:
		r.Detail = fmt.Sprintf("source offsets %d to %d were never copied", r.Source, r.Source+t.Off-1)
	}
	if at := pp.lane.TakenOver; at != nil {
		r.Translated = min(r.Translated, max(*at, pp.base.Next))
	}
}

// raiseToLogStart moves a translation that the target's log no longer holds to the first copied record that it does, at most to the
// cursor. What begins the log may be no such record, but one of a branch that the source has lost.
func (pp *partitionPlan) raiseToLogStart(dst int64) int64 {
	if dst >= pp.lane.DstStart {
		return dst
	}
	m := pp.lane.Map
	first := m.Invert(pp.lane.DstStart)
	if m.Unmapped(first) {
		return pp.lane.DstStart
	}
	_, end := m.End()
	return min(max(m.Translate(first.Offset).Offset, pp.lane.DstStart), end)
}

// decide is the three-way rule: base is what lockstep wrote last, theirs what the target has, ours what it should have.
func (pp *partitionPlan) decide() {
	if pp.base.Home && pp.baseApplies && pp.row.Source == pp.base.Source && pp.row.Target == pp.base.Next {
		pp.row.Translated = pp.base.Next
		pp.row.Kind = offsetsync.Exact
		pp.row.Off = 0
	}
	r, translated, onTarget := pp.row, pp.row.Translated, pp.row.Target
	switch {
	case pp.group.blocked != "":
		r.State, r.Detail = pp.group.blocked, pp.group.blockedDetail
	case pp.targetErr != nil:
		r.State, r.Detail = StateTargetUnreadable, pp.targetErr.Error()
	case onTarget == translated:
		pp.markSynced()
	case pp.group.accept:
		pp.planCommit("accepted")
	case onTarget >= 0 && pp.beforeStagingStart(onTarget):
		pp.replaceDeleted(onTarget)
	case pp.planner.Rules.Staging && onTarget >= 0 && pp.group.target.Protocol != "":
		// Its consumers may have stopped at the very offset that was written last, and would skip what was copied since.
		r.State, r.Detail = StateMovedOnTarget, "the group has had members on the staging cluster, and keeps its offsets there"
	case onTarget >= 0 && !pp.baseApplies && pp.predatesAdoption(onTarget, translated):
		pp.planCommit(fmt.Sprintf("replaces offset %d, which was committed before the topic was adopted", onTarget))
	case onTarget >= 0 && !pp.baseApplies:
		r.State, r.Detail = StateExistsOnTarget, fmt.Sprintf("the target had committed offset %d before lockstep wrote anything", onTarget)
		if pp.keptByAdoption() {
			r.Detail += "; if the group has moved to the target, add it to groups.exclude"
		}
	case onTarget >= 0 && !pp.base.isOwnCommit(onTarget, pp.planner.Now):
		r.State, r.Detail = StateMovedOnTarget, fmt.Sprintf("lockstep wrote %d, another client committed %d", pp.base.Next, onTarget)
	case pp.baseApplies && pp.base.Expired.IsZero() && translated < pp.base.Next:
		pp.planRewind()
	default:
		pp.planCommit("")
	}
}

// predatesAdoption reports whether an offset on the target counts as a commit of the program whose copy the lane adopted. An offset that
// is ahead of ours counts only if the adoption announced its rewind: a consumer may have got that far, also without being a member.
func (pp *partitionPlan) predatesAdoption(onTarget, translated int64) bool {
	to, ok := pp.lane.Map.AdoptedTo()
	groups := pp.lane.Map.AdoptedGroups()
	if !ok || onTarget > to || slices.Contains(groups.Kept, pp.group.dstName) {
		return false
	}
	return onTarget < translated || groups.Rewound[pp.group.dstName] == onTarget && pp.group.target.Protocol == ""
}

// keptByAdoption reports whether the target's offset in an adopted lane may be that of a consumer which has moved.
func (pp *partitionPlan) keptByAdoption() bool {
	if pp.lane.Map == nil {
		return false
	}
	to, _ := pp.lane.Map.AdoptedTo()
	return to > 0 && !pp.baseApplies && !pp.predatesAdoption(pp.row.Target, pp.row.Translated)
}

// beforeStagingStart reports whether an offset on the target is before all that a staging link's mirror holds, as after a refresh.
func (pp *partitionPlan) beforeStagingStart(onTarget int64) bool {
	if !pp.planner.Rules.Staging || pp.lane.Map == nil || pp.lane.Map.HasUnmapped() {
		return false
	}
	_, first := pp.lane.Map.Start()
	return onTarget < first
}

// replaceDeleted replaces an offset whose record is gone, whichever client committed it. A group that consumes on the staging cluster is not synced
// afterwards, so it starts at the first record.
func (pp *partitionPlan) replaceDeleted(onTarget int64) {
	if pp.group.target.Protocol != "" {
		_, pp.row.Translated = pp.lane.Map.Start()
	}
	pp.planCommit(fmt.Sprintf("replaces offset %d, whose record was deleted from the mirror", onTarget))
}

// markSynced is where the target has what it should. A base that says otherwise is brought in line: somebody else wrote the
// very same, or what was suspect has passed. After a while nothing else that lockstep wrote can arrive, and what stood there
// before is anybody's: who puts the group back to it means that.
func (pp *partitionPlan) markSynced() {
	pp.row.State = StateSynced
	if !pp.baseApplies || pp.base.Next != pp.row.Translated || pp.row.Source < pp.base.Source || pp.base.Suspect != nil || !pp.base.Expired.IsZero() {
		pp.row.Base, pp.row.Save = pp.nextBase(), true
		return
	}
	if len(pp.base.Was) > 0 && pp.planner.Now.Sub(pp.base.At) >= inFlightWindow {
		pp.row.Base.Was, pp.row.Save = nil, true
	}
	pp.refreshIfDue()
}

// planRewind moves the target back, which needs a reason: the source's position was moved back, or another map is in force
// under what was written. Within an opening a map only grows, so one that ends earlier is merely older.
func (pp *partitionPlan) planRewind() {
	_, cursor := pp.lane.Map.End()
	var baseTranslated int64
	if pp.base.Source >= 0 {
		baseTranslated = pp.raiseToLogStart(pp.lane.Map.Translate(pp.base.Source).Offset)
	}
	switch reopened := pp.lane.Opening != pp.base.Opening; {
	case !reopened && cursor < pp.base.Next:
		pp.row.State, pp.row.Detail = StatePending, fmt.Sprintf("waiting for a newer offset map: %d was committed, and the known map ends at %d", pp.base.Next, cursor)
	case pp.row.Source < pp.base.Source:
		pp.planCommit(fmt.Sprintf("moved back from %d to %d on the source", pp.base.Source, pp.row.Source))
	case reopened && baseTranslated < pp.base.Next:
		pp.planCommit(fmt.Sprintf("source offset %d translated to %d, and translates to %d since the lane was restarted", pp.base.Source, pp.base.Next, baseTranslated))
	default:
		pp.row.State, pp.row.Detail = StatePending, fmt.Sprintf("stays at %d: there is no known reason to rewind to %d", pp.base.Next, pp.row.Translated)
	}
}

// planCommit plans to commit ours.
func (pp *partitionPlan) planCommit(why string) {
	r := pp.row
	r.State, r.Write = StatePending, true
	if !pp.alreadyStored() {
		r.Base, r.Save = pp.nextBase(), true
	}
	r.Backwards = r.Translated < r.Target || pp.baseApplies && r.Target < 0 && r.Translated < pp.base.Next
	if why != "" {
		r.Detail = phrase.Clauses(why, r.Detail)
	}
}

// alreadyStored reports whether what is stored already says that this is about to be written: a target that refuses commits
// must not fill the state topic.
func (pp *partitionPlan) alreadyStored() bool {
	b, n := pp.base, len(pp.base.Was)
	return pp.baseApplies && b.Next == pp.row.Translated && b.Source == pp.row.Source && b.Opening == pp.lane.Opening && b.Suspect == nil && b.Expired.IsZero() &&
		(pp.row.Target < 0 || n > 0 && b.Was[n-1].Offset == pp.row.Target) && pp.planner.Now.Sub(b.At) < retryStoreInterval
}

// nextBase is the base behind a write of ours.
func (pp *partitionPlan) nextBase() Base {
	b := Base{Source: pp.row.Source, Next: pp.row.Translated, At: pp.planner.Now, Opening: pp.lane.Opening, Ahead: pp.row.Kind == offsetsync.Ahead}
	if pp.group.dstName != pp.group.name {
		b.DstGroup = pp.group.dstName
	}
	was := pp.base
	if !pp.baseApplies {
		was = Base{}
	}
	b.Was = was.priorCommits(pp.baseApplies, pp.row.Translated, pp.row.Target, pp.planner.Now)
	b.Home = was.Home && b.Source == was.Source && b.Next == was.Next
	return b
}

// rereadCount counts what the group would read a second time if it moved now, from the start of the log if it has no position.
func (pp *partitionPlan) rereadCount() int64 {
	onTarget, translated := pp.row.Target, pp.row.Translated
	if onTarget < 0 {
		_, onTarget = pp.lane.Map.Start()
		onTarget = max(onTarget, pp.lane.DstStart)
	}
	return pp.lane.Map.Records(onTarget, translated) - pp.lane.Map.Records(translated, onTarget)
}
