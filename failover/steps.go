package failover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/reads"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/topicsync/acl"
	"lockstep/topicsync/drift"
)

// The names of a failover's steps in plans, journals and reports.
const (
	StepBefore   = "hook_before"
	StepFence    = "fence"
	StepQuiet    = "quiet"
	StepDrain    = "drain"
	StepFreeze   = "freeze"
	StepStop     = "stop"
	StepSeal     = "seal"
	StepSettle   = "settle"
	StepComplete = "complete"
	StepReserve  = "reserve"
	StepGroups   = "groups"
	StepPromote  = "promote"
	StepAfter    = "hook_after"
)

// job holds the state that the steps of one failover share.
type job struct {
	*Standby
	opts      model.FailoverOptions
	observed  Picture
	hold      *Hold // nil in a plan
	resumed   bool
	drains    bool // the run has the step drain
	completes bool // likewise
	reserves  bool // likewise
}

// actions returns the steps of a failover, in order. They store their data through h, which is nil in a plan.
func (j *job) actions(h *Hold) []Action {
	j.hold = h
	lanes := len(j.observed.Lanes)
	var out []Action
	if len(j.Hooks.BeforeFailover) > 0 {
		out = append(out, j.hook(StepBefore, j.Hooks.BeforeFailover, true))
	}
	if j.drains {
		out = append(out, j.plannedActions()...)
	}
	what := "link " + j.Link.Name
	if len(j.opts.Topics) > 0 {
		what = phrase.Count(len(j.opts.Topics), "topic") + " of " + what
	}
	seals := "seals " + phrase.Count(lanes, "partition") + " of " + j.Dst.Name() + ", unless stopped cleanly"
	if slices.ContainsFunc(j.observed.Lacks, kafka.Lack.NoSeal) {
		seals = "waits for late batches in " + phrase.Count(lanes, "partition") + " of " + j.Dst.Name() + ", which gets no seal"
	}
	commits := "commits the offsets of " + phrase.Count(countGroups(j.observed.Groups), "group")
	if n := len(j.groupsOf(j.observed.Groups, MembersConsumer)); n > 0 {
		commits += fmt.Sprintf("; gives %d the consumer protocol", n)
	}
	promotes := "prepares " + j.Dst.Name() + " for clients: " + promotionText(j.observed.Promotes)
	if highest, ok := j.highestProducerID(); ok {
		promotes += fmt.Sprintf("; tries to move its producer ids past %d", highest)
	}
	out = append(out,
		Action{Name: StepFreeze, Does: "records the offsets of " + phrase.Count(lanes, "lane") + " and " + phrase.Count(countGroups(j.observed.Groups), "group"), Lanes: lanes, CanUndo: true, Do: j.freeze},
		Action{Name: StepStop, Does: "stops " + what + ": records, offsets and configs", Lanes: lanes, CanUndo: true, Do: j.stop, Undo: j.liftStop},
		Action{Name: StepSeal, Does: seals, Lanes: lanes, Do: j.seal},
		Action{Name: StepSettle, Does: "reads each lane's last copied offset from " + j.Dst.Name(), Lanes: lanes, Do: j.settle})
	if j.completes {
		out = append(out, Action{Name: StepComplete, Does: j.completeText(), Do: j.complete})
	}
	if j.reserves {
		out = append(out, j.reserveAction())
	}
	out = append(out,
		Action{Name: StepGroups, Does: commits, Do: j.commitGroups},
		Action{Name: StepPromote, Does: promotes, Once: true, Do: j.promote})
	if len(j.Hooks.AfterFailover) > 0 {
		out = append(out, j.hook(StepAfter, j.Hooks.AfterFailover, false))
	}
	return out
}

// promotionText says in words what a promotion would change.
func promotionText(byKind map[drift.Kind]drift.Outcome) string {
	names := map[drift.Kind]string{drift.Config: "topic config", drift.ACL: "ACL", drift.Quota: "quota"}
	var out []string
	for _, kind := range []drift.Kind{drift.Config, drift.ACL, drift.Quota} {
		n := xslices.Count(byKind[kind].Items, func(i drift.Item) bool { return i.Does != "" && i.State != drift.Refused })
		if n > 0 {
			out = append(out, phrase.Count(n, names[kind]))
		}
	}
	if len(out) == 0 {
		return "nothing to change"
	}
	return strings.Join(out, ", ")
}

