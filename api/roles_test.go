package api

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/internal/model"
)

// request is a request to a route, and the least role that may send it.
type request struct {
	path, body string
	least      Role
}

// requestsByRoute is written independently of the table of routes: a new route needs an entry here.
func requestsByRoute() map[string][]request {
	const v1, link, dr = "/api/v1", "/api/v1/links/{link}", "/api/v1/links/dr"
	const lane = `"lanes":[{"topic":"orders","partition":0}]`
	return map[string][]request{
		"GET /healthz":           {{"/healthz", "", rolePublic}},
		"GET /readyz":            {{"/readyz", "", rolePublic}},
		"GET /{$}":               {{"/", "", rolePublic}},
		"GET /docs/":             {{"/docs/source-down", "", rolePublic}},
		"GET /assets/":           {{"/assets/app.js", "", rolePublic}},
		"GET /metrics":           {{"/metrics", "", RoleViewer}},
		"GET " + v1 + "/whoami":  {{v1 + "/whoami", "", RoleViewer}},
		"GET " + v1 + "/status":  {{v1 + "/status", "", RoleViewer}},
		"GET " + link:            {{dr, "", RoleViewer}},
		"GET " + link + "/lanes": {{dr + "/lanes", "", RoleViewer}},
		"GET " + link + "/lanes/{topic}/{partition}": {{dr + "/lanes/orders/0", "", RoleViewer}},
		"GET " + link + "/groups":                    {{dr + "/groups", "", RoleViewer}},
		"GET " + link + "/groups/{group}":            {{dr + "/groups/billing", "", RoleViewer}},
		"GET " + link + "/groups/{group}/history":    {{dr + "/groups/billing/history", "", RoleViewer}},
		"GET " + link + "/topics":                    {{dr + "/topics", "", RoleViewer}},
		"GET " + link + "/diff":                      {{dr + "/diff", "", RoleViewer}},
		"GET " + link + "/gaps":                      {{dr + "/gaps", "", RoleViewer}},
		"GET " + link + "/differences":               {{dr + "/differences", "", RoleViewer}},
		"GET " + link + "/lag":                       {{dr + "/lag", "", RoleViewer}},
		"GET " + link + "/failover":                  {{dr + "/failover", "", RoleViewer}},
		"GET " + v1 + "/cluster":                     {{v1 + "/cluster", "", RoleViewer}},
		"GET " + v1 + "/cluster/backup":              {{v1 + "/cluster/backup", "", RoleAdmin}},
		"GET " + v1 + "/profiles/{name}":             {{v1 + "/profiles/heap", "", RoleAdmin}},
		"GET " + v1 + "/openapi.json":                {{v1 + "/openapi.json", "", RoleViewer}},
		"POST " + link + "/translate":                {{dr + "/translate", `{}`, RoleViewer}},
		"GET " + v1 + "/overview":                    {{v1 + "/overview", "", RoleViewer}},
		"GET " + v1 + "/audit":                       {{v1 + "/audit", "", RoleOperator}},
		"GET " + link + "/traffic":                   {{dr + "/traffic", "", RoleViewer}},
		"GET " + link + "/drills":                    {{dr + "/drills", "", RoleViewer}},
		"GET " + link + "/drills/{id}":               {{dr + "/drills/d1", "", RoleViewer}},
		"POST " + link + "/drills":                   {{dr + "/drills", `{}`, RoleOperator}},
		"GET " + link + "/verification":              {{dr + "/verification", "", RoleViewer}},
		"POST " + link + "/verification":             {{dr + "/verification", `{}`, RoleOperator}},
		"POST " + link + "/verification/cancel":      {{dr + "/verification/cancel", `{}`, RoleOperator}},
		"POST " + link + "/verification/acknowledge": {
			{dr + "/verification/acknowledge", `{"reason":"known"}`, RoleOperator},
			{dr + "/verification/acknowledge", `{"dry_run":true}`, RoleViewer},
		},
		"POST " + link + "/orders": {
			{dr + "/orders", `{"kind":"pause"}`, RoleOperator},
			{dr + "/orders", `{"kind":"resume"}`, RoleOperator},
			{dr + "/orders", `{"kind":"accept"}`, RoleOperator},
			{dr + "/orders", `{"kind":"retry","all":true}`, RoleOperator},
			{dr + "/orders", `{"kind":"skip","to":5,` + lane + `}`, RoleOperator},
			{dr + "/orders", `{"kind":"adopt","topics":["orders"]}`, RoleOperator},
			{dr + "/orders", `{"kind":"sync"}`, RoleOperator},
			{dr + "/orders", `{"kind":"sync","confirm":3}`, RoleAdmin},
			{dr + "/orders", `{"kind":"sync","trim":true}`, RoleAdmin},
			{dr + "/orders", `{"kind":"rebuild",` + lane + `}`, RoleAdmin},
			{dr + "/orders", `{"kind":"acknowledge"}`, RoleOperator},
			{dr + "/orders", `{"kind":"refresh"}`, RoleAdmin},
			{dr + "/orders", `{"kind":"pause","KIND":"refresh"}`, RoleAdmin},
			{dr + "/orders", `{"kind":"refresh","dry_run":true,"dry_run":false}`, RoleAdmin},
			{dr + "/orders", `{"kind":"carry"}`, RoleAdmin},
			{dr + "/orders", `{"kind":"carry","groups":["billing"],"dry_run":true}`, RoleViewer},
			{dr + "/orders", `{"kind":"repair"}`, RoleAdmin},
			{dr + "/orders", `{"kind":"repair","groups":["billing"],"dry_run":true}`, RoleViewer},
			{dr + "/orders", `{"kind":"pause","dry_run":true}`, RoleViewer},
			{dr + "/orders", `{"kind":"rebuild","dry_run":true,` + lane + `}`, RoleViewer},
		},
		"POST " + link + "/failover": {
			{dr + "/failover", `{}`, RoleAdmin},
			{dr + "/failover", `{"resume":true}`, RoleAdmin},
			{dr + "/failover", `{"abort":true}`, RoleAdmin},
			{dr + "/failover", `{"dry_run":true}`, RoleViewer},
		},
		"POST " + link + "/failback": {
			{dr + "/failback", `{}`, RoleAdmin},
			{dr + "/failback", `{"resume":true}`, RoleAdmin},
			{dr + "/failback", `{"abort":true}`, RoleAdmin},
			{dr + "/failback", `{"dry_run":true}`, RoleViewer},
		},
		"POST " + link + "/discard": {
			{dr + "/discard", `{}`, RoleAdmin},
			{dr + "/discard", `{"dry_run":true}`, RoleViewer},
		},
		"POST " + v1 + "/cluster/orders": {
			{v1 + "/cluster/orders", `{"kind":"drain","member":"n1"}`, RoleOperator},
			{v1 + "/cluster/orders", `{"kind":"undrain","member":"n1"}`, RoleOperator},
			{v1 + "/cluster/orders", `{"kind":"remove","member":"n1"}`, RoleAdmin},
			{v1 + "/cluster/orders", `{"kind":"remove","member":"n1","dry_run":true}`, RoleViewer},
		},
	}
}

