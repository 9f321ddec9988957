package failback

import (
	"context"
	"fmt"
	"regexp"
	"slices"

	"lockstep/failover"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
)

// The names of a failback's steps in plans, journals and reports. StepPositions saves the old source's committed offsets,
// StepTurn stores the reverse link's offset maps, and StepRelease lets that link copy.
const (
	StepFence     = "fence"
	StepQuiet     = "quiet"
	StepExport    = "export"
	StepPositions = "positions"
	StepTail      = "tail"
	StepTurn      = "turn"
	StepGroups    = "groups"
	StepRelease   = "release"
)

// actions returns the steps of a failback, in order. The run can be aborted until the tail step starts.
// They store their data through h, which is nil in a plan.
func (j *job) actions(h *failover.Hold) []failover.Action {
	j.hold = h
	oldSource, newSource := j.Forth.Src.Name(), j.Forth.Dst.Name()
	lanes := j.reversedLanes()
	tail := j.tailOffsets()
	topics := j.tailTopics()
	var out []failover.Action
	if j.choices.Fence != "" {
		out = append(out, failover.Action{Name: StepFence, CanUndo: true, Do: j.fence, Undo: j.unfence,
			Does: fmt.Sprintf("denies writes to %s of %s, except for super users", phrase.Count(len(j.oldTopics()), "topic"), oldSource)})
	}
	exports := "nothing: " + oldSource + " has no uncopied records"
	if tail > 0 {
		exports = fmt.Sprintf("saves the uncopied records of %s to %s and to topic %s of %s", phrase.Count(len(topics), "topic"), j.exportPlace().Located(j.exportPlace().File("RUN")), j.tailTopic(), newSource)
	}
	return append(out,
		failover.Action{Name: StepQuiet, CanUndo: true, Do: j.awaitQuiet, Does: fmt.Sprintf("waits until %s has had no writes for %s", oldSource, failover.QuietFor(j.choices))},
		failover.Action{Name: StepExport, CanUndo: true, Do: j.export, Does: exports},
		failover.Action{Name: StepPositions, CanUndo: true, Once: true, Do: j.saveOldOffsets, Does: "saves the committed offsets on " + oldSource + ", for lockstep offsets undo"},
		failover.Action{Name: StepTail, Do: j.handleTail, Does: j.describeTailStep(tail)},
		failover.Action{Name: StepTurn, Lanes: len(lanes), Do: j.turn,
			Does: fmt.Sprintf("stores for link %s the offset map from %s to %s, and where to resume", j.Back.Name, newSource, oldSource)},
		failover.Action{Name: StepGroups, Do: j.handOverGroups, Does: "syncs committed offsets from " + newSource + " to " + oldSource},
		failover.Action{Name: StepRelease, Once: true, Do: j.release, Does: fmt.Sprintf("lets link %s copy from %s to %s", j.Back.Name, newSource, oldSource)})
}

func (j *job) describeTailStep(tail int) string {
	oldSource, newSource := j.Forth.Src.Name(), j.Forth.Dst.Name()
	switch {
	case j.choices.Tail == TailRebuild:
		return fmt.Sprintf("empties %s of %s, which are then copied again from %s", phrase.Count(len(j.oldTopics()), "topic"), oldSource, newSource)
	case tail == 0:
		return "prepares the reversal; no uncopied records were found"
	case j.choices.Tail == TailForward:
		return fmt.Sprintf("appends the uncopied records to %s, before any new ones", newSource)
	}
	return "leaves the uncopied records on " + oldSource + "; groups that are past them skip them"
}

// reversedLanes returns the lanes that the reverse link will copy.
func (j *job) reversedLanes() []*lane {
	return xslices.Filter(j.observed.lanes, func(l *lane) bool { return l.onNewSource && j.copiesBack(l) })
}

// mappedLanes returns the lanes whose offset maps the reverse link gets: those that it copies, and those that it has copied
// before and excludes now. Its stored state of the latter is outdated, and would stop them or duplicate records if they were
// selected again.
func (j *job) mappedLanes() []*lane {
	return xslices.Filter(j.observed.lanes, func(l *lane) bool { return l.onNewSource && (j.copiesBack(l) || j.hasOutdatedMap(l)) })
}

