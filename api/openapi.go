package api

import (
	_ "embed" // for go:embed
	"io"
	"net/http"
)

// openAPI is written by TestOpenAPI_IsCurrent, from the table of routes, the Go types and the texts in openapi_text_test.go.
//
//go:embed openapi.json
var openAPI string

func serveOpenAPI(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_, _ = io.WriteString(w, openAPI) // the client may be gone
}
