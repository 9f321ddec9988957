package checkpoint

import (
	"fmt"
	"slices"

	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
)

// findSkips sets run.skips from a first plan of the accepted groups, and reports whether there are any. A group that has another
// client's commit or a suspect offset to accept has none: one command must not accept two things.
func (run *passRun) findSkips(rows []Row) bool {
	run.skips = make(map[groupKey]model.Tally)
	for group := range eachGroup(rows) {
		if slices.ContainsFunc(group, run.acceptsOffset) {
			continue
		}
		best := make(map[Key]int64)
		for _, p := range outcome.Find(run.outcomes, group[0].Group).Partitions {
			if key, skips := (Key{p.Topic, p.Partition}), p.Avoidable(); skips.Records > 0 {
				run.skips[groupKey{group[0].Group, key}] = skips
				best[key] = p.Best
			}
		}
		for _, r := range group {
			if key, lane := (groupKey{r.Group, r.Key}), run.lanes[r.Key]; r.Base.Past.Rewound && lane.Map != nil {
				skips := outcome.Partition{Map: lane.Map, TargetStart: lane.DstStart}.Spared(r.ResumeAt(), r.Base.Next, r.Base.Past)
				if best[r.Key] < r.Base.Next { // otherwise the outcome is from before the repair, and counts the same records
					skips = skips.Plus(run.skips[key])
				}
				run.skips[key] = skips
			}
		}
	}
	return len(run.skips) > 0
}

// acceptsOffset reports whether a planned row overrides another client's commit or a suspicion.
func (run *passRun) acceptsOffset(r Row) bool {
	base, known := run.bases[r.Group][r.Key]
	return r.Forget || r.Write && (base.Suspect != nil || r.Target >= 0 && !(known && base.isOwnCommit(r.Target, run.sourceReadAt)))
}

// acceptEffect returns the clauses that say what a group reads after its offset on the target is replaced.
func (run *passRun) acceptEffect(plan Row) (effect string) {
	m := run.lanes[plan.Key].Map
	if m == nil {
		return ""
	}
	if plan.Target >= 0 {
		switch o := (outcome.Partition{Map: m}).Of(outcome.Offsets{Source: plan.Source, Translated: plan.Translated, Target: plan.Target}); {
		case o.Ahead > 0:
			effect = "; back by " + phrase.GroupedCount(o.Ahead, "record") + ", which it then reads"
		case o.Behind > 0:
			effect = "; forward by " + phrase.GroupedCount(o.Behind, "record") + ", which it does not read there"
		}
	}
	stops := func(p outcome.InPartition) bool {
		return Key{p.Topic, p.Partition} == plan.Key && p.Best < plan.Translated
	}
	if !plan.Base.Past.Rewound && slices.ContainsFunc(outcome.Find(run.outcomes, plan.Group).Partitions, stops) {
		effect += "; it skips records that it has not read on the source"
	}
	return effect
}

// skipStep describes the acceptance of a skip, and its result.
func (run *passRun) skipStep(plan, result Row, skips model.Tally, dryRun bool) model.OrderStep {
	s := run.acceptStep(plan, result, dryRun)
	if skips.Records > 0 {
		s.CanUndo = false
		s.Does = fmt.Sprintf("target %s/%d: the group skips %s before offset %d, and no finding says so again", plan.DstTopic, plan.Partition, phrase.Records(skips), plan.Translated)
	}
	return s
}
