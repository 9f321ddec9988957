package diagnosis

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/failover"
	"lockstep/internal/base/finding"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

func lanesOf(topic string, n int32, state model.State, reason model.Reason) (out []api.Lane) {
	for p := range n {
		out = append(out, api.Lane{Link: "dr", Topic: topic, Partition: p, State: string(state), Reason: string(reason),
			Remedy: model.Remedy(reason, model.Lane{Link: "dr", Topic: topic, Partition: p})})
	}
	return out
}

func groupIn(name string, s checkpoint.State) api.Group {
	remedy, advice := checkpoint.Summary{Group: name}.Advice(s, "dr").Fields()
	return api.Group{Group: name, State: string(s), Remedy: remedy, Advice: advice}
}

func unsafe(kind string, subjects ...model.Subject) model.Finding {
	return finding.Kind{Name: kind, Level: model.LevelUnsafe}.About("detail of "+kind, model.Say("lockstep failover run dr --force accepts it"), subjects...)
}

func TestDiagnose_EachCauseOnce(t *testing.T) {
	t.Parallel()
	down := &Outage{Err: io.EOF}
	retrying, stopped := lanesOf("a", 500, model.StateRetrying, model.ReasonNetwork), lanesOf("b", 2, model.StateStopped, model.ReasonTargetLost)
	for name, c := range map[string]struct {
		Facts
		want []string // kinds, with "!" if unsafe
	}{
		"notes are for the plan": {Facts{Findings: []model.Finding{{Level: model.LevelNote, Kind: "acls_off"}}}, nil},
		"an idle link":           {Facts{Link: api.Link{Reason: "other_direction"}, Source: down, Lanes: stopped}, nil},
		"source down": {Facts{Source: down, Lanes: retrying, Groups: []api.Group{groupIn("g", checkpoint.StateSourceUnreadable)},
			Link: api.Link{GroupsUnread: "EOF", Kept: []api.Kept{{Kind: "configs", Condition: "unavailable"}}}}, []string{"source_down"}},
		"an outage hides no stopped lane": {Facts{Source: down, Lanes: slices.Concat(retrying, stopped), Findings: []model.Finding{unsafe("lane_stopped", model.OfPartition("b", 0), model.OfPartition("b", 1))}},
			[]string{"source_down", "target_lost!"}},
		"a wrong password is no outage": {Facts{Source: &Outage{Err: &kafka.ConnectError{Remedy: "fix it", Err: errors.New("denied")}}, Lanes: retrying}, []string{"source_login"}},
		"a proxy without its broker is": {Facts{Source: &Outage{Err: &kafka.ConnectError{Remedy: "add tls", Err: io.EOF}}}, []string{"source_down"}},
		"both down": {Facts{Source: down, Target: down, Lanes: retrying, Findings: []model.Finding{unsafe("target_down"), unsafe("inputs_old"), unsafe("group_unknown", model.OfGroup("g"))}},
			[]string{"source_down", "target_down!"}},
		"a deleted mirror": {Facts{Lanes: stopped, Link: api.Link{Problems: []api.TopicProblem{{Topic: "b", State: "target_lost"}}},
			Groups: []api.Group{groupIn("g", checkpoint.StateLaneHeld)}, Findings: []model.Finding{unsafe("mirror_missing", model.OfTopic("b"))}}, []string{"target_lost!"}},
		"a target broker": {Facts{Lanes: retrying[:1], Findings: []model.Finding{unsafe("below_min_isr", model.OfPartition("a", 0)), unsafe("no_leader", model.OfPartition("__consumer_offsets", 3)), unsafe("lane_blocked", model.OfPartition("a", 0))}}, []string{"below_min_isr!"}},
		"a moved group": {Facts{Groups: []api.Group{groupIn("x skips y", checkpoint.StateMovedOnTarget)}, Findings: []model.Finding{unsafe("group_skips", model.OfGroup("x skips y").Saying("skips 4 records"))}},
			[]string{"moved_on_target!"}},
		"a finding about another lane stays": {Facts{Lanes: stopped, Findings: []model.Finding{unsafe("lane_stopped", model.OfPartition("b", 0), model.OfPartition("c", 0))}}, []string{"target_lost", "lane_stopped!"}},
		"the worst first":                    {Facts{Lanes: slices.Concat(lanesOf("a", 2, model.StatePaused, model.ReasonPaused), stopped)}, []string{"target_lost", "paused"}},
		"a lost state topic": {Facts{Lanes: lanesOf("a", 2, model.StateStopped, model.ReasonStateLost), Findings: []model.Finding{unsafe("state_topic")},
			Link: api.Link{Problems: []api.TopicProblem{{Topic: "lockstep.dr.state", State: api.TopicNotInSync}}}}, []string{"state_lost!"}},
		"a failed failback": {Facts{Link: api.Link{State: api.LinkStateFailedOver}, Source: down, Run: &model.FailoverRun{State: model.RunFailed}},
			[]string{"run_open", "no_standby"}},
	} {
		c.Link.Name = "dr"
		var got []string
		for _, cause := range Diagnose(c.Facts) {
			got = append(got, cause.Kind+map[bool]string{true: "!"}[cause.Unsafe])
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: causes %q, want %q", name, got, c.want)
		}
	}
}

