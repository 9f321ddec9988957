package api

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/internal/model"
)

// DefaultServer is a service's default address.
const DefaultServer = "http://127.0.0.1:7480"

// maxAnswer bounds the size of a response: a hundred thousand lanes fit.
const maxAnswer = 256 << 20

// Client calls a running service. It is a Backend, so that a command need not know whether it queries a service or reads the
// target itself. An error that the service sent is an *Error.
type Client struct {
	base  *url.URL // without a login, so that errors can name it
	login *url.Userinfo
	token *string // nil is none; a pointer, so that printing the client does not show it
	http  *http.Client
}

var _ Backend = (*Client)(nil)

// ErrNoService means that the service's address could not be dialled.
var ErrNoService = errors.New("no service answers")

// ErrNeedsTLS means that a service with api.tls got a plain HTTP request.
var ErrNeedsTLS = errors.New("the service accepts only HTTPS")

// NewClient returns a client of the service at server ("http://127.0.0.1:7480"; empty: DefaultServer). It does no I/O.
// A nil hc means a default HTTP client. Without a deadline, a query times out after 30 seconds, an order later.
func NewClient(server string, hc *http.Client) (*Client, error) {
	server = cmp.Or(server, DefaultServer)
	u, err := url.Parse(server)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		shown := server[strings.LastIndex(server, "@")+1:] // without a password
		return nil, fmt.Errorf("parse server %q: want http://host:port, for example %s", shown, DefaultServer)
	}
	if hc == nil {
		hc = &http.Client{}
	}
	login := u.User
	u.User = nil
	return &Client{base: u, login: login, http: hc}, nil
}

// LaneFilter chooses lanes by source topic and by state or reason; an empty list chooses all.
type LaneFilter struct {
	Topics, States []string
}

func (f LaneFilter) selects(l *Lane) bool {
	return (len(f.Topics) == 0 || slices.Contains(f.Topics, l.Topic)) &&
		(len(f.States) == 0 || slices.Contains(f.States, l.State) || slices.Contains(f.States, l.Shown()))
}

// Status returns the links as the service sees them, and its configuration.
func (c *Client) Status(ctx context.Context) (Status, error) {
	var out Status
	err := c.get(ctx, &out, nil, "api", "v1", "status")
	return out, err
}

// Links returns the links as the service sees them.
func (c *Client) Links(ctx context.Context) ([]Link, error) {
	out, err := c.Status(ctx)
	return out.Links, err
}

// Link returns one link.
func (c *Client) Link(ctx context.Context, link string) (Link, error) {
	var out LinkStatus
	err := c.get(ctx, &out, nil, "api", "v1", "links", link)
	return out.Link, err
}

// Lanes returns all lanes of a link.
func (c *Client) Lanes(ctx context.Context, link string) ([]Lane, error) {
	return c.FilteredLanes(ctx, link, LaneFilter{})
}

// FilteredLanes returns the lanes of a link that f selects. The service filters them, to keep the response small.
func (c *Client) FilteredLanes(ctx context.Context, link string, f LaneFilter) ([]Lane, error) {
	var out Lanes
	err := c.get(ctx, &out, url.Values{"topic": f.Topics, "state": f.States}, "api", "v1", "links", link, "lanes")
	return out.Lanes, err
}

// Lane returns one lane.
func (c *Client) Lane(ctx context.Context, link, topic string, partition int32) (LaneDetail, error) {
	var out LaneAnswer
	err := c.get(ctx, &out, nil, "api", "v1", "links", link, "lanes", topic, strconv.Itoa(int(partition)))
	return out.Lane, err
}

// GroupFilter selects groups by state. Without States it selects all but those that are excluded or have no committed offset
// in the link's topics; All includes those too.
type GroupFilter struct {
	States []string
	All    bool
}

// Apply returns the groups that the filter chooses.
func (f GroupFilter) Apply(groups []Group) []Group {
	return slices.DeleteFunc(slices.Clone(groups), func(g Group) bool {
		if len(f.States) > 0 {
			return !slices.Contains(f.States, g.State)
		}
		return !f.All && g.Aside()
	})
}

// Groups returns all groups of a link.
func (c *Client) Groups(ctx context.Context, link string) ([]Group, error) {
	return c.FilteredGroups(ctx, link, GroupFilter{All: true})
}

// Topics returns all topics of a link's source.
func (c *Client) Topics(ctx context.Context, link string) ([]Topic, error) {
	var out Topics
	err := c.get(ctx, &out, url.Values{"all": {"true"}}, "api", "v1", "links", link, "topics")
	return out.Topics, err
}

