package diagnosis

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"lockstep/internal/app/manual"
)

func TestRunbooks_Exist(t *testing.T) {
	t.Parallel()
	names := slices.Collect(maps.Values(runbooks))
	files, _ := filepath.Glob("*.go")
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`(?m)Runbook: +"([a-z#-]+)"|Runbook = .*"([a-z#-]+)"$`).FindAllStringSubmatch(string(source), -1) {
			names = append(names, m[1]+m[2])
		}
	}
	if !slices.Contains(names, "source-down") || !slices.Contains(names, "lanes#stopped-lanes") {
		t.Fatalf("found only %q", names)
	}
	for _, name := range names {
		if _, err := manual.Text(name); err != nil {
			t.Error(err)
		}
	}
}
