package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/test/releasetest"
)

const (
	// previousPart runs the newest release's own scenarios, unchanged, against this tree's binary.
	previousPart = "previous"
	// mayFailFile lists those that may fail.
	mayFailFile = "e2e/previous-may-fail.txt"
	// changelogFile has the upgrade steps that the reason changed: names.
	changelogFile = "CHANGELOG.md"
)

// runPrevious runs the release's scenarios that match, or without a pattern those of previousScenarios.
func (p phase) runPrevious(match string) error {
	text, err := os.ReadFile(mayFailFile)
	if err != nil {
		return err
	}
	changelog, err := os.ReadFile(changelogFile)
	if err != nil {
		return err
	}
	tree, err := os.MkdirTemp("", "lockstep-previous-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(tree) }() // it is temporary anyway
	if err := releasetest.Export(context.Background(), ".", releasetest.Commit, tree); err != nil {
		return err
	}
	released, err := findTests(os.DirFS(tree))
	if err != nil {
		return err
	}
	reasons, err := parseMayFail(string(text), released, upgradeSteps(string(changelog)))
	if err != nil {
		return err
	}
	selected, err := previousScenarios(released, match)
	if err != nil {
		return err
	}
	binary := filepath.Join(tree, "lockstep")
	if out, err := exec.Command("go", "build", "-tags", "failpoint", "-ldflags", "-w", "-o", binary, "./cmd/lockstep").CombinedOutput(); err != nil {
		return fmt.Errorf("build this tree: %w\n%s", err, out)
	}
	packages, run := selectExactly(selected)
	// As in the gate, a scenario that is not long runs only on the default version of Kafka.
	skip := pattern(selected, func(t test) bool { return t.versioned && !t.long }) + `/^3\.`
	p.dir = tree
	p.mayFail = reasons
	p.with("LOCKSTEP_E2E=1", "LOCKSTEP_BINARY="+binary).goTest(packages, "-count=1", "-timeout=40m", "-run="+run, "-skip="+skip)
	return nil
}

// previousScenarios selects from the directory e2e. The default is its tests of the gate, and of the parts failover and failback.
func previousScenarios(released []test, match string) ([]test, error) {
	wanted, err := regexp.Compile(match)
	if err != nil {
		return nil, err
	}
	selected := slices.DeleteFunc(slices.Clone(released), func(t test) bool {
		if t.dir != "e2e" || t.name == soakTest || t.name == "TestMain" || !wanted.MatchString(t.name) {
			return true
		}
		i := slices.IndexFunc(parts(), func(p part) bool { return p.matches(t) })
		return match == "" && t.long && (i < 0 || parts()[i].name != "failover" && parts()[i].name != "failback")
	})
	if len(selected) == 0 {
		return nil, fmt.Errorf("no scenario of the release matches RUN=%q", match)
	}
	return selected, nil
}

// mayFail has the reasons for which tests may fail, by their names. A reason covers the subtests too.
type mayFail map[string]string

var wrongExitCode = regexp.MustCompile(`exit code -?\d+, want`)

// excuses takes no other wording for the cause of another exit code, and nothing for that of a crash.
func (m mayFail) excuses(name, log string) (reason string, ok bool) {
	top, _, _ := strings.Cut(name, "/")
	reason, ok = m[top]
	rewordedExitCode := strings.HasPrefix(reason, "reworded:") && wrongExitCode.MatchString(log)
	return reason, ok && !runtimeReport.MatchString(log) && !rewordedExitCode
}

// upgradeSteps returns the text under "What to do" in the changelog's newest section, on one line.
func upgradeSteps(changelog string) string {
	_, releases, _ := strings.Cut(changelog, "\n## ")
	newest, _, _ := strings.Cut(releases, "\n## ")
	_, rest, _ := strings.Cut(newest, "\n### What to do")
	steps, _, _ := strings.Cut(rest, "\n### ")
	return strings.Join(strings.Fields(steps), " ")
}

func parseMayFail(text string, released []test, steps string) (mayFail, error) {
	reasons := mayFail{}
	for i, line := range strings.Split(text, "\n") {
		words := strings.Fields(line)
		if len(words) == 0 || strings.HasPrefix(words[0], "#") {
			continue
		}
		if !slices.ContainsFunc(released, func(t test) bool { return t.dir == "e2e" && t.name == words[0] }) {
			return nil, fmt.Errorf("%s:%d: the release has no scenario %s", mayFailFile, i+1, words[0])
		}
		if len(words) < 3 || !slices.Contains([]string{"reworded:", "corrected:", "changed:"}, words[1]) {
			return nil, fmt.Errorf("%s:%d: after the name, want reworded:, corrected: or changed:, and what has changed", mayFailFile, i+1)
		}
		if step := strings.Join(words[2:], " "); words[1] == "changed:" && !strings.Contains(steps, step) {
			return nil, fmt.Errorf("%s:%d: the newest section of %s has no step %q under What to do", mayFailFile, i+1, changelogFile, step)
		}
		reasons[words[0]] = strings.Join(words[1:], " ")
	}
	return reasons, nil
}
