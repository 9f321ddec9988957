package checkpoint

import (
	"fmt"
	"slices"
	"time"

	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
	"lockstep/offsetsync"
)

// partitionPlan plans the row of one group in one partition. It compares three target offsets: the translation of the source's
// committed offset, the offset that the target has, and lockstep's last commit (the base). DESIGN.md explains the rule.
type partitionPlan struct {
	planner     *planner
	group       *groupInput
	row         *Row
	lane        Lane
	base        Base
	hasBase     bool
	baseApplies bool // there is a base, and it is for this target group; groups.rename may have changed
	// targetErr is why the target's committed offset is unknown.
	targetErr error
	// past is the Past of the next base.
	past outcome.Past
	// newlySuspect says that this plan gave the base a Suspicion where it had none.
	newlySuspect bool
}

// plan fills in the row. It syncs the source's offset only if both that offset and the lane are usable.
func (pp *partitionPlan) plan() {
	r := pp.row
	pp.past = pp.base.Past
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

// finishRow works out how a row that is not synced affects the group, and cancels Write and Save if syncing is off.
func (pp *partitionPlan) finishRow() {
	r := pp.row
	if r.State != StateSynced && r.Translated >= 0 && pp.lane.Map != nil && !r.TargetUnknown {
		r.Again = pp.rereadCount()
		r.Blocked = pp.blocked()
		r.Committer = pp.committer()
	}
	if pp.planner.Rules.Sync {
		return
	}
	if r.Write {
		r.Write = false
		if r.State == StatePending {
			r.State = StateSyncOff
			r.Base.Source = pp.base.Source // the stored one, with which a failover compares
		}
	}
	r.Save = false
	r.SuspectUnstored = r.State == StateSuspectSource && pp.base.Suspect == nil
	if !pp.hasBase || !pp.base.Expired.IsZero() {
		r.Base = Base{} // or the offset would look as if it had been synced
	}
}

// fillFromBase shows the base's offsets in a row whose source offset is unknown or not to be synced.
func (pp *partitionPlan) fillFromBase() {
	if !pp.hasBase {
		return
	}
	pp.row.Translated = pp.base.Next
	if pp.row.Source < 0 {
		pp.row.Source = pp.base.Source
	}
}

// keepTarget sets the row's state, and leaves the target's offset unchanged, apart from keeping it from expiring.
func (pp *partitionPlan) keepTarget(state State, detail string) {
	pp.row.State, pp.row.Detail = state, detail
	pp.fillFromBase()
	pp.refreshOwnCommit()
}

// refreshOwnCommit keeps the target's offset from expiring while nothing new is synced, if it is lockstep's last commit.
func (pp *partitionPlan) refreshOwnCommit() {
	if pp.baseApplies && pp.base.Expired.IsZero() && pp.group.blocked == "" && pp.targetErr == nil && pp.row.Target == pp.base.Next {
		pp.refreshIfDue()
	}
}

// refreshIfDue plans to commit the base's offset again before it expires on the target, where the group has no members to keep
// it alive.
func (pp *partitionPlan) refreshIfDue() {
	age := 12 * time.Hour
	if half := pp.planner.Rules.Retention / 2; half > 0 {
		age = min(age, half)
	}
	if since := pp.planner.Now.Sub(pp.base.At); since >= 0 && since < age { // a base from the future, after a wrong clock, is refreshed too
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
	// Keep the target's metadata: the source's may belong to another offset.
	r.Metadata = pp.group.target.Offsets[Key{pp.lane.DstTopic, r.Partition}].Metadata
}

// syncFromSource plans a partition whose source offset was read, or is known to have vanished.
func (pp *partitionPlan) syncFromSource() {
	if pp.holdIfSuspect() {
		return
	}
	pp.translate()
	pp.followPast()
	pp.decide()
}

// translate sets the target offset at which the group resumes. It skips records that the target's log no longer holds, as a
// consumer would have to.
func (pp *partitionPlan) translate() {
	r := pp.row
	t := pp.lane.Map.Translate(r.Source)
	if end, ok := pp.truncationFromMap(); ok {
		t = offsetsync.Translation{Offset: pp.lane.Map.Translate(end).Offset, Kind: offsetsync.Hole}
		r.Detail = truncatedAt(end, r.Source)
	}
	r.Kind = t.Kind
	r.Off = t.Off
	r.Translated = pp.raiseToLogStart(t.Offset)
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

// raiseToLogStart moves an offset below the target's log start to the first remaining record in the offset map, at most to the
// map's end. The log may start with other records: copies of those that the source has since lost in a truncation.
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

// decide applies the three-way rule to the translation, the target's offset and the base. The order of the cases matters.
func (pp *partitionPlan) decide() {
	if pp.base.Home && pp.base.Next >= pp.lane.DstStart && pp.baseApplies && pp.row.Source == pp.base.Source && pp.row.Target == pp.base.Next {
		pp.row.Translated = pp.base.Next
		pp.row.Kind = offsetsync.Exact
		pp.row.Off = 0
	}
	r := pp.row
	translated, onTarget := r.Translated, r.Target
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
		// The group's consumers may have stopped exactly at lockstep's last commit. A new commit would make them skip records.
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
		pp.noteVisit()
	case pp.baseApplies && pp.base.Expired.IsZero() && translated < pp.base.Next:
		pp.planRewind()
	default:
		pp.planCommit("")
	}
}

// predatesAdoption reports whether the target's offset counts as a commit of the program whose copy the lane adopted. An
// offset beyond the translation counts only if the adoption announced its rewind: a consumer may have got that far, even as a
// non-member.
func (pp *partitionPlan) predatesAdoption(onTarget, translated int64) bool {
	to, ok := pp.lane.Map.AdoptedTo()
	groups := pp.lane.Map.AdoptedGroups()
	if !ok || onTarget > to || slices.Contains(groups.Kept, pp.group.dstName) {
		return false
	}
	return onTarget < translated || groups.Rewound[pp.group.dstName] == onTarget && pp.group.target.Protocol == ""
}

// keptByAdoption reports whether an adopted lane leaves a target offset without a base alone, because a consumer that has
// already moved to the target may have committed it.
func (pp *partitionPlan) keptByAdoption() bool {
	if pp.lane.Map == nil {
		return false
	}
	to, _ := pp.lane.Map.AdoptedTo()
	return to > 0 && !pp.baseApplies && !pp.predatesAdoption(pp.row.Target, pp.row.Translated)
}

// beforeStagingStart reports whether the target's offset is before the first record of a staging link's mirror, as after the
// mirror was refreshed.
func (pp *partitionPlan) beforeStagingStart(onTarget int64) bool {
	if !pp.planner.Rules.Staging || pp.lane.Map == nil || pp.lane.Map.HasUnmapped() {
		return false
	}
	_, first := pp.lane.Map.Start()
	return onTarget < first
}

// replaceDeleted replaces an offset whose record is gone from a staging mirror, whichever client committed it. A group that
// has had members there (it has a protocol type) is not synced afterwards, so it starts at the mirror's first record.
func (pp *partitionPlan) replaceDeleted(onTarget int64) {
	if pp.group.target.Protocol != "" {
		_, pp.row.Translated = pp.lane.Map.Start()
	}
	pp.planCommit(fmt.Sprintf("replaces offset %d, whose record was deleted from the mirror", onTarget))
}

// markSynced handles a target that already has the translation. It replaces an outdated base, as when another client committed
// the same offset or a suspicion has ended. After inFlightWindow it drops the prior commits: none can still arrive, so a reset
// to one of those offsets is deliberate.
func (pp *partitionPlan) markSynced() {
	pp.row.State = StateSynced
	// Once the group is past the cursor, a return to the base's offset is a new commit, not one from before a truncation.
	pastCursor := pp.row.Kind == offsetsync.Ahead && !pp.base.Ahead
	// Around a forwarded tail, the translation stays while the group reads, and its repeats are counted from the base.
	// After another opening, the base's source offset may translate to an earlier record.
	reopened := pp.lane.Opening != pp.base.Opening
	otherSource := pp.row.Source < pp.base.Source || pp.row.Source > pp.base.Source && (pastCursor || reopened || pp.lane.Map.Reorders(pp.row.Source))
	if !pp.baseApplies || pp.base.Next != pp.row.Translated || otherSource || pp.base.Suspect != nil || !pp.base.Expired.IsZero() || pp.pastIsOutdated() {
		pp.past = pp.withOwnReads(pp.past)
		pp.row.Base, pp.row.Save = pp.nextBase(), true
		return
	}
	if len(pp.base.Was) > 0 && pp.planner.Now.Sub(pp.base.At) >= inFlightWindow {
		pp.row.Base.Was, pp.row.Save = nil, true
	}
	pp.refreshIfDue()
}

// planRewind handles a translation below the base's. It commits only if the group was rewound on the source, or if a new
// opening translates the base's offset lower. Within an opening the offset map only grows, so a map that ends too early is just stale.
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

// planCommit marks the row to be committed, and its new base to be stored first.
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

// alreadyStored reports whether a recently stored base already announces this commit. Retries against a target that rejects
// commits must not fill the state topic.
func (pp *partitionPlan) alreadyStored() bool {
	b, n := pp.base, len(pp.base.Was)
	sameCommit := b.Next == pp.row.Translated && b.Source == pp.row.Source && b.Opening == pp.lane.Opening && b.Past.Equal(pp.past)
	sameTarget := pp.row.Target < 0 || n > 0 && b.Was[n-1].Offset == pp.row.Target
	return pp.baseApplies && sameCommit && sameTarget && b.Suspect == nil && b.Expired.IsZero() && pp.planner.Now.Sub(b.At) < retryStoreInterval
}

// nextBase returns the base that records a commit of the row's translation.
func (pp *partitionPlan) nextBase() Base {
	b := Base{Source: pp.row.Source, Next: pp.row.Translated, At: pp.planner.Now, Opening: pp.lane.Opening, Ahead: pp.row.Kind == offsetsync.Ahead}
	if pp.group.dstName != pp.group.name {
		b.DstGroup = pp.group.dstName
	}
	was := pp.base
	if !pp.baseApplies {
		was = Base{}
	} else {
		b.Past = pp.past
		b.Past.Visit = outcome.Visit{}
	}
	b.Was = was.priorCommits(pp.baseApplies, pp.row.Translated, pp.row.Target, pp.planner.Now)
	b.Home = was.Home && b.Source == was.Source && b.Next == was.Next
	return b
}

// rereadCount returns the value of Row.Again. A group without an offset on the target counts from the first copied record left.
func (pp *partitionPlan) rereadCount() int64 {
	onTarget, translated := pp.row.Target, pp.row.Translated
	if onTarget < 0 {
		_, onTarget = pp.lane.Map.Start()
		onTarget = max(onTarget, pp.lane.DstStart)
	}
	o := outcome.Partition{Map: pp.lane.Map}.Of(outcome.Offsets{Source: pp.row.Source, Translated: translated, Target: onTarget, Past: pp.past})
	return o.Behind - o.Ahead
}
