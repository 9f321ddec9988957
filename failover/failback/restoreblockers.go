package failback

import (
	"context"
	"fmt"
	"time"

	"lockstep/failover"
	"lockstep/internal/base/finding"
	"lockstep/internal/feature/handover"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/model"
	"lockstep/topicsync"
)

func (r *restorer) plan(ctx context.Context) (model.FailoverPlan, error) {
	var f checks
	r.checkState(r.Forth.State(), &f)
	r.checkCompaction(ctx, &f)
	rows, active, err := r.syncedOffsets(ctx)
	r.checkActive(active, &f)
	r.checkNeeds(ctx, &f, rows)
	r.checkUndeleted(ctx, &f, r.mirrors(), true)
	f.Put(handover.Appending(r.choices.Topics, r.Forth.Link.PreservesOffsets()))
	var nonEmpty, empty []model.Subject
	for _, t := range r.topics {
		if t.hasRecords {
			nonEmpty = append(nonEmpty, model.OfTopic(t.name))
		} else if t.recreated {
			empty = append(empty, model.OfTopic(t.name))
		}
	}
	f.Count(remark("recreated_empty"), "topic", empty,
		"another client has recreated {count}, empty ({names}): if it also reverts topic configs, pause it on both clusters until the restore is complete", nil)
	f.Count(remark("recreated"), "topic", nonEmpty,
		"another client has recreated {count} since ({names}): the new records stay, and the old records are appended after them; groups read again what comes after the first new record", nil)
	return f.judge(model.FailoverPlan{Link: r.Forth.Link.Name, Kind: model.KindFailback, Options: r.choices, At: time.Now().UTC(), Steps: failover.Steps(r.actions(nil))}), err
}

// checkState finds what rules the restore out in the link's state, and the mirrors that are missing.
func (r *restorer) checkState(state linkstate.State, f *checks) {
	if refusal := state.Check(linkstate.RunRestore, r.choices.Topics...); refusal != nil {
		found := refusal.Finding(finding.OfFailback)
		found.Items = nil // its sentence names them
		f.Put(found)
	}
	for _, t := range r.topics {
		if t.mirror.Err != nil {
			f.Fail(blocker(finding.MirrorMissing.Name), fmt.Errorf("cluster %s does not have topic %s either: %w", state.Link.Target, t.mirror.Name, t.mirror.Err))
		}
	}
}

// checkCompaction adds a blocker for each compacted topic that has new records on the source, since the restored values would
// overwrite them. A check that fails is a blocker too.
func (r *restorer) checkCompaction(ctx context.Context, f *checks) {
	if err := r.markNonEmpty(ctx); err != nil {
		f.Fail(blocker("offsets_unread"), err)
		return
	}
	for _, t := range r.topics {
		if t.hasRecords && t.mirror.Err == nil {
			limits, errs := topicsync.ReadLimits(ctx, r.Forth.Dst, []string{t.mirror.Name})
			t.checkCompaction(r.Forth.Dst.Name(), limits[t.mirror.Name], errs[t.mirror.Name], f)
		}
	}
}

// checkCompaction finds why a topic that has new records cannot be restored. limits and readErr are its mirror's.
func (t restoredTopic) checkCompaction(dst string, limits topicsync.TopicLimits, readErr error, f *checks) {
	if readErr != nil {
		f.Fail(blocker("configs_unread"), fmt.Errorf("the configs of topic %s on cluster %s are not known: %w", t.mirror.Name, dst, readErr))
	} else if limits.Compacted() {
		f.Count(blocker("compacted"), "", finding.Topics([]string{t.name}),
			"topic {names} is compacted, and another client has recreated it and written to it: old values would overwrite newer ones; stop its producers, and delete the topic again", nil)
	}
}

func (r *restorer) checkActive(groups []string, f *checks) {
	f.Count(blocker(finding.GroupActive.Name), "group", finding.Groups(groups), "{count} with committed offsets in these topics have members on cluster "+r.Forth.Src.Name()+
		" ({names}): stop those applications, or auto.offset.reset decides where they start in the new topics", nil)
}
