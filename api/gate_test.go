package api

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/internal/model"
)

const ordersPath, failoverPath = "/api/v1/links/dr/orders", "/api/v1/links/dr/failover"

func as(role Role) func(*http.Request) { return bearing(secretOf(role)) }

// logged returns the options of a secured handler that logs warnings and audit lines to a buffer.
func logged() (Options, *bytes.Buffer) {
	o, log := securedOptions(), new(bytes.Buffer)
	o.Log = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	return o, log
}

func TestGate_UnknownPathsNeedATokenAndAreNotForwarded(t *testing.T) {
	t.Parallel()
	o := securedOptions()
	o.Forward = forwardTo(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("forwarded %s", r.URL) }))
	h := NewHandler(newFake(), o)
	for _, c := range []struct {
		method, path string
		status       int
	}{{"POST", "/api/v1/newer", 404}, {"GET", "/nothing", 404}, {"DELETE", "/api/v1/status", 405}, {"POST", "/healthz", 405}, {"GET", "/api/v1/whoami", 200}} {
		if w := ask(t, h, c.method, c.path, "", bearing("")); w.Code != 401 {
			t.Errorf("%s %s without a token: %d", c.method, c.path, w.Code)
		}
		if w := ask(t, h, c.method, c.path, "", as(RoleViewer)); w.Code != c.status {
			t.Errorf("%s %s: %d, want %d", c.method, c.path, w.Code, c.status)
		}
	}
	if w := ask(t, h, "GET", "/assets/../api/v1/status", "", bearing("")); w.Code != 401 {
		t.Errorf("a path through the public files: %d", w.Code)
	}
}

func TestGate_WhoAmI(t *testing.T) {
	t.Parallel()
	for want, w := range map[string]*httptest.ResponseRecorder{
		`{"schema":1,"name":"the-operator","role":"operator","tokens":true}`: ask(t, NewHandler(newFake(), securedOptions()), "GET", "/api/v1/whoami", "", as(RoleOperator)),
		`{"schema":1,"name":"","role":"admin","tokens":false}`:               ask(t, Handler(newFake(), nil, nil), "GET", "/api/v1/whoami", ""),
	} {
		if got := strings.TrimSpace(w.Body.String()); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestGate_NoValidTokenLeftRejectsEveryCaller(t *testing.T) {
	t.Parallel()
	h := NewHandler(newFake(), Options{Tokens: func() Tokens { return Tokens{Required: true} }})
	if w := ask(t, h, "GET", "/api/v1/status", ""); w.Code != 401 {
		t.Errorf("status %d", w.Code)
	}
}

//lockstep:race
func TestGate_ForeignPageCannotPostWithAToken(t *testing.T) {
	t.Parallel()
	f, o := newFake(), securedOptions()
	o.Forward = forwardTo(NewHandler(f, Options{Peer: true}))
	for origin, want := range map[string]int{"https://other.example": 403, "https://lockstep.example": 200} {
		w := ask(t, NewHandler(f, o), "POST", ordersPath, `{"kind":"pause"}`, as(RoleAdmin), func(r *http.Request) { r.Header.Set("Origin", origin) })
		if w.Code != want {
			t.Errorf("%s: status %d, want %d", origin, w.Code, want)
		}
	}
}

func TestGate_ChangeAtAFollowerIsLoggedOnceAndStoredWithTheToken(t *testing.T) {
	t.Parallel()
	for name, peer := range map[string]bool{"current leader": true, "leader without roles": false} {
		f := newFake()
		o, log := logged()
		leader := Handler(f, nil, nil)
		if peer {
			leader = NewHandler(f, Options{Peer: true, Log: o.Log})
		}
		o.Forward = forwardTo(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if got := fmt.Sprint(r.Header); strings.Contains(got, secretOf(RoleOperator)) {
				t.Errorf("the leader got the token: %s", got)
			}
			leader.ServeHTTP(w, r)
		}))
		h := NewHandler(f, o)
		ask(t, h, "GET", "/api/v1/status", "", as(RoleOperator))
		ask(t, h, "POST", ordersPath, `{"kind":"pause","dry_run":true}`, as(RoleOperator))
		ask(t, h, "POST", ordersPath, `{"kind":"retry","lanes":[{"topic":"orders","partition":0}],"by":"the-admin","reason":"a\nb"}`, as(RoleOperator))
		if got := f.orders[len(f.orders)-1].By; got != "the-operator" {
			t.Errorf("%s: stored by %q", name, got)
		}
		const want = `msg=audit token=the-operator role=operator remote=192.0.2.1:1234 route="POST /api/v1/links/dr/orders" action=retry subject=orders/0 claimed_by=the-admin reason="a\nb" result=done`
		if strings.Count(log.String(), "\n") != 1 || !strings.Contains(log.String(), want) {
			t.Errorf("%s: logged\n%swant\n%s", name, log, want)
		}
	}
}

