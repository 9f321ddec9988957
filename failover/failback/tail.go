package failback

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"lockstep/failover"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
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

// keptTailNotes names the compacted topics in which a kept tail gives keys other values on the old source than on the new one.
// It advises no rebuild: the export of a compacted topic can be incomplete if the old source was restored from a backup.
func (j *job) keptTailNotes(ctx context.Context) []string {
	_, topics := j.lanesToForward()
	if j.choices.Tail != TailKeep || len(topics) == 0 {
		return nil
	}
	ctx, done := waiting.Optional(ctx, noteTimeout)
	defer done()
	limits, _ := topicsync.ReadLimits(ctx, j.Forth.Dst, topics) // a topic whose configs cannot be read gets no note
	compacted := xslices.Filter(topics, func(t string) bool { return limits[t].Compacted() })
	if len(compacted) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("in %s (%s), the keys of uncopied records may have other values on %s than on %s until they are written again",
		phrase.Count(len(compacted), "compacted topic"), phrase.List(compacted), j.Forth.Src.Name(), j.Forth.Dst.Name())}
}

// inexactNotes warns if transactions stay that a cut left out, since applications have computed them again.
func (j *job) inexactNotes() []string {
	run := j.failover().Run
	transactional := j.Forth.Seen.TransactionalTopics()
	topics := xslices.Filter(j.tailTopics(), func(topic string) bool { return transactional[topic] })
	if run.Step(failover.StepComplete) == nil || j.choices.Tail == TailRebuild || len(topics) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("exactly-once applications stay exact on %s only with --tail rebuild: --tail %s leaves transactions in %s that they have computed again since the failover",
		j.Forth.Src.Name(), j.choices.Tail, phrase.List(topics))}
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

// tailBlockers lists why the choice of --tail cannot be carried out.
func (j *job) tailBlockers(ctx context.Context) (out []string) {
	if j.choices.Tail == TailRebuild {
		if err := j.emptier().Check(ctx); err != nil {
			return []string{fmt.Sprintf("--tail rebuild cannot empty the topics: %v; delete them on cluster %s, or use --tail keep", err, j.Forth.Src.Name())}
		}
	}
	if j.choices.Tail != TailForward {
		return nil
	}
	_, topics := j.lanesToForward()
	limits, errs := topicsync.ReadLimits(ctx, j.Forth.Dst, topics)
	var compacted []string
	for _, t := range topics {
		if errs[t] != nil {
			return []string{fmt.Sprintf("the configs of topic %s on cluster %s are not known: %v", t, j.Forth.Dst.Name(), errs[t])}
		}
		if limits[t].Compacted() {
			compacted = append(compacted, t)
		}
	}
	if len(compacted) > 0 {
		out = append(out, fmt.Sprintf("--tail forward would put old values over newer ones in %s (%s): they are compacted; with --tail keep, write by hand what is needed of the export",
			phrase.Count(len(compacted), "topic"), phrase.List(compacted)))
	}
	// A tail that cannot be read yet, as after an open transaction, is checked by the export step, before anything changes.
	if tooLarge, ok := errors.AsType[*tooLargeError](j.checkTailFits(ctx)); ok {
		out = append(out, tooLarge.Error())
	}
	return out
}