// hasOutdatedMap reports whether the reverse link has an earlier offset map for a lane, which the forward link's map can replace.
func (j *job) hasOutdatedMap(l *lane) bool {
	if j.reverseState == nil || !l.hasState || !l.onOldSource || l.recreated || j.choices.Tail == TailRebuild {
		return false
	}
	copied, _ := j.Forth.Link.Selects(l.Topic)
	was := j.reverseState.View.Mapped(model.Lane{Link: j.Back.Name, Topic: l.newPart.Topic, Partition: l.Partition})
	return copied && was.Map != nil && was.Identity.DstTopic == l.Topic
}

// copiesBack reports whether the reverse link copies a lane's mirror into the topic that it came from.
func (j *job) copiesBack(l *lane) bool {
	ok, _ := j.Back.Selects(l.newPart.Topic)
	return ok && j.Back.TargetTopic(l.newPart.Topic) == l.Topic
}

// misnamedLane returns a lane whose mirror has another name than the configuration gives it now.
func (j *job) misnamedLane() (*lane, bool) {
	for _, l := range j.observed.lanes {
		if selected, _ := j.Forth.Link.Selects(l.Topic); selected && l.onNewSource && l.newPart.Topic != j.Forth.Link.TargetTopic(l.Topic) {
			return l, true
		}
	}
	return nil, false
}

// misdirectedLane returns a lane whose mirror the reverse link would copy into another topic than it came from.
func (j *job) misdirectedLane() (*lane, bool) {
	for _, l := range j.observed.lanes {
		forth, _ := j.Forth.Link.Selects(l.Topic)
		if back, _ := j.Back.Selects(l.newPart.Topic); forth && back && l.hasState && l.onNewSource && !j.copiesBack(l) && len(j.Forth.Link.Topics.Renames) > 0 {
			return l, true
		}
	}
	return nil, false
}

// tailOffsets counts the offsets in the tails of all lanes.
func (j *job) tailOffsets() (n int) {
	for _, l := range j.observed.lanes {
		n += int(l.tailOffsets())
	}
	return n
}

func (j *job) tailTopics() []string {
	return topicsWhere(j.observed.lanes, func(l *lane) bool { return l.tailOffsets() > 0 })
}

// oldTopics returns the topics of the reversed lanes that still exist on the old source.
func (j *job) oldTopics() []string {
	return topicsWhere(j.reversedLanes(), func(l *lane) bool { return l.onOldSource })
}

// plan says what a run would do now, and whether that is safe.
func (j *job) plan(ctx context.Context) model.FailoverPlan {
	unfit, notes := j.checkTailTopic(ctx)
	needs := j.checkNeeds(ctx)
	because := append(j.blockers(ctx), slices.Concat(unfit, needs.blockers)...)
	plan := model.FailoverPlan{Link: j.Forth.Link.Name, Kind: model.KindFailback, Options: j.choices, Excluded: j.scope().Excluded, At: j.observed.at.UTC(), Because: because,
		Notes: slices.Concat(j.notes(), j.keptTailNotes(ctx), j.inexactNotes(), notes, needs.notes), Steps: failover.Steps(j.actions(nil)), RPO: j.risks(ctx),
		Transactions: j.partialTransactions(ctx)}
	return withFindings(plan, needs.others)
}

