package recovery

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/api"
	"lockstep/internal/base/finding"
	"lockstep/internal/model"
)

var dr = api.Link{Name: "dr", Source: "a", Target: "b"}

func TestPairFor(t *testing.T) {
	t.Parallel()
	back := api.Link{Name: "back", Source: "b", Target: "a", ReverseOf: "dr"}
	toC := api.Link{Name: "far", Source: "a", Target: "c"}
	second := api.Link{Name: "logs", Source: "a", Target: "b"}
	staging := api.Link{Name: "staging", Source: "a", Target: "b", Staging: true}
	for name, c := range map[string]struct {
		links           []api.Link
		named, to, want string
	}{
		"away":                      {[]api.Link{back, dr}, "", "b", "dr back"},
		"home":                      {[]api.Link{dr, back}, "", "a", "dr back"},
		"by the reverse link":       {[]api.Link{dr, back, second}, "back", "b", "dr back"},
		"without a reverse link":    {[]api.Link{dr}, "", "a", "dr "},
		"another link leads away":   {[]api.Link{toC, dr, back}, "", "a", "dr back"},
		"staging is no standby":     {[]api.Link{staging, dr, back}, "", "b", "dr back"},
		"two links end there":       {[]api.Link{dr, back, second}, "", "b", "2 links join cluster b with another (dr, logs)"},
		"the link does not join it": {[]api.Link{dr, back, toC}, "dr", "c", `--to "c": want one of a, b`},
		"an unknown link":           {[]api.Link{dr}, "x", "b", `no link "x"`},
		"a cluster for a link":      {[]api.Link{dr}, "b", "", "name it with --to b"},
		"no cluster":                {[]api.Link{dr}, "", "", "with --to: one of a, b"},
	} {
		forward, reverse, err := pairFor(c.links, c.named, c.to)
		if got := fmt.Sprint(forward.Name, " ", reverse.Name, " ", err); !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestKindAfter(t *testing.T) {
	t.Parallel()
	for phase, want := range map[model.LinkPhase][2]string{ // to the target, to the source
		model.PhaseCopying:    {"failover", "done"},
		model.PhaseInWaves:    {"failover", "refused"},
		model.PhaseFailedOver: {"failback", "failback"},
		model.PhaseReversed:   {"refused", "refused"},
		"":                    {"failover", "failover"},
		model.PhaseIdle:       {"refused", "refused"},
	} {
		for i, to := range []string{"b", "a"} {
			if got := decided(kindAfter(dr, phase, to)); got != want[i] {
				t.Errorf("%s, to %s: %s, want %s", phase, to, got, want[i])
			}
		}
	}
}

func decided(kind model.FailoverKind, err error) string {
	if err != nil {
		return "refused"
	} else if kind == "" {
		return "done"
	}
	return string(kind)
}

func TestResumption_OnlyOfWhatASwitchoverStarts(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		kind     model.FailoverKind
		options  model.FailoverOptions
		state    model.RunState
		to, want string
	}{
		"a planned failover":           {model.KindFailover, model.FailoverOptions{Planned: true}, model.RunInterrupted, "b", "failover"},
		"one in the other direction":   {model.KindFailover, model.FailoverOptions{Planned: true}, model.RunInterrupted, "a", "refused"},
		"a wave":                       {model.KindFailover, model.FailoverOptions{Planned: true, Topics: []string{"t"}}, model.RunFailed, "b", "refused"},
		"an unplanned failover":        {model.KindFailover, model.FailoverOptions{}, model.RunRunning, "b", "refused"},
		"one that may never end":       {model.KindFailover, model.FailoverOptions{}, model.RunPartly, "b", "done"},
		"its own failback":             {model.KindFailback, model.FailoverOptions{Lossless: true}, model.RunPartly, "a", "failback"},
		"a failback that keeps a tail": {model.KindFailback, model.FailoverOptions{Tail: "keep"}, model.RunFailed, "b", "refused"},
		"a discard":                    {model.KindDiscard, model.FailoverOptions{}, model.RunFailed, "a", "refused"},
	} {
		m, err := resumption(dr, []model.FailoverRun{{State: c.state, Plan: model.FailoverPlan{Kind: c.kind, Options: c.options}}}, c.to)
		if got := decided(m.kind, err); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestObstacle(t *testing.T) {
	t.Parallel()
	with := func(k finding.Kind) model.FailoverPlan {
		return model.FailoverPlan{Safe: "yes", Findings: []model.Finding{k.New("", nil)}}
	}
	lacking := func(r model.TopicRisk) model.FailoverPlan {
		return model.FailoverPlan{Safe: "yes", RPO: []model.TopicRisk{r}}
	}
	for name, c := range map[string]struct {
		kind  model.FailoverKind
		plan  model.FailoverPlan
		stops bool
	}{
		"not safe":                        {model.KindFailover, model.FailoverPlan{Safe: "no"}, true},
		"lag, which the run waits for":    {model.KindFailover, lacking(model.TopicRisk{Records: new(int64(5))}), false},
		"a topic that is not selected":    {model.KindFailover, with(finding.TopicExcluded), false},
		"one that is not waited for":      {model.KindFailover, with(finding.TopicExcluded.At(model.LevelWarning)), true},
		"a group would skip records":      {model.KindFailover, with(finding.GroupBeforeStart), true},
		"another warning":                 {model.KindFailover, with(finding.ACLsDiffer), false},
		"consumers that are yet to stop":  {model.KindFailover, with(finding.GroupOnSource), false},
		"consumers that have not stopped": {model.KindFailback, with(finding.GroupOnOldSource), true},
		"no tail":                         {model.KindFailback, lacking(model.TopicRisk{Records: new(int64)}), false},
		"a tail":                          {model.KindFailback, lacking(model.TopicRisk{Records: new(int64(1))}), true},
		"a tail that may be deleted":      {model.KindFailback, lacking(model.TopicRisk{Records: new(int64), AtLeast: true}), true},
	} {
		if why := (move{kind: c.kind, link: dr, plan: c.plan}).obstacle(); (why != "") != c.stops {
			t.Errorf("%s: %q", name, why)
		}
	}
}
