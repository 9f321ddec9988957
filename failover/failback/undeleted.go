package failback

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"lockstep/internal/base/finding"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
)

// checkUndeleted warns of the records that a rebuild or a discard had deleted from the given mirrors, and that a crashed broker
// serves again. No lane deletes them any more, and after the run nothing tells them from the applications' records. copied says
// that the run copies those mirrors from their start.
func (o Options) checkUndeleted(ctx context.Context, f *checks, mirrors map[model.Lane]kafka.Part, copied bool) {
	var parts []kafka.Part
	var emptied []int64
	for id, mirror := range mirrors {
		st, _ := o.Forth.View.Lane(id)
		if st.Opening.Emptied() > 0 && !st.Opening.Identity.Dst.Differs(mirror.ID) {
			parts = append(parts, mirror)
			emptied = append(emptied, st.Opening.Emptied())
		}
	}
	spans := logscan.Spans(ctx, o.Forth.Dst, parts, false)
	for i := range spans {
		spans[i].End = min(spans[i].End, emptied[i])
	}
	var found []model.Subject
	for i, holds := range logscan.HoldRecords(ctx, o.Forth.Dst, spans) {
		if s := spans[i]; holds {
			found = append(found, model.OfPartition(s.Topic, s.Partition).Saying(fmt.Sprintf("(below offset %d)", s.End)))
		}
	}
	slices.SortFunc(found, func(a, b model.Subject) int { return cmp.Compare(a.Text, b.Text) })
	fate := "they stay only there"
	if copied {
		fate = "this run copies them to " + o.Forth.Src.Name()
	}
	remedy := model.Say("unless applications need them, first delete them on " + o.Forth.Dst.Name() +
		" with kafka-delete-records.sh; only for that time, give a compacted topic unlimited retention and cleanup.policy=compact,delete")
	f.Count(finding.RecordsUndeleted, "partition", found,
		"in {count}, "+o.Forth.Dst.Name()+" has records again that a rebuild or a discard had deleted: "+fate+", and they then count as the applications' records", remedy)
}

// checkUndeletedOnNewSource is checkUndeleted for the partitions that the reverse link will read.
func (j *job) checkUndeletedOnNewSource(ctx context.Context, f *checks) {
	copied, resumed := make(map[model.Lane]kafka.Part), make(map[model.Lane]kafka.Part)
	for _, l := range j.reversedLanes() {
		switch {
		case !l.hasState:
		case j.choices.Tail == TailRebuild || l.logGone():
			copied[l.Lane] = l.newPart
		default:
			resumed[l.Lane] = l.newPart
		}
	}
	j.checkUndeleted(ctx, f, copied, true)
	j.checkUndeleted(ctx, f, resumed, false)
}

// mirrors returns the partitions that the restore reads.
func (r *restorer) mirrors() map[model.Lane]kafka.Part {
	mirrors := make(map[model.Lane]kafka.Part)
	for _, t := range r.topics {
		for _, p := range logscan.PartsOf(t.mirror) {
			mirrors[model.Lane{Link: r.Forth.Link.Name, Topic: t.name, Partition: p.Partition}] = p
		}
	}
	return mirrors
}
