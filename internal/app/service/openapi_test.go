package service_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/test/simnet"
)

// documented finds the operations of api/openapi.json, and validates responses against them.
type documented struct {
	mux *http.ServeMux

	mu       sync.Mutex // guards compiler
	compiler *jsonschema.Compiler
}

var openAPI = sync.OnceValue(func() *documented {
	text, err := os.ReadFile("../../../api/openapi.json")
	if err != nil {
		panic(err)
	}
	parsed, _ := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	root := parsed.(map[string]any)
	for _, s := range root["components"].(map[string]any)["schemas"].(map[string]any) {
		s.(map[string]any)["additionalProperties"] = false // clients must allow new fields, but this release sends none
	}
	d := &documented{mux: http.NewServeMux(), compiler: jsonschema.NewCompiler()}
	for path := range root["paths"].(map[string]any) {
		d.mux.Handle(path, http.NotFoundHandler())
	}
	d.compiler.AssertFormat()
	if err := d.compiler.AddResource("openapi.json", root); err != nil {
		panic(err)
	}
	return d
})

func (d *documented) validate(r *http.Request, status int, body []byte) error {
	_, path := d.mux.Handler(r)
	response := "default"
	if status < 300 {
		response = strconv.Itoa(status)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	s, err := d.compiler.Compile("openapi.json#/paths/" + strings.ReplaceAll(path, "/", "~1") + "/" + strings.ToLower(r.Method) +
		"/responses/" + response + "/content/application~1json/schema")
	if err != nil {
		return err
	}
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(body))
	if err != nil {
		return err
	}
	return s.Validate(value)
}

// send makes a GET request to a path below /api/v1, or with a body a POST, and validates the response against the OpenAPI
// document. The status is 0 if there was no response.
func send[T any](ctx context.Context, t *testing.T, p *servicetest.Node, path, body string) (out T, status int) {
	t.Helper()
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	req, _ := http.NewRequestWithContext(ctx, method, "http://"+p.Listen+"/api/v1"+path, strings.NewReader(body))
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Authorization", "Bearer "+p.Token)
	resp, err := simnet.HTTPClient().Do(req)
	if err != nil {
		return out, 0
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	if err := openAPI().validate(req, resp.StatusCode, text); err != nil {
		t.Errorf("%s %s: %v\n%s", method, path, err, text)
	}
	if err := json.Unmarshal(text, &out); err != nil {
		t.Errorf("%s %s: %v", method, path, err)
	}
	return out, resp.StatusCode
}

// expect is send for a request that must get this status.
func expect[T any](t *testing.T, p *servicetest.Node, status int, path, body string) (out T) {
	t.Helper()
	text, got := send[json.RawMessage](t.Context(), t, p, path, body)
	if err := json.Unmarshal(text, &out); got != status || err != nil {
		t.Fatalf("%s %s: status %d, want %d: %s (%v)\n%s", path, body, got, status, text, err, p.Log())
	}
	return out
}
