package failback

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"lockstep/failover"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/model"
	"lockstep/topicsync"
)

// handleTail keeps, forwards or deletes the old source's uncopied records, as --tail says. It is the first irreversible step.
func (j *job) handleTail(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	if err := j.loadDivergences(run); err != nil {
		return failover.Result{}, err
	}
	if err := j.checkStillQuiet(ctx, run); err != nil { // the run may be resumed days later
		return failover.Result{}, fmt.Errorf("%w: %w", failover.ErrNotBegun, err)
	}
	if err := j.markReversed(ctx); err != nil {
		return failover.Result{}, err
	}
	switch {
	case j.choices.Tail == TailRebuild:
		return j.emptyOldTopics(ctx, run)
	case j.tailOffsets() == 0:
		return failover.Result{Detail: "no uncopied records were found", Skipped: true}, nil
	case j.choices.Tail == TailForward:
		return j.forward(ctx, run)
	}
	return failover.Result{Detail: "leaves the uncopied records on " + j.Forth.Src.Name(), Skipped: true}, nil
}

// lanesToForward returns the reversed lanes that have a tail, and their topics on the new source.
func (j *job) lanesToForward() (lanes []*lane, topics []string) {
	lanes = xslices.Filter(j.reversedLanes(), func(l *lane) bool { return l.tailOffsets() > 0 })
	return lanes, slices.Compact(xslices.Map(lanes, func(l *lane) string { return l.newPart.Topic }))
}

// strandedLanes returns the lanes with a tail that the reverse link would copy, if the new source had their partitions.
func (j *job) strandedLanes() []*lane {
	return xslices.Filter(j.observed.lanes, func(l *lane) bool { return !l.onNewSource && j.copiesBack(l) && l.tailOffsets() > 0 })
}

// noteKeptTail notes what differs between the clusters if the tail is not deleted: the values of keys in compacted topics.
// It advises no rebuild: the export of a compacted topic can be incomplete if the old source was restored from a backup.
func (j *job) noteKeptTail(ctx context.Context, f *checks) {
	if _, topics := j.lanesToForward(); j.choices.Tail == TailKeep && len(topics) > 0 {
		ctx, done := f.optional(ctx, "look for compacted topics on cluster "+j.Forth.Dst.Name())
		defer done()
		limits, _ := topicsync.ReadLimits(ctx, j.Forth.Dst, topics) // a topic whose configs cannot be read gets no note
		f.Count(remark("compacted"), "compacted topic", finding.Topics(xslices.Filter(topics, func(t string) bool { return limits[t].Compacted() })),
			"in {count} ({names}), the keys of uncopied records may have other values on "+j.Forth.Src.Name()+" than on "+j.Forth.Dst.Name()+" until they are written again", nil)
	}
}

// knownTail returns the tail as this job has counted it.
func (j *job) knownTail() linkstate.Tail {
	t := j.state.Tail()
	t.Transactional = j.Forth.Seen.TransactionalTopics()
	t.Risks = j.risks()
	t.Counted = true
	return t
}

// checkDoubled warns of the transactions that applications have computed again, unless the run deletes them. A rebuild may have
// been advised before they could be counted, so it also says if there are none.
func (j *job) checkDoubled(f *checks) {
	old := j.Forth.Src.Name()
	switch t := j.knownTail(); {
	case j.choices.Tail != TailRebuild:
		doubled := t.Doubled()
		f.Count(blocker(finding.Inexact).At(model.LevelWarning), "topic", xslices.Map(doubled, func(r model.TopicRisk) model.Subject { return model.OfTopic(r.Topic) }),
			"--tail "+j.choices.Tail+" doubles "+phrase.Records(model.SumRisks(doubled))+" in {names}, if applications have computed those transactions again: "+
				"exactly-once applications stay exact on "+old+" only with --tail rebuild", nil)
	case t.Promised() && !t.NeedsRebuild():
		f.Put(remark("exact").New(old+" has no uncopied records in topics with known transactions, so those need no rebuild", nil))
	}
}

// insteadOfForward returns the --tail to advise if the tail cannot be forwarded.
func (j *job) insteadOfForward() string {
	if j.knownTail().NeedsRebuild() {
		return TailRebuild
	}
	return TailKeep
}

// cannotEmpty returns the reason against a rebuild. A topic that the operator deletes is missing from the run's export.
func (j *job) cannotEmpty(err error) model.Finding {
	link, old := j.Forth.Link.Name, j.Forth.Src.Name()
	text := "--tail rebuild cannot empty the topics: " + err.Error()
	if !j.knownTail().NeedsRebuild() {
		return blocker("cannot_empty").New(text+"; delete them on cluster "+old+", or use --tail keep", nil)
	}
	return blocker("cannot_empty").New(text, model.CmdExportGaps.With(link).In("any other --tail doubles transactions, so allow that on cluster "+old+"; or save the uncopied records with ", "").
		And(model.CmdFailbackRebuild.With(link).In("then delete such topics on "+old+", and run ", "")))
}

// keptTransactions returns the topics with transactions whose exported records stay only on the old source.
func (j *job) keptTransactions(run *model.FailoverRun) map[string]bool {
	transactional := j.Forth.Seen.TransactionalTopics()
	kept := make(map[string]bool)
	for _, r := range run.Plan.RPO {
		kept[r.Topic] = j.choices.Tail == TailKeep && transactional[r.Topic] && r.Records != nil && *r.Records > 0
	}
	return kept
}

// checkTail finds why the choice of --tail cannot be carried out.
func (j *job) checkTail(ctx context.Context, f *checks) {
	if j.choices.Tail == TailRebuild {
		if err := j.emptier().Check(ctx); err != nil {
			f.Put(j.cannotEmpty(err))
		}
	}
	if j.choices.Tail != TailForward {
		return
	}
	_, topics := j.lanesToForward()
	limits, errs := topicsync.ReadLimits(ctx, j.Forth.Dst, topics)
	for _, t := range topics {
		if errs[t] != nil {
			f.Fail(blocker("configs_unread"), fmt.Errorf("the configs of topic %s on cluster %s are not known: %w", t, j.Forth.Dst.Name(), errs[t]))
			return
		}
	}
	f.Count(blocker("compacted"), "topic", finding.Topics(xslices.Filter(topics, func(t string) bool { return limits[t].Compacted() })),
		"--tail forward would put old values over newer ones in {count} ({names}): they are compacted; with --tail "+j.insteadOfForward()+", write by hand what is needed of the export", nil)
	// A tail that cannot be read yet, as after an open transaction, is checked by the export step, before anything changes.
	if tooLarge, ok := errors.AsType[*tooLargeError](j.checkTailFits(ctx)); ok {
		f.Fail(blocker("too_large"), tooLarge)
	}
}
