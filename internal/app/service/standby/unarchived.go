package standby

import (
	"slices"

	"lockstep/config"
	"lockstep/failover"
	"lockstep/internal/app/service/diagnosis"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/model"
)

// Unarchived warns of the topics that have failed over and left their archives behind. back is the reverse link, or nil; it says
// which topics were created since, and which have returned. No run stores this finding, since it follows the configuration.
func Unarchived(cfg *config.Config, s, back *failover.Standby) []model.Finding {
	if len(cfg.Archives) == 0 {
		return nil
	}
	l, state := s.Link, s.State()
	switch {
	case len(state.Failovers) == 0, state.Rests() && l.ReverseOf != "": // at home with a standby, the archives are where they were meant to be
		return nil
	case !state.Rests():
		return unarchived(cfg, l, laneTopics(s), state.IsFailedOver, "new records of {count} ({names}) have no backup: they are archived on "+l.Source+", but not on "+l.Target)
	}
	topics, away := laneTopics(s), state.IsFailedOver
	if back != nil {
		returned := back.State().IsFailedOver
		topics = append(topics, xslices.Map(laneTopics(back), back.Link.TargetTopic)...)
		slices.Sort(topics)
		away = func(topic string) bool { return state.IsFailedOver(topic) && !returned(l.TargetTopic(topic)) }
	}
	return unarchived(cfg, l, slices.Compact(topics), away, "new records of {count} ({names}) are archived only once they are copied to "+l.Source+": "+l.Target+" has no archive for them")
}

// withUnarchived returns the plan of a new failover, with a warning of the topics that would leave their archives behind.
func withUnarchived(cfg *config.Config, job *failover.Job) model.FailoverPlan {
	plan, l := job.Plan, job.Standby.Link
	if plan.LinkState != model.PhaseCopying && plan.LinkState != model.PhaseInWaves {
		return plan
	}
	moving := xslices.Set(job.Picture.Lanes, func(l failover.Lane) string { return l.Topic })
	var all finding.List
	all.Put(plan.Findings...)
	all.Put(unarchived(cfg, l, laneTopics(job.Standby), func(topic string) bool { return moving[topic] },
		"new records of {count} ({names}) would have no backup: they are archived on "+l.Source+", but not on "+l.Target)...)
	return finding.VerdictOf(all.Findings()).In(plan)
}

func unarchived(cfg *config.Config, l config.Link, topics []string, moves func(topic string) bool, text string) []model.Finding {
	lacking, lines := cfg.Unarchived(l, topics, moves)
	var advice model.Advice
	for i, line := range lines {
		words := "and: "
		if i == 0 {
			words = "check the url, and add this under archives in the service's configuration: "
		}
		advice = advice.And(model.Command{Line: line}.In(words, ""))
	}
	var list finding.List
	list.Count(finding.NoArchive, "topic", finding.Topics(lacking), text, advice)
	return list.Findings()
}

func laneTopics(s *failover.Standby) []string {
	return xslices.SortedKeys(s.View.Lanes(), func(l model.Lane) string { return l.Topic })
}

// RunsOf returns a link's runs, the newest first. Until a failback, that one has the causes of [Unarchived].
func RunsOf(cfg *config.Config, s *failover.Standby) []model.FailoverRun {
	runs := s.Journal.Runs()
	slices.Reverse(runs)
	if len(runs) > 0 && s.State().Phase != linkstate.Reversed { // only the reverse link knows whether the applications have returned
		runs[0].Plan.Causes = unarchivedCauses(cfg, s)
	}
	return runs
}

func unarchivedCauses(cfg *config.Config, s *failover.Standby) []model.Cause {
	found := Unarchived(cfg, s, nil)
	if len(found) == 0 {
		return nil
	}
	return diagnosis.OfSentences(model.FailoverPlan{Link: s.Link.Name, Findings: found})
}