func TestGate_AdminChangeIsLoggedBeforeItRuns(t *testing.T) {
	t.Parallel()
	o, log := logged()
	var before string
	o.Forward = forwardTo(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { before = log.String() }))
	ask(t, NewHandler(newFake(), o), "POST", ordersPath, `{"kind":"rebuild","all":true}`, as(RoleAdmin))
	if !strings.Contains(before, "token=the-admin") || !strings.Contains(before, "result=started") {
		t.Errorf("logged before the change: %q", before)
	}
}

func TestAudit_Result(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		status     int
		body, want string
	}{
		{200, `{"steps":[{"done":true},{"refused":"the lane is not stopped"}]}`, "1 of 2 steps done: the lane is not stopped"},
		{200, `{"steps":[]}`, "0 of 0 steps done"},
		{200, `{"run":{"state":"partly"}}`, "partly"},
		{200, `{"drill":{"result":"failed"}}`, "failed"},
		{200, ``, "done"},
		{409, `{"error":{"code":"refused","message":"not safe"}}`, "refused: not safe"},
		{502, `{"error":{"code":"not_ready"}}`, "unknown: "},
		{200, `{"steps":[{"do`, "unknown: "},
		{0, ``, "unknown: "},
	} {
		if got := (&recorder{status: c.status, body: []byte(c.body)}).result(); !strings.HasPrefix(got, c.want) {
			t.Errorf("%d %s: %q, want %q", c.status, c.body, got, c.want)
		}
	}
}

//lockstep:race
func TestGate_FailedLoginsAreLimitedAndLockNoTokenOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o, log := logged()
		h, seen := NewHandler(newFake(), o), map[int]int{}
		responses := make(chan *httptest.ResponseRecorder, 100)
		for range 100 { // without waiting for delayed responses
			go func() { responses <- ask(t, h, "GET", "/api/v1/status", "", bearing("planted-wrong-token")) }()
			synctest.Wait()
		}
		for range 100 {
			w := <-responses
			if seen[w.Code]++; w.Code == 429 && (w.Header().Get("Retry-After") != "1" || errorCode(t, w) != CodeRateLimited) {
				t.Fatalf("%v %s", w.Header(), w.Body)
			}
		}
		if seen[401] != failedLoginBurst || seen[429] != 100-failedLoginBurst {
			t.Errorf("responses by status: %v", seen)
		}
		if w := ask(t, h, "POST", failoverPath, `{}`, as(RoleViewer)); w.Code != 403 {
			t.Errorf("a valid token from the same address: %d", w.Code)
		}
		if n := strings.Count(log.String(), "\n"); n != rejectedBurst+1 || !strings.Contains(log.String(), "token=the-viewer") {
			t.Errorf("%d lines:\n%s", n, log)
		}
		<-time.After(rejectedEvery)
		if w := ask(t, h, "GET", "/api/v1/status", "", bearing("planted-wrong-token")); w.Code != 401 || !strings.Contains(log.String(), "not_logged=80") {
			t.Errorf("later: %d\n%s", w.Code, log)
		}
		if strings.Contains(log.String(), "planted") {
			t.Errorf("a token is in the log:\n%s", log)
		}
	})
}

//lockstep:race
func TestLimits_AddressesAreBounded(t *testing.T) {
	t.Parallel()
	l := newLimits()
	for i := range 2*maxAddresses + 1 {
		l.failedLogin(fmt.Sprint(i))
	}
	if len(l.addresses) > maxAddresses {
		t.Errorf("%d addresses", len(l.addresses))
	}
}

func TestGate_BusyReadersDoNotBlockAFailover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		secured, open := NewHandler(newFake(), securedOptions()), Handler(newFake(), nil, nil)
		for i := range readBurst + 1 {
			want := map[bool]int{true: 200, false: 429}[i < readBurst]
			for _, role := range []Role{RoleViewer, RoleAdmin} {
				if w := ask(t, secured, "GET", "/api/v1/whoami", "", as(role)); w.Code != want {
					t.Fatalf("read %d of %s: %d", i, role, w.Code)
				}
			}
			if w := ask(t, open, "GET", "/api/v1/whoami", ""); w.Code != 200 {
				t.Fatalf("read %d without tokens: %d", i, w.Code)
			}
		}
		if w := ask(t, secured, "POST", failoverPath, `{}`, as(RoleAdmin)); w.Code != 200 {
			t.Errorf("failover: %d %s", w.Code, w.Body)
		}
	})
}

// stuckBackend's reads take until their context ends.
type stuckBackend struct{ *fakeBackend }

