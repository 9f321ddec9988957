package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
)

// kafkatest ends the reason for a skip with one of these if the test belongs to another target.
const (
	byTest = "make test runs it"
	byCI   = "make ci runs it"
	byE2E  = "make e2e runs it"
)

// testID names a test or a subtest. Without a test it is a package, and without a dir a check such as the linter.
type testID struct{ dir, test string }

func (a testID) compare(b testID) int {
	return cmp.Or(cmp.Compare(a.dir, b.dir), cmp.Compare(a.test, b.test))
}

// report collects the results of all phases. A test counts once: as failed if it failed in any phase, and as skipped only if it
// ran in none.
type report struct {
	verbose bool

	mu       sync.Mutex // guards the fields below
	out      io.Writer
	passed   map[testID]bool
	failed   map[testID]bool
	skipped  map[testID]string // the last reason
	failures []string          // their logs
	costs    costs
}

func newReport(out io.Writer, verbose bool) *report {
	return &report{verbose: verbose, out: out, passed: map[testID]bool{}, failed: map[testID]bool{}, skipped: map[testID]string{}, costs: newCosts()}
}

func (r *report) write(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintf(r.out, "%s", text)
}

func (r *report) writeLine(text string) { r.write(text + "\n") }

func (r *report) pass(id testID, label string, seconds float64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if id.test == "" {
		r.costs.packages[id.dir+label] += seconds
		return
	}
	r.passed[id] = true
	r.costs.tests[id.dir+" "+id.test+label] = seconds
}

func (r *report) skipTest(id testID, why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.skipped[id] = why
}

// failTest prints the log at once too, in case the run is interrupted.
func (r *report) failTest(id testID, label, log string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failLocked(id, fmt.Sprintf("== failed: %s%s\n%s", strings.TrimSpace(id.dir+" "+id.test), label, log))
}

func (r *report) failPackage(dir, label, log string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	id := testID{dir: dir}
	for failed := range r.failed {
		if failed.dir == dir {
			id = failed
		}
	}
	r.failLocked(id, fmt.Sprintf("== failed: %s%s\n%s", dir, label, log))
}

func (r *report) failLocked(id testID, text string) {
	r.failed[id] = true
	r.failures = append(r.failures, text)
	fmt.Fprintf(r.out, "%s", text)
}

// skip and fail are for checks that are not tests.
func (r *report) skip(check, why string) { r.skipTest(testID{test: check}, why) }
func (r *report) fail(check, log string) { r.failTest(testID{test: check}, "", log) }

// notRun returns the skips of the tests that ran in no phase, without those that are left to the given targets.
func (r *report) notRun(leftTo ...string) map[testID]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	skipped := maps.Clone(r.skipped)
	maps.DeleteFunc(skipped, func(id testID, why string) bool {
		return r.passed[id] || r.failed[id] || slices.ContainsFunc(leftTo, func(target string) bool { return strings.HasSuffix(why, target) })
	})
	return skipped
}

// leftTo returns the top-level tests of which something is left to a target, and has not run yet.
func (r *report) leftTo(target string) (tests []test) {
	for id, why := range r.notRun() {
		if name, _, _ := strings.Cut(id.test, "/"); strings.HasSuffix(why, target) {
			tests = append(tests, test{dir: id.dir, name: name})
		}
	}
	return tests
}

type count struct{ passed, failed, skipped int }

func (r *report) count(leftTo ...string) count {
	c := count{skipped: len(r.notRun(leftTo...))}
	r.mu.Lock()
	defer r.mu.Unlock()
	c.failed = len(r.failed)
	for id := range r.passed {
		if !r.failed[id] {
			c.passed++
		}
	}
	return c
}

// printResult repeats the failures, lists the skips by their reason, and ends with the count. In CI, a skip is a failure.
func (r *report) printResult(inCI bool, leftTo ...string) error {
	if len(r.failures) > 0 {
		r.write("\nFAILURES:\n" + strings.Join(r.failures, ""))
	}
	r.printSkipped(r.notRun(leftTo...))
	c := r.count(leftTo...)
	if inCI && c.skipped > 0 {
		r.writeLine("CI=true forbids skipping")
	}
	r.writeLine(fmt.Sprintf("%d passed, %d failed, %d skipped", c.passed, c.failed, c.skipped))
	if c.failed > 0 || inCI && c.skipped > 0 {
		return errFailed
	}
	return nil
}

func (r *report) printSkipped(skipped map[testID]string) {
	byReason := map[string][]string{}
	for _, id := range slices.SortedFunc(maps.Keys(skipped), testID.compare) {
		byReason[skipped[id]] = append(byReason[skipped[id]], id.test)
	}
	if len(byReason) > 0 {
		r.writeLine("\nSKIPPED, so this run is incomplete:")
	}
	for _, why := range slices.Sorted(maps.Keys(byReason)) {
		first, others := byReason[why][0], len(byReason[why])-1
		if others > 0 {
			first += fmt.Sprintf(" and %d more", others)
		}
		r.writeLine("- " + first + "\n  " + why)
	}
}