// wholeBackend has every optional part, so that a handler serves every route.
type wholeBackend struct{ *fakeBackend }

func (wholeBackend) Cluster(context.Context) (Cluster, error) { return Cluster{}, nil }
func (wholeBackend) Backup(context.Context, io.Writer) error  { return nil }

func (wholeBackend) ClusterOrder(context.Context, ClusterOrder) ([]model.OrderStep, error) {
	return []model.OrderStep{{Done: true}}, nil
}

func (b wholeBackend) Failbacks() FailoverKeeper { return b }
func (b wholeBackend) Discards() FailoverKeeper  { return b }

func (wholeBackend) Overview(context.Context) ([]LinkOverview, time.Time, error) {
	return nil, since, nil
}

func (wholeBackend) Differences(context.Context, string) (Differences, error) {
	return Differences{}, nil
}

func (wholeBackend) Traffic(context.Context, string) ([]Traffic, error) { return nil, nil }

func (wholeBackend) Drills(context.Context, string) ([]DrillReport, *DrillProgress, error) {
	return []DrillReport{{ID: "d1"}}, nil, nil
}

func (wholeBackend) Drill(context.Context, string, DrillRequest) (DrillReport, error) {
	return DrillReport{ID: "d1", Result: "warning"}, nil
}

func (wholeBackend) Verification(context.Context, string) (Verification, *VerificationRun, error) {
	return Verification{}, nil, nil
}

func (wholeBackend) StartVerification(context.Context, string, VerificationRequest) error { return nil }
func (wholeBackend) CancelVerification(context.Context, string) error                     { return nil }

func (wholeBackend) Acknowledge(context.Context, string, AcknowledgeRequest) ([]model.OrderStep, error) {
	return nil, nil
}

func secretOf(role Role) string { return "planted-secret-of-" + string(role) }

// securedOptions have one token for each role, with a name such as "the-admin".
func securedOptions() Options {
	tokens := Tokens{Required: true}
	for _, role := range []Role{RoleViewer, RoleOperator, RoleAdmin} {
		tokens.Valid = append(tokens.Valid, NewToken(Caller{"the-" + string(role), role}, secretOf(role)))
	}
	page := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { writeText(w, "page") })
	return Options{Metrics: prometheus.NewRegistry(), Console: page, Tokens: func() Tokens { return tokens }}
}

