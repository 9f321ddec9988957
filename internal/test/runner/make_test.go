package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const runnerVariable = "LOCKSTEP_TEST_RUNNER"

// TestMain lets the test binary stand in for go run.
func TestMain(m *testing.M) {
	if os.Getenv(runnerVariable) != "" {
		main()
		return
	}
	m.Run()
}

// offlineGo stands for a go command without a network. Its tests print the file of their phase, and fail if that has a failure.
const offlineGo = `#!/bin/sh
echo "go $*" >>calls
case $* in
install*) echo 'go: no network' >&2; exit 1 ;;
'env CC') echo "${CC:-gcc}"; exit ;;
run*) shift 2; exec "$LOCKSTEP_TEST_RUNNER" "$@" ;;
test*-short*) phase=test ;;
test*-race*) phase=race ;;
test*-run=*) phase=rest ;;
test*TestArchive*) phase=archive ;;
*) exit ;;
esac
[ -f $phase.json ] || exit 0
cat $phase.json
! grep -q '"fail"' $phase.json
`

// bareMachine is a small module with the Makefile and its scripts, and a PATH with nothing that could install a tool. Its tests do not
// run in parallel: a file cannot be executed while another test's child has it open for writing.
type bareMachine struct{ dir, bin, runner string }

func newBareMachine(t *testing.T) bareMachine {
	t.Helper()
	runner, err := os.Executable()
	must(t, err)
	m := bareMachine{t.TempDir(), t.TempDir(), runner}
	must(t, os.CopyFS(filepath.Join(m.dir, ".ci"), os.DirFS("../../../.ci")))
	makefile, err := os.ReadFile("../../../Makefile")
	must(t, err)
	for file, text := range map[string]string{
		m.dir + "/Makefile":           string(makefile),
		m.dir + "/go.mod":             "",
		m.dir + "/go.sum":             "",
		m.dir + "/calls":              "",
		m.dir + "/serial/a_test.go":   "package a",
		m.dir + "/threaded/a_test.go": "package a\n" + raceMark + "\nfunc TestKafka(t *testing.T) {}\nfunc TestBulk(t *testing.T) {}",
		m.dir + "/e2e/a_test.go": `package a
			func TestCopy_A(t *testing.T) { Long(t) }
			func TestArchive_A(t *testing.T) { Long(t) }
			func TestKill_AtEachFailPoint(t *testing.T) {}`,
		m.bin + "/go":    offlineGo,
		m.bin + "/gofmt": "#!/bin/sh\n",
		m.bin + "/sudo":  "#!/bin/sh\necho \"sudo $*\" >>calls; exit 1\n",
	} {
		must(t, os.MkdirAll(filepath.Dir(file), 0o755))
		must(t, os.WriteFile(file, []byte(text), 0o755))
	}
	for name := range strings.FieldsSeq("awk basename bash cat chmod dirname env find grep id ln make mkdir mktemp nice rm sed sh tail") {
		program, err := exec.LookPath(name)
		must(t, err)
		must(t, os.Symlink(program, filepath.Join(m.bin, name)))
	}
	return m
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// results sets what the tests of a phase do. Each is an action, a package, a test and a line of its log.
func (m bareMachine) results(t *testing.T, phase string, results ...[4]string) {
	t.Helper()
	var text strings.Builder
	for _, r := range results {
		e := event{Action: "output", Package: "lockstep/" + r[1], Test: r[2], Output: "    a_test.go:1: " + r[3] + "\n"}
		must(t, json.NewEncoder(&text).Encode(e))
		if r[0] != "" {
			must(t, json.NewEncoder(&text).Encode(event{Action: r[0], Package: e.Package, Test: e.Test}))
		}
	}
	must(t, os.WriteFile(filepath.Join(m.dir, phase+".json"), []byte(text.String()), 0o644))
}

// calls returns the command lines of go and sudo, and forgets them.
func (m bareMachine) calls(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(m.dir + "/calls")
	must(t, err)
	must(t, os.Truncate(m.dir+"/calls", 0))
	return string(text)
}

// run returns what a shell command printed, and whether it succeeded.
func (m bareMachine) run(t *testing.T, line string) (string, bool) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), filepath.Join(m.bin, "bash"), "-c", line)
	cmd.Dir, cmd.Env = m.dir, []string{"PATH=" + m.bin, "TMPDIR=" + t.TempDir(), runnerVariable + "=" + m.runner}
	out, err := cmd.CombinedOutput()
	t.Logf("%s: %v\n%s", line, err, out)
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

