package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"lockstep/internal/model"
	"lockstep/internal/outcome"
)

// Accept syncs groups that passes leave alone because another client committed on the target, or because the source's offset
// is suspect. Groups with members on the target are not changed, and a pipeline goes no further than its held offsets. With
// dryRun nothing is written. The result has a step for each offset that changes, or one refusal for a group in which none
// does. An error means that no offset was committed.
func (s *Syncer) Accept(ctx context.Context, groups []string, dryRun bool) ([]model.OrderStep, error) {
	return s.AcceptSkips(ctx, groups, nil, dryRun)
}

// AcceptSkips is Accept, and also lets a group that is in sync skip the records that its outcomes name.
func (s *Syncer) AcceptSkips(ctx context.Context, groups []string, outcomes []outcome.Group, dryRun bool) ([]model.OrderStep, error) {
	if err := s.acquire(ctx); err != nil {
		return nil, err
	}
	defer s.release()
	run := s.newPassRun()
	if err := run.mayAccept(); err != nil {
		return nil, err
	}
	groups = slices.Compact(slices.Sorted(slices.Values(groups)))
	if err := run.readInputs(ctx, run.selection.want); err != nil { // all selected groups: the Observer forgets those that are not wanted
		return nil, fmt.Errorf("%w; %s", err, model.CmdRepairGroups.With("GROUP", s.opt.Link).In("", " needs no source"))
	}
	run.outcomes = outcomes
	run.accept = make(map[string]bool, len(groups))
	var names []string
	refused := make(map[string]string)
	for _, g := range groups {
		if why := run.whyNotAcceptable(g, run.bases); why != "" {
			refused[g] = why
			continue
		}
		names = append(names, g)
		run.accept[g] = true
	}
	rows, err := run.planGroups(ctx, names)
	if err == nil && run.findSkips(rows) {
		rows, err = run.planGroups(ctx, names)
	}
	if err != nil {
		return nil, err
	}
	planned := byGroup(slices.Clone(rows))
	if !dryRun {
		rows, err = run.storeAndCommit(ctx, rows)
		run.annotateRows(rows)
		if err == nil || anyWritten(rows) {
			run.publishAccepted(ctx, names, rows)
		}
		if err != nil {
			return nil, err
		}
	}
	return run.acceptSteps(groups, refused, planned, byGroup(rows), dryRun), nil
}

func (run *passRun) mayAccept() error {
	switch {
	case run.hold.Source != "":
		return fmt.Errorf("the source was replaced: %s", run.hold.Source)
	case run.hold.Writes != "":
		return errors.New(run.hold.Writes)
	case !run.settings.Sync:
		return errors.New("groups.sync is false: no offsets are committed on the target")
	}
	return nil
}

// whyNotAcceptable returns why a group cannot be planned, or "" if it can.
func (run *passRun) whyNotAcceptable(group string, bases map[string]map[Key]Base) string {
	if why := run.settings.Filter.Excludes(group); why != "" {
		return "the group is excluded: " + why
	}
	if err := run.source.Failed[group]; err != nil {
		return fmt.Sprintf("the group's committed offsets on the source cannot be read: %v", err)
	}
	_, onSource := run.source.Groups[group]
	_, hasBases := bases[group]
	switch {
	case !onSource && run.source.Partial != nil:
		return fmt.Sprintf("the group may exist on the source, which did not list all of its groups: %v", run.source.Partial)
	case !onSource && !hasBases:
		return "there is no such group on the source"
	}
	return ""
}

func anyWritten(rows []Row) bool {
	return slices.ContainsFunc(rows, func(r Row) bool { return r.State == StateSynced })
}

// publishAccepted publishes the accepted groups' rows without waiting for a pass. The next pass plans them again.
func (run *passRun) publishAccepted(ctx context.Context, names []string, rows []Row) {
	groupRows := byGroup(rows)
	for _, name := range names {
		if rs := groupRows[name]; len(rs) > 0 {
			run.cache.put(name, rs)
			run.cache.groups[name].replan = true
		}
	}
	p := run.syncer.Last()
	if p.At.IsZero() {
		return // there is no Pass to add the rows to yet
	}
	p.Rows = run.cache.allRows()
	run.syncer.publish(ctx, p)
}

