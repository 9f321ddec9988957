package kafkatest

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"sync"
	"testing"
	"time"
)

// RegistryOptions make a Registry differ from Confluent's with its default settings.
type RegistryOptions struct {
	Flavour        Flavour
	FirstID        int           // of the schemas that are registered without an id; 0 is 1
	ImmutableModes bool          // mode.mutability=false: no import
	NoSchemaList   bool          // GET /schemas does not exist, as in some compatible registries
	Before8        bool          // as before version 8.0: no GUIDs, and the schema of an id comes without its subject
	PageLimit      int           // of schemas and subjects; 0 is the defaults, 1,000 and 20,000
	Authorization  string        // if set, the header that every request needs
	Certs          *Certs        // if set, it serves TLS and requires a client certificate
	Delay          time.Duration // before each response
	Limit          RegistryLimit
	RuleSets       bool // configs keep them, unlike in the community edition
}

// Registry is a schema registry in memory that follows Confluent's REST documentation and source. It does not parse schemas: two
// are equal if their texts are, and a new version is incompatible if its text has the word INCOMPATIBLE and the level is not NONE.
type Registry struct {
	RegistryClient
	opt     RegistryOptions
	handler http.Handler // of requests from the network

	mu        sync.Mutex // guards the fields below
	subjects  map[string][]*storedSchema
	ids       map[contextID]RegistrySchema
	maxID     map[string]int    // by context
	modes     map[string]string // by subject; "" is the global one
	configs   map[string]registryConfig
	requests  []string
	intercept func(*http.Request) int
}

// NewRegistry starts a registry on loopback, which stops with the test.
func NewRegistry(t testing.TB, opt RegistryOptions) *Registry {
	t.Helper()
	r := &Registry{opt: opt, subjects: map[string][]*storedSchema{}, ids: map[contextID]RegistrySchema{}, maxID: map[string]int{},
		modes: map[string]string{"": "READWRITE"}, configs: map[string]registryConfig{}}
	routes := r.routes()
	r.handler = opt.Limit.limited(func(w http.ResponseWriter, req *http.Request) {
		if status := r.admit(req); status != 0 {
			respond(w, failure(status, "%s", http.StatusText(status)))
			return
		}
		routes.ServeHTTP(w, req)
	})
	server := unstartedServer(t, r.handler)
	if c := opt.Certs; c != nil {
		pair, err := tls.LoadX509KeyPair(c.serverFile, c.serverFile)
		if err != nil {
			t.Fatal(err)
		}
		server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, ClientCAs: c.config.RootCAs, ClientAuth: tls.RequireAndVerifyClientCert}
		server.StartTLS()
	} else {
		server.Start()
	}
	r.RegistryClient = RegistryClient{URL: server.URL, t: t, do: func(req *http.Request) (*http.Response, error) {
		w := httptest.NewRecorder()
		routes.ServeHTTP(w, req)
		return w.Result(), nil
	}}
	return r
}

// admit records a request, and returns the status with which it fails, or 0.
func (r *Registry) admit(req *http.Request) int {
	r.mu.Lock()
	r.requests = append(r.requests, req.Method+" "+req.URL.RequestURI())
	intercept := r.intercept
	r.mu.Unlock()
	select {
	case <-time.After(r.opt.Delay):
	case <-req.Context().Done():
	}
	if r.opt.Authorization != "" && req.Header.Get("Authorization") != r.opt.Authorization {
		return http.StatusUnauthorized
	}
	if intercept != nil {
		return intercept(req)
	}
	return 0
}

// Intercept has f called before each request from the network. A status other than 0 is the response. nil ends that.
func (r *Registry) Intercept(f func(*http.Request) (status int)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.intercept = f
}

// SetDown makes every request from the network fail with HTTP 503, or ends that.
func (r *Registry) SetDown(down bool) {
	if r.Intercept(nil); down {
		r.Intercept(func(*http.Request) int { return http.StatusServiceUnavailable })
	}
}

// TakeRequests returns the requests from the network since the last call, as "GET /subjects?deleted=true".
func (r *Registry) TakeRequests() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := r.requests
	r.requests = nil
	return out
}

// RegistrySchema is a schema in a request or a response.
type RegistrySchema struct {
	Subject    string              `json:"subject,omitempty"`
	Version    int                 `json:"version,omitempty"`
	ID         int                 `json:"id,omitempty"`
	Type       string              `json:"schemaType,omitempty"` // "" is AVRO; PROTOBUF, JSON
	References []RegistryReference `json:"references,omitempty"`
	Metadata   json.RawMessage     `json:"metadata,omitempty"`
	Schema     string              `json:"schema"`
	Aliases    []string            `json:"aliases,omitempty"` // only in listings
	ListedGUID string              `json:"guid,omitempty"`    // only in GET /schemas
}

// RegistryReference is a schema's reference to a version of a subject.
type RegistryReference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// RegistryClient is a test's own access to a registry. Those of a Registry need no login, and are neither delayed nor recorded.
type RegistryClient struct {
	URL string
	t   testing.TB
	do  func(*http.Request) (*http.Response, error)
}

// Do sends a request, and returns the HTTP status and the body of the response.
func (c RegistryClient) Do(method, path, body string) (int, string) {
	c.t.Helper()
	req, err := http.NewRequest(method, c.URL+path, bytes.NewReader([]byte(body)))
	if err != nil {
		c.t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	resp, err := c.do(req)
	if err != nil {
		c.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		c.t.Fatal(err)
	}
	return resp.StatusCode, string(bytes.TrimSpace(text))
}

// Must is Do for a request that has to succeed.
func (c RegistryClient) Must(method, path, body string) string {
	c.t.Helper()
	status, text := c.Do(method, path, body)
	if status != http.StatusOK {
		c.t.Fatalf("%s %s: HTTP %d: %s", method, path, status, text)
	}
	return text
}

// Register registers a schema under a subject, and returns its id.
func (c RegistryClient) Register(subject string, s RegistrySchema) int32 {
	c.t.Helper()
	body, _ := json.Marshal(s)
	return int32(c.decode(c.Must(http.MethodPost, "/subjects/"+url.PathEscape(subject)+"/versions", string(body))).ID)
}

// Version returns a version of a subject that is not deleted; -1 is the latest.
func (c RegistryClient) Version(subject string, version int) (RegistrySchema, bool) {
	c.t.Helper()
	status, text := c.Do(http.MethodGet, "/subjects/"+url.PathEscape(subject)+"/versions/"+strconv.Itoa(version), "")
	if status != http.StatusOK {
		return RegistrySchema{}, false
	}
	return c.decode(text), true
}

// ByID returns the schema of an id.
func (c RegistryClient) ByID(id int32) (RegistrySchema, bool) {
	c.t.Helper()
	status, text := c.Do(http.MethodGet, "/schemas/ids/"+strconv.Itoa(int(id)), "")
	if status != http.StatusOK {
		return RegistrySchema{}, false
	}
	return c.decode(text), true
}

func (c RegistryClient) decode(text string) (s RegistrySchema) {
	c.t.Helper()
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		c.t.Fatalf("decode %s: %v", text, err)
	}
	return s
}
