package failback

import (
	"context"
	"fmt"
	"slices"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
)

// undeletedRecords warns of the records that a rebuild or a discard had deleted from the given mirrors, and that a crashed broker
// serves again. No lane deletes them any more, and after the run nothing tells them from the applications' records. copied says
// that the run copies those mirrors from their start.
func (o Options) undeletedRecords(ctx context.Context, mirrors map[model.Lane]kafka.Part, copied bool) []model.Finding {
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
	var items []string
	for i, holds := range logscan.HoldRecords(ctx, o.Forth.Dst, spans) {
		if holds {
			items = append(items, fmt.Sprintf("%s (below offset %d)", spans[i].Part, spans[i].End))
		}
	}
	if len(items) == 0 {
		return nil
	}
	slices.Sort(items)
	fate := "they stay only there"
	if copied {
		fate = "this run copies them to " + o.Forth.Src.Name()
	}
	detail := fmt.Sprintf("in %s, %s has records again that a rebuild or a discard had deleted: %s, and they then count as the applications' records",
		phrase.Count(len(items), "partition"), o.Forth.Dst.Name(), fate)
	remedy := model.Say("unless applications need them, first delete them on " + o.Forth.Dst.Name() +
		" with kafka-delete-records.sh; only for that time, give a compacted topic unlimited retention and cleanup.policy=compact,delete")
	return []model.Finding{finding.RecordsUndeleted.New(detail, remedy, items...)}
}

// undeletedOnNewSource is undeletedRecords for the partitions that the reverse link will read.
func (j *job) undeletedOnNewSource(ctx context.Context) []model.Finding {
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
	return append(j.undeletedRecords(ctx, copied, true), j.undeletedRecords(ctx, resumed, false)...)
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