func bearing(token string) func(*http.Request) {
	return func(r *http.Request) {
		r.Host = "lockstep.example"
		if token != "" {
			r.Header.Set("Authorization", "Bearer "+token)
		}
	}
}

func errorCode(t *testing.T, w *httptest.ResponseRecorder) string {
	t.Helper()
	var got errorAnswer
	if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || got.Error == nil {
		return ""
	}
	return got.Error.Code
}

func TestRoutes_EveryRouteAndRole(t *testing.T) {
	t.Parallel()
	requests, o := requestsByRoute(), securedOptions()
	routes := (&handler{backend: wholeBackend{newFake()}, metrics: o.Metrics, console: o.Console, log: orDiscard(nil)}).routes()
	source, err := os.ReadFile("routes.go")
	if rows := strings.Count(string(source), "{method: "); err != nil || rows != len(routes) {
		t.Errorf("routes.go has %d rows (%v), and wholeBackend gets %d: it lacks an interface", rows, err, len(routes))
	}
	for _, route := range routes {
		if len(requests[route.key()]) == 0 {
			t.Errorf("%s has no entry in requestsByRoute", route.key())
		}
		for _, req := range requests[route.key()] {
			if route.method != http.MethodGet && req.least != RoleViewer && route.intent == nil {
				t.Errorf("%s changes something, and has no intent for the audit log", route.key())
			}
			checkRoles(t, route.method, req)
		}
		delete(requests, route.key())
	}
	for key := range requests {
		t.Errorf("%s is not served", key)
	}
}

// checkRoles sends a request with every token: to a single node, to a follower of a leader that knows no roles, and as a
// forwarded request to a leader.
func checkRoles(t *testing.T, method string, req request) {
	t.Helper()
	rank := map[Role]int{RoleViewer: 1, RoleOperator: 2, RoleAdmin: 3}
	check := func(where string, role Role, w *httptest.ResponseRecorder) {
		t.Helper()
		ok := w.Code/100 == 2
		switch {
		case req.least != rolePublic && rank[role] == 0:
			ok = w.Code == http.StatusUnauthorized && errorCode(t, w) == CodeUnauthorized && w.Header().Get("WWW-Authenticate") != ""
		case rank[role] < rank[req.least]:
			ok = w.Code == http.StatusForbidden && errorCode(t, w) == CodeForbidden
		}
		if !ok {
			t.Errorf("%s, %s %s %s as %q (needs %s): %d %s", where, method, req.path, req.body, role, req.least, w.Code, w.Body)
		}
	}
	for role, token := range map[Role]string{"no token": "", "wrong token": secretOf("nobody"),
		RoleViewer: secretOf(RoleViewer), RoleOperator: secretOf(RoleOperator), RoleAdmin: secretOf(RoleAdmin)} {
		b, o := wholeBackend{newFake()}, securedOptions()
		claimsAdmin := func(r *http.Request) { r.Header.Set(callerHeader, "admin intruder") }
		check("single node", role, ask(t, NewHandler(b, o), method, req.path, req.body, bearing(token), claimsAdmin))

		o.Forward = forwardTo(Handler(b, o.Metrics, nil))
		check("follower", role, ask(t, NewHandler(b, o), method, req.path, req.body, bearing(token), claimsAdmin))

		if rank[role] > 0 {
			leader := NewHandler(b, Options{Metrics: o.Metrics, Console: o.Console, Peer: true})
			check("leader", role, ask(t, leader, method, req.path, req.body, func(r *http.Request) { r.Header.Set(callerHeader, string(role)+" someone") }))
		}
	}
}

// forwardTo forwards every request to a leader, as a follower does.
func forwardTo(leader http.Handler) func(http.Handler) http.Handler {
	return func(http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			out := r.Clone(r.Context())
			out.Host = "127.0.0.1"
			ForwardCaller(out)
			leader.ServeHTTP(w, out.WithContext(context.Background()))
		})
	}
}

// A new kind of order must not get a role by default.
func TestRoutes_EveryKindOfOrderHasARole(t *testing.T) {
	t.Parallel()
	kinds := orderForms()
	for _, req := range requestsByRoute()["POST /api/v1/links/{link}/orders"] {
		var o model.Order
		if err := json.Unmarshal([]byte(req.body), &o); err != nil {
			t.Fatal(err)
		}
		if got := OrderRole(o); got != req.least {
			t.Errorf("OrderRole(%s) = %s, want %s", req.body, got, req.least)
		}
		delete(kinds, o.Kind)
	}
	for kind := range kinds {
		t.Errorf("requestsByRoute has no order of kind %s", kind)
	}
}