// blockers lists why the state of the links and lanes, or the choice of --tail, rules out a failback now.
func (j *job) blockers(ctx context.Context) []string {
	link := j.Forth.Link.Name
	out := []string{}
	if r := j.state.Check(linkstate.RunFailback); r != nil {
		return append(out, r.Error())
	}
	if run, ok := j.laterReverseFailover(); ok {
		return append(out, fmt.Sprintf("cluster %s has taken over again since, by failover %s of link %s: lockstep failback run %[3]s makes cluster %s its standby",
			j.Forth.Src.Name(), run, j.Back.Name, j.Forth.Dst.Name()))
	}
	if j.reverseIsCopying() {
		out = append(out, fmt.Sprintf("link %s is still copying: no failover has stopped it", j.Back.Name))
	}
	if l, ok := j.misnamedLane(); ok {
		out = append(out, fmt.Sprintf("link %s copied topic %s to %s, but the configuration now names it %s: restore the former %s",
			link, l.Topic, l.newPart.Topic, j.Forth.Link.TargetTopic(l.Topic), j.Forth.Link.RenameKey()))
	} else if l, ok := j.misdirectedLane(); ok {
		out = append(out, fmt.Sprintf("link %s copied topic %s to %s, but link %s would copy that back to %s, which gets the same name: "+
			"put {match: '%s', to: '%[3]s'} first in topics.renames of link %[1]s", link, l.Topic, l.newPart.Topic, j.Back.Name, j.Back.TargetTopic(l.newPart.Topic), regexp.QuoteMeta(l.Topic)))
	}
	unsettled, recreated := j.observed.blockingLanes(j.choices.Tail)
	if len(unsettled) > 0 {
		out = append(out, fmt.Sprintf("the last copied offset of %s is not known (%s): lockstep failover resume %s determines it", phrase.Count(len(unsettled), "lane"), phrase.List(unsettled), link))
	}
	if len(recreated) > 0 {
		out = append(out, fmt.Sprintf("what %s holds in %s is not what was copied (%s): the topics were recreated; --tail rebuild empties them and copies them from %s",
			j.Forth.Src.Name(), phrase.Count(len(recreated), "partition"), phrase.List(recreated), j.Forth.Dst.Name()))
	}
	if topics := j.neverFailedBack(); len(topics) > 0 {
		out = append(out, fmt.Sprintf("link %s would write to %s again (%s), which were never failed back: exclude them from that link", j.Back.Name, phrase.Count(len(topics), "topic"), phrase.List(topics)))
	}
	return append(out, j.tailBlockers(ctx)...)
}

// blockingLanes names the lanes that rule out a failback with the given --tail: those whose last copied offset the failover has
// not determined, and those in which the old source holds records of another topic than the one that was copied.
func (s *observedState) blockingLanes(tail string) (unsettled, recreated []string) {
	for _, l := range s.lanes {
		name := fmt.Sprintf("%s/%d", l.Topic, l.Partition)
		unrelatedLogs := l.onOldSource && l.onNewSource && (l.recreated || s.oldSourceReplaced)
		switch {
		case l.onNewSource && (l.hasState && !replicator.Ended(l.state) || l.state.Fault != nil):
			unsettled = append(unsettled, name)
		case unrelatedLogs && l.End > l.oldStart && tail != TailRebuild:
			recreated = append(recreated, name)
		}
	}
	return unsettled, recreated
}

// neverFailedBack returns the topics that the reverse link copied before its own failover and still selects, but that the
// forward link does not select.
func (j *job) neverFailedBack() (names []string) {
	if j.reverseState == nil {
		return nil
	}
	for _, id := range j.reverseState.View.Lanes() {
		st, _ := j.reverseState.View.Lane(id)
		forth, _ := j.Forth.Link.Selects(j.Back.TargetTopic(id.Topic))
		back, _ := j.Back.Selects(id.Topic)
		if back && (!forth || !j.scope().Has(j.Back.TargetTopic(id.Topic))) && replicator.Ended(st) && !slices.Contains(names, id.Topic) {
			names = append(names, id.Topic)
		}
	}
	return names
}

// reverseIsCopying reports whether the reverse link has lanes and no active stop.
func (j *job) reverseIsCopying() bool {
	return j.reverseState != nil && len(j.reverseState.View.Lanes()) > 0 && j.reverseIsReleased()
}

func (j *job) reverseIsReleased() bool {
	state := stateOfStops(j.reverseState.View.Stops())
	return state.Phase == linkstate.Copying && len(state.Stopped()) == 0
}

func stateOfStops(stops []offsetsync.Stop) linkstate.State {
	return linkstate.Of(linkstate.Records{Stops: stops})
}

// laterReverseFailover returns the id of a failover of the reverse link that is newer than the forward link's. After one, the
// applications use the old source again, so it must not be made a standby.
func (j *job) laterReverseFailover() (run string, ok bool) {
	if j.reverseState == nil {
		return "", false
	}
	return laterFailover(j.Forth.View.Stops(), j.reverseState.View.Stops())
}

