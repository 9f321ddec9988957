package standby

import (
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"lockstep/internal/model"
	"lockstep/topicsync/claims"
)

//lockstep:race
func TestMirrorsToRefresh_OnlyCopiedTopics(t *testing.T) {
	t.Parallel()
	both := map[string]string{"orders": "staging.orders", "users": "staging.users"}
	period := model.Order{Period: model.Period{From: time.Unix(1000, 0)}}
	for name, c := range map[string]struct {
		copied, want map[string]string
		order        model.Order
		refusal      string
	}{
		"all":                    {copied: both, want: both},
		"one":                    {copied: both, order: model.Order{Topics: []string{"users"}}, want: map[string]string{"users": "staging.users"}},
		"one not copied":         {copied: both, order: model.Order{Topics: []string{"users", "logs"}}, refusal: `source topic "logs"`},
		"nothing copied":         {},
		"period":                 {copied: both, order: period, want: both},
		"period, nothing copied": {order: period, refusal: firstCopyHint},
	} {
		got, err := mirrorsToRefresh("staging", c.copied, c.order)
		if !maps.Equal(got, c.want) || model.IsRefused(err) != (c.refusal != "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s: got %v, %v; want %v, %q", name, got, err, c.want, c.refusal)
		}
	}
}

func TestRefreshRefusal_ClaimThenPauseThenDeletion(t *testing.T) {
	t.Parallel()
	denied := errors.New("denied")
	for name, c := range map[string]struct {
		claim  *claims.Refusal
		pauses []model.Pause
		err    error
		want   string
	}{
		"allowed":              {},
		"another topic paused": {pauses: []model.Pause{{Topic: "users"}}},
		"topic paused":         {pauses: []model.Pause{{Topic: "orders"}}, want: "is paused"},
		"denied":               {err: denied, want: "staging.orders cannot be deleted: denied"},
		"link paused, denied":  {pauses: []model.Pause{{}}, err: denied, want: "is paused"},
		"all three":            {claim: &claims.Refusal{Detail: "link dr has it"}, pauses: []model.Pause{{}}, err: denied, want: "not this link's: link dr has it"},
	} {
		got := refreshRefusal("orders", "staging.orders", c.claim, c.pauses, c.err)
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
