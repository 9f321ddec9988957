package schemas

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/config"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/waiting"
	"lockstep/internal/kafka"
	"lockstep/internal/kafka/login"
)

const (
	concurrency    = 16 // requests in flight per registry
	requestTimeout = 30 * time.Second
	maxResponse    = 128 << 20
	contentType    = "application/vnd.schemaregistry.v1+json"
	maxRetries     = 3
	shortDeadline  = 5 * time.Second
)

var retryBackoff = pause.Backoff{First: 200 * time.Millisecond, Max: time.Second, Jitter: 0.2}

// client sends requests to one cluster's registry.
type client struct {
	cluster string
	cfg     config.SchemaRegistry
	http    *http.Client
	tokens  *login.Tokens // nil without oauth
	direct  atomic.Bool   // the latest successful response came without a proxy

	reads, writes rateLimit // Confluent Cloud limits them separately
}

// newClient returns nil for a cluster without a registry.
func newClient(c config.Cluster) *client {
	if c.SchemaRegistry == nil {
		return nil
	}
	out := &client{cluster: c.Name, cfg: *c.SchemaRegistry, http: kafka.HTTPClient(*c.SchemaRegistry, concurrency, http.ProxyFromEnvironment)}
	if oauth := out.cfg.OAuth; oauth != nil {
		out.tokens = login.NewTokens(oauth.SASL())
	}
	return out
}

// responseError is a response with another status than 200.
type responseError struct {
	status  int
	via     *kafka.Via
	proxied error  // why the proxy did not help with a direct 403
	Code    int    `json:"error_code"`
	Message string `json:"message"`
}

func (e *responseError) Error() string {
	if e.proxied != nil {
		return e.describe() + "; " + e.proxied.Error()
	}
	return e.via.Explain(errors.New(e.describe())).Error()
}

func (e *responseError) describe() string {
	switch {
	case e.status == http.StatusProxyAuthRequired:
		return "the proxy's login is missing or was rejected (HTTP 407)"
	case e.status == http.StatusForbidden && e.via != nil && e.Code == 0:
		return "the proxy or the registry denies access (HTTP 403)"
	case e.status == http.StatusUnauthorized:
		return "the login is missing or was rejected (HTTP 401)"
	case e.status == http.StatusForbidden:
		return "this user is not authorized (HTTP 403)"
	case e.status/100 == 3:
		return fmt.Sprintf("redirects are not followed (HTTP %d)", e.status)
	case e.Message == "":
		return fmt.Sprintf("HTTP %d", e.status)
	}
	return fmt.Sprintf("HTTP %d, error %d: %.300q", e.status, e.Code, e.Message)
}

// hasStatus reports whether err is a response with one of the HTTP statuses.
func hasStatus(err error, statuses ...int) bool {
	e, ok := errors.AsType[*responseError](err)
	return ok && slices.Contains(statuses, e.status)
}

// notFound reports whether the registry itself says that something does not exist. A bare 404 may come from a proxy or a wrong URL.
func notFound(err error) bool {
	e, ok := errors.AsType[*responseError](err)
	return ok && e.status == http.StatusNotFound && e.Code/100 == http.StatusNotFound
}

func (c *client) get(ctx context.Context, what, path string, out any) error {
	return c.do(ctx, what, http.MethodGet, path, nil, out)
}

// do sends a request. Errors name what, and not the path, in which an id may be four bytes of a record. in and out may be nil.
func (c *client) do(ctx context.Context, what, method, path string, in, out any) error {
	return c.send(ctx, what, method, func() error { return c.roundTrip(ctx, method, path, in, out) })
}

// send makes attempts at a request, which has to be idempotent. It waits out rate limits, and retries transient errors a few times.
func (c *client) send(ctx context.Context, what, method string, attempt func() error) (err error) {
	wait := waiting.Begin(ctx, "the schema registry of "+c.cluster, nil)
	defer wait.End(ctx)
	for began, retries := time.Now(), 0; ; {
		if err = c.rateLimit(method).wait(ctx, began, wait); err != nil {
			break
		}
		wait.Because("")
		if err = attempt(); hasStatus(err, http.StatusTooManyRequests) {
			continue
		}
		if !c.transient(err) || retries == maxRetries || hurried(ctx) || !pause.For(ctx, retryBackoff.Delay(retries)) {
			break
		}
		retries++
	}
	if err != nil {
		return fmt.Errorf("schema registry of %s: %s: %w", c.cluster, what, err)
	}
	return nil
}