func (stuckBackend) Links(ctx context.Context) ([]Link, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

//lockstep:race
func TestGate_ReadsAreLimitedInTimeAndNumber(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h, codes, start := NewHandler(stuckBackend{newFake()}, securedOptions()), make(chan int), time.Now()
		for range maxInFlight {
			go func() { codes <- ask(t, h, "GET", "/api/v1/status", "", as(RoleViewer)).Code }()
		}
		synctest.Wait()
		if w := ask(t, h, "GET", "/api/v1/whoami", "", as(RoleViewer)); w.Code != 429 {
			t.Errorf("one read too many: %d", w.Code)
		}
		for range maxInFlight {
			if code := <-codes; code != 504 || time.Since(start) != readDeadline {
				t.Errorf("status %d after %s", code, time.Since(start))
			}
		}
		if w := ask(t, h, "GET", "/api/v1/whoami", "", as(RoleViewer)); w.Code != 200 {
			t.Errorf("afterwards: %d", w.Code)
		}
	})
}

// inProcess is a transport to a handler.
type inProcess struct{ http.Handler }

func (p inProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	p.ServeHTTP(w, r)
	return w.Result(), nil
}

func tokenClient(t *testing.T, server string, h http.Handler) (*Client, error) {
	t.Helper()
	c, err := NewClient(server, &http.Client{Transport: inProcess{h}})
	if err != nil {
		t.Fatal(err)
	}
	return c.WithToken(secretOf(RoleOperator))
}

//lockstep:race
func TestClient_WaitsWhenItIsRateLimited(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, start := newFake(), time.Now()
		c, err := tokenClient(t, "https://lockstep.example", NewHandler(f, securedOptions()))
		for i := 0; i <= changeBurst && err == nil; i++ {
			_, err = c.Order(t.Context(), "dr", model.Order{Kind: model.OrderPause})
		}
		if err != nil || len(f.orders) != changeBurst+1 || time.Since(start) != time.Second {
			t.Errorf("%d orders in %s: %v", len(f.orders), time.Since(start), err)
		}
	})
}

//lockstep:race
func TestClient_TokenIsNotSentUnencryptedOrRedirected(t *testing.T) {
	t.Parallel()
	for server, allowed := range map[string]bool{
		"http://127.0.0.1:1": true, "http://localhost:1": true, "http://[::1]:1": true, "https://lockstep.example": true,
		"http://lockstep.example": false, "http://192.0.2.1:1": false, "https://ann:pw@lockstep.example": false,
	} {
		requests := 0
		c, err := tokenClient(t, server, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			requests++
			http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
		}))
		if (err == nil) != allowed {
			t.Errorf("%s: %v", server, err)
		}
		if err != nil {
			continue
		}
		if _, err := c.Status(t.Context()); err == nil || requests != 1 || strings.Contains(fmt.Sprintf("%v %+v", err, c), "planted") {
			t.Errorf("%s: %d requests, %v", server, requests, err)
		}
	}
}

// Without api.tokens, whatever needs more than a viewer needs the service's own token, at the node that accepts the request.
func TestGate_LoopbackIsAViewerWithoutTheServicesToken(t *testing.T) {
	t.Parallel()
	const own = "the-token-of-the-service"
	tokens := Tokens{Valid: []Token{NewToken(Caller{Role: RoleAdmin}, own)}}
	for _, c := range []struct {
		method, path, body string
		open               bool
	}{
		{"GET", "/api/v1/status", "", true},
		{"POST", ordersPath, `{"kind":"pause","dry_run":true}`, true},
		{"POST", failoverPath, `{"dry_run":true}`, true},
		{"POST", ordersPath, `{"kind":"pause"}`, false},
		{"POST", failoverPath, `{"force":true}`, false},
		{"GET", "/api/v1/audit", "", false},
		{"POST", "/api/v1/newer", "{}", false},
	} {
		for _, token := range []string{"", "a-token-of-an-earlier-start", own} {
			forwarded := false
			leader := forwardTo(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { forwarded = true }))
			h := NewHandler(newFake(), Options{Tokens: func() Tokens { return tokens }, Forward: leader})
			w := ask(t, h, c.method, c.path, c.body, bearing(token), func(r *http.Request) { r.Host = "127.0.0.1" })
			if want := c.open || token == own; forwarded != want || (w.Code == http.StatusOK) != want {
				t.Errorf("%+v with %q: forwarded %v, status %d: %s", c, token, forwarded, w.Code, w.Body)
			}
		}
	}
	h := NewHandler(newFake(), Options{Tokens: func() Tokens { return tokens }})
	if w := ask(t, h, "GET", "/api/v1/status", "", func(r *http.Request) { r.Host = "other.example" }); w.Code != http.StatusForbidden {
		t.Errorf("another host: status %d", w.Code)
	}
}
