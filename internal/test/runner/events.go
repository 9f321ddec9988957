package main

import (
	"bytes"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// event is a line of go test -json.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// events takes the output of one go test, and passes its results to the report.
type events struct {
	report     *report
	label      string // follows the names of its packages and tests
	unparsed   []byte
	logs       map[testID][]string // of the tests and packages that have not ended
	sawFailure bool
	mayFail    mayFail
	sawExcused bool
}

const raceLabel = " (race)"

func (r *report) newRun(race bool) *events {
	e := &events{report: r, logs: map[testID][]string{}}
	if race {
		e.label = raceLabel
	}
	return e
}

func (e *events) Write(b []byte) (int, error) {
	e.unparsed = append(e.unparsed, b...)
	for {
		line, rest, complete := bytes.Cut(e.unparsed, []byte("\n"))
		if !complete {
			return len(b), nil
		}
		e.unparsed = rest
		var next event
		if json.Unmarshal(line, &next) != nil {
			e.report.writeLine(string(line))
			continue
		}
		e.take(next)
	}
}

var progressLine = regexp.MustCompile(`^=== (RUN|PAUSE|CONT|NAME|ATTR) |^(PASS|FAIL)$`)

func (e *events) take(next event) {
	id := testID{strings.TrimPrefix(next.Package, "lockstep/"), next.Test}
	text := strings.TrimSuffix(next.Output, "\n")
	switch next.Action {
	case "build-output":
		e.report.writeLine(text)
	case "output":
		if e.report.verbose {
			e.report.write(next.Output)
		}
		if !progressLine.MatchString(text) {
			e.logs[id] = append(e.logs[id], next.Output)
		}
	case "pass":
		log := e.endQuietly(id)
		e.report.pass(id, e.label, next.Elapsed)
		if id.test == "" && !e.report.verbose {
			e.report.writeLine(lastLine(log) + e.label)
		}
	case "skip":
		e.skip(id, skipReason(e.endQuietly(id)))
	case "fail":
		e.fail(id)
	}
}

// skip ignores a test that only stays away from the race detector: another run reports it.
func (e *events) skip(id testID, why string) {
	notRaced := e.label == raceLabel && (strings.HasSuffix(why, byTest) || strings.HasSuffix(why, byE2E))
	if id.test != "" && !notRaced {
		e.report.skipTest(id, why)
	}
}

// fail reports a test. A package counts as a failure of its own if none of its tests has failed: after a panic or a timeout, or if it
// does not compile. The cause is then in the log of a test that has not ended.
func (e *events) fail(id testID) {
	e.sawFailure = true
	if id.test != "" {
		e.failTest(id, e.end(id))
		return
	}
	var log string
	for _, running := range slices.SortedFunc(maps.Keys(e.logs), testID.compare) {
		if running.dir == id.dir && running != id {
			log += "=== " + running.test + " did not end\n" + e.end(running)
		}
	}
	own := e.end(id)
	if e.sawExcused && log == "" && !runtimeReport.MatchString(own) { // any other failure of a test is reported already
		return
	}
	e.report.failPackage(id.dir, e.label, log+own)
}

func (e *events) failTest(id testID, log string) {
	reason, excused := e.mayFail.excuses(id.test, log)
	if !excused {
		e.report.failTest(id, e.label, log)
		return
	}
	e.sawExcused = true
	e.report.writeLine("== may fail: " + id.test + " " + reason)
}

// end returns a log and forgets it.
func (e *events) end(id testID) string {
	defer delete(e.logs, id)
	return strings.Join(e.logs[id], "")
}

var runtimeReport = regexp.MustCompile(`WARNING: DATA RACE|panic: |fatal error: |SIG[A-Z]+: `)

// endQuietly is end for a test that has not failed. go test may have put another test's race, crash or timeout into its log, which
// then goes to the package's.
func (e *events) endQuietly(id testID) string {
	log := e.end(id)
	if pkg := (testID{dir: id.dir}); id != pkg && runtimeReport.MatchString(log) {
		e.logs[pkg] = append(e.logs[pkg], log)
	}
	return log
}

func lastLine(text string) string {
	text = strings.TrimSuffix(text, "\n")
	return text[strings.LastIndex(text, "\n")+1:]
}

var logLine = regexp.MustCompile(`(?m)^ +\S+\.go:\d+: (.*)$`)

// skipReason returns what a skipped test logged last.
func skipReason(log string) string {
	lines := logLine.FindAllStringSubmatch(log, -1)
	if len(lines) == 0 {
		return "the test gives no reason"
	}
	return lines[len(lines)-1][1]
}
