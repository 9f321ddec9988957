package apiview

import (
	"testing"

	"lockstep/checkpoint"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
)

func oneGroup(r checkpoint.Row) Groups {
	r.Group, r.Key = "g", checkpoint.Key{Topic: "orders"}
	return Groups{Link: "dr", Judged: true, Pass: checkpoint.Pass{Rows: []checkpoint.Row{r}}}
}

func TestGroups_ClaimNoOutcomeWithoutOffsets(t *testing.T) {
	t.Parallel()
	for name, r := range map[string]checkpoint.Row{
		"the target is unreadable": {State: checkpoint.StateTargetUnreadable},
		"no offset on the target":  {State: checkpoint.StateNotYetCopied, Target: -1},
		"no translation":           {State: checkpoint.StateLaneHeld, Translated: -1},
	} {
		if g, err := oneGroup(r).One("g"); err != nil || g.Outcome != nil || g.Positions[0].Outcome != nil {
			t.Errorf("%s: %+v, %v", name, g, err)
		}
	}
}

func TestGroups_NameTheRemedyOfAnOutcome(t *testing.T) {
	t.Parallel()
	records := []model.Difference{{Tally: model.Tally{Records: 3, Count: model.CountExact}}}
	for want, c := range map[string]struct {
		state      checkpoint.State
		outcome    outcome.Outcome
		repairable bool
	}{
		"stop the members on the target; then lockstep groups repair g --link dr":                           {checkpoint.StateActiveOnTarget, outcome.Outcome{OnTarget: records}, true},
		"let the group catch up on the source, or lockstep gaps dr lists the records that the target lacks": {checkpoint.StateSynced, outcome.Outcome{OnSource: records}, false},
		"": {checkpoint.StateMovedOnTarget, outcome.Outcome{Ahead: 3}, false},
	} {
		v := oneGroup(checkpoint.Row{State: c.state})
		v.Outcomes = []outcome.Group{{Name: "g", Repairable: c.repairable, Partitions: []outcome.InPartition{{Topic: "orders", Outcome: c.outcome}}}}
		if got := v.All()[0].Outcome; got == nil || got.Skips.Records != 3 || got.Remedy != want {
			t.Errorf("got %+v, want 3 skips and the remedy %q", got, want)
		}
	}
}
