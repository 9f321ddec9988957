package repotest

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const promises = "e2e/PROMISES.md"

// onlyLong starts the one promise that needs no test in the gate: Flink and Spark bring 370 MB of jars.
const onlyLong = "jobs that keep offsets of their own"

func TestPromises_EachHasATestInTheGate(t *testing.T) {
	t.Parallel()
	repo := repository(t)
	list := exec.CommandContext(t.Context(), "go", "run", "./internal/test/runner", "long")
	list.Dir = root
	out, err := list.CombinedOutput()
	if err != nil {
		t.Fatalf("list the long tests: %v\n%s", err, out)
	}
	long, exists := regexp.MustCompile(strings.TrimSpace(string(out))), testNames(t, repo)
	inGate := func(name string) bool { return exists[name] && !long.MatchString(name) }

	excepted := false
	for line := range strings.Lines(read(t, repo, promises)) {
		row, ok := strings.CutPrefix(line, "| ")
		promise, tests, _ := strings.Cut(row, " |")
		switch {
		case !ok || promise == "promise":
		case strings.HasPrefix(promise, onlyLong):
			excepted = true
		case !slices.ContainsFunc(quoted(tests), inGate):
			t.Errorf("make ci runs no test of this promise: %s", promise)
		}
	}
	if !excepted {
		t.Errorf("%s has no promise %q: either its table or this test is out of date", promises, onlyLong)
	}
}
