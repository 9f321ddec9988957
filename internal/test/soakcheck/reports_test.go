package soakcheck

import (
	"slices"
	"testing"
	"time"
)

func second(n int) time.Time { return time.Unix(int64(1000+n), 0) }

// outage is 100 seconds with one record in each. The target is down from second 20 to 60, and the lane resumes at 67.
// From 80 on there is a routine step.
func outage() *History {
	h := &History{Source: map[Lane][]Record{}, Target: map[Lane][]Record{}}
	for s := range 100 {
		down := s >= 20 && s < 60
		h.Moments = append(h.Moments, Moment{At: second(s), Disturbed: down, TargetDown: down, BelowMinISR: down, Routine: s >= 80})
		arrives := s
		if s >= 20 {
			arrives = max(s, 67)
		}
		h.Source[orders] = append(h.Source[orders], Record{ID: s + 1, Offset: int64(s), Seen: second(s)})
		h.Target[orders] = append(h.Target[orders], Record{ID: s + 1, Offset: int64(s), Absent: second(arrives), Seen: second(arrives + 1)})
	}
	return h
}

func TestCheckReports_FindsPlantedFaults(t *testing.T) {
	t.Parallel()
	lane := func(state, detail string, offset int64, lag *int64) []LaneReport {
		return []LaneReport{{Lane: orders, State: state, Detail: detail, SourceOffset: offset, LagRecords: lag}}
	}
	for _, c := range []struct {
		name   string
		at     int
		report Report
		want   []Kind
	}{
		{"yes on a good day", 10, Report{Verdict: "yes", Lanes: lane("copying", "", 10, new(int64(0)))}, nil},
		{"yes just after the target fell", 25, Report{Verdict: "yes", Lanes: lane("copying", "", 20, new(int64(0)))}, nil},
		{"the truth in an outage", 50, Report{Verdict: "no", Lanes: lane("retrying", "", 20, new(int64(30)))}, nil},
		{"unknown in an outage", 50, Report{Verdict: "unknown", Lanes: lane("retrying", "", 20, nil)}, nil},
		{"yes in an outage", 40, Report{Verdict: "yes"}, []Kind{FalseYes}},
		{"no in a routine step", 90, Report{Verdict: "no"}, []Kind{FalseAlarm}},
		{"below min ISR in an outage", 50, Report{Verdict: "no", Because: []string{"1 lane below min ISR on the target"}}, nil},
		{"below min ISR on a good day", 10, Report{Verdict: "no", Because: []string{"1 lane below min ISR on the target"}}, []Kind{FalseAlarm}},
		{"a suspect group", 10, Report{Verdict: "yes", SuspectGroups: 1}, []Kind{FalseAlarm}},
		{"a stopped lane", 10, Report{Verdict: "no", Lanes: lane("stopped", "", 10, nil)}, []Kind{FalseAlarm}},
		{"a lane without lag", 50, Report{Verdict: "no", Lanes: lane("retrying", "", 20, new(int64(0)))}, []Kind{FalseLag}},
		{"a link without lag", 50, Report{Verdict: "no", LagRecords: new(int64(0)), Lanes: lane("retrying", "", 20, nil)}, []Kind{FalseLag}},
		{"copying while stalled", 50, Report{Verdict: "no", Lanes: lane("copying", "", 20, nil)}, []Kind{FalseStatus}},
		{"further than the target", 50, Report{Verdict: "no", Lanes: lane("retrying", "", 50, new(int64(0)))}, []Kind{FalseStatus}},
		{"a leader denied", 50, Report{Verdict: "no", Lanes: lane("retrying", "it has no known leader", 20, nil)}, []Kind{FalseStatus}},
	} {
		h := outage()
		c.report.Asked, c.report.Answered = second(c.at), second(c.at).Add(time.Millisecond)
		h.Reports = []Report{{Asked: second(1), Answered: second(1), Verdict: "yes", Lanes: lane("copying", "", 1, nil)}, c.report}
		if got := h.CheckReports(); !slices.Equal(kinds(got), c.want) {
			t.Errorf("%s: found %v, want %v", c.name, got, c.want)
		}
	}
}