// freeze stores the run's scope and the lanes' cursors. Once the link is stopped they are not stored again, because by then the mirrors may
// hold other producers' records.
func (j *job) freeze(ctx context.Context, run *model.FailoverRun) (Result, error) {
	if len(j.Journal.Kept(run.ID, keptFrozen)) > 0 && j.hasStopped(*run) {
		return Result{Detail: "already recorded when the run started"}, nil
	}
	bases := j.Bases.All()
	if run.Step(StepDrain) != nil || run.Step(StepBefore) != nil { // those steps can take minutes, in which topics may be created
		p, err := j.look(waitingForSource(ctx, j.opts.Planned), j.opts, j.observed.scope)
		if err != nil {
			return Result{}, err
		}
		p.reads = reads.WithEarlier(p.reads, j.observed.reads) // the members have been stopped meanwhile
		j.observed = p
	}
	run.Plan.Excluded = j.observed.scope.Excluded
	if err := j.unfenceExcluded(ctx, run); err != nil {
		return Result{}, err
	}
	if err := j.storeUncommitted(ctx, j.uncommittedAtFreeze(bases)); err != nil { // the inventory drops these offsets once the link is stopped
		return Result{}, err
	}
	if err := j.freezeStarts(ctx); err != nil {
		return Result{}, err
	}
	var all []Frozen
	for _, l := range j.observed.Lanes {
		if l.Moved && l.Seen.Reason.HidesLag() {
			l.Readable = -1 // the source may have a new topic of that name
		}
		all = append(all, Frozen{Topic: l.Topic, Partition: l.Partition, Src: l.State.Cursor.Src, Dst: l.State.Cursor.Dst, Readable: l.Readable,
			DeletedBelow: j.observed.accounted(&l).DeletedBelow()})
	}
	return Result{Detail: phrase.Clauses(phrase.Count(len(all), "lane"), j.warnIfUnplanned(run))}, KeepAll(ctx, j.hold, keptFrozen, all)
}

// stop stores the record that makes nodes stop copying. It is durable before the run takes a term, so any node that takes a
// newer term reads it.
func (j *job) stop(ctx context.Context, run *model.FailoverRun) (Result, error) {
	s := offsetsync.Stop{ID: run.ID, By: string(run.Plan.Kind) + " " + run.ID, Reason: cmp.Or(run.Reason, "failover"), At: run.Stopped(), Topics: run.Plan.Options.Topics,
		Restores: run.Plan.Kind == model.KindFailback}
	if err := j.Store.PutStop(ctx, s); err != nil {
		return Result{}, fmt.Errorf("store the stop: %w", err)
	}
	if err := j.View.Barrier(ctx); err != nil {
		return Result{}, err
	}
	if !slices.ContainsFunc(j.View.Stops(), func(x offsetsync.Stop) bool { return x.ID == run.ID && !x.Lifted }) {
		return Result{}, fmt.Errorf("the run is half undone: lockstep failover abort %s finishes undoing it, then start a new run", j.Link.Name)
	}
	return Result{}, nil
}

// liftStop undoes stop, so that nodes resume copying.
func (j *job) liftStop(ctx context.Context, run *model.FailoverRun) error {
	return j.Store.PutStop(ctx, offsetsync.Stop{ID: run.ID, Lifted: true, At: time.Now()})
}

// promotedMirrors returns the mirrors that this run promotes, which are not those of earlier waves.
func (j *job) promotedMirrors(meta kafka.Meta) []string {
	return xslices.SortedKeys(j.promotionScope(j.observed.scope, meta, true).Topics, func(t drift.Topic) string { return t.Dst })
}

// promote prepares the mirrors for clients. A change that the target rejects is reported but does not keep the run open, since
// a retry cannot help.
func (j *job) promote(ctx context.Context, run *model.FailoverRun) (Result, error) {
	_, meta, err := j.mirrorPartitions(ctx, j.observed.scope)
	if err != nil {
		return Result{}, err
	}
	out := j.runPromotion(ctx, j.observed.scope, meta, false)
	var left, rejected, limits []string
	// The target may still have the ACL fence of an earlier failover in the other direction.
	if denying, err := acl.Fenced(ctx, j.Dst, j.promotedMirrors(meta)); err == nil && len(denying) > 0 {
		if err := acl.Unfence(ctx, j.Dst, denying); err != nil {
			left = append(left, "producers are still denied: "+err.Error())
		}
	}
	for _, kind := range []drift.Kind{drift.Config, drift.ACL, drift.Quota} {
		o := out[kind]
		if o.Blocks() {
			left = append(left, string(kind)+": "+o.Why)
		} else if o.Lasting {
			limits = append(limits, run.Warn(string(kind)+": "+o.Why))
		}
		for _, i := range o.Items {
			if i.State == drift.Refused {
				rejected = append(rejected, i.String())
			} else if i.Err != nil {
				left = append(left, i.String()+": "+i.Err.Error())
			}
		}
	}
	if note, err := j.promoteSchemas(ctx); err != nil {
		left = append(left, "subjects may still be in IMPORT mode: "+err.Error())
	} else if note != "" {
		limits = append(limits, run.Warn(note))
	}
	if moved := j.moveProducerIDs(ctx, run); moved != "" {
		limits = append(limits, moved)
	}
	if lifted := j.warnOfLiftedFence(ctx, run); lifted != "" {
		limits = append(limits, lifted)
	}
	if len(left) > 0 {
		return j.appendFillers(ctx, run, Result{Left: phrase.List(left)})
	}
	detail := promotionText(out)
	if len(rejected) > 0 {
		detail += "; " + run.Warn(j.Dst.Name()+" rejects "+phrase.List(rejected))
	}
	return j.appendFillers(ctx, run, Result{Detail: strings.Join(append([]string{detail}, limits...), "; ")})
}
