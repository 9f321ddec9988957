package console

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"strings"
	"testing"
)

func get(t *testing.T, target, etag string) *httptest.ResponseRecorder {
	t.Helper()
	r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, target, nil)
	if etag != "" {
		r.Header.Set("If-None-Match", etag)
	}
	w := httptest.NewRecorder()
	Handler().ServeHTTP(w, r)
	return w
}

// sources returns the text of every embedded file by its name.
func sources(t *testing.T) map[string]string {
	t.Helper()
	all := make(map[string]string)
	err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		body, err := files.ReadFile(name)
		all[name] = string(body)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestHandler_ServesFilesWithAStrictPolicy(t *testing.T) {
	t.Parallel()
	for target, contentType := range map[string]string{
		"/": "text/html", "/assets/main.js": "text/javascript", "/assets/base.css": "text/css",
		"/assets/icon.svg": "image/svg+xml", "/assets/uplot/LICENSE": "text/plain",
	} {
		w := get(t, target, "")
		h := w.Header()
		if w.Code != http.StatusOK || !strings.HasPrefix(h.Get("Content-Type"), contentType) {
			t.Errorf("%s: status %d, type %q, want 200 and %s", target, w.Code, h.Get("Content-Type"), contentType)
		}
		if h.Get("X-Content-Type-Options") != "nosniff" || h.Get("Referrer-Policy") != "no-referrer" {
			t.Errorf("%s: headers %v, want nosniff and no-referrer", target, h)
		}
		csp := h.Get("Content-Security-Policy")
		for _, want := range []string{"default-src 'none'", "frame-ancestors 'none'", "base-uri 'none'", "require-trusted-types-for 'script'"} {
			if !strings.Contains(csp, want) {
				t.Errorf("%s: policy %q lacks %s", target, csp, want)
			}
		}
		if strings.Contains(csp, "unsafe") || strings.ContainsAny(csp, "*:") {
			t.Errorf("%s: policy %q allows inline code or another origin", target, csp)
		}
	}
}

func TestHandler_ListsNoDirectoryAndServesNoOtherFile(t *testing.T) {
	t.Parallel()
	for _, target := range []string{"/assets", "/assets/", "/assets/pages/", "/assets/missing.js", "/assets/../console.go", "/types.d.ts"} {
		if w := get(t, target, ""); w.Code != http.StatusNotFound {
			t.Errorf("%s: status %d, want 404", target, w.Code)
		}
	}
}

func TestHandler_BrowsersSeeAnUpgrade(t *testing.T) {
	t.Parallel()
	h := get(t, "/assets/main.js", "").Header()
	if got := h.Get("Cache-Control"); got != "no-cache" {
		t.Errorf("Cache-Control is %q, want no-cache", got)
	}
	if w := get(t, "/assets/main.js", h.Get("ETag")); w.Code != http.StatusNotModified {
		t.Errorf("with the file's ETag: status %d, want 304", w.Code)
	}
	if w := get(t, "/assets/main.js", get(t, "/assets/dom.js", "").Header().Get("ETag")); w.Code != http.StatusOK {
		t.Errorf("with the ETag of other content: status %d, want 200", w.Code)
	}
}

func TestAssets_ParseNoMarkupAndNameNoOtherOrigin(t *testing.T) {
	t.Parallel()
	markup := regexp.MustCompile(`(inner|outer|insertAdjacent|set|parse)HTML|document\.write|DOMParser|createContextualFragment|srcdoc|\beval\(|\bFunction\(|javascript:`)
	outside := regexp.MustCompile("(?i)(https?|wss?)://|[\"'`(]//|@import")
	inline := regexp.MustCompile(`<style|\sstyle=|\son[a-z]+=|<script[^>]*>[^<]`)
	for name, text := range sources(t) {
		forbidden := []*regexp.Regexp{markup, inline}
		if path.Dir(name) != "assets/uplot" { // its comments have links
			forbidden = append(forbidden, outside)
		}
		text = strings.Replace(text, `xmlns="http://www.w3.org/2000/svg"`, "", 1)
		for _, re := range forbidden {
			if found := re.FindString(text); found != "" {
				t.Errorf("%s contains %q", name, found)
			}
		}
	}
}

// An absolute path would fail behind a proxy that adds a prefix.
func TestAssets_AreAllReachedByRelativePaths(t *testing.T) {
	t.Parallel()
	reference := regexp.MustCompile(`(?:from '|new URL\('|href="|src=")([^'"#]+\.(?:js|css|svg))`)
	all := sources(t)
	reached := map[string]bool{"index.html": true, "assets/uplot/LICENSE": true}
	for name, text := range all {
		for _, m := range reference.FindAllStringSubmatch(text, -1) {
			target := path.Join(path.Dir(name), m[1])
			if _, ok := all[target]; !ok || path.IsAbs(m[1]) {
				t.Errorf("%s refers to %s, want the relative path of an embedded file", name, m[1])
			}
			reached[target] = true
		}
	}
	for name := range all {
		if !reached[name] {
			t.Errorf("no file refers to %s", name)
		}
	}
}
