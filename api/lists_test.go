package api

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockstep/internal/model"
)

//lockstep:race
func TestLists_SearchAndPages(t *testing.T) {
	t.Parallel()
	f := newFake()
	f.groups = append(f.groups, Group{Group: "..", TargetGroup: "dr-Dots", State: "synced", Topics: []string{"clicks", "views"}})
	h := Handler(f, nil, nil)
	for path, want := range map[string]string{
		"lanes":                          "2: orders/0 orders/3",
		"lanes?limit=1":                  "2: orders/0",
		"lanes?offset=1&limit=1":         "2: orders/3",
		"lanes?offset=9":                 "2:",
		"lanes?sort=worst":               "2: orders/3 orders/0",
		"lanes?q=ERS%2F3":                "1: orders/3",
		"lanes?q=ord&state=copying":      "1: orders/0",
		"lanes?q=.*":                     "0:",
		"topics?all=true&offset=1":       "2: orders/0",
		"topics?state=skipped":           "1: __secret/0",
		"topics?q=secret":                "0:",
		"groups?q=dots":                  "1: ..",
		"groups?all=true&offset=1&q=i":   "2: eu/audit #1",
		"groups/billing?q=orders/3":      "1: orders/3",
		"groups/billing?offset=1":        "1:",
		"groups/-?name=..&limit=10000":   "1: orders/3",
		"gaps?q=orders/0":                "1: orders/0",
		"gaps?q=payments":                "0:",
		"gaps?topic=orders":              "1: orders/0",
		"gaps?topic=order":               "0:",
		"groups?topic=views":             "1: ..",
		"topics?topic=__secret":          "1: __secret/0",
		"lanes?limit=0":                  CodeBadRequest,
		"lanes?sort=best":                CodeBadRequest,
		"topics?limit=10001":             CodeBadRequest,
		"groups?offset=-1":               CodeBadRequest,
		"groups/billing?limit=":          CodeBadRequest,
		"gaps?offset=999999999999999999": "1:",
		"gaps?offset=one":                CodeBadRequest,
	} {
		type row struct {
			Topic, Group string
			Partition    int
		}
		var body struct {
			Total                       int
			Lanes, Topics, Groups, Gaps []row
			Group                       struct{ Positions []row }
			Error                       *Error
		}
		if err := json.Unmarshal(ask(t, h, "GET", "/api/v1/links/dr/"+path, "").Body.Bytes(), &body); err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprintf("%d:", body.Total)
		for _, r := range slices.Concat(body.Lanes, body.Topics, body.Groups, body.Gaps, body.Group.Positions) {
			if got += " " + r.Group; r.Group == "" {
				got += fmt.Sprintf("%s/%d", r.Topic, r.Partition)
			}
		}
		if body.Error != nil {
			got = body.Error.Code
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}

func TestWorstLanes_StoppedThenUnknownThenByLag(t *testing.T) {
	t.Parallel()
	lane := func(state model.State, records int64, seconds float64) Lane {
		return Lane{State: string(state), LagRecords: Known(records), LagSeconds: Seconds(seconds)}
	}
	want := []Lane{lane(model.StateStopped, 5, 1), lane(model.StateStopped, 0, 0), lane(model.StateWaiting, -1, -1), lane(model.StatePaused, 1, 60)}
	for records := int64(100); records >= 0; records-- {
		want = append(want, lane(model.StateCopying, records, 0))
	}
	want = append(want, lane(model.StateClosed, -1, -1))
	random := rand.New(rand.NewPCG(1, 2))
	for n := range len(want) + 1 {
		lanes := slices.Clone(want[len(want)-n:])
		random.Shuffle(n, func(i, j int) { lanes[i], lanes[j] = lanes[j], lanes[i] })
		if d := cmp.Diff(want[len(want)-n:][:min(n, worstLanes)], WorstLanes(lanes)); d != "" {
			t.Fatalf("%d lanes: -want +got\n%s", n, d)
		}
	}
}
