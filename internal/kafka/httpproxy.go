package kafka

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
)

// Via is the proxy that a request went through. A nil *Via is a direct connection.
type Via struct {
	proxy *url.URL
	// Direct is why there was no direct connection; nil if none was tried.
	Direct error
}

type viaKey struct{}

// ViaOf returns the way of a response to a client of HTTPClient.
func ViaOf(resp *http.Response) *Via {
	if resp.Request == nil { // a RoundTripper need not set it
		return nil
	}
	via, _ := resp.Request.Context().Value(viaKey{}).(*Via)
	return via
}

// Explain adds the proxy's address to an error, and why it was used.
func (v *Via) Explain(err error) error {
	switch {
	case v == nil || err == nil:
		return err
	case v.Direct == nil:
		return fmt.Errorf("through the proxy %s: %w", v.proxy.Host, err)
	}
	return fmt.Errorf("through the proxy %s: %w; no direct connection: %s", v.proxy.Host, err, v.Direct.Error())
}

// Unreachable is Explain for a request that has not reached its server. The failure of the direct connection is then a cause too.
func (v *Via) Unreachable(err error) error {
	if v.Direct == nil {
		return v.Explain(err)
	}
	return fmt.Errorf("through the proxy %s: %w; no direct connection: %w", v.proxy.Host, err, v.Direct)
}

// Secrets returns the forms in which a response could repeat the proxy's password.
func (v *Via) Secrets() []string {
	if v == nil {
		return nil
	}
	password, _ := v.proxy.User.Password()
	if password == "" {
		return nil
	}
	return []string{base64.StdEncoding.EncodeToString([]byte(v.proxy.User.Username() + ":" + password)), password}
}