// Diff compares source and target; see TopicReader.
func (c *Client) Diff(ctx context.Context, link string, topics []string) (Diff, error) {
	var out Diff
	err := c.get(ctx, &out, url.Values{"topic": topics}, "api", "v1", "links", link, "diff")
	return out, err
}

// FilteredGroups returns the groups of a link that f selects. The service filters them, to keep the response small.
func (c *Client) FilteredGroups(ctx context.Context, link string, f GroupFilter) ([]Group, error) {
	q := url.Values{"state": f.States}
	if f.All {
		q.Set("all", "true")
	}
	var out Groups
	err := c.get(ctx, &out, q, "api", "v1", "links", link, "groups")
	return out.Groups, err
}

// Group returns one group with its committed offsets.
func (c *Client) Group(ctx context.Context, link, group string) (GroupDetail, error) {
	var out GroupAnswer
	err := c.get(ctx, &out, nil, "api", "v1", "links", link, "groups", group)
	return out.Group, err
}

// GroupHistory returns a group's committed offsets over time.
func (c *Client) GroupHistory(ctx context.Context, link, group string) ([]GroupMoment, error) {
	var out GroupHistory
	err := c.get(ctx, &out, nil, "api", "v1", "links", link, "groups", group, "history")
	return out.History, err
}

// Gaps returns the recorded gaps of a link.
func (c *Client) Gaps(ctx context.Context, link string) ([]Gap, error) {
	var out Gaps
	err := c.get(ctx, &out, nil, "api", "v1", "links", link, "gaps")
	return out.Gaps, err
}

// Differences returns the records that only one cluster of a link has.
func (c *Client) Differences(ctx context.Context, link string) (out Differences, _ error) {
	err := c.get(ctx, &out, nil, "api", "v1", "links", link, "differences")
	return out, err
}

// Lag returns the lag of every lane of a link.
func (c *Client) Lag(ctx context.Context, link string) ([]Lag, error) {
	var out LagAnswer
	err := c.get(ctx, &out, nil, "api", "v1", "links", link, "lag")
	return out.Lag, err
}

// translateBatch is the number of offsets in one request. With the longest topic names they stay below maxBody.
const translateBatch = 10_000

// Translate translates offsets of a link, in as many requests as their number needs.
func (c *Client) Translate(ctx context.Context, link string, req TranslateRequest) ([]Offset, error) {
	all := make([]Offset, 0, len(req.Offsets))
	for rest := full(req.Offsets); ; rest = rest[translateBatch:] {
		last := len(rest) <= translateBatch
		part := req
		part.Offsets = rest[:min(len(rest), translateBatch)]
		if !last { // a response has the offsets of groups after the others
			part.Groups, part.AllGroups = nil, false
		}
		var out Offsets
		if err := c.post(ctx, part, &out, "api", "v1", "links", link, "translate"); err != nil {
			return nil, err
		}
		if all = append(all, out.Offsets...); last {
			return all, nil
		}
	}
}

// Order has the service execute an operator's command, or plan it. The service may take until ctx's deadline, or one minute if
// there is none.
func (c *Client) Order(ctx context.Context, link string, o model.Order) ([]model.OrderStep, error) {
	body, err := json.Marshal(o)
	if err != nil {
		return nil, fmt.Errorf("encode operation: %w", err)
	}
	timeout := defaultOrderTimeout
	if end, ok := ctx.Deadline(); ok {
		timeout = min(max(time.Until(end), time.Second), maxOrderTimeout).Round(time.Millisecond)
	}
	// The response reports which steps finished in time, so wait for it beyond the order's own deadline.
	asking, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout+answerGrace)
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		if !errors.Is(ctx.Err(), context.DeadlineExceeded) {
			cancel()
		}
	})()
	var out OrderAnswer
	target := c.url(url.Values{"timeout": {timeout.String()}}, "api", "v1", "links", link, "orders")
	err = c.do(asking, http.MethodPost, target, bytes.NewReader(body), &out)
	return out.Steps, err
}

// Ready returns nil if the service is ready, or an error that says what it waits for.
func (c *Client) Ready(ctx context.Context) error {
	return c.do(ctx, http.MethodGet, c.url(nil, "readyz"), nil, nil)
}

// post sends in as JSON, and decodes the response into out.
func (c *Client) post(ctx context.Context, in, out any, path ...string) error {
	body, err := json.Marshal(in)
	if err != nil {
		return fmt.Errorf("encode request: %w", err)
	}
	return c.do(ctx, http.MethodPost, c.url(nil, path...), bytes.NewReader(body), out)
}

