package failover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/grace"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
	"lockstep/offsetsync"
	"lockstep/replicator"
	"lockstep/replicator/term"
)

// commitGroups is the step that commits the groups' translated offsets on the target. It retries for grace.Period after
// failures that a moving group coordinator could explain, and for plannedSourceTimeout while the source is slow.
func (j *job) commitGroups(ctx context.Context, run *model.FailoverRun) (Result, error) {
	for began := time.Now(); ; {
		rows, unread, err := j.commitGroupsOnce(ctx, run)
		if err != nil {
			return Result{}, err
		}
		run.Plan.Groups = slices.Concat(withReads(outcomes(rows), j.readsAfter(ctx, rows), j.Link.Name), heldOutcomes(rows), xslices.Filter(run.Plan.Groups, readsOnSource))
		moving := checkpoint.IsMoving(unread) || slices.ContainsFunc(rows, func(r checkpoint.Row) bool {
			return r.State == checkpoint.StatePending || r.State == checkpoint.StateTargetUnreadable || r.State == checkpoint.StateUnstable
		})
		slowSource := errors.Is(unread, context.DeadlineExceeded)
		retry := moving && time.Since(began) <= grace.Period || slowSource && time.Since(began) < waiting.AtMost(ctx, plannedSourceTimeout)
		if !retry || !pause.For(ctx, coordinatorRetry) {
			j.checkGroupsAtCut(run, rows)
			res := j.commitLogStarts(ctx, run, rows, j.groupsResult(rows, unread))
			res.Detail = phrase.Clauses(res.Detail, j.convertGroups(ctx, run, rows))
			return res, ctx.Err()
		}
	}
}

// commitGroupsOnce commits the offsets at which groups resume, and stores with the run those that it cannot commit. unread
// says why a planned failover could not fetch all offsets from the source, and used stored ones instead.
func (j *job) commitGroupsOnce(ctx context.Context, run *model.FailoverRun) (rows []checkpoint.Row, unread, err error) {
	if err := j.View.Barrier(ctx); err != nil {
		return nil, nil, err
	}
	ctx = waitingForSource(ctx, j.opts.Planned && j.observed.Source == nil)
	rows, unread, err = j.planGroups(ctx, j.opts, j.observed.scope, j.endedLanes(), j.Journal.Frozen(j.Link.Name, run.ID), j.offsetsOfCut(run), !j.resumed || j.observed.Source == nil)
	if err != nil {
		return nil, nil, err
	}
	for i := range rows {
		noteSourceOffset(&rows[i])
	}
	if err := j.Bases.Save(ctx, rows); err != nil {
		return nil, nil, err
	}
	rows = checkpoint.Apply(ctx, j.Dst, rows)
	return rows, unread, j.storeUncommitted(ctx, uncommittedOf(rows))
}

// noteSourceOffset stores the source offset of a group that keeps an earlier commit on the target, or that of a test. A repair then
// needs no source, and the offset does not pass for one that was committed after the failover.
func noteSourceOffset(r *checkpoint.Row) {
	repeats := r.State.CommittedOnTarget() && r.Again > 0
	tested := r.Committer == checkpoint.Member && r.Base.Past.Visit.Tested > 0
	if !repeats && !tested || r.Translated < 0 || r.Write || r.Base.Suspect != nil {
		return
	}
	b := &r.Base
	if b.At.IsZero() {
		b.At = time.Now()
		if r.DstGroup != r.Group {
			b.DstGroup = r.DstGroup
		}
	} else if r.Committer == checkpoint.Member {
		b.Past = b.Past.WithMembers(b.Next, r.Target)
	}
	b.Past.Rewound = b.Past.Rewound && r.Translated == b.Next // a repair still caps the translation
	b.Source, b.Next = r.Source, r.Translated
	b.Home, b.Ahead = false, r.Kind == offsetsync.Ahead
	r.Save = true
}

// endedLanes returns the observed lanes with the states that are stored now.
func (j *job) endedLanes() []Lane {
	lanes := slices.Clone(j.observed.Lanes)
	for i := range lanes {
		l := &lanes[i]
		l.State, l.Found = j.View.Lane(l.Lane)
		if l.Found && (replicator.Ended(l.State) || errors.Is(l.Err, term.ErrNoLeader)) {
			l.Err = l.State.Fault
		}
	}
	return lanes
}

// readsAfter returns what the groups skip and repeat with the offsets that the run has left them.
func (j *job) readsAfter(ctx context.Context, rows []checkpoint.Row) []outcome.Group {
	p := j.observed
	p.Lanes, p.Groups, p.account = j.endedLanes(), rows, j.Differences.Account()
	p.Inventory.Groups, p.FailedOver = nil, nil
	if p.hasOtherProducer() { // it may have written more since the plan
		p.counted = j.countUnread(ctx, &p)
	}
	v := newVerdict(p, j.opts)
	return v.withUnset(byGroup(v.groupOffsets(v.lanesByKey())))
}

// storeUncommitted stores the offsets that are still to be committed. If there are none, an older list stays. That is
// harmless, because ResumeOffset.replaces rejects an entry that its base has overtaken.
func (j *job) storeUncommitted(ctx context.Context, left []uncommitted) error {
	if len(left) > 0 {
		return KeepAll(ctx, j.hold, keptUncommitted, left)
	}
	return nil
}

// groupsResult names each group with an offset that is not committed, and the first such partition.
func (j *job) groupsResult(rows []checkpoint.Row, unread error) Result {
	var left []string
	var last, remedy string
	for _, r := range rows {
		if !outstanding(r) {
			continue
		}
		if r.Group != last {
			left = append(left, fmt.Sprintf("%s in %s (%s)", r.Group, r.Key, r.State))
			last = r.Group
		}
		if r.State == checkpoint.StateActiveOnTarget {
			remedy = "; stop the members on " + j.Dst.Name() + ", and resume before consumers of these partitions start"
		}
	}
	all := countGroups(rows)
	detail := phrase.Count(all, "group")
	switch kept := xslices.Map(outcomes(rows), func(o model.GroupOutcome) string { return o.Group }); {
	case len(left) > 0:
		return Result{Left: fmt.Sprintf("the offsets of %d of %s could not be committed: %s%s", len(left), detail, phrase.List(left), remedy)}
	case kafka.Transient(unread):
		return Result{Left: fmt.Sprintf("the newest offsets could not be read from %s, so groups have those that were synced last: %v", j.Src.Name(), unread)}
	case len(kept) > 0:
		detail += fmt.Sprintf(", %d of them keep their committed offsets on %s (%s)", len(kept), j.Dst.Name(), phrase.List(kept))
	}
	if names := heldGroups(rows); len(names) > 0 {
		detail += fmt.Sprintf("; %s held before the committed offsets (%s)", phrase.Count(len(names), "pipeline"), phrase.List(names))
	}
	return Result{Detail: detail, Skipped: all == 0}
}
