// Package discard makes the target of a link a standby again, after a failover that production did not follow.
//
// Kafka cannot remove the end of a log. So a partition that clients have written to is exported, emptied and copied again, and the
// others resume where the failover ended them. It is a run of package failover: it can be aborted until it empties a partition,
// and from there on it needs no source.
package discard

import (
	"context"
	"fmt"
	"slices"

	"lockstep/failover"
	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/difference"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/model"
	"lockstep/topicsync/configs"
)

// The names of the steps.
const (
	stepQuiet   = "quiet"
	stepExport  = "export"
	stepDemote  = "demote"
	stepEmpty   = "empty"
	stepGroups  = "groups"
	stepRelease = "release"
	stepUnfence = "unfence"
)

// Options are what a discard works on.
type Options struct {
	Standby *failover.Standby
	Configs *configs.Journal
	Export  difference.Place
}

// job is one discard, planned or under way.
type job struct {
	*failover.Standby
	o         Options
	chosen    model.FailoverOptions
	failover  model.FailoverRun // the one that is discarded
	promoted  *failover.Job     // its job, with the currently observed state
	parts     []partition
	only      []difference.Listed // the records to export, as the plan has counted them
	strangers []string            // see findStrangers
	hold      *failover.Hold
}

// New plans the discard of the failover that c names, or else of the newest one. It changes nothing.
func (o Options) New(ctx context.Context, c model.FailoverOptions) (*failover.Job, error) {
	if err := o.Standby.View.Barrier(ctx); err != nil {
		return nil, err
	}
	run, err := o.choose(c.Discards)
	if err != nil {
		return nil, model.Refused(err)
	}
	j, err := o.newJob(ctx, model.FailoverOptions{Discards: run.ID, Topics: run.Plan.Options.Topics, Quiet: c.Quiet, DropUnsaved: c.DropUnsaved})
	if err != nil {
		return nil, err
	}
	plan, err := j.plan(ctx)
	return &failover.Job{Plan: plan, Standby: j.Standby, Actions: j.actions}, err
}

// Resume returns the link's unfinished discard.
func (o Options) Resume(ctx context.Context) (*failover.Job, error) {
	run, err := o.Standby.Unfinished(ctx, model.KindDiscard)
	if err != nil {
		return nil, err
	}
	j, err := o.newJob(ctx, run.Plan.Options)
	if err != nil {
		return nil, err
	}
	j.parts, err = failover.KeptOf[partition](j.Journal, run.ID, keptPartitions)
	if err != nil {
		return nil, err
	}
	return &failover.Job{Plan: run.Plan, Standby: j.Standby, Unfinished: &run, Actions: j.actions}, nil
}

// choose returns the failover to discard. Without an id that is only ever the newest one, so that a repeated command does not discard
// a wave that production has followed.
func (o Options) choose(id string) (model.FailoverRun, error) {
	state, link := o.Standby.State(), o.Standby.Link.Name
	if r := state.Check(linkstate.RunDiscard); r != nil {
		return model.FailoverRun{}, r
	}
	for i, run := range slices.Backward(state.Runs) {
		switch {
		case run.Plan.Kind != model.KindFailover || run.State == model.RunAborted || id != "" && run.ID != id:
			continue
		case model.Discarded(state.Runs, run.ID):
			return run, fmt.Errorf("failover %s of link %s is already discarded; to discard an earlier one, name it: lockstep failover list %[2]s shows them", run.ID, link)
		case state.Stop != nil && state.Stop.ID != run.ID:
			return run, fmt.Errorf("another run has failed over the whole link: discard failover %s first", state.Stop.ID)
		case slices.ContainsFunc(state.Runs[i:], func(r model.FailoverRun) bool { return r.Reverses() }):
			return run, fmt.Errorf("a failback has followed failover %s, and link %s copies from %s again: there is nothing to discard", run.ID, link, o.Standby.Src.Name())
		}
		return run, nil
	}
	if id != "" {
		return model.FailoverRun{}, fmt.Errorf("%q is neither a link nor a failover of link %s; lockstep failover list %[2]s shows its runs", id, link)
	}
	return model.FailoverRun{}, fmt.Errorf("link %s was not failed over", link)
}

func (o Options) newJob(ctx context.Context, c model.FailoverOptions) (_ *job, err error) {
	j := &job{Standby: o.Standby, o: o, chosen: c}
	j.failover, _ = j.Journal.Run(c.Discards)
	j.promoted, err = j.JobOf(ctx, j.failover)
	return j, err
}

// covers returns a function that reports whether the discarded failover has moved a topic.
func (j *job) covers() func(topic string) bool {
	state, scope := j.State(), linkstate.ScopeOf(j.failover.Plan)
	for _, f := range state.Failovers {
		if f.ID == j.failover.ID {
			scope.Topics = f.Topics // without those that were deleted since
		}
	}
	others := state.Stopped()
	return func(topic string) bool { return scope.Has(topic) && (len(scope.Topics) > 0 || !others[topic]) }
}

// staying returns the topics of the other waves.
func (j *job) staying() []string {
	return slices.DeleteFunc(j.WaveTopics(), func(topic string) bool { return slices.Contains(j.chosen.Topics, topic) })
}

// actions returns the steps of a discard, in order. They store their data through h, which is nil in a plan.
func (j *job) actions(h *failover.Hold) []failover.Action {
	j.hold = h
	dst, emptied := j.Dst.Name(), len(j.emptied())
	exports := "nothing: no partition to empty has a client's records"
	switch only := difference.Join(j.only).Sum(); {
	case only.Records > 0 && j.chosen.DropUnsaved:
		exports = fmt.Sprintf("nothing, because of --drop-unsaved: %s that only %s has will be lost", phrase.Records(only), dst)
	case only.Records > 0:
		exports = fmt.Sprintf("exports %s of %s to %s", phrase.Records(only), dst, j.o.Export.Located(j.o.Export.File("RUN")))
	}
	out := []failover.Action{
		{Name: stepQuiet, CanUndo: true, Do: j.quiet, Does: fmt.Sprintf("checks for %s that no client writes to %s", failover.QuietFor(j.chosen), dst)},
		{Name: stepExport, CanUndo: true, Do: j.export, Does: exports},
		{Name: stepDemote, CanUndo: true, Do: j.demote, Undo: j.promote, Does: "gives the mirrors a standby's topic configs"},
		{Name: stepEmpty, Lanes: emptied, Do: j.empty, Does: fmt.Sprintf("empties %s of %s", phrase.Count(emptied, "partition"), dst)},
		{Name: stepGroups, Do: j.groups, Does: "takes back what synced groups have committed on " + dst},
		{Name: stepRelease, Once: true, Do: j.release, Does: fmt.Sprintf("lets link %s copy from %s again", j.Link.Name, j.Src.Name())},
	}
	if j.failover.Step(failover.StepFence) != nil {
		out = append(out, failover.Action{Name: stepUnfence, Do: j.unfence, Does: "removes the failover's fence from " + j.Src.Name()})
	}
	return out
}
