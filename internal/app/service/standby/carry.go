package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"lockstep/checkpoint"
	"lockstep/failover"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/latecommit"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/model"
)

// MoveGroups executes a model.OrderCarry or a model.OrderRepair.
func (o *Offline) MoveGroups(ctx context.Context, link string, order model.Order) ([]model.OrderStep, error) {
	s, err := o.ForFailover(ctx, link)
	if err != nil {
		return nil, err
	}
	if order.Kind == model.OrderCarry {
		return carryGroups(ctx, s, order)
	}
	if r := s.State().Check(linkstate.RepairGroups); r != nil {
		return nil, model.Refused(r)
	}
	return s.RepairGroups(ctx, order.Groups, order.DryRun)
}

// carryGroups carries over later commits. If groups can commit again, or would skip records, a dry run starts with a step that only warns.
func carryGroups(ctx context.Context, s *failover.Standby, order model.Order) ([]model.OrderStep, error) {
	link := s.Link.Name
	rows, err := laterCommits(ctx, s)
	if err != nil {
		return nil, err
	}
	rows = xslices.Filter(rows, func(r checkpoint.Row) bool { return len(order.Groups) == 0 || slices.Contains(order.Groups, r.Group) })
	steps := xslices.Map(rows, func(r checkpoint.Row) model.OrderStep { return carryStep(s, r) })
	if !order.DryRun {
		return steps, carry(ctx, s, rows, steps)
	}
	offsets := make(map[string]map[checkpoint.Key]int64)
	for _, r := range rows {
		xslices.PutIn(offsets, r.DstGroup, checkpoint.Key{Topic: r.DstTopic, Partition: r.Partition}, r.Translated)
	}
	warnings := s.WarnOfSkips(ctx, offsets)
	for _, group := range order.Groups {
		if !slices.ContainsFunc(rows, func(r checkpoint.Row) bool { return r.Group == group }) {
			steps = append(steps, model.OrderStep{Subject: link + ":" + group, Refused: "no group of that name has later commits to carry over"})
		}
	}
	if names := latecommit.Reading(ctx, s); len(names) > 0 {
		warnings = append(warnings, fmt.Sprintf("%s with members on %s (%s) can commit again: stop them, and repeat this command",
			phrase.Count(len(names), "group"), s.Src.Name(), phrase.List(names)))
	}
	if len(warnings) > 0 {
		steps = slices.Insert(steps, 0, model.OrderStep{Subject: link, Warning: strings.Join(warnings, "; ")})
	}
	return steps, nil
}

// laterCommits is latecommit.Find, but rejects a link that can have none.
func laterCommits(ctx context.Context, s *failover.Standby) ([]checkpoint.Row, error) {
	state := s.State()
	if r := state.Check(linkstate.Carry); r != nil {
		return nil, model.Refused(r)
	}
	rows, err := latecommit.Find(ctx, s)
	if err != nil {
		return nil, fmt.Errorf("read the groups of cluster %s: %w", s.Src.Name(), err)
	}
	if state.Open != nil && len(rows) == 0 {
		return nil, model.Refused(linkstate.Unfinished(*state.Open))
	}
	return rows, nil
}

func carryStep(s *failover.Standby, r checkpoint.Row) model.OrderStep {
	from := "no offset"
	if r.Target >= 0 {
		from = fmt.Sprint(r.Target)
	}
	step := model.OrderStep{Subject: fmt.Sprintf("%s:%s %s", s.Link.Name, r.Group, r.Key), State: finding.LaterCommits.Name,
		Does: fmt.Sprintf("target %s/%d: %s -> %d, past %s that it has read on %s", r.DstTopic, r.Partition, from, r.Translated, phrase.Count(int(r.Again), "record"), s.Src.Name())}
	if r.Blocked {
		step.Does, step.Refused = "", "the group has members on "+s.Dst.Name()+": stop them first"
	}
	return step
}

// carry commits the rows, and writes each result into the row's step.
func carry(ctx context.Context, s *failover.Standby, rows []checkpoint.Row, steps []model.OrderStep) error {
	carried, err := latecommit.Carry(ctx, s, rows)
	for i, r := range carried {
		switch {
		case r.State == checkpoint.StateSynced:
			steps[i].Done, steps[i].Refused = true, ""
		case steps[i].Refused == "":
			steps[i].Error = r.Detail
		}
	}
	return err
}

// WarnOfSkips is [failover.Standby.WarnOfSkips] for a link that may never have run.
func (o *Offline) WarnOfSkips(ctx context.Context, link string, offsets map[string]map[checkpoint.Key]int64) []string {
	if len(offsets) == 0 || !o.LinkConfig(link).Allows().Failover {
		return nil
	}
	opening, done := waiting.Optional(ctx, failover.ForeseeWithin)
	s, err := o.ForFailover(opening, link)
	cause := context.Cause(opening)
	done()
	if _, neverRan := errors.AsType[noStateError](err); neverRan {
		return nil
	}
	if err != nil {
		return []string{failover.SkipsUnchecked(link, cmp.Or(cause, err))}
	}
	return s.WarnOfSkips(ctx, offsets)
}
