package repotest

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
	"unicode"

	"github.com/google/go-cmp/cmp"
)

var (
	heading    = regexp.MustCompile(`^#{1,6} +(.*\S)`)
	anchorLink = regexp.MustCompile(`\]\(([^)#\s]*)#([^)\s]*)\)`)
)

// Words are counted as wc -w counts them, so table borders and sample output count too.
func TestDocs_ReadmeIsShort(t *testing.T) {
	t.Parallel()
	const limit = 899
	if words := len(strings.Fields(read(t, repository(t), "README.md"))); words > limit {
		t.Errorf("README.md has %d words, want at most %d: cut a repetition, or move a detail to the manual", words, limit)
	}
}

func TestDocs_EveryPageIsInAnIndex(t *testing.T) {
	t.Parallel()
	repo := repository(t)
	var linked []string
	for _, index := range []string{"README.md", "docs/index.md", "docs/runbooks/README.md"} {
		for _, m := range mdLink.FindAllStringSubmatch(read(t, repo, index), -1) {
			linked = append(linked, path.Join(path.Dir(index), m[1]))
		}
	}
	for _, doc := range documents(t, repo) {
		if strings.HasPrefix(doc, "docs/") && !slices.Contains(linked, doc) {
			t.Errorf("no index links to %s", doc)
		}
	}
}

// The binary embeds only the manual, so an operator cannot follow a link to a design note.
func TestDocs_ManualNeedsNoDesignNote(t *testing.T) {
	t.Parallel()
	repo := repository(t)
	for _, doc := range documents(t, repo) {
		if strings.HasPrefix(doc, "docs/") && strings.Contains(read(t, repo, doc), "DESIGN.md") {
			t.Errorf("%s refers to a design note: move what an operator needs into the manual", doc)
		}
	}
}

func TestDocs_AnchorsExist(t *testing.T) {
	t.Parallel()
	for _, link := range brokenAnchors(t, repository(t)) {
		t.Errorf("%s: no such heading", link)
	}
}

func TestBrokenAnchors(t *testing.T) {
	t.Parallel()
	repo := fstest.MapFS{
		"a.md":      {Data: []byte("# Top\n[ok](#top) [bad](#gone) [ok](docs/b.md#the-on_gap-key-why) [ok](docs/b.md#top-1) [bad](docs/b.md#comment)")},
		"docs/b.md": {Data: []byte("# Top\n## The `on_gap` key: why?\n## Top\n```sh\n# comment\n```\n[ok](../a.md#top) [ok](https://example.com/a.md#x)")},
	}
	if d := cmp.Diff([]string{"a.md links to #gone", "a.md links to docs/b.md#comment"}, brokenAnchors(t, repo)); d != "" {
		t.Errorf("-want +got\n%s", d)
	}
}

// brokenAnchors returns the links to headings that do not exist. TestDocs_NamedFilesExist reports missing files.
func brokenAnchors(t *testing.T, repo fs.FS) []string {
	t.Helper()
	var broken []string
	for _, doc := range documents(t, repo) {
		for _, m := range anchorLink.FindAllStringSubmatch(read(t, repo, doc), -1) {
			target := doc
			if m[1] != "" {
				target = path.Join(path.Dir(doc), m[1])
			}
			if path.Ext(target) == ".md" && exists(repo, target) && !slices.Contains(anchors(read(t, repo, target)), m[2]) {
				broken = append(broken, doc+" links to "+m[1]+"#"+m[2])
			}
		}
	}
	return broken
}

// anchors returns the anchors that GitHub gives to a document's headings.
func anchors(text string) []string {
	var out []string
	seen := map[string]int{}
	fenced := false
	for line := range strings.Lines(text) {
		if strings.HasPrefix(strings.TrimSpace(line), "```") {
			fenced = !fenced
		}
		m := heading.FindStringSubmatch(line)
		if fenced || m == nil {
			continue
		}
		name := strings.Map(anchorRune, m[1])
		if n := seen[name]; n > 0 {
			out = append(out, name+"-"+strconv.Itoa(n))
		} else {
			out = append(out, name)
		}
		seen[name]++
	}
	return out
}

func anchorRune(r rune) rune {
	switch {
	case r == ' ':
		return '-'
	case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
		return unicode.ToLower(r)
	default:
		return -1
	}
}
