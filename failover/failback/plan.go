package failback

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"

	"lockstep/failover"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/difference"
	"lockstep/internal/feature/linkstate"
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
	exports := ""
	if tail > 0 {
		exports = fmt.Sprintf("saves the uncopied records of %s to %s and to topic %s of %s", phrase.Count(len(topics), "topic"), j.exportPlace().Located(j.exportPlace().File("RUN")), j.tailTopic(), newSource)
	}
	if j.earlier.Records > 0 && !j.dropsUnsaved() {
		earlier := fmt.Sprintf("saves %s from before the failover to %s", phrase.Records(j.earlier), j.exportPlace().Located(j.earlierFile("RUN")))
		exports = phrase.Clauses(exports, earlier)
	}
	exports = cmp.Or(exports, "nothing: "+oldSource+" has no uncopied records")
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
		return fmt.Sprintf("appends the uncopied records to %s, after what was written there since", newSource)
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
	var f checks
	j.checkState(ctx, &f)
	j.checkEarlier(ctx, &f)
	j.checkSplitBrain(ctx, &f)
	j.checkTailTopic(ctx, &f)
	j.notePartitions(&f)
	j.noteKeptTail(ctx, &f)
	j.checkNeeds(ctx, &f)
	return f.judge(model.FailoverPlan{Link: j.Forth.Link.Name, Kind: model.KindFailback, Options: j.choices, Excluded: j.scope().Excluded, At: j.observed.at.UTC(),
		Steps: failover.Steps(j.actions(nil)), RPO: j.risks(), Earlier: j.earlier, Transactions: j.partialTransactions(ctx)})
}

// checkState finds why the state of the links and lanes, or the choice of --tail, rules out a failback now.
func (j *job) checkState(ctx context.Context, f *checks) {
	link, oldSource, newSource := j.Forth.Link.Name, j.Forth.Src.Name(), j.Forth.Dst.Name()
	refusal := j.state.Check(linkstate.RunFailback)
	switch run, returned := j.laterReverseFailover(); {
	case refusal != nil:
		f.Put(refusal.Finding(finding.OfFailback))
		return
	case returned:
		f.Put(blocker(finding.LinkState).New(fmt.Sprintf("cluster %s has taken over again since, by failover %s of link %s", oldSource, run, j.Back.Name),
			linkstate.Tail{Option: j.Back.KeepsTransactions()}.Advise(model.CmdFailback.With(j.Back.Name).In("", " makes cluster "+newSource+" its standby"), j.Back.Name)))
		return
	case j.reverseIsCopying() && j.state.Phase == linkstate.Reversed && j.state.Open == nil:
		f.Put(blocker(finding.LinkState).New(fmt.Sprintf("the failback of link %s is done already: link %s is still copying from %s to %s", link, j.Back.Name, newSource, oldSource), nil))
		return
	case j.reverseIsCopying():
		f.Put(blocker("reverse_copies").New("link "+j.Back.Name+" is still copying: no failover has stopped it", nil))
	}
	if l, ok := j.misnamedLane(); ok {
		f.Count(blocker("renamed"), "", finding.Topics([]string{l.Topic}), fmt.Sprintf("link %s copied topic {names} to %s, but the configuration now names it %s: restore the former %s",
			link, l.newPart.Topic, j.Forth.Link.TargetTopic(l.Topic), j.Forth.Link.RenameKey()), nil)
	} else if l, ok := j.misdirectedLane(); ok {
		f.Count(blocker("renamed"), "", finding.Topics([]string{l.Topic}), fmt.Sprintf("link %s copied topic {names} to %s, but link %s would copy that back to %s, which gets the same name: "+
			"put {match: '%s', to: '%[2]s'} first in topics.renames of link %[1]s", link, l.newPart.Topic, j.Back.Name, j.Back.TargetTopic(l.newPart.Topic), regexp.QuoteMeta(l.Topic)), nil)
	}
	unsettled, recreated := j.observed.blockingLanes(j.choices.Tail)
	f.Count(blocker(finding.CursorUnknown.Name), "lane", unsettled, "the last copied offset of {count} is not known ({names})",
		model.CmdResumeRun.With(string(model.KindFailover), link).In("", " determines it"))
	f.Count(blocker("recreated"), "partition", recreated,
		"what "+oldSource+" holds in {count} is not what was copied ({names}): the topics were recreated; --tail rebuild empties them and copies them from "+newSource, nil)
	f.Count(blocker("never_failed_back"), "topic", finding.Topics(j.neverFailedBack()),
		"link "+j.Back.Name+" would write to {count} again ({names}), which were never failed back: exclude them from that link", nil)
	j.checkTail(ctx, f)
	j.checkDoubled(f)
}

func (l *lane) subject() model.Subject { return model.OfPartition(l.Topic, l.Partition) }

// blockingLanes returns the lanes that rule out a failback with the given --tail: those whose last copied offset the failover has
// not determined, and those in which the old source holds records of another topic than the one that was copied.
func (s *observedState) blockingLanes(tail string) (unsettled, recreated []model.Subject) {
	for _, l := range s.lanes {
		unrelatedLogs := l.onOldSource && l.onNewSource && (l.recreated || s.oldSourceReplaced)
		switch {
		case l.onNewSource && (l.hasState && !replicator.Ended(l.state) || l.state.Fault != nil):
			unsettled = append(unsettled, l.subject())
		case unrelatedLogs && l.End > l.oldStart && tail != TailRebuild:
			recreated = append(recreated, l.subject())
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

// notePartitions notes the partitions that are missing, have lost records or are not copied back.
func (j *job) notePartitions(f *checks) {
	var gone, lost, unselected []model.Subject
	for _, l := range j.observed.lanes {
		switch {
		case l.onNewSource && !j.copiesBack(l):
			unselected = append(unselected, l.subject())
		case l.onNewSource && !l.onOldSource:
			gone = append(gone, l.subject())
		case l.Lost && !l.truncated():
			lost = append(lost, l.subject())
		}
	}
	old := "cluster " + j.Forth.Src.Name()
	f.Count(remark("partitions_gone"), "partition", gone, old+" does not have {count} any more ({names}): they are recreated and copied from the start", nil)
	f.Count(remark("copied_back"), "partition", lost, old+" came back without records that had been copied, in {count} ({names}): they are copied back", nil)
	f.Count(remark("not_selected"), "partition", unselected, "link "+j.Back.Name+" does not select {count} ({names}): they stay as they are", nil)
	if names := j.observed.unprefixedTopics; len(names) > 0 {
		f.Count(remark("unprefixed"), "topic", finding.Topics(names),
			"link "+j.Back.Name+" does not copy {count} of cluster "+j.Forth.Dst.Name()+" ({names}): it copies only names such as "+j.Forth.Link.TargetTopic(names[0]), nil)
	}
}

// risks sums the tail's records by topic. AtLeast marks the topics for which the count may be too low, because records are gone.
func (j *job) risks() []model.TopicRisk {
	frozen := j.cursorsAtFailover()
	endSeen := j.topicsWithKnownEnds()
	out := []model.TopicRisk{}
	for lanes := range xslices.Runs(j.observed.lanes, func(l **lane) string { return (*l).Topic }) {
		r := model.TopicRisk{Topic: lanes[0].Topic, AsOf: j.observed.at.UTC()}
		var tail difference.List
		for _, l := range lanes {
			tail = append(tail, l.counted...)
			r.AtLeast = r.AtLeast || l.mayHaveLostMore(frozen[l.Lane].Readable, j.copiesBack(l), endSeen[l.Topic])
		}
		out = append(out, r.Counted(tail.Sum()))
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
