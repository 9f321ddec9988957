package service

import (
	"cmp"
	"context"
	"slices"
	"time"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/failover"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/latecommit"
	"lockstep/internal/model"
)

// lateEvery is the least pause between two reads of the old source's groups.
const lateEvery = 5 * time.Second

// lossWatch finds what the link's failovers have left on the old source.
type lossWatch struct {
	*linkEnv
	lateCommits latest[[]checkpoint.Row]
	losses      latest[[]api.Loss]
	notFollowed latest[[]model.NotFollowed]
}

// Run looks for offsets that are committed on the old source after a failover, and counts its loss, until ctx ends.
func (w *lossWatch) Run(ctx context.Context) {
	defer parallel.Start(ctx, w.watchMembers)()
	for wait := watchEvery; pause.For(ctx, wait); {
		s := w.Standby(*w.selection.Load())
		s.Src = w.src
		w.countLosses(ctx, s)
		request, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
		rows, err := latecommit.Find(request, s)
		cancel()
		wait = max(lateEvery, time.Duration(s.Link.Groups.Interval))
		if err != nil {
			continue // a source that does not respond is what a failover is for
		}
		if len(rows) > 0 && len(w.lateCommits.Load()) == 0 {
			w.log.Warn("a group has committed on the old source since the failover", "group", rows[0].Group, "topic", rows[0].Topic, "remedy", model.CarryAdvice(w.cfg.Name).String())
		}
		w.lateCommits.Store(rows)
	}
}

// watchMembers finds the groups that have not followed a recent failover. It does not wait for the source.
func (w *lossWatch) watchMembers(ctx context.Context) {
	for pause.For(ctx, lateEvery) {
		s := w.Standby(*w.selection.Load())
		var found []model.NotFollowed
		for _, f := range s.State().Failovers {
			found = append(found, s.NotFollowed(ctx, f.Run)...)
		}
		w.notFollowed.Store(found)
	}
}

// withLateCommits returns a pass whose rows show the later commits.
func (w *lossWatch) withLateCommits(p checkpoint.Pass) checkpoint.Pass {
	late := w.lateCommits.Load()
	if len(late) == 0 {
		return p
	}
	order := func(a, b checkpoint.Row) int { return cmp.Or(cmp.Compare(a.Group, b.Group), a.Key.Compare(b.Key)) }
	p.Rows = slices.Clone(p.Rows)
	for _, r := range late {
		if i, found := slices.BinarySearchFunc(p.Rows, r, order); found {
			p.Rows[i] = r
		}
	}
	return p
}

// countLosses counts the records that the link's failovers have lost. A known loss is recounted, since producers may still
// deliver records from before the failover, but at growing intervals, since counting reads them. The count is retained if the
// source fails again.
func (w *lossWatch) countLosses(ctx context.Context, s *failover.Standby) {
	var losses []api.Loss
	state := s.State()
	for _, f := range slices.Backward(state.Failovers) {
		run := f.Run
		if state.Rests() || !copyHasEnded(run) {
			continue
		}
		loss := cmp.Or(xslices.Filter(w.losses.Load(), func(loss api.Loss) bool { return loss.Run == run.ID })...)
		if time.Since(loss.At) >= recountAfter(loss, loss.At.Sub(f.At)) {
			if a, err := s.After(ctx, run); err == nil && (a.Known || loss.Records == nil) {
				loss = standby.Loss(run.ID, a)
				if err := s.StoreLoss(ctx, run.ID, a); err != nil {
					w.log.Debug("store the count of a loss", "run", run.ID, "error", err)
				}
			}
		}
		losses = append(losses, loss)
		if !f.IsWave() {
			break // a failover of the whole link includes the earlier waves
		}
	}
	losses = slices.DeleteFunc(losses, func(loss api.Loss) bool { return loss.Run == "" }) // the target did not respond
	w.losses.Store(losses)
}

// copyHasEnded reports whether a run adds no more records to the target. Until then, what the target lacks is no lower bound of the loss.
func copyHasEnded(run model.FailoverRun) bool {
	settle, complete := run.Step(failover.StepSettle), run.Step(failover.StepComplete)
	return settle != nil && !settle.Ended.IsZero() && (complete == nil || complete.State == model.RunDone)
}

// recountAfter returns how long a count stays valid. age is the time from the failover to that count.
func recountAfter(loss api.Loss, age time.Duration) time.Duration {
	switch {
	case loss.Records != nil:
		return max(time.Minute, age/4)
	case loss.Offsets > 0:
		return min(time.Minute, age/20)
	}
	return 0
}
