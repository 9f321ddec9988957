package apiview

import (
	"slices"

	"lockstep/checkpoint"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
)

// groupOutcome returns what a group would skip and repeat, or nil if that is not known.
func (v Groups) groupOutcome(s checkpoint.Summary) *model.ReadOutcome {
	g := outcome.Find(v.Outcomes, s.Group)
	if !v.Judged || len(g.Partitions) == 0 && slices.ContainsFunc(s.Rows, lacksOffset) {
		return nil
	}
	return &model.ReadOutcome{Skips: g.Skips(), Repeats: g.Repeats(), Cause: g.Cause(), Remedy: v.outcomeRemedy(s, g).String()}
}

// partitionOutcome is groupOutcome for one row.
func (v Groups) partitionOutcome(r checkpoint.Row) *model.ReadOutcome {
	partitions := outcome.Find(v.Outcomes, r.Group).Partitions
	i, found := slices.BinarySearchFunc(partitions, outcome.InPartition{Topic: r.Topic, Partition: r.Partition}, outcome.InPartition.Compare)
	var o outcome.Outcome
	if found {
		o = partitions[i].Outcome
	} else if !v.Judged || lacksOffset(r) {
		return nil
	}
	return &model.ReadOutcome{Skips: o.Skips(), Repeats: o.Repeats(), Cause: o.Cause()}
}

// lacksOffset reports whether one of a row's offsets is missing or no longer followed. That such a row has no outcome does not mean that it skips nothing.
func lacksOffset(r checkpoint.Row) bool {
	return r.Topic == "" || r.Source < 0 || r.Translated < 0 || r.Target < 0 || r.TargetUnknown || r.State == checkpoint.StateTargetUnreadable ||
		r.State == checkpoint.StateFailedOver
}

// outcomeRemedy says how to spare a group its skips or repeats. It is empty if only the remedy of the group's state can.
func (v Groups) outcomeRemedy(s checkpoint.Summary, g outcome.Group) (remedy model.Advice) {
	if g.Repairable {
		before := ""
		if s.Positions[checkpoint.StateActiveOnTarget] > 0 {
			before = "stop the members on the target; then "
		}
		remedy = model.CmdRepairGroups.With(checkpoint.GroupArgument(g.Name), v.Link).In(before, "")
	}
	if slices.ContainsFunc(g.Partitions, func(p outcome.InPartition) bool { return len(p.OnSource) > 0 }) {
		remedy = remedy.And(model.CmdGaps.With(v.Link).In("let the group catch up on the source, or ", " lists the records that the target lacks"))
	}
	return remedy
}