// laterFailover returns the id of an active failover among the reverse link's stops that is newer than all of the forward link's.
func laterFailover(forward, reverse []offsetsync.Stop) (run string, ok bool) {
	ours, theirs := stateOfStops(forward).Failovers, stateOfStops(reverse).Failovers
	if len(theirs) == 0 {
		return "", false
	}
	newest := theirs[len(theirs)-1]
	return newest.ID, !slices.ContainsFunc(ours, func(f linkstate.Failover) bool { return !f.At.Before(newest.At) })
}

// notes returns the plan's remarks on partitions that are missing, have lost records or are not copied back. None blocks the run.
func (j *job) notes() (out []string) {
	var gone, lost, unselected []string
	for _, l := range j.observed.lanes {
		name := fmt.Sprintf("%s/%d", l.Topic, l.Partition)
		switch {
		case l.onNewSource && !j.copiesBack(l):
			unselected = append(unselected, name)
		case l.onNewSource && !l.onOldSource:
			gone = append(gone, name)
		case l.Lost && !l.truncated():
			lost = append(lost, name)
		}
	}
	old := j.Forth.Src.Name()
	if len(gone) > 0 {
		out = append(out, fmt.Sprintf("cluster %s does not have %s any more (%s): they are recreated and copied from the start", old, phrase.Count(len(gone), "partition"), phrase.List(gone)))
	}
	if len(lost) > 0 {
		out = append(out, fmt.Sprintf("cluster %s came back without records that had been copied, in %s (%s): they are copied back", old, phrase.Count(len(lost), "partition"), phrase.List(lost)))
	}
	if len(unselected) > 0 {
		out = append(out, fmt.Sprintf("link %s does not select %s (%s): they stay as they are", j.Back.Name, phrase.Count(len(unselected), "partition"), phrase.List(unselected)))
	}
	if names := j.observed.unprefixedTopics; len(names) > 0 {
		out = append(out, fmt.Sprintf("link %s does not copy %s of cluster %s (%s): it copies only names such as %s", j.Back.Name,
			phrase.Count(len(names), "topic"), j.Forth.Dst.Name(), phrase.List(names), j.Forth.Link.TargetTopic(names[0])))
	}
	return out
}

// risks counts the tail's records by topic. AtLeast marks the topics for which the count may be too low, because records are gone.
func (j *job) risks(ctx context.Context) []model.TopicRisk {
	ctx, done := waiting.Optional(ctx, sourceTimeout)
	defer done()
	withTail := xslices.Filter(j.observed.lanes, func(l *lane) bool { return l.tailOffsets() > 0 })
	stable := j.Forth.Src.ListOffsets(ctx, xslices.Map(withTail, func(l *lane) kafka.Part { return l.oldPart }), kafka.AtEnd, true)
	frozen := j.cursorsAtFailover()
	endSeen := j.topicsWithKnownEnds()
	out := []model.TopicRisk{}
	for _, l := range j.observed.lanes {
		if n := len(out); n == 0 || out[n-1].Topic != l.Topic {
			out = append(out, model.TopicRisk{Topic: l.Topic, Records: new(int64), AsOf: j.observed.at.UTC()})
		}
		log := logscan.Log{Cluster: j.Forth.Src, Part: l.oldPart, Isolation: logscan.IsolationOf(j.Forth.Link.Isolation != "read_uncommitted")}
		for _, r := range l.tailRanges() {
			decided := min(max(r.From, stable[l.oldPart].Offset), r.To) // a read would wait at an open transaction, whose offsets count as records
			*out[len(out)-1].Records += log.Count(ctx, r.From, decided) + r.To - decided
		}
		if l.mayHaveLostMore(frozen[l.Lane].Readable, j.copiesBack(l), endSeen[l.Topic]) {
			out[len(out)-1].AtLeast = true
		}
	}
	return out
}

// mayHaveLostMore reports whether more records may be lost than the lane's tail holds now. endAtFailover is the old source's
// last known readable end offset at the failover. endSeen says that the failover read it from the source itself.
func (l *lane) mayHaveLostMore(endAtFailover int64, copiesBack, endSeen bool) bool {
	logGone := l.hasState && l.logGone()
	unknown := l.mirrorLost() || logGone && !endSeen
	return l.tailDeleted(endAtFailover) || copiesBack && unknown
}
