package discard

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/failover"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/difference"
	"lockstep/internal/feature/tail"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/topicsync/acl"
	"lockstep/topicsync/drift"
)

// quiet repeats the plan's checks for the whole period, and keeps what it has measured.
func (j *job) quiet(ctx context.Context, _ *model.FailoverRun) (failover.Result, error) {
	period := failover.QuietFor(j.chosen)
	defer waiting.BeginUnlimited(ctx, fmt.Sprintf("%s without writes on cluster %s", period, j.Dst.Name())).End(ctx)
	var f finding.List
	if err := j.judge(ctx, &f, period); err != nil {
		return failover.Result{}, err
	}
	if err := f.Err(); err != nil {
		return failover.Result{}, model.Refused(err)
	}
	return failover.Result{Detail: "no writes for " + period.String()}, failover.KeepAll(ctx, j.hold, keptPartitions, j.parts)
}

func (j *job) export(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	if j.chosen.DropUnsaved {
		return failover.Result{Detail: "nothing, because of --drop-unsaved", Skipped: true}, nil
	}
	lanes := j.countOnlyCopies(ctx)
	file, err := j.Reader().Save(ctx, j.o.Export, j.o.Export.File(run.ID), lanes)
	if file == "" {
		return failover.Result{Skipped: err == nil}, err
	}
	return failover.Result{Detail: fmt.Sprintf("%s, in %s", phrase.Count(difference.Join(lanes).Sum().Records, "record"), file)}, nil
}

func (j *job) emptier() tail.Emptier {
	return tail.Emptier{Cluster: j.Dst, Partly: true, Topics: xslices.SortedKeys(j.emptied(), func(p partition) string { return p.Mirror })}
}

// empty deletes records before it reopens the lanes, so that a repeated step finds them as a client had left them.
func (j *job) empty(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	if err := j.unchanged(ctx); err != nil {
		if model.IsRefused(err) {
			run.Step(stepQuiet).State = model.RunWaiting // a resumed run exports the new records too
		}
		return failover.Result{}, fmt.Errorf("%w: %w", failover.ErrNotBegun, err)
	}
	below := make(map[kafka.Part]int64)
	for _, p := range j.emptied() {
		below[p.dst()] = p.End
	}
	if emptier := j.emptier(); len(emptier.Topics) > 0 {
		if err := emptier.Empty(ctx, j.Journal, j.hold, run.ID, below); err != nil {
			return failover.Result{}, err
		}
	}
	used := xslices.Count(j.emptied(), func(p partition) bool { return p.End > 0 })
	return failover.Result{Detail: phrase.Count(used, "partition") + " emptied"}, j.reopen(ctx, run)
}

// reopen stores where each lane resumes. Nothing is copied in its term; a node takes a newer one.
func (j *job) reopen(ctx context.Context, run *model.FailoverRun) error {
	t, err := failover.TakeTerm(ctx, j.Dst, j.Link.Name, j.View, j.Store, offsetsync.DiscardOwner+run.ID)
	if err != nil {
		return err
	}
	meta, err := j.Dst.Metadata(ctx)
	if err != nil {
		return err
	}
	var openings []offsetsync.Opening
	for _, p := range j.parts {
		st, found := j.View.Lane(j.lane(p))
		if !found {
			continue
		}
		if err := j.recordLoss(ctx, p, st); err != nil {
			return err
		}
		openings = append(openings, nextOpening(p, st, t, meta.Topics[p.Mirror].ID))
	}
	won, err := j.Store.Open(ctx, openings)
	if i := slices.Index(won, false); i >= 0 {
		return fmt.Errorf("reopen lane %s: %w", openings[i].Lane, offsetsync.ErrForestalled)
	}
	if err != nil {
		return err
	}
	return j.recordKept(ctx)
}

// recordKept stores as another producer's the records that stay, since a lane that cannot resume would never report them.
func (j *job) recordKept(ctx context.Context) error {
	kept := make(map[model.Lane]model.Foreign)
	for _, p := range j.parts {
		if !p.Empty && !p.Replaced && p.Written < p.End {
			kept[j.lane(p)] = model.Foreign{From: p.Written, To: p.End, Records: p.End - p.Written}
		}
	}
	if len(kept) == 0 {
		return nil
	}
	return j.Verified.StoreForeign(ctx, kept)
}

// recordLoss records as a gap the older records that only the emptied mirror had, as lanes rebuild does.
func (j *job) recordLoss(ctx context.Context, p partition, st offsetsync.LaneState) error {
	if !p.Empty || p.Replaced || st.Fault != nil {
		return nil
	}
	if head, known := st.Head(p.Start, true); known && head.From < p.SrcStart {
		return j.Store.Gap(ctx, model.Gap{Lane: j.lane(p), From: head.From, To: p.SrcStart, Reason: "rebuilt", At: time.Now().UTC()})
	}
	return nil
}

func nextOpening(p partition, st offsetsync.LaneState, t model.Term, mirror model.TopicID) offsetsync.Opening {
	was := st.Opening
	o := offsetsync.Opening{Lane: was.Lane, N: was.N + 1, Prev: was.Nonce, Term: t, Identity: was.Identity, Rules: was.Rules, Assigned: was.Assigned,
		Closed: &offsetsync.Closed{Cursor: st.Cursor}}
	if !p.Empty {
		o.Origin, o.Epochs, o.Prior = model.Cursor{Src: st.Cursor.Src, Dst: st.Cursor.Dst, SrcEpoch: st.Cursor.SrcEpoch}, st.Epochs, was.Prior
		return o
	}
	o.Origin, o.Anew = model.Cursor{Src: p.SrcStart, Dst: p.End, SrcEpoch: -1}, true
	o.Identity.Dst, o.Recreated = mirror, p.Replaced && mirror.IsZero()
	return o
}

func (j *job) release(ctx context.Context, _ *model.FailoverRun) (failover.Result, error) {
	if part, ok := partOf[*acl.Part](j.Parts); ok {
		if err := part.Demote(ctx, j.Applications(j.chosen.Topics), j.Applications(j.staying())); err != nil {
			return failover.Result{}, err
		}
	}
	if err := j.Store.PutStop(ctx, offsetsync.Stop{ID: j.failover.ID, Lifted: true, At: time.Now().UTC()}); err != nil {
		return failover.Result{}, fmt.Errorf("release link %s: %w", j.Link.Name, err)
	}
	return failover.Result{}, j.View.Barrier(ctx)
}

// unfence comes last, since the link does not depend on it.
func (j *job) unfence(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	err := j.promoted.Picture.Source
	for _, a := range j.promoted.Actions(j.hold) {
		if a.Name == failover.StepFence && err == nil {
			err = a.Undo(ctx, &j.failover)
		}
	}
	if err != nil {
		return failover.Result{Left: "the producers of " + j.Src.Name() + " are still fenced: " + err.Error()}, ctx.Err()
	}
	if j.failover.Plan.Options.Fence == failover.FenceQuota {
		return failover.Result{Detail: run.Warn(failover.RestartThrottled)}, nil
	}
	return failover.Result{}, nil
}

func partOf[P drift.Part](parts []drift.Part) (part P, ok bool) {
	for _, p := range parts {
		if part, ok = p.(P); ok {
			break
		}
	}
	return part, ok
}
