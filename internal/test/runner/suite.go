package main

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// suite is one run of make test, make ci or make e2e.
type suite struct {
	flags  []string // the user's, which come last so that they win
	env    []string
	inCI   bool
	report *report
}

func newSuite(flags []string) *suite {
	s := &suite{flags: flags, inCI: os.Getenv("CI") == "true", report: newReport(os.Stdout, slices.Contains(flags, "-v"))}
	// Property tests draw the same cases each time, so that a run judges the change. The test cache does not see another seed.
	seed := cmp.Or(os.Getenv("RAPID_SEED"), "1")
	if s.inCI || seed != "1" {
		s.flags = append([]string{"-count=1"}, flags...)
	}
	s.env = []string{
		"RAPID_SEED=" + seed,
		"LOCKSTEP_TEST_RUN=" + rand.Text(),                           // see kafkatest.CannotRun
		"GORACE=" + cmp.Or(os.Getenv("GORACE"), "atexit_sleep_ms=0"), // or every process waits a second before it exits
	}
	return s
}

func (s *suite) test() error {
	repo, err := readTree(os.DirFS("."))
	if err != nil {
		return err
	}
	s.testWithGoAlone(repo)
	err = s.report.printResult(s.inCI, byCI, byE2E)
	s.report.writeLine("make ci adds the linter, the race detector, and the tests that need real Kafka, a browser, Helm or other tools.")
	return err
}

// testWithGoAlone runs more packages and tests than there are cores, since those on the real clock mostly wait.
func (s *suite) testWithGoAlone(repo tree) {
	s.phase("test", func() {
		s.goTest(nil, repo.inProcess, "-short", "-timeout=10m", "-p="+strconv.Itoa(runtime.GOMAXPROCS(0)+1), "-parallel=4")
	})
}

func (s *suite) ci() error {
	repo, err := readTree(os.DirFS("."))
	if err != nil {
		return err
	}
	var others sync.WaitGroup
	s.report.timed("all", func() {
		others.Go(func() { s.phase("lint", s.lint) })
		s.testWithGoAlone(repo)
		s.phase("race-cli", func() { s.race("./" + busiestPackage) })
		others.Go(func() { s.phase("scenarios", func() { s.runScenarios(repo) }) })
		s.phase("race", func() { s.race(repo.concurrent...) })
		s.phase("rest", s.runRest)
		others.Wait()
	})
	s.report.printSlowest()
	return s.report.printResult(s.inCI, byE2E)
}

// lint has no deadlines, so it gets only the processor time that the tests leave.
func (s *suite) lint() {
	if out, err := exec.Command("make", "--silent", "linter").CombinedOutput(); err != nil {
		s.report.writeLine(string(out))
		s.report.skip("the linter", "golangci-lint could not be fetched and built; with a network, run: make lint")
		return
	}
	if out, err := exec.Command("nice", "-n", "19", "make", "--silent", "--keep-going", "vet", "lint").CombinedOutput(); err != nil {
		s.report.fail("the linter", string(out))
	}
}

// withBrokers leaves the real brokers of two packages enough of two cores.
var withBrokers = []string{"-timeout=15m", "-p=2", "-parallel=3"}

func (s *suite) race(packages ...string) {
	if s.canDetectRaces() {
		s.goTest([]string{"CGO_ENABLED=1"}, packages, append([]string{"-race"}, withBrokers...)...)
	}
}

// canDetectRaces reports a skip if there is no C compiler with the C library's headers.
func (s *suite) canDetectRaces() bool {
	probe := exec.Command("sh", "-c", "$(go env CC) -E -")
	probe.Stdin = strings.NewReader("#include <stdlib.h>\n")
	if probe.Run() != nil {
		s.report.skip("the race detector", "needs a C compiler in PATH; to install it on Debian: .ci/tools --system")
		return false
	}
	return true
}

// runScenarios passes the tree's digest as the name of a test to skip. No test has it, but it makes the cache notice changes.
func (s *suite) runScenarios(repo tree) {
	var packages []string
	for _, dir := range scenarioPackages {
		packages = append(packages, "./"+dir)
	}
	s.goTest(nil, packages, "-timeout=15m", "-p=1", "-skip=^"+repo.digest+"$")
}

// runRest runs the tests that make test left to make ci, and that did not run with the race detector.
func (s *suite) runRest() {
	if left := s.report.leftTo(byCI); len(left) > 0 {
		packages, run := selectExactly(left)
		s.goTest(nil, packages, append([]string{"-run=" + run}, withBrokers...)...)
	}
}

func (s *suite) e2e(names, match string) error {
	tests, err := findTests(os.DirFS("."))
	if err != nil {
		return err
	}
	selections, err := selectParts(tests, parts(), names, match)
	if err != nil {
		return err
	}
	var results []string
	for _, selected := range selections {
		s.report.writeLine("== part " + selected.part)
		results = append(results, s.runPart(selected, match))
		s.report.writeLine(results[len(results)-1])
	}
	if len(results) > 1 {
		s.report.writeLine("\n" + strings.Join(results, "\n"))
	}
	return s.report.printResult(s.inCI)
}

// runPart returns a line with the part's result.
func (s *suite) runPart(selected selection, match string) string {
	began, before := time.Now(), s.report.count()
	env := []string{"LOCKSTEP_E2E=1"}
	if selected.part == racePart {
		env = append(env, "LOCKSTEP_RACE=1")
	}
	if selected.part == previousPart {
		if err := s.runPrevious(match); err != nil {
			s.report.fail("the release's scenarios", err.Error()+"\n")
		}
	} else if selected.part != racePart && os.Getenv("LOCKSTEP_RACE") != "1" || s.canDetectRaces() {
		s.goTest(env, selected.args, "-count=1", "-timeout=40m", "-p=2")
	}
	after, result := s.report.count(), "passed"
	skipped := after.skipped - before.skipped
	switch {
	case after.failed > before.failed || skipped > 0 && s.inCI:
		result = "FAILED"
	case skipped > 0:
		result = "INCOMPLETE"
	}
	if skipped > 0 {
		result += fmt.Sprintf(" (%d skipped)", skipped)
	}
	seconds := int(time.Since(began).Seconds())
	return fmt.Sprintf("== part %s %s in %d min %d s", selected.part, result, seconds/60, seconds%60)
}

func (s *suite) phase(name string, run func()) {
	took := s.report.timed(name, run)
	s.report.writeLine(fmt.Sprintf("== phase %s took %.0f s", name, took.Seconds()))
}

func (s *suite) goTest(env, packages []string, flags ...string) {
	s.goTestIn("", nil, env, packages, flags...)
}

// goTestIn leaves go vet to the linter. The compiler and the linker take a quarter less time with rarer garbage collections.
func (s *suite) goTestIn(dir string, excused mayFail, env, packages []string, flags ...string) {
	cmd := exec.Command("go", slices.Concat([]string{"test", "-json", "-tags=synctests", "-vet=off", "-toolexec=env GOGC=300"}, flags, packages, s.flags)...)
	events := s.report.newRun(slices.Contains(flags, "-race"))
	events.mayFail = excused
	cmd.Dir = dir
	cmd.Env, cmd.Stdout, cmd.Stderr = slices.Concat(os.Environ(), s.env, env), events, os.Stderr
	if err := cmd.Run(); err != nil && !events.sawFailure {
		s.report.fail("go test", err.Error()+"\n")
	}
}