func TestLongestStalls_CountFromWhenKafkaWasReady(t *testing.T) {
	t.Parallel()
	h := outage()
	want := Stall{Lane: orders, Offset: 20, From: second(60), Duration: 7 * time.Second}
	if allNodes, nodeAway := h.LongestStalls(); allNodes != want || nodeAway.Duration != 0 {
		t.Errorf("found %v and %v, want %v and none", allNodes, nodeAway, want)
	}
	h.Moments[62].NodeAway = true
	if _, nodeAway := h.LongestStalls(); nodeAway != want {
		t.Errorf("with a node away, found %v, want %v", nodeAway, want)
	}
}

func TestLongestStalls_OnlyALaneWithoutAMirrorNeedsAController(t *testing.T) {
	t.Parallel()
	h := outage()
	for s := 60; s < 65; s++ {
		h.Moments[s].NoController = true
	}
	for mirrored, want := range map[int]time.Duration{0: 7 * time.Second, 66: 2 * time.Second} {
		h.Mirrored = map[Lane]time.Time{orders: second(mirrored)}
		if got, _ := h.LongestStalls(); got.Duration != want {
			t.Errorf("with a mirror from second %d on, found %v, want %s", mirrored, got, want)
		}
	}
}

func TestCheckReports_WantsAMovedTopicStopped(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		at            int
		state, reason string
		want          []Kind
	}{
		{5, "stopped", "failed_over", []Kind{FalseAlarm}},
		{15, "copying", "", nil},
		{15, "stopped", "failed_over", nil},
		{60, "stopped", "diverged", []Kind{FalseAlarm}},
		{60, "copying", "", []Kind{FalseStatus}},
	} {
		report := Report{Asked: second(c.at), Answered: second(c.at), Lanes: []LaneReport{{Lane: orders, State: c.state, Reason: c.reason}}}
		h := History{Reports: []Report{report}, Wave: Wave{Topic: orders.Topic, Began: second(10), Ended: second(20)}}
		if got := h.CheckReports(); !slices.Equal(kinds(got), c.want) {
			t.Errorf("%+v: found %v", c, got)
		}
	}
}

func TestLongestStalls_OnlyALaneWithCutsWaitsForARepair(t *testing.T) {
	t.Parallel()
	h := outage()
	h.Losses = []Loss{{OnTarget: true, Began: second(20), Ended: second(65)}}
	for topic, want := range map[string]time.Duration{"": 7 * time.Second, orders.Topic: 2 * time.Second} {
		h.CutTopic = topic
		if got, _ := h.LongestStalls(); got.Duration != want {
			t.Errorf("with cuts in %q, found %v, want %s", topic, got, want)
		}
	}
}

func TestLongestStalls_OnlyALaneWithHolesMayBeSlowWithABacklog(t *testing.T) {
	t.Parallel()
	h := outage()
	for s := 20; s < 100; s++ { // three records a second from second 67 on
		h.Target[orders][s].Absent = second(max(s, 67+(s-20)/3))
	}
	for topic, want := range map[string]time.Duration{"": 20 * time.Second, orders.Topic: 7 * time.Second} {
		h.HoleTopics = []string{topic}
		if got, _ := h.LongestStalls(); got.Duration != want {
			t.Errorf("with holes in %q, found %v, want %s", topic, got, want)
		}
	}
}

func TestLongestStalls_HolesDoNotExcuseATrickle(t *testing.T) {
	t.Parallel()
	h := outage()
	h.HoleTopics = []string{orders.Topic}
	for s := 20; s < 100; s++ { // a record every ten seconds from second 67 on
		h.Target[orders][s].Absent = second(67 + (s-20)*10)
	}
	if got, _ := h.LongestStalls(); got.Duration < 20*time.Second {
		t.Errorf("found only %v", got)
	}
}

func TestCheckReports_WantsALongWaitForACutNamed(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		at    int
		named bool
		want  []Kind
	}{{50, false, nil}, {58, true, nil}, {58, false, []Kind{FalseStatus}}} {
		h := outage()
		h.CutTopic = orders.Topic
		for _, at := range []int{21, c.at} {
			lane := LaneReport{Lane: orders, State: "copying", SourceOffset: 20, WaitsForCut: c.named}
			h.Reports = append(h.Reports, Report{Asked: second(at), Answered: second(at), Lanes: []LaneReport{lane}})
		}
		if got := h.CheckReports(); !slices.Equal(kinds(got), c.want) {
			t.Errorf("%+v: found %v", c, got)
		}
	}
}
