package kafka

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"lockstep/config"
	"lockstep/internal/test/kafkatest"
)

//lockstep:race
func TestHTTPClient_KeepsItsTLSSettingsThroughAProxy(t *testing.T) {
	t.Parallel()
	certs, err := kafkatest.NewCerts(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	registry := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{Certs: certs})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect || r.Host != "registry.test:443" || r.Header.Get("Proxy-Authorization") == "" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		tunnel(t, w, strings.TrimPrefix(registry.URL, "https://"))
	}))
	defer proxy.Close()
	via := &url.URL{Scheme: "http", Host: proxy.Listener.Addr().String(), User: url.UserPassword("me", "hunter2")}
	get := func(settings config.TLS, host string) error {
		c := HTTPClient(config.SchemaRegistry{TLS: &settings, Proxy: config.ProxyAlways}, 1, http.ProxyURL(via))
		defer c.CloseIdleConnections()
		resp, err := c.Get("https://" + host + "/subjects")
		if err != nil {
			return err
		}
		return resp.Body.Close()
	}
	settings := config.TLS{CAFile: certs.CAFile, CertFile: certs.CertFile, KeyFile: certs.KeyFile, ServerName: "localhost"}
	if err := get(settings, "registry.test"); err != nil || len(registry.TakeRequests()) != 1 {
		t.Errorf("with the right settings: %v", err)
	}
	if err := get(settings, "other.test"); err == nil || !strings.Contains(err.Error(), "proxy "+via.Host+": Forbidden (HTTP 403)") || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("rejected by the proxy: %v", err)
	}
	settings.ServerName = ""
	if get(settings, "registry.test") == nil {
		t.Error("a certificate for another host is accepted")
	}
}