// acceptSteps builds the result of Accept. planned and rows are each group's rows before and after the commit.
func (run *passRun) acceptSteps(groups []string, refused map[string]string, planned, rows map[string][]Row, dryRun bool) []model.OrderStep {
	var out []model.OrderStep
	for _, g := range groups {
		if why := refused[g]; why != "" {
			out = append(out, run.refusedStep(g, "-", why))
			continue
		}
		before := len(out)
		for i, r := range planned[g] {
			if skips, accepted := run.skips[groupKey{g, r.Key}]; accepted && r.Save {
				out = append(out, run.skipStep(r, rows[g][i], skips, dryRun))
			} else if r.Write || r.Forget {
				out = append(out, run.acceptStep(r, rows[g][i], dryRun))
			}
		}
		if len(out) == before {
			state, detail := worstState(planned[g])
			why := nothingToDo(state, detail)
			if state == StateFailedOver {
				why += "; " + model.CarryAdvice(run.syncer.opt.Link).String()
			}
			if waits := run.resumption.waits(g); waits != "" && (state == StateSynced || state == StateUnstable) {
				why = (&HeldError{waits}).Error()
			}
			out = append(out, run.refusedStep(g, string(state), why))
		}
	}
	return out
}

func (run *passRun) refusedStep(group, state, why string) model.OrderStep {
	return model.OrderStep{Subject: run.syncer.opt.Link + ":" + group, State: state, Refused: why}
}

func nothingToDo(state State, detail string) string {
	if state == StateSynced {
		return "the group's committed offsets are already in sync with the source"
	}
	return detail
}

// worstState returns the worst state among rows, and the detail of the first row in that state.
func worstState(rows []Row) (State, string) {
	state, detail := StateSynced, ""
	for i := range rows {
		if rows[i].State.Compare(state) > 0 {
			state, detail = rows[i].State, rows[i].Detail
		}
	}
	return state, detail
}

// acceptStep describes the planned change of one offset, and its result.
func (run *passRun) acceptStep(plan, result Row, dryRun bool) model.OrderStep {
	s := model.OrderStep{Subject: fmt.Sprintf("%s:%s %s", run.syncer.opt.Link, plan.Group, plan.Key), State: run.stateBefore(plan), CanUndo: plan.Target >= 0}
	if plan.Forget {
		s.CanUndo = false
		s.Does = plan.Detail
		s.Done = !dryRun
		return s
	}
	from := "nowhere"
	if plan.Target >= 0 {
		from = fmt.Sprint(plan.Target)
	}
	s.Does = fmt.Sprintf("target %s/%d: %s -> %d, as the committed offset on the source is %d", plan.DstTopic, plan.Partition, from, plan.Translated, plan.Source)
	if e := run.resumption.overrides[groupKey{plan.Group, plan.Key}]; e != nil && e.committed.Offset != plan.Source {
		s.Does = fmt.Sprintf("target %s/%d: %s -> %d, for source offset %d; the group has committed %d",
			plan.DstTopic, plan.Partition, from, plan.Translated, plan.Source, e.committed.Offset)
	}
	s.Does += run.acceptEffect(plan)
	if dryRun {
		return s
	}
	s.Done = result.State == StateSynced || result.Resume != nil && result.Target == plan.Translated
	if !s.Done {
		s.Error = fmt.Sprintf("%s: %s", result.State, result.Detail)
	}
	return s
}

// stateBefore returns the cached state of the row's partition, or "-" if there is none. Once publishAccepted has run, that is
// the state after the commit.
func (run *passRun) stateBefore(r Row) string {
	if k := run.cache.groups[r.Group]; k != nil {
		for i := range k.rows {
			if k.rows[i].Key == r.Key {
				return string(k.rows[i].State)
			}
		}
	}
	return "-"
}