const skipsHeading = "SKIPPED, so this run is incomplete:"

func TestMake_TestNeedsOnlyGoAndEndsWithACount(t *testing.T) {
	m := newBareMachine(t)
	m.results(t, "test", [4]string{"pass", "serial", "TestA"}, [4]string{"skip", "serial", "TestB", "needs java: " + byCI},
		[4]string{"skip", "serial", "TestC", "long test: " + byE2E})
	for env, wantCache := range map[string]bool{"": true, "CI=true": false, "RAPID_SEED=0": false} {
		out, ok := m.run(t, env+" make test")
		if !ok || strings.Contains(out, "Fetching") {
			t.Error("want success, without tools")
		}
		wantAll(t, out, "\n1 passed, 0 failed, 0 skipped\nmake ci adds ")
		calls := m.calls(t)
		wantAll(t, calls, " ./serial ./threaded")
		if strings.Contains(calls, "-count=1") == wantCache || strings.Contains(calls, "./e2e") {
			t.Errorf("with %q, want the cache: %t, and no scenarios:\n%s", env, wantCache, calls)
		}
	}
}

func TestMake_TestEndsWithWhatItSkipped(t *testing.T) {
	m := newBareMachine(t)
	for action, wantOK := range map[string]bool{"pass": true, "fail": false} {
		m.results(t, "test", [4]string{"skip", "threaded", "TestA", byCI}, [4]string{"skip", "serial", "TestB", byCI})
		m.results(t, "rest", [4]string{"skip", "threaded", "TestA", "install helm"}, [4]string{"skip", "serial", "TestB", "install helm"},
			[4]string{action, "serial", "TestC"})
		out, ok := m.run(t, "make ci")
		before, report, _ := strings.Cut(out, skipsHeading)
		if ok != wantOK || strings.Contains(report, skipsHeading) || strings.Contains(report, "== phase") {
			t.Errorf("after a %s, make succeeded: %v; want %v, and one list of skips after the last phase", action, ok, wantOK)
		}
		wantAll(t, before, "Could not fetch Helm", "micromamba is not in PATH", "go: no network")
		wantAll(t, report, "- TestB and 1 more\n  install helm\n", "the race detector", ".ci/tools --system", "the linter", "make lint")
	}
	calls := m.calls(t)
	wantAll(t, calls, "-run=^(TestA|TestB)$", " ./e2e ")
	if strings.Contains(calls, "sudo") || strings.Contains(calls, "-race") {
		t.Errorf("make ci called sudo, or the race detector without a compiler:\n%s", calls)
	}
}

func TestMake_CIRunsEachTestInSomePhase(t *testing.T) {
	m := newBareMachine(t)
	must(t, os.WriteFile(m.bin+"/cc", []byte("#!/bin/sh\n"), 0o755))
	m.results(t, "test", [4]string{"pass", "threaded", "TestBulk"}, [4]string{"skip", "threaded", "TestKafka", byCI},
		[4]string{"skip", "threaded", "TestBulkOnKafka", byCI}, [4]string{"skip", "serial", "TestJava/17", byCI})
	m.results(t, "race", [4]string{"skip", "threaded", "TestBulk", byTest}, [4]string{"pass", "threaded", "TestKafka"},
		[4]string{"skip", "threaded", "TestBulkOnKafka", byTest})
	m.results(t, "rest", [4]string{"pass", "serial", "TestJava/17"})
	out, _ := m.run(t, "CC=cc make ci")
	wantAll(t, m.calls(t), "-race -p=2 -parallel=3 -timeout=15m -run=^(TestKafka)$ ./threaded\n", "-run=^(TestBulkOnKafka|TestJava)$")
	wantAll(t, out, "- TestBulkOnKafka\n", "3 passed, 0 failed, 2 skipped") // it and the linter
}

