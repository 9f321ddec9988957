package failback

import (
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator"
)

// checkDeletedTopics warns of the old source's topics whose mirrors were deleted or recreated.
func (j *job) checkDeletedTopics(f *checks) {
	var deleted, unmirrored, recreated []string
	for _, l := range j.observed.lanes {
		switch {
		case l.Partition != 0, !l.onOldSource, !j.copiesBack(l):
		case l.hasState && !l.onNewSource:
			deleted = append(deleted, l.Topic)
			if l.mirrorLost() {
				unmirrored = append(unmirrored, l.Topic)
			}
		case !l.hasState && l.recreated:
			recreated = append(recreated, l.Topic)
		}
	}
	oldSource, newSource := j.Forth.Src.Name(), j.Forth.Dst.Name()
	remedy := "to retire a topic, delete it on " + oldSource + " too"
	if len(unmirrored) > 0 {
		remedy = "keep " + phrase.List(unmirrored) + " on " + oldSource + ", which may have the only copy: the failover found no mirror, and the export omits what had been copied"
	}
	f.Count(finding.TopicsDeleted, "topic", finding.Topics(deleted),
		"{count} deleted on "+newSource+" will stay on "+oldSource+", and be copied to "+newSource+" again after the failback of link "+j.Back.Name, model.Say(remedy))
	f.Count(finding.TopicsRecreated, "topic", finding.Topics(recreated), oldSource+" still has the former version of {count} deleted and created again on "+newSource,
		model.Say("if a former topic is not needed, delete it on "+oldSource+", and the failback copies the new one"))
}

// checkNeverMirrored warns of the tails that the new source has no partition for, and never had.
func (j *job) checkNeverMirrored(f *checks) {
	lanes := xslices.Filter(j.strandedLanes(), func(l *lane) bool { return !l.hasState })
	oldSource, newSource := j.Forth.Src.Name(), j.Forth.Dst.Name()
	f.Count(finding.NeverMirrored, "partition", xslices.Map(lanes, (*lane).subject),
		newSource+" never got {count} ({names}): the run exports their records and leaves them on "+oldSource+", whatever --tail says",
		model.Say("create those topics or partitions on "+newSource+" before the failback, so that --tail applies to them"))
}

// checkDeletedRecords names the partitions in which either cluster has deleted or lost records.
func (j *job) checkDeletedRecords(f *checks) {
	var kept, missed, truncated []model.Subject
	for _, l := range j.reversedLanes() {
		switch m := l.state.Map; {
		case !l.hasState, !l.onOldSource, l.recreated:
		case l.truncated():
			truncated = append(truncated, l.subject())
		case l.newStart > l.Next && j.choices.Tail != TailRebuild:
			missed = append(missed, l.subject())
		case m.Records(m.Translate(max(l.oldStart, l.deletedBelow)).Offset, l.newStart) > 0:
			kept = append(kept, l.subject())
		}
	}
	oldSource, newSource, frozen := j.Forth.Src.Name(), j.Forth.Dst.Name(), j.cursorsAtFailover()
	deletedTails := xslices.Filter(j.observed.lanes, func(l *lane) bool { return l.tailDeleted(frozen[l.Lane].Readable) })
	f.Count(finding.TailDeleted, "partition", xslices.Map(deletedTails, (*lane).subject),
		"in {count}, "+oldSource+" has lost or deleted offsets that were never copied: their records are not counted or exported", nil)
	f.Count(finding.RecordsTruncated, "partition", truncated, "in {count}, "+newSource+" has lost copied records from the end of the log: they count as never copied", nil)
	f.Count(finding.RecordsMissed, "partition", missed, "in {count}, "+newSource+" has deleted records that were written since the failover: link "+j.Back.Name+" records a gap",
		model.Say("with on_gap: pause, resume those lanes afterwards"))
	fate := " keeps until its own retention deletes them"
	if j.choices.Tail == TailRebuild {
		fate = " still has: the run deletes them there too, without an export"
	}
	f.Count(finding.RecordsKept, "partition", kept, "in {count}, "+newSource+" has deleted records that "+oldSource+fate, nil)
}

// tailDeleted reports whether uncopied offsets are gone from the old source. endAtFailover is its last known readable end
// offset when the failover began; 0 or -1 if unknown.
func (l *lane) tailDeleted(endAtFailover int64) bool {
	from := l.state.Cursor.Src
	endLost := from < endAtFailover && (l.recreated || l.End < endAtFailover)
	startDeleted := !l.recreated && l.oldStart > from
	return l.hasState && (endLost || startDeleted)
}

// topicsWithKnownEnds returns the topics whose end offsets a failover could still read on the source.
func (j *job) topicsWithKnownEnds() map[string]bool {
	seen := make(map[string]bool)
	for _, f := range j.state.Failovers {
		for _, r := range f.Run.Plan.RPO {
			if r.Records != nil && !r.AsOf.Before(f.Run.Plan.At) {
				seen[r.Topic] = true
			}
		}
	}
	return seen
}

// mirrorLost reports whether the mirror of a copied partition was already gone at the failover, which therefore did not end the lane.
func (l *lane) mirrorLost() bool { return l.hasState && !l.onNewSource && !replicator.Ended(l.state) }

// lostReverseMirrors returns lanes for the partitions that the reverse link had copied before its own failover, and that were
// deleted on the old source since. The forward link may never have seen them, and the reverse link would stop at them as target_lost.
func (j *job) lostReverseMirrors(old kafka.Meta) (ids []model.Lane) {
	if j.reverseState == nil {
		return nil
	}
	for _, id := range j.reverseState.View.Lanes() {
		mirror := j.Back.TargetTopic(id.Topic)
		selected, _ := j.Back.Selects(id.Topic)
		if _, exists := partOf(old, mirror, id.Partition); selected && !exists {
			ids = append(ids, model.Lane{Link: j.Forth.Link.Name, Topic: mirror, Partition: id.Partition})
		}
	}
	return ids
}
