// Package console holds the web console: static files that are embedded in the binary and call the public API from the
// browser. It knows nothing of the service. The files are plain ES modules and CSS, so there is no build step.
package console

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"embed"
	"fmt"
	"net/http"
	"path"
	"strings"
	"time"

	"lockstep/internal/app/manual"
)

//go:embed index.html assets
var files embed.FS

// policy allows only the console's own files and requests to its own origin. Trusted Types make the browser reject any
// string that is assigned as markup.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// Handler serves the page at /, its files under /assets/ and the manual under /docs/. They hold no data, so they need no token.
func Handler() http.Handler { return http.HandlerFunc(serve) }

func serve(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	name, body, err := read(r.URL.Path)
	if err != nil && strings.HasPrefix(r.URL.Path, "/docs/") {
		http.Error(w, "The manual has no such page. /docs/index lists its pages.", http.StatusNotFound)
		return
	}
	if err != nil {
		http.NotFound(w, r)
		return
	}
	h.Set("Content-Type", contentType(name))
	// The browser revalidates each file on each load, so it never mixes files from before and after an upgrade.
	h.Set("Cache-Control", "no-cache")
	h.Set("ETag", fmt.Sprintf(`"%x"`, sha256.Sum256(body)))
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(body))
}

func read(urlPath string) (name string, body []byte, err error) {
	if page, ok := strings.CutPrefix(urlPath, "/docs/"); ok {
		return manual.File(page)
	}
	name = cmp.Or(strings.TrimPrefix(urlPath, "/"), "index.html")
	body, err = files.ReadFile(name)
	return name, body, err
}

// contentType does not use package mime, whose result depends on the host: browsers refuse a module of another type.
func contentType(name string) string {
	switch path.Ext(name) {
	case ".html":
		return "text/html; charset=utf-8"
	case ".js":
		return "text/javascript; charset=utf-8"
	case ".css":
		return "text/css; charset=utf-8"
	case ".png":
		return "image/png"
	case ".svg":
		return "image/svg+xml"
	default:
		return "text/plain; charset=utf-8"
	}
}