// Lanes and links know only when this process saw the pause.
func TestDiagnose_APauseIsOlderThanARestart(t *testing.T) {
	t.Parallel()
	paused, restarted := time.Unix(1000, 0), time.Unix(2000, 0)
	lanes := lanesOf("a", 1, model.StatePaused, model.ReasonPaused)
	lanes[0].Since = restarted
	for name, f := range map[string]Facts{
		"topic": {Lanes: lanes, Link: api.Link{Pauses: []api.Pause{{Topic: "a", By: "ops", At: paused}}}},
		"link":  {Link: api.Link{Reason: string(model.ReasonPaused), Since: restarted, Pauses: []api.Pause{{By: "ops", At: paused}}}},
	} {
		if got := Diagnose(f); len(got) != 1 || !got[0].Since.Equal(paused) || got[0].Detail != "by ops" {
			t.Errorf("%s: causes %+v, want one by ops since %v", name, got, paused)
		}
	}
}

// Whatever else is wrong, the causes are unsafe exactly if the verdict is, and every stopped lane is counted.
func TestDiagnose_HidesNothing(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	kinds := strings.Fields("lane_stopped lane_stalled lane_blocked no_leader target_down inputs_old topic_missing group_skips group_suspect configs_differ mismatch paused other")
	reasons := []model.Reason{model.ReasonNetwork, model.ReasonTooLarge, model.ReasonSourceDeleted, model.ReasonStateTopic}
	for range 500 {
		f := Facts{Link: api.Link{Name: "dr"}, plan: r.IntN(2) == 0, Source: []*Outage{nil, {}}[r.IntN(2)], Target: []*Outage{nil, {}}[r.IntN(2)],
			Groups: []api.Group{groupIn("g", checkpoint.StateMovedOnTarget)}}
		stopped := r.Int32N(30)
		f.Lanes = slices.Concat(lanesOf("a", stopped, model.StateStopped, reasons[r.IntN(len(reasons))]), lanesOf("b", 2, model.StateRetrying, model.ReasonNetwork))
		for range r.IntN(3) {
			f.Findings = append(f.Findings, unsafe(kinds[r.IntN(len(kinds))], []model.Subject{model.OfPartition("a", 0), model.OfPartition("b", 1), model.OfTopic("a"), model.OfGroup("g"), model.OfGroup("g").Saying("skips 1 record")}[r.IntN(5)]))
		}
		causes := Diagnose(f)
		if slices.ContainsFunc(causes, func(c model.Cause) bool { return c.Unsafe }) != (len(f.Findings) > 0) {
			t.Fatalf("findings %+v gave %+v", f.Findings, causes)
		}
		if stopped > 0 && !slices.ContainsFunc(causes, func(c model.Cause) bool { return c.Kind == f.Lanes[0].Reason && c.Count == int(stopped) }) {
			t.Fatalf("%d lanes stopped as %s: %+v", stopped, f.Lanes[0].Reason, causes)
		}
	}
}

func TestWholeLink_ShowsTheCommandOfItsError(t *testing.T) {
	t.Parallel()
	err := fmt.Errorf("link dr: %w", model.Command{Line: "kafka-topics.sh --create"}.In("create it: ", "").Wrap(io.EOF))
	c := Diagnose(Facts{Link: api.Link{Name: "dr", Detail: err.Error()}, Err: err})[0]
	if want := []model.NextStep{{Text: "create it", Command: "kafka-topics.sh --create"}}; c.Summary != "link dr: EOF" || !slices.Equal(c.Next, want) {
		t.Errorf("%+v", c)
	}
}

