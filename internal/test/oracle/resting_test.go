package oracle

import (
	"slices"
	"testing"

	"lockstep/internal/base/xslices"
	"lockstep/internal/test/soakcheck"
)

// Record 2 is only on a, so record 3 has another offset on b.
func TestAtRest_JudgesDifferencesAndEqualOffsets(t *testing.T) {
	t.Parallel()
	logs := [2]map[Lane][]soakcheck.Record{{orders: {{ID: 1}, {ID: 2, Offset: 1}, {ID: 3, Offset: 2}}}, {orders: {{ID: 1}, {ID: 3, Offset: 1}}}}
	listed := Difference{Range: Range{Topic: orders.Topic, From: 1, To: new(int64(2))}, Cluster: "a", Count: "exact", Records: 1}
	miscounted, saved := listed, listed
	miscounted.Records = 2
	saved.Saved = "tail.jsonl"
	equal := &Shifts{Topics: []struct{ Topic, State string }{{orders.Topic, "equal"}}}
	for name, c := range map[string]struct {
		differences []Difference
		offsets     *Shifts
		want        []Rule
	}{
		"listed":       {[]Difference{listed}, nil, nil},
		"unlisted":     {nil, nil, []Rule{DifferencesAreListed}},
		"miscounted":   {[]Difference{miscounted}, nil, []Rule{DifferencesAreListed}},
		"not exported": {[]Difference{saved}, nil, []Rule{DifferencesAreListed}},
		"called equal": {[]Difference{listed}, equal, []Rule{ReportsAreTrue}},
	} {
		o := AtRest(A, logs, func(int) bool { return false })
		o.Accounted(Account{Differences: c.differences})
		o.Planned(Plan{Offsets: c.offsets}, nil)
		if got := xslices.Map(o.Violations, func(v Violation) Rule { return v.Rule }); !slices.Equal(got, c.want) {
			t.Errorf("%s: found %v", name, o.Violations)
		}
	}
}
