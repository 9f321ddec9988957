package kafka

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"lockstep/config"
)

// httpIdleTimeout is also how long the certificates for connections through a proxy are used before they are read again.
const httpIdleTimeout = 20 * time.Second

// HTTPClient returns a client for a service beside a cluster, with at most conns connections. It uses the proxy that the environment
// names, and notices replaced certificate files. It follows no redirect, since that could take a login to another server.
func HTTPClient(t config.TLS, conns int) *http.Client {
	return httpClient(t, conns, http.ProxyFromEnvironment)
}

func httpClient(t config.TLS, conns int, proxy func(*http.Request) (*url.URL, error)) *http.Client {
	return &http.Client{
		Transport:     &httpTransport{tls: t, conns: conns, proxy: proxy, direct: newTransport(t, conns)},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// newTransport reads the certificate files for each connection that it dials.
func newTransport(t config.TLS, conns int) *http.Transport {
	dialer := &net.Dialer{Timeout: 10 * time.Second}
	dialTLS := func(ctx context.Context, network, addr string) (net.Conn, error) {
		cfg, err := tlsConfig(t, addr)
		if err != nil {
			return nil, err
		}
		return (&tls.Dialer{NetDialer: dialer, Config: cfg}).DialContext(ctx, network, addr)
	}
	return &http.Transport{DialContext: dialer.DialContext, DialTLSContext: dialTLS, MaxConnsPerHost: conns, MaxIdleConnsPerHost: conns,
		IdleConnTimeout: httpIdleTimeout, TLSHandshakeTimeout: dialer.Timeout, MaxResponseHeaderBytes: 64 << 10}
}

// httpTransport sends requests to one server. Inside a proxy's tunnel net/http takes only fixed TLS settings, so the transport for
// that is replaced from time to time.
type httpTransport struct {
	tls    config.TLS
	conns  int
	proxy  func(*http.Request) (*url.URL, error)
	direct *http.Transport

	mu      sync.Mutex // guards the fields below
	proxied *http.Transport
	expires time.Time
}

// RoundTrip implements http.RoundTripper.
func (t *httpTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	proxy, err := t.proxy(req)
	if err != nil {
		return nil, err
	}
	if proxy == nil {
		return t.direct.RoundTrip(req)
	}
	transport, err := t.through(proxy, req.URL)
	if err != nil {
		return nil, err
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return nil, fmt.Errorf("through the proxy %s: %w", proxy.Host, err)
	}
	return resp, nil
}

func (t *httpTransport) through(proxy, server *url.URL) (*http.Transport, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Now().Before(t.expires) {
		return t.proxied, nil
	}
	cfg, err := tlsConfig(t.tls, net.JoinHostPort(server.Hostname(), cmp.Or(server.Port(), "443")))
	if err != nil {
		return nil, err
	}
	if t.proxied != nil {
		t.proxied.CloseIdleConnections()
	}
	t.proxied, t.expires = newTransport(config.TLS{}, t.conns), time.Now().Add(httpIdleTimeout) // the proxy gets no client certificate
	t.proxied.Proxy, t.proxied.TLSClientConfig = http.ProxyURL(proxy), cfg
	return t.proxied, nil
}

// CloseIdleConnections is called by the http.Client's method of that name.
func (t *httpTransport) CloseIdleConnections() {
	t.direct.CloseIdleConnections()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.proxied != nil {
		t.proxied.CloseIdleConnections()
	}
}
