package bucket

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"mime/multipart"
	"net"
	"net/http"
	"net/textproto"
	"net/url"
	"os"
	"strings"
	"time"
)

// googleStore is Google Cloud Storage through its JSON API. Google's client for it would link gRPC and OpenTelemetry.
type googleStore struct {
	location
	client   *http.Client
	endpoint string // the scheme and the host
}

// googleObject has the fields of the API's object resource that are used here.
type googleObject struct {
	Name        string `json:"name"`
	ContentType string `json:"contentType,omitempty"`
	CRC32C      []byte `json:"crc32c,omitempty"`
	Size        int64  `json:"size,omitempty,string"`
}

type googleListing struct {
	Items         []googleObject
	NextPageToken string
}

func openGoogle(ctx context.Context, place string) (_ *googleStore, name string, err error) {
	g := new(googleStore)
	name, err = g.open(ctx, place, googleCredentialsHint, g.configure)
	return g, name, err
}

func (g *googleStore) configure(_ context.Context, q url.Values) error {
	endpoint, anonymous := "https://storage.googleapis.com", false
	if host := os.Getenv("STORAGE_EMULATOR_HOST"); host != "" { // as in Google's own clients
		endpoint, anonymous = host, true
		if !strings.Contains(host, "://") {
			endpoint = "http://" + host
		}
	}
	for key := range q {
		switch key {
		case "endpoint":
			endpoint = q.Get(key)
		case "anonymous":
			if err := takeBool(q, key, &anonymous); err != nil {
				return err
			}
		case "versions":
			return errVersions
		default:
			return fmt.Errorf("unknown query parameter %q; there are endpoint and anonymous", key)
		}
	}
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
		return errors.New("the endpoint is not a URL such as https://host:port")
	}
	if u.Scheme == "http" && !anonymous && !net.ParseIP(u.Hostname()).IsLoopback() {
		return errors.New("the endpoint would get the access token unencrypted: use https, or anonymous=true")
	}
	// Cancelling a request leaves its HTTP/2 connection in use, so pings must find a dead one.
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: ReadsAtOnce, IdleConnTimeout: time.Minute,
		TLSHandshakeTimeout: 10 * time.Second, HTTP2: &http.HTTP2Config{SendPingTimeout: 30 * time.Second}}
	g.client = &http.Client{Transport: transport, CheckRedirect: func(next *http.Request, earlier []*http.Request) error {
		if next.URL.Scheme != u.Scheme || next.URL.Host != u.Host || len(earlier) > 3 { // the token is for this host only
			return http.ErrUseLastResponse
		}
		return nil
	}}
	if !anonymous {
		g.client.Transport = &googleLogin{Transport: transport}
	}
	g.endpoint = u.Scheme + "://" + u.Host
	return nil
}

func (g *googleStore) close() error {
	g.client.CloseIdleConnections()
	return nil
}

// write sends one request, without the copy that a resumable upload makes.
func (g *googleStore) write(ctx context.Context, u upload, progress func()) error {
	q := url.Values{"uploadType": {"multipart"}, "fields": {"name"}}
	if u.ifAbsent {
		q.Set("ifGenerationMatch", "0")
	}
	sum := binary.BigEndian.AppendUint32(nil, crc32.Checksum(u.data, crc32.MakeTable(crc32.Castagnoli)))
	head, tail, contentType := multipartFrame(googleObject{Name: g.prefix + u.key, ContentType: u.contentType, CRC32C: sum})
	// The response is decoded, since a proxy's own page confirms nothing.
	_, err := sendJSON[googleObject](ctx, g, http.MethodPost, "/upload"+g.objectsPath(), q, func(r *http.Request) {
		r.Header.Set("Content-Type", contentType)
		r.Body = io.NopCloser(io.MultiReader(bytes.NewReader(head), uploadBody(u.data, progress), bytes.NewReader(tail)))
		r.ContentLength = int64(len(head) + len(u.data) + len(tail))
	})
	if errors.Is(err, ErrNotFound) {
		return errNoBucket
	}
	return err
}

// multipartFrame returns what an upload has before and after the object's data. Writes to a buffer cannot fail.
func multipartFrame(object googleObject) (head, tail []byte, contentType string) {
	var frame bytes.Buffer
	parts := multipart.NewWriter(&frame)
	metadata, _ := parts.CreatePart(textproto.MIMEHeader{"Content-Type": {"application/json"}})
	_ = json.NewEncoder(metadata).Encode(object)
	_, _ = parts.CreatePart(textproto.MIMEHeader{"Content-Type": {object.ContentType}})
	dataAt := frame.Len()
	_ = parts.Close()
	return frame.Bytes()[:dataAt], frame.Bytes()[dataAt:], "multipart/related; boundary=" + parts.Boundary()
}

