package console

import (
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockstep/internal/app/manual"
)

func TestManual_LinksWorkBehindAPrefix(t *testing.T) {
	t.Parallel()
	names := append(manual.Names(), "")
	if len(slices.Compact(slices.Clone(names))) != len(names) {
		t.Errorf("two pages have the same name: %v", names)
	}
	reference, checked := regexp.MustCompile(`(?:href|src)="([^"]*)"`), map[string]bool{}
	for _, name := range names {
		page := get(t, "/docs/"+name, "")
		for _, header := range []string{"Content-Type", "Content-Security-Policy"} {
			if got := page.Header().Get(header); got != get(t, "/", "").Header().Get(header) {
				t.Errorf("%s: %s is %q, want the console's", name, header, got)
			}
		}
		for _, m := range reference.FindAllStringSubmatch(page.Body.String(), -1) {
			to, err := (&url.URL{Path: "/prefix/docs/" + name}).Parse(m[1])
			if err != nil {
				t.Fatal(err)
			}
			if to.Host != "" || checked[to.String()] {
				continue
			}
			checked[to.String()] = true
			target, inside := strings.CutPrefix(to.Path, "/prefix")
			if w := get(t, target, ""); !inside || w.Code != http.StatusOK || to.Fragment != "" && !strings.Contains(w.Body.String(), `id="`+to.Fragment+`"`) {
				t.Errorf("%s: the link %s is broken", name, m[1])
			}
		}
	}
	if !checked["/prefix/docs/verify#after-a-mismatch"] {
		t.Error("the list of runbooks has lost a link")
	}
}

func TestManual_ServesNothingElse(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"missing", "embed.go", "../index.html", "runbooks", "runbooks/source-down", "verify/"} {
		if w := get(t, "/docs/"+name, ""); w.Code != http.StatusNotFound || !strings.Contains(w.Body.String(), "/docs/index") {
			t.Errorf("%s: status %d", name, w.Code)
		}
	}
}
