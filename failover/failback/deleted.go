package failback

import (
	"fmt"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator"
)

// deletedTopics returns findings for the old source's topics whose mirrors were deleted or recreated.
func (j *job) deletedTopics() (out []model.Finding) {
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
	if len(deleted) > 0 {
		remedy := "to retire a topic, delete it on " + oldSource + " too"
		if len(unmirrored) > 0 {
			remedy = "keep " + phrase.List(unmirrored) + " on " + oldSource + ", which may have the only copy: the failover found no mirror, and the export omits what had been copied"
		}
		out = append(out, finding.TopicsDeleted.New(fmt.Sprintf("%s deleted on %s will stay on %s, and be copied to %[2]s again after the failback of link %[4]s",
			phrase.Count(len(deleted), "topic"), newSource, oldSource, j.Back.Name),
			model.Say(remedy), deleted...))
	}
	if len(recreated) > 0 {
		f := finding.TopicsRecreated.New(fmt.Sprintf("%s still has the former version of %s deleted and created again on %s", oldSource, phrase.Count(len(recreated), "topic"), newSource), nil, recreated...)
		f.Remedy = "if a former topic is not needed, delete it on " + oldSource + ", and the failback copies the new one"
		out = append(out, f)
	}
	return out
}

// deletedRecords returns findings for the partitions in which either cluster has deleted or lost records.
func (j *job) deletedRecords() (out []model.Finding) {
	var kept, missed, truncated []string
	for _, l := range j.reversedLanes() {
		name := fmt.Sprintf("%s/%d", l.Topic, l.Partition)
		if !l.hasState || !l.onOldSource || l.recreated || j.choices.Tail == TailRebuild && !l.truncated() {
			continue
		}
		switch m := l.state.Map; {
		case l.truncated():
			truncated = append(truncated, name)
		case l.newStart > l.Next:
			missed = append(missed, name)
		case m.Records(m.Translate(l.oldStart).Offset, l.newStart) > 0:
			kept = append(kept, name)
		}
	}
	oldSource, newSource := j.Forth.Src.Name(), j.Forth.Dst.Name()
	all := []model.Finding{
		finding.TailDeleted.New(oldSource+" has lost or deleted offsets that were never copied: their records are not counted or exported", nil, j.deletedTails()...),
		finding.RecordsTruncated.New(newSource+" has lost copied records from the end of the log: they count as never copied", nil, truncated...),
		finding.RecordsMissed.New(fmt.Sprintf("%s has deleted records that were written since the failover: link %s records a gap", newSource, j.Back.Name),
			model.Say("with on_gap: pause, resume those lanes afterwards"), missed...),
		finding.RecordsKept.New(fmt.Sprintf("%s has deleted records that %s keeps until its own retention deletes them", newSource, oldSource), nil, kept...),
	}
	for _, f := range all {
		if len(f.Items) > 0 {
			f.Detail = "in " + phrase.Count(len(f.Items), "partition") + ", " + f.Detail
			out = append(out, f)
		}
	}
	return out
}

// deletedTails names the partitions in which the old source no longer has all the offsets that were never copied.
func (j *job) deletedTails() (names []string) {
	frozen := j.cursorsAtFailover()
	for _, l := range j.observed.lanes {
		if l.tailDeleted(frozen[l.Lane].Readable) {
			names = append(names, fmt.Sprintf("%s/%d", l.Topic, l.Partition))
		}
	}
	return names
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
