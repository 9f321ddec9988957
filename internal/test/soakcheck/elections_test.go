package soakcheck

import (
	"slices"
	"testing"
	"time"
)

// The source loses its offsets 2 and 3.
func TestCheckLeftovers_FindsPlantedFaults(t *testing.T) {
	t.Parallel()
	all, lost := []int{0, 1, 2, 3, 4, 5}, Range{2, 4}
	for _, c := range []struct {
		name     string
		mirror   []int
		reported []Leftover
		want     []Kind
	}{
		{"reported", all, []Leftover{{lost, lost}}, nil},
		{"never copied", []int{0, 1, 4, 5}, nil, nil},
		{"no gap", all, nil, []Kind{Unreported}},
		{"a short gap", all, []Leftover{{lost, Range{2, 3}}}, []Kind{Unreported}},
		{"other source offsets", all, []Leftover{{Range{3, 5}, lost}}, []Kind{Unreported}},
		{"a long gap", all, []Leftover{{lost, Range{1, 4}}}, []Kind{FalseAlarm}},
		{"twice in the gap", []int{0, 1, 2, 2, 4, 5}, []Leftover{{lost, lost}}, []Kind{Duplicate}},
		{"a loss after the gap", []int{0, 1, 2, 3, 5}, []Leftover{{lost, lost}}, []Kind{Missing}},
	} {
		l, rs := produced()
		if n := l.Truncate(orders, 4, logOf(rs, 0, 1)); n != 2 {
			t.Fatalf("%d records are truncated, want 2", n)
		}
		rest, got := l.CheckLeftovers(orders, logOf(rs, c.mirror...), c.reported)
		got = append(got, l.Compare(orders, l.Committed()[orders], rest, All)...)
		if !slices.Equal(kinds(got), c.want) {
			t.Errorf("%s: found %v, want %v", c.name, got, c.want)
		}
	}
}

func TestVanished_OnlyALaterRecordOfItsKeyReplacesOne(t *testing.T) {
	t.Parallel()
	had, log := []Record{{ID: 1, Key: "x"}, {ID: 2, Key: "y"}, {ID: 3, Key: "z"}}, []Record{{ID: 3, Key: "z"}, {ID: 4, Key: "x"}}
	for compacted, want := range map[bool][]Record{false: had[:2], true: had[1:2]} {
		if got := Vanished(had, log, compacted); !slices.Equal(got, want) {
			t.Errorf("compacted: %t; found %v, want %v", compacted, got, want)
		}
	}
}

func TestCheckReports_FindsPlantedFaultsAroundALoss(t *testing.T) {
	t.Parallel()
	in := func(state string, lane Lane) Report {
		return Report{Verdict: "no", Lanes: []LaneReport{{Lane: lane, State: state}}}
	}
	leaderless := func(lane Lane) Report {
		return Report{Verdict: "no", Lanes: []LaneReport{{Lane: lane, State: "retrying", Detail: "it has no leader"}}}
	}
	for _, c := range []struct {
		name     string
		onTarget bool
		at       int
		report   Report
		want     []Kind
	}{
		{"yes just after the election", true, 25, Report{Verdict: "yes"}, nil},
		{"yes while records are missing", true, 40, Report{Verdict: "yes"}, []Kind{FalseYes}},
		{"yes after the repair", true, 60, Report{Verdict: "yes"}, nil},
		{"yes with leftovers", false, 40, Report{Verdict: "yes"}, nil},
		{"copying over the loss", true, 40, in("copying", orders), []Kind{FalseStatus}},
		{"stopped by the loss", true, 40, in("stopped", orders), nil},
		{"another lane stopped", true, 40, in("stopped", Lane{"orders", 1}), []Kind{FalseAlarm}},
		{"stopped long after the repair", true, 90, in("stopped", orders), []Kind{FalseAlarm}},
		{"stopped by the source's loss", false, 40, in("stopped", orders), []Kind{FalseAlarm}},
		{"no leader at the election", false, 21, leaderless(orders), nil},
		{"no leader long after it", false, 50, leaderless(orders), []Kind{FalseStatus}},
		{"another lane without a leader", false, 21, leaderless(Lane{"orders", 1}), []Kind{FalseStatus}},
		{"suspect beyond the source's end", false, 25, Report{SuspectGroups: 1}, nil},
		{"suspect for the target's loss", true, 25, Report{SuspectGroups: 1}, []Kind{FalseAlarm}},
	} {
		c.report.Asked, c.report.Answered = second(c.at), second(c.at).Add(time.Millisecond)
		h := History{Reports: []Report{c.report}, Losses: []Loss{
			{Lanes: []Lane{orders}, OnTarget: c.onTarget, Began: second(10), Elected: second(20), Repair: second(50), Ended: second(55)},
		}}
		if c.onTarget {
			h.Losses[0].Lacking = []Lane{orders}
		}
		if got := h.CheckReports(); !slices.Equal(kinds(got), c.want) {
			t.Errorf("%s: found %v, want %v", c.name, got, c.want)
		}
	}
}

func TestCheckReports_ALaneThatLostItsStateMayGoBack(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		inState bool
		offset  int64
		want    []Kind
	}{
		{"back before the lost record", true, 7, nil},
		{"past the lost record", true, 8, []Kind{FalseStatus}},
		{"back although its state is whole", false, 7, []Kind{FalseStatus}},
	} {
		h := History{
			Reports: []Report{{Asked: second(40), Answered: second(41), Verdict: "no", Lanes: []LaneReport{{Lane: orders, State: "copying", SourceOffset: c.offset}}}},
			Losses: []Loss{{Lanes: []Lane{orders}, Lacking: []Lane{orders}, FirstLost: map[Lane]int64{orders: 7}, OnTarget: true, InState: c.inState,
				Began: second(10), Elected: second(20), Repair: second(50), Ended: second(55)}},
		}
		if got := h.CheckReports(); !slices.Equal(kinds(got), c.want) {
			t.Errorf("%s: found %v, want %v", c.name, got, c.want)
		}
	}
}
