package service

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"lockstep/api"
	"lockstep/failover"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
)

//lockstep:race
func TestLinkStatus_Precedence(t *testing.T) {
	t.Parallel()
	stop := &offsetsync.Stop{By: "ops", At: time.Unix(1_700_000_000, 0)}
	intruder := &failover.Intruder{Topic: "orders", Offset: 7}
	for name, c := range map[string]struct {
		facts    linkFacts
		held     model.Reason
		problems int
		added    int // problems
		lane     model.State
		state    string
		reason   string
		safe     string
	}{
		"all lanes copy":                     {lane: model.StateCopying, state: "copying", safe: "yes"},
		"a topic has a problem":              {problems: 1, lane: model.StateCopying, state: "degraded", safe: "yes"},
		"a problem hides no stopped lane":    {problems: 1, lane: model.StateStopped, state: "stopped", safe: "yes"},
		"a failed-over topic is written to":  {facts: linkFacts{intruder: intruder}, added: 1, lane: model.StateCopying, state: "degraded", safe: "yes"},
		"paused while lanes still copy":      {held: model.ReasonPaused, problems: 1, lane: model.StateCopying, state: "paused", reason: "paused", safe: "yes"},
		"another instance owns it":           {held: model.ReasonSuperseded, lane: model.StateCopying, state: "not_owned", reason: "superseded", safe: "yes"},
		"stopped as a whole":                 {held: model.ReasonStateLost, lane: model.StateCopying, state: "stopped", reason: "state_lost", safe: "yes"},
		"failed over while paused":           {facts: linkFacts{stop: stop}, held: model.ReasonPaused, lane: model.StateClosed, state: "failed_over", reason: "failed_over", safe: "no"},
		"failed over and written to":         {facts: linkFacts{stop: stop, intruder: intruder}, lane: model.StateClosed, state: "failed_over", reason: "split_brain", safe: "no"},
		"the other direction hides the rest": {facts: linkFacts{stop: stop, reversed: true, intruder: intruder}, held: model.ReasonPaused, lane: model.StateClosed, state: "closed", reason: "other_direction", safe: "no"},
	} {
		f := c.facts
		f.figures = replicator.LinkStatus{Reason: c.held, Lanes: []model.LaneStatus{{State: c.lane}}}
		f.details = api.Link{Name: "dr", Problems: make([]api.TopicProblem, c.problems), SafeToFailOver: api.Safety{Answer: "yes"}, Alarms: api.AlarmCounts{Warning: 1}}
		f.lanes = apiview.Lanes(f.figures.Lanes)
		got := linkStatus(f)
		if got.State != c.state || got.Reason != c.reason || got.SafeToFailOver.Answer != c.safe || len(got.Problems) != c.problems+c.added {
			t.Errorf("%s: state %q, reason %q, safe %q, %d problems", name, got.State, got.Reason, got.SafeToFailOver.Answer, len(got.Problems))
		}
		if over := f.stop != nil; over != (got.Alarms.Warning == 0) || over != got.Since.Equal(stop.At) || over && got.Remedy == "" {
			t.Errorf("%s: alarms %+v, since %v, remedy %q", name, got.Alarms, got.Since, got.Remedy)
		}
	}
}

func TestClearSpeed(t *testing.T) {
	t.Parallel()
	s := replicator.LinkStatus{SourceRoundTrip: time.Second, TargetRoundTrip: time.Second, Lanes: []model.LaneStatus{{Bottleneck: model.Bottleneck{Limit: model.LimitCPU}}}}
	clearSpeed(&s)
	if d := cmp.Diff(replicator.LinkStatus{Lanes: []model.LaneStatus{{}}}, s); d != "" {
		t.Error(d)
	}
}
