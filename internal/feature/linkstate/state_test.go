package linkstate

import (
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/config"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

var (
	link    = config.Link{Name: "dr", Source: "primary", Target: "backup", Topics: config.Topics{Include: []string{"orders", "users", "later"}}}
	whole   = offsetsync.Stop{ID: "whole", At: time.Unix(10, 0)}
	wave    = offsetsync.Stop{ID: "wave", At: time.Unix(5, 0), Topics: []string{"orders", "logs"}}
	restore = offsetsync.Stop{ID: "restore", Topics: []string{"orders"}, Restores: true}
	birth   = offsetsync.Stop{ID: offsetsync.BirthStop}
)

func stops(all ...offsetsync.Stop) Records { return Records{Link: link, Stops: all} }

func (r Records) with(runs ...model.FailoverRun) Records {
	r.Runs = runs
	return r
}

func (r Records) ofAReverseLink() Records {
	r.Link.ReverseOf = "other"
	return r
}

func lifted(s offsetsync.Stop) offsetsync.Stop {
	s.Lifted = true
	return s
}

func failbackAt(second int64, release model.RunState) model.FailoverRun {
	return model.FailoverRun{ID: "back", Began: time.Unix(second, 0),
		Plan: model.FailoverPlan{Kind: model.KindFailback, Steps: []model.FailoverStep{{Name: "release", State: release}}}}
}

func TestOf_PhaseAndTopics(t *testing.T) {
	t.Parallel()
	topics := []string{"orders", "users", "later", "logs"}
	all := func(s TopicState) []TopicState { return []TopicState{s, s, s, Excluded} }
	for name, c := range map[string]struct {
		records Records
		phase   Phase
		topics  []TopicState
	}{
		"copying":             {stops(), Copying, all(Copied)},
		"new reverse link":    {stops().ofAReverseLink(), Idle, all(Copied)},
		"withheld":            {stops(birth).ofAReverseLink(), Idle, all(Copied)},
		"released":            {stops(lifted(birth)).ofAReverseLink(), Copying, all(Copied)},
		"discarded":           {stops(lifted(whole)), Copying, all(Copied)},
		"restore":             {stops(restore), Copying, []TopicState{Restoring, Copied, Copied, Excluded}},
		"wave":                {stops(wave).with(failbackAt(20, model.RunDone)), InWaves, []TopicState{Moved, Copied, Copied, Moved}},
		"unfinished wave":     {stops(wave).with(model.FailoverRun{ID: "wave", State: model.RunPartly}), InWaves, []TopicState{Moving, Copied, Copied, Moving}},
		"wave, then the rest": {stops(wave, whole).with(model.FailoverRun{ID: "whole", State: model.RunFailed}), FailedOver, []TopicState{Moved, Moving, Moving, Moved}},
		"failed over":         {stops(whole), FailedOver, all(Moved)},
		"selected again since the failover": {stops(whole).with(model.FailoverRun{ID: "whole", State: model.RunDone, Plan: model.FailoverPlan{Excluded: []string{"later"}}}),
			FailedOver, []TopicState{Moved, Moved, Excluded, Excluded}},
		"failback before its release": {stops(whole).with(failbackAt(20, model.RunWaiting)), FailedOver, all(Moved)},
		"failed back":                 {stops(whole).with(failbackAt(20, model.RunRunning)), Reversed, all(Moved)},
		"an earlier failback":         {stops(whole).with(failbackAt(1, model.RunDone)), FailedOver, all(Moved)},
	} {
		s := Of(c.records)
		var got []TopicState
		for _, topic := range topics {
			got = append(got, s.Topic(topic))
		}
		if s.Phase != c.phase || !slices.Equal(got, c.topics) {
			t.Errorf("%s: got phase %d and topics %d, want %d and %d", name, s.Phase, got, c.phase, c.topics)
		}
	}
}

func TestTable_HasNoEmptyCell(t *testing.T) {
	t.Parallel()
	for command, r := range table {
		if r.waitsFor == nil || slices.ContainsFunc(append(r.phases[:], r.wave, r.restore), func(c cell) bool { return c == nil }) {
			t.Errorf("the row of command %d has an empty cell", command)
		}
	}
}

func TestCheck_NamesCauseAndNextStep(t *testing.T) {
	t.Parallel()
	open := func(r Records, state model.RunState, partly string) Records {
		r.Open = &model.FailoverRun{ID: "run", State: state,
			Plan: model.FailoverPlan{Link: "dr", Kind: model.KindFailover, Steps: []model.FailoverStep{{Name: partly, State: model.RunPartly}}}}
		return r
	}
	const resume = "lockstep failover resume dr finishes it"
	reversed := stops(whole).with(failbackAt(20, model.RunDone))
	for name, c := range map[string]struct {
		records Records
		command Command
		topic   string
		want    string
	}{
		"failover":                       {stops(), RunFailover, "", ""},
		"second failover":                {stops(whole), RunFailover, "", "was failed over to backup at 1970-01-01T00:00:10Z (run whole): lockstep failback plan dr"},
		"failover after a failback":      {reversed, RunFailover, "", "is idle while the link in the other direction copies"},
		"wave of other topics":           {stops(wave), RunFailover, "users", ""},
		"wave of a moved topic":          {stops(wave), RunFailover, "orders", "1 topic (orders) already failed over"},
		"wave while groups are left":     {open(stops(wave), model.RunPartly, "groups"), RunFailover, "users", ""},
		"the same wave again":            {open(stops(wave), model.RunPartly, "groups"), RunFailover, "orders", resume},
		"wave while seals are left":      {open(stops(wave), model.RunPartly, "seal"), RunFailover, "users", resume},
		"drill of an idle link":          {stops(birth), RunDrill, "", "is idle until a failback"},
		"drill of a released link":       {stops(lifted(birth)), RunDrill, "", ""},
		"drill after a failover":         {stops(whole), RunDrill, "", "was failed over"},
		"drill while groups are left":    {open(stops(wave), model.RunPartly, "groups"), RunDrill, "", resume},
		"failback without a failover":    {stops(), RunFailback, "", "was not failed over"},
		"failback of a wave":             {stops(wave), RunFailback, "", "lockstep failover run dr --planned"},
		"failback of a partly done run":  {open(stops(whole), model.RunPartly, "groups"), RunFailback, "", ""},
		"failback of a failed run":       {open(stops(whole), model.RunFailed, ""), RunFailback, "", resume},
		"discard after a failback":       {reversed, RunDiscard, "", "a planned failover of the reverse link returns to primary"},
		"carry after a failback":         {reversed, Carry, "", "is idle"},
		"carry after a wave":             {stops(wave), Carry, "", ""},
		"order after a failover":         {stops(whole), Order, "", "lockstep failback run dr makes primary the standby"},
		"restore of a topic in progress": {stops(restore), RunRestore, "orders", "already restoring orders"},
	} {
		got := Of(c.records).Check(c.command, strings.Fields(c.topic)...)
		if (got == nil) != (c.want == "") || got != nil && !strings.Contains(got.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, got, c.want)
		}
	}
}

// A running node relies on this: it holds a stop of the whole link, and returns the refusal.
func TestCheck_NoOrderWhileTheLinkIsStopped(t *testing.T) {
	t.Parallel()
	for _, r := range []Records{stops(birth), stops(whole), stops(whole).with(failbackAt(20, model.RunDone))} {
		if Of(r).Check(Order) == nil {
			t.Errorf("orders are allowed when %s", Of(r))
		}
	}
}