func (g *googleStore) read(ctx context.Context, key string, offset, length int64, progress func()) ([]byte, error) {
	//nolint:bodyclose // readRange closes it
	response, err := g.send(ctx, http.MethodGet, g.objectPath(key), url.Values{"alt": {"media"}}, func(r *http.Request) {
		r.Header.Set("Range", byteRange(offset, length))
	})
	if errors.Is(err, errPastTheEnd) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return readRange(response.Body, response.ContentLength, response.Header.Get("Content-Range") != "", offset, length, progress)
}

func (g *googleStore) size(ctx context.Context, key string) (int64, error) {
	object, err := sendJSON[googleObject](ctx, g, http.MethodGet, g.objectPath(key), url.Values{"fields": {"size"}}, nil)
	return object.Size, err
}

func (g *googleStore) remove(ctx context.Context, key string) error {
	response, err := g.send(ctx, http.MethodDelete, g.objectPath(key), nil, nil)
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	return response.Body.Close()
}

func (g *googleStore) list(prefix, after string) nextPage {
	q := url.Values{"prefix": {g.prefix + prefix}, "fields": {"items(name,size),nextPageToken"}}
	if marker := g.marker(prefix, after); marker != nil {
		q.Set("startOffset", *marker)
	}
	return func(ctx context.Context) (page []Object, more bool, _ error) {
		listing, err := sendJSON[googleListing](ctx, g, http.MethodGet, g.objectsPath(), q, nil)
		if errors.Is(err, ErrNotFound) {
			err = errNoBucket
		}
		if err != nil {
			return nil, false, err
		}
		for _, o := range listing.Items {
			page = g.appendObject(page, &o.Name, &o.Size, after)
		}
		q.Set("pageToken", listing.NextPageToken)
		return page, listing.NextPageToken != "", nil
	}
}

func (g *googleStore) objectsPath() string { return "/storage/v1/b/" + escapeReserved(g.bucket) + "/o" }

func (g *googleStore) objectPath(key string) string {
	return g.objectsPath() + "/" + escapeReserved(g.prefix+key)
}

// send returns a successful response, whose body the caller closes. prepare, unless nil, completes the request of each attempt.
// The last of three attempts waits out the limit of one write a second to a key.
func (g *googleStore) send(ctx context.Context, method, path string, q url.Values, prepare func(*http.Request)) (*http.Response, error) {
	for pause := 200 * time.Millisecond; ; pause += time.Second {
		request, err := http.NewRequestWithContext(ctx, method, g.endpoint+path, nil)
		if err != nil {
			return nil, err
		}
		request.URL.RawQuery = q.Encode()
		if prepare != nil {
			prepare(request)
		}
		response, temporary, err := g.attempt(request)
		if !temporary || pause > 2*time.Second {
			return response, err
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(pause):
		}
	}
}

// attempt reduces a failure to its cause, and reports whether another attempt may succeed.
func (g *googleStore) attempt(request *http.Request) (_ *http.Response, temporary bool, err error) {
	response, err := g.client.Do(request)
	if e, ok := errors.AsType[credentialsError](err); ok {
		return nil, false, e
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		return nil, true, unreachable(e)
	}
	if err != nil || response.StatusCode/100 == 2 {
		return response, false, err
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(response.Body, 1<<20)) // the status says enough without it
	status := response.StatusCode
	return nil, status == http.StatusRequestTimeout || status == http.StatusTooManyRequests || status >= http.StatusInternalServerError, explainGoogle(status, body)
}

// sendJSON is send for a request whose response is a T.
func sendJSON[T any](ctx context.Context, g *googleStore, method, path string, q url.Values, prepare func(*http.Request)) (value T, _ error) {
	response, err := g.send(ctx, method, path, q, prepare)
	if err != nil {
		return value, err
	}
	defer response.Body.Close()
	if err := json.NewDecoder(response.Body).Decode(&value); err != nil {
		return value, fmt.Errorf("read the response: %w", err)
	}
	return value, nil
}

var errPastTheEnd = errors.New("the range starts after the object's end")

// explainGoogle reduces an error response to its cause.
func explainGoogle(status int, body []byte) error {
	var parsed struct {
		Error struct {
			Message string
			Errors  []struct{ Reason string }
		}
	}
	_ = json.Unmarshal(body, &parsed) // downloads and proxies respond in plain text
	reason := http.StatusText(status)
	if len(parsed.Error.Errors) > 0 {
		reason = parsed.Error.Errors[0].Reason
	}
	switch {
	case status == http.StatusNotFound && bytes.Contains(body, []byte("bucket does not exist")): // only the text tells it from a missing key
		return errNoBucket
	case status == http.StatusNotFound:
		return ErrNotFound
	case status == http.StatusPreconditionFailed && reason != "orgPolicyConstraintFailed":
		return ErrExists
	case status == http.StatusRequestedRangeNotSatisfiable:
		return errPastTheEnd
	case reason == "retentionPolicyNotMet" || reason == "objectUnderActiveHold":
		return fmt.Errorf("%w (%s)", errLocked, reason)
	case status == http.StatusForbidden || status == http.StatusUnauthorized:
		return fmt.Errorf("access denied (%.60s)", reason)
	}
	return statusError{status, reason, parsed.Error.Message}
}