// Any client can choose a group's name. It stays one quoted word, and never becomes a command or a button.
func FuzzSteps_GroupName(f *testing.F) {
	for _, name := range []string{"g", "-x", "a b", "it's", "x; lockstep lanes rebuild dr:a/0", "'; lockstep links accept dr; '", "a\n'\\", "$(id)", "ü,", "\xff"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		causes := Diagnose(Facts{Link: api.Link{Name: "dr"}, Groups: []api.Group{groupIn(name, checkpoint.StateMovedOnTarget)}})
		want := fmt.Sprintf("lockstep groups accept %s --link dr", checkpoint.GroupArgument(name))
		if next := causes[0].Next; len(next) != 1 || next[0].Command != want || next[0].Action != nil {
			t.Errorf("steps %+v, want only %s", next, want)
		}
	})
}

func TestLanes_AllOnlyIfNoOtherLaneHasStopped(t *testing.T) {
	t.Parallel()
	f := Facts{Link: api.Link{Name: "dr"}, Lanes: lanesOf("a", 3, model.StateStopped, model.ReasonTargetLost)}
	if step := Diagnose(f)[0].Next[0]; step.Command != "lockstep lanes rebuild --link dr --all" || !step.Action.Order.All || step.Action.Role != "admin" {
		t.Errorf("%+v %+v", step, step.Action)
	}
	f.Lanes = append(f.Lanes, lanesOf("b", 1, model.StateStopped, model.ReasonSourceTruncated)...)
	want := model.Order{Kind: model.OrderRebuild, Lanes: []model.LaneRef{{Topic: "a"}}}
	if next := Diagnose(f)[0].Next; !cmp.Equal(next[0].Action.Order, want) || next[1].Command != "lockstep lanes list --link dr --state target_lost" {
		t.Errorf("%+v %+v", next, next[0].Action)
	}
}

func TestSteps_NoCommandFromASubjectOrASentence(t *testing.T) {
	t.Parallel()
	const text = "x; lockstep lanes rebuild dr:a/0"
	finding := []model.Finding{{Level: model.LevelUnsafe, Kind: "schema_missing", Remedy: "delete " + text}}
	causes := slices.Concat(OfSentences(model.FailoverPlan{Link: "dr", Because: []string{"group " + text}}),
		Diagnose(Facts{Link: api.Link{Name: "dr"}, Findings: finding}),
		Diagnose(Facts{Link: api.Link{Name: "dr", Schemas: &api.Schemas{Problems: []model.SchemaProblem{{Remedy: "delete " + text}}}}}))
	for _, c := range causes {
		if len(causes) != 3 || slices.ContainsFunc(c.Next, func(s model.NextStep) bool { return s.Command != "" }) {
			t.Errorf("%+v", causes)
		}
	}
}

func TestTargetBrokers_SummaryNamesEachBrokerOnce(t *testing.T) {
	t.Parallel()
	lane := model.OfPartition("a", 0)
	lane.Brokers = []model.BrokerFault{{ID: 2, Address: "b:1", State: model.BrokerSilent}, {ID: 3, State: model.BrokerDown}}
	f := unsafe("no_leader", lane)
	got := Diagnose(Facts{Link: api.Link{Target: "backup"}, Findings: []model.Finding{f, f}})[0].Summary
	if want := "backup rejects writes to 2 partitions: no_leader (broker 2 at b:1 does not respond, broker 3 is down)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestGroupsUnread_DoesNotBlameTheSourceForTheTarget(t *testing.T) {
	t.Parallel()
	const why = "list the target's groups: no response"
	got := Diagnose(Facts{Link: api.Link{Name: "dr", GroupsUnread: why}})
	if len(got) != 1 || got[0].Detail != why || strings.Contains(got[0].Summary, "source") {
		t.Errorf("%+v", got)
	}
}

func TestPlans_ARefusalByTheLinksStateIsTheOnlyCause(t *testing.T) {
	t.Parallel()
	found := []model.Finding{finding.NoTopics.For(finding.LinkState).New("link back is idle", nil), unsafe("no_topics"), unsafe("topic_missing", model.OfTopic("a"))}
	for name, got := range map[string][]model.Cause{
		"failover": OfFailover(Facts{Link: api.Link{Name: "back"}, Findings: found}, &failover.Picture{Source: io.EOF}),
		"failback": OfSentences(model.FailoverPlan{Link: "back", Findings: found}),
	} {
		if len(got) != 1 || got[0].Summary != "link back is idle" || !got[0].Unsafe {
			t.Errorf("%s: causes %+v, want only the idle link", name, got)
		}
	}
}
