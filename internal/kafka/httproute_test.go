package kafka

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/config"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/simnet"
)

// twoWays is an HTTPS server that echoes bodies. Its URL leads through front, and a proxy leads past that.
type twoWays struct {
	front    *kafkatest.Proxy
	client   *http.Client
	received atomic.Int32
	tunnels  atomic.Int32 // that were requested
	refuses  atomic.Bool  // the proxy
}

func newTwoWays(t *testing.T, mode string) *twoWays {
	t.Helper()
	w := &twoWays{}
	server := httptest.NewTLSServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		w.received.Add(1)
		body, _ := io.ReadAll(r.Body)
		if string(body) == "abort" {
			panic(http.ErrAbortHandler)
		}
		_, _ = out.Write(body)
	}))
	t.Cleanup(server.Close)
	w.front = kafkatest.NewProxy(t, server.Listener.Addr().String())
	proxy := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, _ *http.Request) {
		if w.tunnels.Add(1); w.refuses.Load() {
			out.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		tunnel(t, out, server.Listener.Addr().String())
	}))
	t.Cleanup(proxy.Close)
	via := &url.URL{Scheme: "http", Host: proxy.Listener.Addr().String(), User: url.UserPassword("me", "hunter2")}
	w.client = HTTPClient(config.SchemaRegistry{TLS: &config.TLS{InsecureSkipVerify: true}, Proxy: mode}, 2, http.ProxyURL(via))
	t.Cleanup(w.client.CloseIdleConnections)
	return w
}

func tunnel(t *testing.T, w http.ResponseWriter, addr string) {
	server, err := net.Dial("tcp", addr)
	if err != nil {
		t.Error(err)
		return
	}
	defer server.Close()
	client, _, _ := http.NewResponseController(w).Hijack()
	defer client.Close()
	_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
	go func() { _, _ = io.Copy(client, server); client.Close() }()
	_, _ = io.Copy(server, client)
}

// post returns "direct", "proxy" or the error.
func (w *twoWays) post(ctx context.Context, body string) string {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+w.front.Addr(), strings.NewReader(body))
	if err != nil {
		return err.Error()
	}
	resp, err := w.client.Do(req)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	if got, err := io.ReadAll(resp.Body); string(got) != body {
		return fmt.Sprintf("the body is %q: %v", got, err)
	}
	if ViaOf(resp) != nil {
		return "proxy"
	}
	return "direct"
}

func TestHTTPClient_ChoosesItsWay(t *testing.T) {
	t.Parallel()
	open, closed, silent := func(*kafkatest.Proxy) {}, (*kafkatest.Proxy).Close, func(p *kafkatest.Proxy) { p.Drop(true) }
	for name, c := range map[string]struct {
		mode         string
		direct       func(*kafkatest.Proxy)
		proxyRefuses bool
		want         string
	}{
		"the proxy is for other hosts": {"", open, true, "direct"},
		"both work":                    {config.ProxyAuto, open, false, "direct"},
		"refused":                      {"", closed, false, "proxy"},
		"closed in the handshake":      {"", func(p *kafkatest.Proxy) { p.Refuse(true) }, false, "proxy"},
		"dropped":                      {"", silent, false, "proxy"},
		"neither works":                {"", closed, true, ": Proxy Authentication Required (HTTP 407); no direct connection: dial tcp"},
		"always":                       {config.ProxyAlways, open, false, "proxy"},
		"never":                        {config.ProxyNever, closed, false, "connection refused"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newTwoWays(t, c.mode)
			c.direct(w.front)
			w.refuses.Store(c.proxyRefuses)
			// Less than one dial timeout, and less than directPatience for each request.
			ctx, cancel := context.WithTimeout(t.Context(), 9*time.Second)
			defer cancel()
			var succeeded int32
			for range 20 {
				switch got := w.post(ctx, "schema"); {
				case got == c.want:
					succeeded++
				case len(c.want) <= len("direct") || !strings.Contains(got, c.want) || strings.Contains(got, "hunter2"):
					t.Fatalf("got %q, want %q", got, c.want)
				}
			}
			if got := w.received.Load(); got != succeeded {
				t.Errorf("the server got %d requests, want %d", got, succeeded)
			}
			if (c.want == "direct" || c.mode == config.ProxyNever) && w.tunnels.Load() > 0 {
				t.Error("the proxy was contacted")
			}
		})
	}
}

func TestHTTPClient_FollowsTheNetwork(t *testing.T) {
	t.Parallel()
	w := newTwoWays(t, "")
	for _, want := range []string{"direct", "proxy", "direct"} {
		w.front.Refuse(want == "proxy")
		kafkatest.Eventually(t, time.Minute, func() (bool, string) { got := w.post(t.Context(), "schema"); return got == want, got })
	}
}

func TestHTTPClient_SendsNoRequestTwice(t *testing.T) {
	t.Parallel()
	w := newTwoWays(t, "")
	if got := w.post(t.Context(), "abort"); !strings.Contains(got, "EOF") || w.received.Load() != 1 || w.tunnels.Load() != 0 {
		t.Errorf("%s, after %d requests and %d tunnels", got, w.received.Load(), w.tunnels.Load())
	}
}

//lockstep:race
func TestHTTPClient_WaitsForASlowServerIfTheProxyRefuses(t *testing.T) {
	t.Parallel()
	refused := make(chan struct{})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		close(refused)
	}))
	defer proxy.Close()
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.TLS = &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		<-refused
		return nil, nil
	}}
	server.StartTLS()
	defer server.Close()
	c := HTTPClient(config.SchemaRegistry{TLS: &config.TLS{InsecureSkipVerify: true}}, 1, http.ProxyURL(&url.URL{Scheme: "http", Host: proxy.Listener.Addr().String()}))
	defer c.CloseIdleConnections()
	resp, err := c.Get(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if ViaOf(resp) != nil {
		t.Error("the response came through the proxy")
	}
}

//lockstep:race
func TestDirectRoute_LeavesAShortDeadlineItsTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var r directRoute
		defer r.stop()
		ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
		defer cancel()
		began := time.Now()
		err := r.check(ctx, func(ctx context.Context) (net.Conn, error) { <-ctx.Done(); return nil, ctx.Err() })
		if took := time.Since(began); err == nil || took != 500*time.Millisecond {
			t.Errorf("%v after %s", err, took)
		}
	})
}

// Without a tunnel, the proxy's refusal is a response like any other.
//
//lockstep:race
func TestHTTPClient_ReadsFromASlowPlainServerIfTheProxyRefuses(t *testing.T) {
	t.Parallel()
	refused := make(chan struct{})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		close(refused)
	}))
	defer proxy.Close()
	server := kafkatest.ServeHTTP(t, http.NotFoundHandler())
	c := HTTPClient(config.SchemaRegistry{}, 1, http.ProxyURL(&url.URL{Scheme: "http", Host: proxy.Listener.Addr().String()}))
	defer c.CloseIdleConnections()
	c.Transport.(*httpTransport).direct.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		<-refused
		return simnet.Dial(ctx, network, addr)
	}
	resp, err := c.Get(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusNotFound {
		t.Errorf("the status is %d, want the server's", resp.StatusCode)
	}
}
