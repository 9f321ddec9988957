package manual

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func lines(t *testing.T, file string) []string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

// hasSection reports whether a file, named from the root of the repository, has the section after #.
func hasSection(link string) bool {
	file, section, _ := strings.Cut(link, "#")
	source, err := os.ReadFile("../../../" + file)
	return err == nil && (section == "" || slices.ContainsFunc(headings(parse(source), source), func(h heading) bool { return h.anchor == section }))
}

// Each line of released.txt has a page and its sections.
func TestText_TakesEveryReleasedName(t *testing.T) {
	t.Parallel()
	for _, line := range lines(t, "testdata/released.txt") {
		names := strings.Fields(line)
		page := names[0]
		_, served, err := File(page)
		if _, _, rawErr := File(page + ".md"); err != nil || rawErr != nil {
			t.Errorf("%s is not served: %v, %v", page, err, rawErr)
		}
		_, merged := findMove(page, "")
		for _, section := range names[1:] {
			if _, err := Text(page + "#" + section); err != nil {
				t.Errorf("moved.txt lacks %s#%s", page, section)
			} else if !merged && strings.Count(string(served), ` id="`+section+`"`) != 1 {
				t.Errorf("the page %s does not have the anchor %s once", page, section)
			}
		}
	}
}

// Alerts link to the files themselves, where moved.txt cannot help.
func TestPages_KeepTheLinksOfReleasedAlerts(t *testing.T) {
	t.Parallel()
	for _, link := range lines(t, "testdata/alerts.txt") {
		if !hasSection(link) {
			t.Errorf("%s does not exist", link)
		}
	}
}

func TestMoves_LeadToFilesThatExist(t *testing.T) {
	t.Parallel()
	for _, line := range lines(t, "moved.txt") {
		if _, link, ok := strings.Cut(line, " ../"); ok && line[0] != '#' && !hasSection(link) {
			t.Errorf("%s does not exist", link)
		}
	}
}

func TestText_FollowsAMove(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]string{
		"install":             "## Install\n",
		"install#from-source": "## Install\n",
		"install#packages":    "## Packages\n",
		"failover#warnings":   "## Warnings\n",
		"failover":            "# Failover\n",
		"testing":             "This text is in `CONTRIBUTING.md`",
	} {
		if text, err := Text(name); err != nil || !strings.HasPrefix(text, start) {
			t.Errorf("%s: %v: got %.60q, want %q", name, err, text, start)
		}
	}
}
