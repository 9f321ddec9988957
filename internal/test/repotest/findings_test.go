package repotest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockstep/failover"
	"lockstep/failover/drill"
	"lockstep/failover/failback"
	"lockstep/internal/base/finding"
	"lockstep/internal/model"
)

// generatedTable is the first table of a text.
var generatedTable = regexp.MustCompile(`(?m)(^\|.*\n)+`)

func TestDocs_FindingsAreTheDescriptions(t *testing.T) {
	t.Parallel()
	const plain = "| kind | meaning | what to do |"
	of := func(level model.Level) []model.Description {
		return slices.DeleteFunc(failover.Descriptions(), func(d model.Description) bool { return d.Level != level })
	}
	for _, c := range []struct {
		page, heading, header string
		rows                  []model.Description
	}{
		{"docs/findings.md", "## Reasons against a failover", plain, of(model.LevelUnsafe)},
		{"docs/findings.md", "## Warnings", plain, of(model.LevelWarning)},
		{"docs/findings.md", "## Notes", plain, of(model.LevelNote)},
		{"docs/findings.md", "## Failback", plain, failback.Descriptions()},
		{"docs/findings.md", "## Status", "| kind | meaning |", finding.Status.Descriptions()},
		{"docs/drill.md", "## The checks", "| check | what it does | if it is not `ok` |", drill.Descriptions()},
	} {
		want := []string{c.header, strings.Repeat("|---", strings.Count(c.header, "|")-1) + "|"}
		for _, d := range c.rows {
			want = append(want, strings.TrimSuffix(fmt.Sprintf("| `%s` | %s | %s |", strings.Join(d.Kinds, "`, `"), d.Meaning, d.Action), "  |"))
		}
		head, section, _ := strings.Cut(read(t, repository(t), c.page), "\n"+c.heading+"\n")
		at := generatedTable.FindStringIndex(section)
		if at == nil || strings.Contains(section[:at[0]], "\n#") {
			t.Fatalf("%s has no table under %q", c.page, c.heading)
		}
		if table := strings.Join(want, "\n") + "\n"; os.Getenv("UPDATE_GOLDEN") != "" {
			page := head + "\n" + c.heading + "\n" + section[:at[0]] + table + section[at[1]:]
			if err := os.WriteFile(filepath.Join(root, c.page), []byte(page), 0o600); err != nil {
				t.Fatal(err)
			}
		} else if d := cmp.Diff(table, section[at[0]:at[1]]); d != "" {
			t.Errorf("%s (UPDATE_GOLDEN=1 regenerates the table from the code): -want +got\n%s", c.page, d)
		}
	}
}
