package schemas

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
)

// behindProxy returns a client of the registry at an address, and the address of a proxy that responds to everything with status.
func behindProxy(t *testing.T, registry string, status int) (*client, string) {
	t.Helper()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"message": "hunter2 %s"}`, r.Header.Get("Proxy-Authorization"))
	}))
	t.Cleanup(proxy.Close)
	via := &url.URL{Scheme: "http", Host: proxy.Listener.Addr().String(), User: url.UserPassword("me", "hunter2")}
	c := newClient(config.Cluster{Name: "a", SchemaRegistry: &config.SchemaRegistry{URL: "http://" + registry}})
	c.http = kafka.HTTPClient(c.cfg, concurrency, http.ProxyURL(via))
	t.Cleanup(c.http.CloseIdleConnections)
	return c, via.Host
}

//lockstep:race
func TestClient_ErrorsNameTheProxy(t *testing.T) {
	t.Parallel()
	for status, want := range map[int]string{
		http.StatusOK:                "not the JSON",
		http.StatusForbidden:         "the proxy or the registry denies access (HTTP 403)",
		http.StatusProxyAuthRequired: "the proxy's login",
		http.StatusBadGateway:        "HTTP 502",
	} {
		c, proxy := behindProxy(t, kafkatest.Address(t), status)
		_, err := c.subjects(t.Context())
		for _, got := range []string{fmt.Sprint(err), fmt.Sprint(c.withoutMessage(err))} {
			named := strings.Contains(got, "through the proxy "+proxy) && strings.Contains(got, "connection refused")
			if !named || !strings.Contains(got, want) || strings.Contains(got, "hunter2") || strings.Contains(got, "bWU6") {
				t.Errorf("HTTP %d: %s", status, got)
			}
		}
	}
}

//lockstep:race
func TestClient_ARefusalOnBothWaysNamesTheProxy(t *testing.T) {
	t.Parallel()
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	t.Cleanup(registry.Close)
	c, proxy := behindProxy(t, registry.Listener.Addr().String(), http.StatusBadGateway)
	_, err := c.subjects(t.Context())
	for _, got := range []string{fmt.Sprint(err), fmt.Sprint(c.withoutMessage(err))} {
		if !denied(err) || !strings.Contains(got, "(HTTP 403); through the proxy "+proxy+": HTTP 502") {
			t.Errorf("got %s, want a denial that names the proxy", got)
		}
	}
}

//lockstep:race
func TestClient_TakesNoProxyForARegistryThatIsDown(t *testing.T) {
	t.Parallel()
	front := kafkatest.NewProxy(t, strings.TrimPrefix(kafkatest.NewRegistry(t, kafkatest.RegistryOptions{}).URL, "http://"))
	c, proxy := behindProxy(t, front.Addr(), http.StatusForbidden)
	if _, err := c.subjects(t.Context()); err != nil {
		t.Fatal(err)
	}
	front.Close()
	if _, err := c.subjects(t.Context()); denied(err) || !c.transient(err) || !strings.Contains(err.Error(), proxy+": HTTP 403") {
		t.Errorf("got %v, want a transient error that names the proxy", err)
	}
}
