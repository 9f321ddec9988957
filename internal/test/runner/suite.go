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

	"lockstep/internal/test/kafkatest"
)

// raceOptions spare each process a second's sleep at its exit. They also make the race detector overwrite the shadow of a large
// allocation in place of mapping it again, which interrupts the other cores.
const raceOptions = "atexit_sleep_ms=0 clear_shadow_mmap_threshold=1073741824"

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
		"LOCKSTEP_TEST_RUN=" + rand.Text(), // see kafkatest.CannotRun
		"GORACE=" + cmp.Or(os.Getenv("GORACE"), raceOptions),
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
	s.phase("test", func(p phase) {
		p.goTest(repo.inProcess, "-short", "-timeout=10m", "-p="+strconv.Itoa(runtime.GOMAXPROCS(0)+1), "-parallel=4")
	})
}

func (s *suite) ci() error {
	repo, err := readTree(os.DirFS("."))
	if err != nil {
		return err
	}
	tests, err := findTests(os.DirFS("."))
	if err != nil {
		return err
	}
	var others sync.WaitGroup
	s.report.timed(allPhases, func() {
		others.Go(func() { s.phase("lint", phase.lint) })
		s.testWithGoAlone(repo)
		others.Go(func() { s.phase("scenarios", func(p phase) { p.runScenarios(repo) }) })
		s.withSharedBrokers(func(env ...string) {
			s.phase("race", func(p phase) {
				p.with(env...).race(repo.withMarks(tests), "-timeout=15m", "-run="+markedPattern(tests))
			})
			s.phase("rest", func(p phase) { p.with(env...).runRest() })
		})
		others.Wait()
	})
	s.report.printCosts()
	return s.report.printResult(s.inCI, byE2E)
}

// withSharedBrokers gives run the environment in which all packages use one pair of brokers. If that does not start, each package tries
// to start its own, and its tests report why they cannot.
func (s *suite) withSharedBrokers(run func(env ...string)) {
	const name = "shared brokers"
	s.report.timed(name, func() {
		loan, err := kafkatest.Lend()
		if err != nil {
			s.report.writeLine("== no " + name + ": " + err.Error())
			run()
			return
		}
		run(loan.Env)
		s.report.addCPU(name, loan.End(s.report.count().failed > 0))
	})
}

// lint has no deadlines, so it gets only the processor time that the tests leave.
func (p phase) lint() {
	if out, err := p.output("make", "--silent", "linter"); err != nil {
		p.report.writeLine(out)
		p.report.skip("the linter", "golangci-lint could not be fetched and built; with a network, run: make lint")
		return
	}
	if out, err := p.output("nice", "-n", "19", "make", "--silent", "--keep-going", "vet", "lint"); err != nil {
		p.report.fail("the linter", out)
	}
}

// withBrokers leaves the real brokers of two packages enough of two cores.
var withBrokers = []string{"-p=2", "-parallel=3"}

func (p phase) race(packages []string, flags ...string) {
	if p.canDetectRaces() && len(packages) > 0 {
		p.with("CGO_ENABLED=1").goTest(packages, slices.Concat([]string{"-race"}, withBrokers, flags)...)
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
func (p phase) runScenarios(repo tree) {
	var packages []string
	for _, dir := range scenarioPackages {
		packages = append(packages, "./"+dir)
	}
	p.goTest(packages, "-timeout=15m", "-p=1", "-skip=^"+repo.digest+"$")
}

// runRest runs the tests that make test left to make ci, and that did not run with the race detector.
func (p phase) runRest() {
	if left := p.report.leftTo(byCI); len(left) > 0 {
		packages, run := selectExactly(left)
		p.goTest(packages, append([]string{"-run=" + run, "-timeout=15m"}, withBrokers...)...)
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
	if err := (phase{suite: s, name: selected.part}).runSelection(selected, match); err != nil {
		s.report.fail("the part "+selected.part, err.Error()+"\n")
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

func (p phase) runSelection(selected selection, match string) error {
	if selected.part == previousPart {
		return p.runPrevious(match)
	}
	long := p.with("LOCKSTEP_E2E=1")
	if selected.part == racePart {
		long = long.with("LOCKSTEP_RACE=1")
	}
	if (selected.part == racePart || os.Getenv("LOCKSTEP_RACE") == "1") && !p.canDetectRaces() {
		return nil
	}
	if selected.args != nil {
		long.goTest(selected.args, "-count=1", "-timeout=40m", "-p=2")
	}
	if !selected.inProcess {
		return nil
	}
	repo, err := readTree(os.DirFS("."))
	if err != nil {
		return err
	}
	p.withSharedBrokers(func(env ...string) { p.with(env...).race(repo.inProcess, "-count=1", "-timeout=40m", "-run="+match) })
	return nil
}
