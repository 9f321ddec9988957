package kafka

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/config"
	"lockstep/internal/base/network"
)

// httpIdleTimeout is also how long the certificates for connections through a proxy are used before they are read again.
const httpIdleTimeout = 20 * time.Second

// HTTPClient returns a client for a registry, with at most conns connections. It uses the proxy that the function names as
// r.Proxy says, and notices replaced certificate files. It follows no redirect, since that could take a login to another server.
func HTTPClient(r config.SchemaRegistry, conns int, proxy func(*http.Request) (*url.URL, error)) *http.Client {
	t := &httpTransport{conns: conns, proxy: proxy, mode: r.Proxy}
	if r.TLS != nil {
		t.tls = *r.TLS
	}
	t.direct = newTransport(t.tls, conns)
	return &http.Client{Transport: t, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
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
	return &http.Transport{DialContext: network.Dialer(dialer.DialContext), DialTLSContext: dialTLS, MaxConnsPerHost: conns, MaxIdleConnsPerHost: conns,
		IdleConnTimeout: httpIdleTimeout, TLSHandshakeTimeout: dialer.Timeout, MaxResponseHeaderBytes: 64 << 10}
}

// httpTransport sends requests to one server. Inside a proxy's tunnel net/http takes only fixed TLS settings, so the transport for
// that is replaced from time to time.
type httpTransport struct {
	tls    config.TLS
	conns  int
	proxy  func(*http.Request) (*url.URL, error)
	mode   string // config.SchemaRegistry.Proxy
	direct *http.Transport
	route  directRoute

	mu      sync.Mutex // guards the fields below
	proxied *http.Transport
	expires time.Time
}

// RoundTrip implements http.RoundTripper. A request that writes takes another way only if it got no connection or was forbidden, so
// none takes effect twice.
func (t *httpTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if t.mode == config.ProxyNever {
		return t.direct.RoundTrip(req)
	}
	proxy, err := t.proxy(req)
	switch {
	case err != nil:
		return nil, err
	case proxy == nil:
		return t.direct.RoundTrip(req)
	case t.mode == config.ProxyAlways:
		resp, _, err := t.sendProxied(req, &Via{proxy: proxy})
		return resp, err
	}
	return t.sendEitherWay(req, proxy)
}

func (t *httpTransport) sendEitherWay(req *http.Request, proxy *url.URL) (*http.Response, error) {
	ctx, dial := req.Context(), t.direct.DialContext
	if req.URL.Scheme == "https" { // some firewalls decide by the name in the handshake
		dial = t.direct.DialTLSContext
	}
	addr := addressOf(req.URL)
	why := t.route.check(ctx, func(ctx context.Context) (net.Conn, error) { return dial(ctx, "tcp", addr) })
	if why == nil {
		resp, connected, err := send(ctx, t.direct, req)
		switch {
		case err == nil && resp.StatusCode == http.StatusForbidden:
			return t.afterForbidden(req, proxy, resp)
		case err == nil:
			return resp, nil
		case connected && ctx.Err() == nil && req.Method == http.MethodGet: // some servers close the connections that they do not admit
			if proxied, proxyErr := t.tryProxy(req, proxy, err); proxyErr == nil {
				return proxied, nil
			}
		}
		if connected || ctx.Err() != nil {
			t.route.lost(nil)
			return nil, err
		}
		why = err
		t.route.lost(why)
	}
	resp, connected, err := t.sendProxied(req, &Via{proxy: proxy, Direct: why})
	switch {
	case err == nil && !mayBeOfProxy(resp.StatusCode):
		t.route.noteProxy(true)
		return resp, nil
	case err != nil && ctx.Err() == nil:
		t.route.noteProxy(false)
	case err == nil:
		t.route.forgetRefusal()
	}
	repeatable := !connected || req.Method == http.MethodGet
	if !repeatable || !errors.Is(why, errStillConnecting) || t.route.await(ctx) != nil {
		return resp, err
	}
	if err == nil {
		_ = resp.Body.Close() // the direct way was only slow, and its response replaces this one
	}
	resp, _, err = send(ctx, t.direct, req)
	return resp, err
}

// mayBeOfProxy reports whether a status may be a proxy's own, not the server's.
func mayBeOfProxy(status int) bool {
	return status == http.StatusForbidden || status == http.StatusProxyAuthRequired || status >= http.StatusInternalServerError
}

func (t *httpTransport) sendProxied(req *http.Request, via *Via) (_ *http.Response, connected bool, _ error) {
	transport, err := t.through(via.proxy, req.URL)
	if err != nil {
		return nil, false, err
	}
	resp, connected, err := send(context.WithValue(req.Context(), viaKey{}, via), transport, req)
	if err != nil && !connected {
		return nil, false, via.Unreachable(err)
	}
	return resp, connected, via.Explain(err)
}

// send leaves req as it is. Unless connected, no part of it was written.
func send(ctx context.Context, transport *http.Transport, req *http.Request) (_ *http.Response, connected bool, err error) {
	var got atomic.Bool
	attempt := req.WithContext(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { got.Store(true) }}))
	if req.GetBody != nil {
		attempt.Body, err = req.GetBody()
		if err != nil {
			return nil, false, err
		}
	}
	resp, err := transport.RoundTrip(attempt)
	return resp, got.Load(), err
}

func addressOf(server *url.URL) string {
	port := "80"
	if server.Scheme == "https" {
		port = "443"
	}
	return net.JoinHostPort(server.Hostname(), cmp.Or(server.Port(), port))
}

// tunnelError adds the status to a proxy's refusal of a tunnel, where net/http has only the proxy's own words.
func tunnelError(_ context.Context, _ *url.URL, _ *http.Request, resp *http.Response) error {
	if resp.StatusCode == http.StatusOK {
		return nil
	}
	return fmt.Errorf("%s (HTTP %d)", cmp.Or(http.StatusText(resp.StatusCode), "no tunnel"), resp.StatusCode)
}

func (t *httpTransport) through(proxy, server *url.URL) (*http.Transport, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Now().Before(t.expires) {
		return t.proxied, nil
	}
	cfg, err := tlsConfig(t.tls, addressOf(server))
	if err != nil {
		return nil, err
	}
	if t.proxied != nil {
		t.proxied.CloseIdleConnections()
	}
	t.proxied, t.expires = newTransport(config.TLS{}, t.conns), time.Now().Add(httpIdleTimeout) // the proxy gets no client certificate
	t.proxied.Proxy, t.proxied.TLSClientConfig = http.ProxyURL(proxy), cfg
	t.proxied.OnProxyConnectResponse = tunnelError
	return t.proxied, nil
}

// CloseIdleConnections is called by the http.Client's method of that name.
func (t *httpTransport) CloseIdleConnections() {
	t.route.stop()
	t.direct.CloseIdleConnections()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.proxied != nil {
		t.proxied.CloseIdleConnections()
	}
}