func TestMake_PartRaceRacesEveryTest(t *testing.T) {
	m := newBareMachine(t)
	must(t, os.WriteFile(m.bin+"/cc", []byte("#!/bin/sh\n"), 0o755))
	m.results(t, "race", [4]string{"pass", "threaded", "TestBulk"}, [4]string{"skip", "threaded", "TestModel", byTest}, [4]string{"skip", "threaded", "TestLong", byE2E})
	out, _ := m.run(t, "CC=cc make e2e PART=race")
	wantAll(t, out, "== part race passed in")
	wantAll(t, m.calls(t), "-run ^(TestKill_AtEachFailPoint)$", "-race -p=2 -parallel=3 -count=1 -timeout=40m -run= ./serial ./threaded\n")

	m.run(t, "CC=cc make e2e PART=race RUN=TestBulk")
	if calls := m.calls(t); !strings.Contains(calls, "-run=TestBulk ./serial") || strings.Contains(calls, "./e2e") {
		t.Errorf("want TestBulk, and no scenario:\n%s", calls)
	}
}

func TestMake_SkipsFailInCI(t *testing.T) {
	m := newBareMachine(t)
	for _, target := range []string{"ci", "e2e PART=race"} {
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
	const twoParts = "make e2e PART='copy archive'"
	if out, ok := m.run(t, twoParts); !ok || strings.Contains(out, skipsHeading) {
		t.Error("want success, and no list of skips")
	}

	a, b := [4]string{"skip", "e2e", "TestA", "install helm"}, [4]string{"skip", "e2e", "TestB", "install helm"}
	m.results(t, "archive", a, b)
	out, ok := m.run(t, twoParts)
	if !ok || strings.Contains(out, "archive passed") {
		t.Error("want success, but not that the part passed")
	}
	wantAll(t, out, "== part copy passed in", "== part archive INCOMPLETE (2 skipped) in", skipsHeading+"\n- TestA and 1 more\n")

	m.results(t, "archive", a, b, [4]string{"fail", "e2e", "TestC"})
	if out, ok = m.run(t, twoParts); ok {
		t.Error("a failed part did not fail make")
	}
	wantAll(t, out, "== part archive FAILED (2 skipped) in", skipsHeading)
}

// A run that is ended from outside never prints its summary.
func TestCIRun_PrintsAFailureAtOnceAndAtTheEnd(t *testing.T) {
	m := newBareMachine(t)
	must(t, os.WriteFile(m.dir+"/.ci/tools", []byte("#!/bin/sh\n"), 0o755))
	m.results(t, "test", [4]string{"pass", "serial", "TestGood", "of no interest"}, [4]string{"fail", "serial", "TestBad", "got 1, want 2"},
		[4]string{"pass", "serial", "TestBeside", "WARNING: DATA RACE"}, [4]string{"fail", "serial", ""},
		[4]string{"pass", "threaded", "TestLast", "panic: test timed out after 10m0s"},
		[4]string{"", "threaded", "TestHung", "test timed out"}, [4]string{"fail", "threaded", ""})
	out, ok := m.run(t, ".ci/run")
	if ok || strings.Contains(out, "of no interest") {
		t.Error("want a failure, without the log of the test that passed")
	}
	failures := []string{"serial TestBad\n    a_test.go:1: got 1, want 2\n", "TestHung did not end\n    a_test.go:1: test timed out\n",
		"WARNING: DATA RACE", "panic: test timed out after 10m0s"}
	running, summary, _ := strings.Cut(out, "Slowest packages:")
	wantAll(t, running, failures...)
	wantAll(t, summary, append(failures, "3 passed, 2 failed")...)
}

func TestMake_HelpListsTheTargets(t *testing.T) {
	out, _ := newBareMachine(t).run(t, "make help")
	wantAll(t, out, "\nbuild      Build bin/lockstep\n", "\ntest       Run ", "\nci         Run ", "\ne2e        Run ")
}
