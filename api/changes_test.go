package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"lockstep/internal/model"
)

func changesOf(t *testing.T, h http.Handler, query string, with ...func(*http.Request)) (out Changes) {
	t.Helper()
	if err := json.Unmarshal(ask(t, h, "GET", "/api/v1/audit"+query, "", with...).Body.Bytes(), &out); err != nil {
		t.Fatal(err)
	}
	return out
}

//lockstep:race
func TestChanges_EveryNodeListsThoseOfAllNodes(t *testing.T) {
	t.Parallel()
	const orders = "/api/v1/links/dr/orders"
	b, o := wholeBackend{newFake()}, securedOptions()
	o.Changes = new(RecentChanges)
	leader := NewHandler(b, o)
	o.Forward, o.Changes = forwardTo(NewHandler(b, Options{Peer: true, Changes: o.Changes})), nil
	follower, operator, admin := NewHandler(b, o), bearing(secretOf(RoleOperator)), bearing(secretOf(RoleAdmin))

	ask(t, follower, "POST", orders, `{"kind":"retry","lanes":[{"topic":"orders","partition":0}],"by":"ann","reason":"limit raised"}`, operator)
	ask(t, leader, "POST", "/api/v1/cluster/orders", `{"kind":"remove","member":"n2"}`, admin)
	ask(t, leader, "POST", orders, `{"kind":"pause","dry_run":true}`, operator)
	ask(t, leader, "POST", orders, `{"kind":"pause"}`, bearing(secretOf(RoleViewer)))
	ask(t, leader, "GET", "/api/v1/cluster/backup", "", admin)
	want := []Change{
		{By: "the-admin", Action: "remove", Subject: "n2", Result: "done"},
		{By: "the-operator", Link: "dr", Action: "retry", Subject: "orders/0", Reason: "limit raised", Result: "done"},
	}
	for _, h := range []http.Handler{leader, follower} {
		if d := cmp.Diff(want, changesOf(t, h, "", operator).Changes, cmpopts.IgnoreFields(Change{}, "At")); d != "" {
			t.Errorf("-want +got\n%s", d)
		}
	}
	if got := changesOf(t, leader, "?q=RAISED", operator); got.Total != 1 {
		t.Errorf("the search finds %+v", got)
	}
}

func TestChanges_AreBounded(t *testing.T) {
	t.Parallel()
	h := Handler(newFake(), nil, nil)
	for i := range maxChanges + 1 {
		ask(t, h, "POST", "/api/v1/links/dr/orders", fmt.Sprintf(`{"kind":"pause","by":"user-%d","reason":%q}`, i, strings.Repeat("x", 2*maxLogged)))
	}
	got := changesOf(t, h, "").Changes
	if oldest := got[len(got)-1]; len(got) != maxChanges || oldest.By != "user-1" || oldest.Reason != strings.Repeat("x", maxLogged)+"…" {
		t.Errorf("%d changes, the oldest is %+v", len(got), oldest)
	}
}

//lockstep:race
func TestChanges_MergeRequestsWithRuns(t *testing.T) {
	t.Parallel()
	const response = "internal: the hook's output"
	for name, c := range map[string]struct {
		by           string
		after        time.Duration // from the request to the run
		disconnected bool
		results      []string
	}{
		"its own run":                   {by: "ann", results: []string{"failed"}},
		"a run after a disconnect":      {by: "ann", after: 5 * time.Minute, disconnected: true, results: []string{"failed"}},
		"a command after the response":  {by: "ann", after: 5 * time.Minute, results: []string{"failed", response}},
		"a command before the request":  {by: "ann", after: -time.Minute, results: []string{response, "failed"}},
		"another's command at the time": {by: "bob", results: []string{"failed", response}},
	} {
		var list RecentChanges
		ctx, disconnect := context.WithCancel(t.Context())
		end := list.begin(httptest.NewRequestWithContext(ctx, "POST", "/api/v1/links/dr/failover", nil), call{intent: intent{action: "forced failover", claimedBy: "ann"}})
		run := model.FailoverRun{By: c.by, State: model.RunFailed, Began: time.Now().Add(c.after),
			Plan: model.FailoverPlan{Link: "dr", Kind: model.KindFailover, Safe: "no", Steps: []model.FailoverStep{{Detail: response}}}}
		if c.disconnected {
			disconnect()
		}
		end(response)
		disconnect()
		var want []Change
		for _, result := range c.results {
			want = append(want, Change{Link: "dr", Action: "forced failover", Result: result})
		}
		if d := cmp.Diff(want, list.newestFirst([]model.FailoverRun{run}), cmpopts.IgnoreFields(Change{}, "At", "By")); d != "" {
			t.Errorf("%s: -want +got\n%s", name, d)
		}
	}
}
