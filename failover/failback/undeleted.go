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
// serves again. No lane deletes them any more, and after the run nothing tells them from the applications' records.
func (o Options) undeletedRecords(ctx context.Context, mirrors map[model.Lane]kafka.Part) []model.Finding {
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
	detail := fmt.Sprintf("in %s, %s has records again that a rebuild or a discard had deleted: they stay, and reach %s if it gets a full copy",
		phrase.Count(len(items), "partition"), o.Forth.Dst.Name(), o.Forth.Src.Name())
	remedy := model.Say("unless applications need them, first delete them on " + o.Forth.Dst.Name() + " with kafka-delete-records.sh, which needs delete in the topic's cleanup.policy")
	return []model.Finding{finding.RecordsUndeleted.New(detail, remedy, items...)}
}

// mirrors returns the partitions that the forward link has written and the reverse link will read.
func (j *job) mirrors() map[model.Lane]kafka.Part {
	mirrors := make(map[model.Lane]kafka.Part)
	for _, l := range j.reversedLanes() {
		if l.hasState {
			mirrors[l.Lane] = l.newPart
		}
	}
	return mirrors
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
