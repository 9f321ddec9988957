package repotest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// offlineGo stands for a go command without a network or a C compiler. Its tests record $TEST_SKIPS if their arguments
// contain $TEST_SKIPS_IN, and exit with $TEST_EXIT.
const offlineGo = `#!/bin/sh
echo "go $*" >>calls
case $* in
install*) echo 'go: no network' >&2; exit 1 ;;
'env CC') echo gcc ;;
list*) echo lockstep/config ;;
'run ./internal/test/testlist e2e race'*) echo race ./e2e ;;
'run ./internal/test/testlist e2e'*) printf 'copy ./copy\narchive ./archive\n' ;;
test*"$TEST_SKIPS_IN"*) printf "$TEST_SKIPS" >>"${LOCKSTEP_SKIPS:-/dev/null}"; exit "${TEST_EXIT:-0}" ;;
esac
`

// bareMachine is a copy of the Makefile and its scripts, and a PATH with nothing that could install a tool.
type bareMachine struct{ dir, bin string }

func newBareMachine(t *testing.T) bareMachine {
	t.Helper()
	m := bareMachine{t.TempDir(), t.TempDir()}
	if err := os.CopyFS(filepath.Join(m.dir, ".ci"), os.DirFS(root+"/.ci")); err != nil {
		t.Fatal(err)
	}
	for file, text := range map[string]string{
		m.dir + "/Makefile": read(t, repository(t), "Makefile"),
		m.dir + "/main.go":  "package main\n",
		m.dir + "/calls":    "",
		m.bin + "/go":       offlineGo,
		m.bin + "/gofmt":    "#!/bin/sh\n",
		m.bin + "/sudo":     "#!/bin/sh\necho \"sudo $*\" >>calls; exit 1\n",
	} {
		if err := os.WriteFile(file, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for name := range strings.FieldsSeq("awk basename bash cat chmod dirname env find grep id ln make mkdir mktemp nice rm sed sort tail wc") {
		program, err := exec.LookPath(name)
		if err == nil {
			err = os.Symlink(program, filepath.Join(m.bin, name))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return m
}

// run returns what a shell command printed, and whether it succeeded.
func (m bareMachine) run(t *testing.T, line string) (string, bool) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), filepath.Join(m.bin, "bash"), "-c", line)
	cmd.Dir, cmd.Env = m.dir, []string{"PATH=" + m.bin, "TMPDIR=" + t.TempDir()}
	out, err := cmd.CombinedOutput()
	// The prefix keeps .ci/run from counting a test result in this output.
	t.Logf("%s: %v\n| %s", line, err, strings.ReplaceAll(string(out), "\n", "\n| "))
	return string(out), err == nil
}

func wantAll(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in:\n%s", part, text)
		}
	}
}

const (
	twoSkips     = `TEST_SKIPS='TestA\tinstall helm\nTestB\tinstall helm\n' `
	skipsHeading = "SKIPPED, so this run is incomplete:"
)

func TestMake_TestEndsWithWhatItSkipped(t *testing.T) {
	m := newBareMachine(t) // not in parallel: a file cannot be executed while another test's child has it open for writing
	for exit, wantOK := range map[string]bool{"0": true, "1": false} {
		out, ok := m.run(t, twoSkips+"TEST_EXIT="+exit+" make test")
		before, report, _ := strings.Cut(out, skipsHeading)
		if ok != wantOK || strings.Contains(report, skipsHeading) || strings.Contains(report, "== phase") {
			t.Errorf("tests exit with %s: make succeeded: %v; want %v, and one list of skips after the last phase", exit, ok, wantOK)
		}
		wantAll(t, before, "Could not fetch Helm", "micromamba is not in PATH", "go: no network")
		wantAll(t, report, "- TestA and 1 more\n  install helm\n", "the race detector", ".ci/tools --system", "the linter", "make lint")
	}
	calls := read(t, os.DirFS(m.dir), "calls")
	wantAll(t, calls, " ./replicator ./internal/app/cli\n")
	if strings.Contains(calls, "sudo") || strings.Contains(calls, "-race") {
		t.Errorf("make test called sudo, or the race detector without a compiler:\n%s", calls)
	}
}

func TestMake_SkipsFailInCI(t *testing.T) {
	m := newBareMachine(t)
	for _, target := range []string{"test-lint", "test-race", "e2e PART=race"} {
		if out, ok := m.run(t, "CI=true make "+target); ok || !strings.Contains(out, "CI=true forbids skipping") {
			t.Errorf("make %s did not fail for its skip", target)
		}
	}
	if out, ok := m.run(t, ".ci/tools --system --e2e"); ok || !strings.Contains(out, "default-jdk-headless maven") {
		t.Error(".ci/tools --system did not fail and name the packages that it cannot install")
	}
}

func TestMake_E2EPartWithSkipsHasNotPassed(t *testing.T) {
	m := newBareMachine(t)
	out, ok := m.run(t, twoSkips+"TEST_SKIPS_IN=./archive make e2e")
	if !ok || strings.Contains(out, "archive passed") {
		t.Error("want success, but not that the part passed")
	}
	wantAll(t, out, "== part copy passed in", "== part archive INCOMPLETE (2 skipped) in", skipsHeading+"\n- TestA and 1 more\n")

	if out, ok = m.run(t, "make e2e"); !ok || strings.Contains(out, skipsHeading) {
		t.Error("want success, and no list of skips")
	}
	if out, ok = m.run(t, twoSkips+"TEST_SKIPS_IN=./archive TEST_EXIT=1 make e2e"); ok {
		t.Error("a failed part did not fail make")
	}
	wantAll(t, out, "== part archive FAILED (2 skipped) in", skipsHeading)
}

// A run that is ended from outside never prints its summary.
func TestCIRun_PrintsAFailureAtOnceAndAtTheEnd(t *testing.T) {
	const goTest = `#!/bin/sh
cat <<END
=== RUN   TestGood
    a_test.go:1: of no interest
--- PASS: TestGood (0.10s)
=== RUN   TestBad
    a_test.go:2: got 1, want 2
--- FAIL: TestBad (0.20s)
END
exit 1
`
	m := newBareMachine(t)
	if err := os.Remove(m.bin + "/make"); err != nil {
		t.Fatal(err)
	}
	for file, text := range map[string]string{m.bin + "/make": goTest, m.dir + "/.ci/tools": "#!/bin/sh\n"} {
		if err := os.WriteFile(file, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	out, ok := m.run(t, ".ci/run")
	if ok || strings.Contains(out, "of no interest") {
		t.Error("want a failure, without the log of the test that passed")
	}
	const failure = "got 1, want 2\n--- FAIL: TestBad"
	running, summary, _ := strings.Cut(out, "Slowest packages:")
	wantAll(t, running, failure)
	wantAll(t, summary, failure, "1 passed, 1 failed, 0 skipped")
}