// Fetch writes a response that is not JSON, such as the metrics or a profile, to w. Only ctx limits its time.
func (c *Client) Fetch(ctx context.Context, w io.Writer, query url.Values, path ...string) error {
	target := c.url(query, path...)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, target, http.NoBody)
	if err != nil {
		return fmt.Errorf("build request: %w", err)
	}
	resp, err := c.send(req)
	if err != nil {
		return c.unheard(ctx, err)
	}
	defer resp.Body.Close() // it was read to its end, or there is an error already
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
		return refusal(target, resp.StatusCode, text)
	}
	if _, err := io.Copy(w, resp.Body); err != nil {
		return fmt.Errorf("read response of %s: %w", target, err)
	}
	return nil
}

func (c *Client) get(ctx context.Context, out any, q url.Values, path ...string) error {
	return c.do(ctx, http.MethodGet, c.url(q, path...), nil, out)
}

// url joins path segments under the server's own path, each escaped: a link may have a slash in its name.
func (c *Client) url(q url.Values, path ...string) string {
	escaped := make([]string, len(path))
	for i, p := range path {
		escaped[i] = url.PathEscape(p)
		if p == "." || p == ".." { // a group may have these names, which a server would resolve as directories
			escaped[i] = strings.Repeat("%2E", len(p))
		}
	}
	u := strings.TrimSuffix(c.base.String(), "/") + "/" + strings.Join(escaped, "/")
	if enc := q.Encode(); enc != "" {
		u += "?" + enc
	}
	return u
}

// askTimeout bounds a request whose context has no deadline.
const askTimeout = 30 * time.Second

// do sends one request and decodes the response into out, unless out is nil.
func (c *Client) do(ctx context.Context, method, target string, body io.Reader, out any) (err error) {
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, askTimeout)
		defer cancel()
	}
	req, err := http.NewRequestWithContext(ctx, method, target, body)
	if err != nil {
		return fmt.Errorf("build request: %w", err)
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
		preferWait(req)
	}
	resp, err := c.send(req)
	if err != nil {
		return c.unheard(ctx, err)
	}
	defer func() { err = errors.Join(err, resp.Body.Close()) }()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer+1))
	if err == nil && len(answer) > maxAnswer {
		err = fmt.Errorf("the response is larger than the limit of %d MiB", maxAnswer>>20)
	}
	if err != nil {
		return fmt.Errorf("read response of %s: %w", target, err)
	}
	if resp.StatusCode != http.StatusOK {
		return refusal(target, resp.StatusCode, answer)
	}
	if out == nil {
		return nil
	}
	return decode(target, answer, out)
}

// unheard explains a request that got no response. It names the service's address, which helps a user more than the method and path.
func (c *Client) unheard(ctx context.Context, err error) error {
	if asking, ok := errors.AsType[*url.Error](err); ok {
		err = asking.Err
	}
	var dial *net.OpError
	if ctx.Err() == nil && errors.As(err, &dial) && dial.Op == "dial" {
		return fmt.Errorf("%w at %s (%w): start it there with lockstep run, or name another one with --server", ErrNoService, c.base, dial.Err)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("the service at %s does not answer: %w", c.base, err)
	}
	return fmt.Errorf("query the service at %s: %w", c.base, err)
}

// decode unmarshals a response, and rejects one of another schema version: its fields may mean something else.
func decode(target string, answer []byte, out any) error {
	var head struct {
		Schema int `json:"schema"`
	}
	if err := json.Unmarshal(answer, &head); err != nil {
		return fmt.Errorf("read response of %s: the server at that address is not Lockstep: %w", target, err)
	}
	if head.Schema != Schema {
		return fmt.Errorf("read response of %s: the response has schema %d, this program supports %d; use the service's version of lockstep", target, head.Schema, Schema)
	}
	if err := json.Unmarshal(answer, out); err != nil {
		return fmt.Errorf("read response of %s: %w", target, err)
	}
	return nil
}

// refusal turns a response other than 200 into an error: the service's own *Error, if it sent one.
func refusal(target string, status int, answer []byte) error {
	if status == http.StatusBadRequest && bytes.HasPrefix(answer, []byte("Client sent an HTTP request to an HTTPS server")) { // by net/http
		return fmt.Errorf("request %s: %w: give its configuration with -c, or --server with https:// and --ca-file", target, ErrNeedsTLS)
	}
	var e errorAnswer
	if err := json.Unmarshal(answer, &e); err != nil || e.Error == nil {
		return fmt.Errorf("request %s: the server responded %d %s, which is not a Lockstep response", target, status, http.StatusText(status))
	}
	e.Error.Status = status
	return e.Error
}
