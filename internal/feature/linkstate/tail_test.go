package linkstate

import (
	"testing"

	"lockstep/internal/model"
)

func TestTail_NeedsRebuild(t *testing.T) {
	t.Parallel()
	atCut := []model.FailoverRun{{Plan: model.FailoverPlan{Steps: []model.FailoverStep{{Name: "complete"}},
		Transactions: &model.Transactions{Cut: &model.LinkCut{LeftOut: map[string]int64{"first": 1}}}}}}
	seen := map[string]bool{"debits": true}
	in := func(topic string) []model.TopicRisk { return []model.TopicRisk{{Topic: topic, Records: new(int64(1))}} }
	for name, c := range map[string]struct {
		tail Tail
		want bool
	}{
		"not counted yet":                     {Tail{Failovers: atCut}, true},
		"nothing is left":                     {Tail{Failovers: atCut, Transactional: seen, Counted: true}, false},
		"only plain records are left":         {Tail{Failovers: atCut, Transactional: seen, Counted: true, Risks: in("plain")}, false},
		"a transaction is left":               {Tail{Failovers: atCut, Transactional: seen, Counted: true, Risks: in("debits")}, true},
		"a topic's first transaction is left": {Tail{Failovers: atCut, Counted: true, Risks: in("first")}, true},
		"planned":                             {Tail{Option: true, Transactional: seen}, false},
		"planned, with a split brain":         {Tail{Option: true, Transactional: seen, Counted: true, SplitBrain: true}, true},
		"a split brain without transactions":  {Tail{Option: true, Counted: true, SplitBrain: true}, false},
		"without the option":                  {Tail{Transactional: seen, Counted: true, SplitBrain: true, Risks: in("debits")}, false},
	} {
		if got := c.tail.NeedsRebuild(); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
}
