package api

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// After status 429 a request is sent again at most maxRetries times, if the server asks to wait at most maxRetryAfter.
const (
	maxRetries    = 10
	maxRetryAfter = 10 * time.Second
)

// WithToken returns a client that sends a bearer token, and follows no redirect. It fails if the token would leave this
// machine unencrypted.
func (c *Client) WithToken(token string) (*Client, error) {
	switch host := c.base.Hostname(); {
	case token == "" || strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }):
		return nil, errors.New("a token is one word of printable ASCII characters")
	case c.login != nil:
		return nil, errors.New("a token cannot be sent together with the user and password of the server's URL")
	case c.base.Scheme != "https" && (!isLoopback(host) || host != strings.ToLower(host)): // LOCALHOST would go through HTTP_PROXY
		return nil, fmt.Errorf("a token is not sent unencrypted to %s: use https://%s", c.base, c.base.Host)
	}
	hc := *c.http
	hc.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &Client{base: c.base, http: &hc, token: &token}, nil
}

// send sends a request with the client's credentials, and again when the server has asked it to wait.
func (c *Client) send(req *http.Request) (*http.Response, error) {
	if c.login != nil {
		password, _ := c.login.Password()
		req.SetBasicAuth(c.login.Username(), password)
	}
	if c.token != nil {
		req.Header.Set("Authorization", "Bearer "+*c.token)
	}
	ctx := req.Context()
	for retries := 0; ; retries++ {
		resp, err := c.http.Do(req)
		if err != nil || resp.StatusCode != http.StatusTooManyRequests || retries == maxRetries {
			return resp, err
		}
		seconds, _ := strconv.ParseUint(resp.Header.Get("Retry-After"), 10, 16)
		wait := time.Duration(max(seconds, 1)) * time.Second
		if end, ok := ctx.Deadline(); wait > maxRetryAfter || ok && time.Until(end) < wait {
			return resp, nil
		}
		_ = resp.Body.Close() // the next response counts
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if req = req.Clone(ctx); req.GetBody != nil {
			req.Body, err = req.GetBody()
			if err != nil {
				return nil, err
			}
		}
	}
}