func (c *client) rateLimit(method string) *rateLimit {
	if method == http.MethodGet {
		return &c.reads
	}
	return &c.writes
}

// transient reports whether another attempt may succeed. The statuses are those that Confluent's client retries.
func (c *client) transient(err error) bool {
	op, network := errors.AsType[*net.OpError](err)
	return network && op.Op != "remote error" && !op.Timeout() || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		c.tokens != nil && hasStatus(err, http.StatusUnauthorized) ||
		hasStatus(err, http.StatusRequestTimeout, http.StatusInternalServerError, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout)
}

// hurried reports whether the caller needs a failure at once, as a probe does, or a lane that holds up others.
func hurried(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	return ok && time.Until(deadline) <= shortDeadline
}

func (c *client) roundTrip(ctx context.Context, method, path string, in, out any) (err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, requestTimeout, fmt.Errorf("no response within %s", requestTimeout))
	defer cancel()
	var body []byte
	if in != nil {
		if body, err = json.Marshal(in); err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, strings.TrimRight(c.cfg.URL, "/")+path, bytes.NewReader(body))
	if err != nil {
		return withoutURL(err)
	}
	req.Header.Set("Accept", contentType+", application/json")
	req.Header.Set("Content-Type", contentType)
	secrets, err := c.authorize(req)
	if err != nil {
		return err
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return withoutURL(err)
	}
	defer resp.Body.Close()
	c.rateLimit(method).observe(resp.StatusCode, resp.Header)
	if resp.StatusCode == http.StatusUnauthorized && c.tokens != nil {
		c.tokens.Rejected()
	}
	return c.read(resp, secrets, out)
}

// read decodes a response into out, or returns its error without the secrets.
func (c *client) read(resp *http.Response, secrets []string, out any) error {
	via := kafka.ViaOf(resp)
	switch body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponse+1)); {
	case err != nil:
		return via.Explain(err)
	case len(body) > maxResponse:
		return via.Explain(fmt.Errorf("the response is larger than %d MiB", maxResponse>>20))
	case resp.StatusCode/100 != 2:
		e := &responseError{status: resp.StatusCode, proxied: kafka.ProxyRefusal(resp)}
		_ = json.Unmarshal(body, e) // a proxy's page has no code, and is not shown
		for _, secret := range append(secrets, via.Secrets()...) {
			e.Message = strings.ReplaceAll(e.Message, secret, config.Redacted)
		}
		if via != nil && e.Code == 0 && c.direct.Load() {
			// The registry is probably down, and the proxy is for other hosts. Its 403 must not pass for a missing permission.
			return via.Unreachable(fmt.Errorf("HTTP %d", e.status))
		}
		e.via = via
		return e
	case out != nil && json.Unmarshal(body, out) != nil:
		return via.Explain(errNotUnderstood)
	}
	c.direct.Store(via == nil)
	return nil
}

// authorize adds the login, which is read each time, and returns the forms in which a response could repeat it.
func (c *client) authorize(req *http.Request) ([]string, error) {
	for name, value := range map[string]string{"target-sr-cluster": c.cfg.LogicalCluster, "Confluent-Identity-Pool-Id": c.cfg.IdentityPoolID} {
		if value != "" {
			req.Header.Set(name, value)
		}
	}
	switch {
	case c.tokens != nil:
		token, err := c.tokens.Get(req.Context())
		if failed, ok := errors.AsType[*login.Error](err); ok {
			err = fmt.Errorf("%w; check clusters.%s.schema_registry.oauth.%s", err, c.cluster, failed.Keys)
		}
		req.Header.Set("Authorization", "Bearer "+token)
		return []string{token}, err
	case c.cfg.Token.IsSet():
		token, err := c.cfg.Token.Reveal()
		req.Header.Set("Authorization", "Bearer "+token)
		return []string{token}, err
	case c.cfg.Password.IsSet():
		password, err := c.cfg.Password.Reveal()
		req.SetBasicAuth(c.cfg.Username, password)
		return []string{base64.StdEncoding.EncodeToString([]byte(c.cfg.Username + ":" + password)), password}, err
	}
	return nil, nil
}

func withoutURL(err error) error {
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
}

// each calls f for all items, several at a time, and stops at the first error.
func each[T any](ctx context.Context, items []T, f func(context.Context, T) error) error {
	g, running := errgroup.WithContext(ctx)
	g.SetLimit(concurrency)
	for _, item := range items {
		if running.Err() == nil {
			g.Go(func() error { return f(running, item) })
		}
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return context.Cause(ctx)
}
