package kafka

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// A server can accept a direct connection and still admit only the proxy's address. Its refusal looks like a missing permission, so the
// proxy is tried too. That proxy may be for other hosts: unless it brings a response of the server, the direct one counts.

const (
	// refusalPatience bounds a read's try through the proxy, and proxyRetryPause follows a try that has failed slowly.
	refusalPatience = 5 * time.Second
	proxyRetryPause = time.Minute
	maxRefusalBytes = 64 << 10
)

var errForbidden = errors.New("HTTP 403")

type proxyRefusalKey struct{}

// ProxyRefusal returns why the proxy was no better than a direct response with status 403; nil if it was not tried.
func ProxyRefusal(resp *http.Response) error {
	if resp.Request == nil {
		return nil
	}
	err, _ := resp.Request.Context().Value(proxyRefusalKey{}).(error)
	return err
}

// afterForbidden returns the response through the proxy, or else the direct one. A forbidden request has had no effect, so it may be repeated.
func (t *httpTransport) afterForbidden(req *http.Request, proxy *url.URL, direct *http.Response) (*http.Response, error) {
	body, err := io.ReadAll(io.LimitReader(direct.Body, maxRefusalBytes))
	if err := errors.Join(err, direct.Body.Close()); err != nil {
		return nil, err
	}
	resp, err := t.tryProxy(req, proxy, errForbidden)
	if err == nil {
		return resp, nil
	}
	direct.Body = io.NopCloser(bytes.NewReader(body))
	direct.Request = req.WithContext(context.WithValue(req.Context(), proxyRefusalKey{}, err))
	return direct, nil
}

// tryProxy repeats a request that the server has refused for the given reason. If that works, later requests take the proxy too.
func (t *httpTransport) tryProxy(req *http.Request, proxy *url.URL, why error) (*http.Response, error) {
	if err := t.route.recentProxyRefusal(); err != nil {
		return nil, err
	}
	began := time.Now()
	resp, err := t.sendImpatiently(req, &Via{proxy: proxy})
	if err == nil && !isOfServer(resp) {
		err = errors.Join(ViaOf(resp).Explain(fmt.Errorf("HTTP %d", resp.StatusCode)), resp.Body.Close())
	}
	if err != nil {
		if time.Since(began) >= directPatience {
			t.route.refusedBothWays(err)
		}
		return nil, err
	}
	t.route.refusedDirectly(why)
	return resp, nil
}

// sendImpatiently gives up on a read that gets no response in time. A write is awaited, since it may take effect.
func (t *httpTransport) sendImpatiently(req *http.Request, via *Via) (*http.Response, error) {
	if req.Method == http.MethodGet {
		ctx, cancel := context.WithCancelCause(req.Context()) // the response's body needs it until the request's own ends
		defer time.AfterFunc(patienceWithin(ctx, refusalPatience), func() { cancel(errStillConnecting) }).Stop()
		req = req.WithContext(ctx)
	}
	resp, _, err := t.sendProxied(req, via)
	return resp, err
}

// isOfServer reports whether a response through a proxy is evidently a registry's, and no refusal. A proxy's own pages are not JSON.
func isOfServer(resp *http.Response) bool {
	kind := resp.Header.Get("Content-Type")
	if resp.StatusCode/100 == 2 {
		return !strings.Contains(kind, "html")
	}
	return !mayBeOfProxy(resp.StatusCode) && strings.Contains(kind, "json")
}
