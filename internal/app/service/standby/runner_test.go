package standby

import (
	"slices"
	"testing"

	"lockstep/api"
	"lockstep/internal/model"
)

func TestRefuseUnsafe_OnlyNewUnforcedRuns(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		safe    string
		req     api.FailoverRequest
		refused bool
	}{
		"safe":    {safe: "yes"},
		"unsafe":  {safe: "no", refused: true},
		"unknown": {safe: "unknown", refused: true},
		"forced":  {safe: "no", req: api.FailoverRequest{Force: true}},
		"resumed": {safe: "no", req: api.FailoverRequest{Resume: true}},
		"aborted": {safe: "no", req: api.FailoverRequest{Abort: true}},
	} {
		err := RunOptions{}.refuseUnsafe(model.FailoverPlan{Safe: c.safe, Because: []string{"a lane has stopped"}}, c.req)
		if (err != nil) != c.refused {
			t.Errorf("%s: got %v, want refused %v", name, err, c.refused)
		}
	}
}

//lockstep:race
func TestExpandTopics_NeverWidensToTheWholeLink(t *testing.T) {
	t.Parallel()
	lanes := []model.Lane{{Topic: "orders.eu"}, {Topic: "orders.eu", Partition: 1}, {Topic: "orders.us"}, {Topic: "orders.old"}, {Topic: "users"}}
	for name, c := range map[string]struct {
		patterns, want []string
	}{
		"a dot in a name": {[]string{"orders.e."}, []string{"orders.e."}},
		"overlapping":     {[]string{"orders.us", "orders.*"}, []string{"orders.eu", "orders.us"}},
		"no match":        {[]string{"payments.*"}, nil},
		"invalid":         {[]string{"("}, nil},
	} {
		if got, err := expandTopics(c.patterns, lanes, func(topic string) bool { return topic == "orders.old" }); !slices.Equal(got, c.want) || (err != nil) != (c.want == nil) {
			t.Errorf("%s: got %v, %v; want %v", name, got, err, c.want)
		}
	}
}
