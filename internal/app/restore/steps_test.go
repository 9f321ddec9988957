package restore

import (
	"slices"
	"testing"
)

func TestStepFacts_SelectTheSteps(t *testing.T) {
	t.Parallel()
	plain := []step{stepCopy, stepSchemas, stepVerify, stepCheckFailover, stepPromote}
	resumed := []step{stepSchemas, stepVerify, stepPromote}
	unfinished := []step{stepCopy, stepSchemas}
	for name, c := range map[string]struct {
		facts stepFacts
		want  []step
	}{
		"plain":                     {stepFacts{}, plain},
		"problems":                  {stepFacts{problems: true, relaxed: true}, unfinished},
		"problems, forced":          {stepFacts{problems: true, force: true}, plain},
		"promotion began":           {stepFacts{promotionBegan: true}, resumed},
		"promotion began, problems": {stepFacts{promotionBegan: true, problems: true}, resumed},
		"lenient configs":           {stepFacts{relaxed: true}, []step{stepCopy, stepSchemas, stepVerify, stepArchivedConfigs, stepCheckFailover, stepPromote}},
		"rules":                     {stepFacts{rules: true}, []step{stepCopy, stepSchemas, stepVerify, stepFinishWithRules}},
		"rules, problems":           {stepFacts{rules: true, problems: true}, unfinished},
	} {
		var got []step
		for s := range stepCount {
			if c.facts.needs(s) {
				got = append(got, s)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the steps are %v, want %v", name, got, c.want)
		}
	}
}
