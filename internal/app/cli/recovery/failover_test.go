package recovery

import (
	"testing"

	"lockstep/internal/model"
)

func TestNewReason_IsOneThatWasNotConfirmed(t *testing.T) {
	t.Parallel()
	plan := func(fs ...model.Finding) model.FailoverPlan { return model.FailoverPlan{Findings: fs} }
	stopped := func(lanes ...string) model.Finding {
		return model.Finding{Level: model.LevelUnsafe, Kind: "lane_stopped", Items: lanes, Detail: "stopped"}
	}
	for name, c := range map[string]struct {
		now  model.FailoverPlan
		want string
	}{
		"the same":       {plan(stopped("a/0")), ""},
		"cleared":        {plan(), ""},
		"a new note":     {plan(stopped("a/0"), model.Finding{Level: model.LevelNote, Kind: "paused", Detail: "paused"}), ""},
		"one more lane":  {plan(stopped("a/0", "a/1")), "stopped"},
		"another reason": {plan(stopped("a/0"), model.Finding{Level: model.LevelUnsafe, Kind: "no_seal", Detail: "no seal"}), "no seal"},
	} {
		if got := newReason(plan(stopped("a/0")), c.now); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
