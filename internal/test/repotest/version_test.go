package repotest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestVersion_ChartAndChangelogHaveTheNumber(t *testing.T) {
	t.Parallel()
	const chartFile = "deploy/helm/Chart.yaml"
	repo := repository(t)
	number := strings.TrimSpace(read(t, repo, "cmd/lockstep/VERSION"))
	if !regexp.MustCompile(`^\d+\.\d+\.\d+$`).MatchString(number) {
		t.Fatalf("%q is no version number", number)
	}
	if _, newest, _ := strings.Cut(read(t, repo, "CHANGELOG.md"), "\n## "); !strings.HasPrefix(newest, number+"\n") {
		t.Errorf("the changelog does not start with %s", number)
	}
	chart := read(t, repo, chartFile)
	want := regexp.MustCompile(`(?m)^(version|appVersion): .*`).ReplaceAllString(chart, "$1: "+number)
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(filepath.Join(root, chartFile), []byte(want), 0o600); err != nil {
			t.Fatal(err)
		}
	} else if chart != want {
		t.Errorf("%s does not have version %s: run this test with UPDATE_GOLDEN=1", chartFile, number)
	}
}
