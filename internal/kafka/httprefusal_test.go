package kafka

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/config"
)

func respond(status int, contentType string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("Content-Type", contentType)
		w.WriteHeader(status)
		_, _ = w.Write(body)
	}
}

// exchange describes the response to a request whose body the server echoes.
func exchange(ctx context.Context, c *http.Client, method, target string) string {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, target, strings.NewReader("schema"))
	if err != nil {
		return err.Error()
	}
	resp, err := c.Do(req)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return fmt.Sprintf("%d %s proxied=%t %v; %v", resp.StatusCode, body, ViaOf(resp) != nil, err, ProxyRefusal(resp))
}

//lockstep:race
func TestHTTPClient_TriesARefusalThroughTheProxy(t *testing.T) {
	t.Parallel()
	const json, html, direct403 = "application/vnd.schemaregistry.v1+json", "text/html", "403 schema proxied=false <nil>; through the proxy 127.0.0.1:"
	forbids := respond(http.StatusForbidden, html)
	closes := func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }
	silent := func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.ReadAll(r.Body)
		<-r.Context().Done()
	}
	for name, c := range map[string]struct {
		mode, method    string
		server, proxy   http.HandlerFunc
		want            string
		direct, proxied int32 // requests, of three
	}{
		"only the proxy is admitted":    {"", "GET", forbids, respond(200, json), "200 schema proxied=true", 1, 3},
		"also for a write":              {"", "POST", forbids, respond(200, json), "200 schema proxied=true", 1, 3},
		"the registry lacks the object": {"", "GET", forbids, respond(404, json), "404 schema proxied=true", 1, 3},
		"others are disconnected":       {"", "GET", closes, respond(200, json), "200 schema proxied=true", 1, 3},
		"a write may have arrived":      {"", "POST", closes, respond(200, json), "EOF", 3, 0},
		"never":                         {config.ProxyNever, "GET", forbids, respond(200, json), "403 schema proxied=false <nil>; <nil>", 3, 0},
		"the login is wrong":            {"", "GET", respond(401, json), respond(200, json), "401 schema proxied=false <nil>; <nil>", 3, 0},
		"the user lacks a permission":   {"", "GET", respond(403, json), respond(403, json), direct403, 3, 3},
		"the proxy is for other hosts":  {"", "GET", respond(403, json), respond(502, html), direct403, 3, 3},
		"the proxy has its own 404":     {"", "GET", respond(403, json), respond(404, "text/plain"), direct403, 3, 3},
		"the proxy shows a page":        {"", "GET", respond(403, json), respond(200, html), direct403, 3, 3},
		"the proxy is silent":           {"", "GET", respond(403, json), silent, direct403, 3, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var direct, proxied atomic.Int32
			serve := func(count *atomic.Int32, h http.HandlerFunc) *httptest.Server {
				s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					count.Add(1)
					h(w, r)
				}))
				t.Cleanup(s.Close)
				return s
			}
			server, proxy := serve(&direct, c.server), serve(&proxied, c.proxy)
			client := HTTPClient(config.SchemaRegistry{Proxy: c.mode}, 1, http.ProxyURL(&url.URL{Scheme: "http", Host: proxy.Listener.Addr().String()}))
			defer client.CloseIdleConnections()
			for range 3 {
				if got := exchange(t.Context(), client, c.method, server.URL); !strings.Contains(got, c.want) {
					t.Errorf("got %q, want %q", got, c.want)
				}
			}
			if direct.Load() != c.direct || proxied.Load() != c.proxied {
				t.Errorf("%d direct and %d proxied requests, want %d and %d", direct.Load(), proxied.Load(), c.direct, c.proxied)
			}
		})
	}
}
