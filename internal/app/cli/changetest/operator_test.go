package changetest

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/internal/app/cli"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/base/xslices"
	"lockstep/internal/test/oracle"
)

// operator is what the person at the command line knows.
type operator struct {
	link, reverse string         // link is the active one
	source        oracle.Cluster // of link
	failedOver    bool           // the whole link
	runs          map[string]*runNote
	unfinished    []oracle.Run
	lastFailover  string         // its id, until a failback or a discard
	equal         *oracle.Shifts // as of the latest failover
	exports       string         // a directory

	advice  []string // the commands of the latest status
	printed []string // the commands that the latest run has printed
}

// runNote is what the operator remembers of a run.
type runNote struct {
	plan   oracle.Plan
	began  time.Time
	apps   []*app // that it moves
	judged bool
	past   bool // a failback has followed
}

func (s *simulation) target() oracle.Cluster { return s.source.Other() }

// execute runs a command line on the laptop.
func (s *simulation) execute(ctx context.Context, line string) (stdout, stderr string, code int) {
	program := func(e *command.Env, args []string) int { return cli.RunContext(ctx, e, args) }
	return clitest.New(s.t, program).With("-c", s.laptop.File).Run(strings.Fields(line)...)
}

// query runs a command that changes nothing while the applications rest, and reports whether it printed JSON.
func query[T any](s *simulation, line string) (decoded T, ok bool) {
	stdout, stderr, code := s.execute(s.t.Context(), line+" -o json")
	if err := json.Unmarshal([]byte(stdout), &decoded); err != nil {
		s.logf("lockstep %s: exit code %d, %v: %s", line, code, err, stderr)
		return decoded, false
	}
	return decoded, true
}

func (s *simulation) status() (oracle.Link, bool) {
	got, _ := query[struct{ Links []oracle.Link }](s, "status")
	if i := slices.IndexFunc(got.Links, func(l oracle.Link) bool { return l.Name == s.link }); i >= 0 {
		return got.Links[i], true
	}
	return oracle.Link{}, false
}

func (s *simulation) plan(line string) (oracle.Plan, bool) {
	got, ok := query[struct{ Plan oracle.Plan }](s, line)
	return got.Plan, ok
}

func (s *simulation) gaps() []oracle.Range {
	got, _ := query[struct{ Gaps []oracle.Range }](s, "gaps --link "+s.link)
	return got.Gaps
}

// readExports shows the oracle the records in the complete files of failbacks and discards.
func (s *simulation) readExports() {
	files, err := filepath.Glob(filepath.Join(s.exports, "*"))
	s.sites[oracle.A].check(err)
	for _, file := range xslices.Filter(files, func(f string) bool { return !strings.HasSuffix(f, ".part") }) {
		text, err := os.ReadFile(file)
		s.sites[oracle.A].check(err)
		for line := range strings.Lines(string(text)) {
			var r struct{ Value string }
			s.sites[oracle.A].check(json.Unmarshal([]byte(line), &r))
			if id, err := strconv.Atoi(r.Value); err == nil {
				s.oracle.Exported(id)
			}
		}
	}
}

var (
	runLine     = regexp.MustCompile(`^(failover|failback) (run|resume|abort|discard) (\w+)`)
	printedLine = regexp.MustCompile(`lockstep (fail(?:over|back) (?:run|resume|carry) \w+(?: --planned| --tail \w+)?)`)
	readingLine = regexp.MustCompile(`^(run|status|validate|lag|runbook|gaps|\w+ (plan|show|list|diff|status))\b`)
)

// command runs a command line that changes something, and returns its exit code. The applications continue meanwhile.
func (s *simulation) command(line string) (code int) {
	if runLine.MatchString(line) {
		return s.runCommand(line, true)
	}
	name := strings.Join(strings.Fields(line)[:2], " ")
	switch {
	case strings.Contains(line, "--acknowledge"):
		name, line = "verify --acknowledge", line+" --yes"
	case strings.HasPrefix(line, "verify"):
		name = "verify"
	default:
		line += " --yes"
	}
	s.reached["command: "+name]++
	if slices.Contains([]string{"groups accept", "offsets reset", "failover carry"}, name) {
		defer s.oracle.MayMoveOffsets(s.target())
		defer s.pass(3 * time.Second) // the node commits at its next pass
	}
	var stdout, stderr string
	s.during(func() { stdout, stderr, code = s.execute(s.t.Context(), line) }, func(time.Duration) {})
	s.logf("$ lockstep %s: exit code %d\n%s%s", line, code, stderr, stdout)
	return code
}

// runCommand reads the plan of a failover, a failback or a discard, runs it, and judges it. It also resumes and aborts.
func (s *simulation) runCommand(line string, stopConsumers bool) (code int) {
	words := runLine.FindStringSubmatch(line)
	kind, verb, link := words[1], words[2], words[3]
	s.reached["command: "+kind+" "+verb]++
	flags := " --yes --timeout 1m -o json"
	if verb == "discard" || kind == "failback" && verb != "abort" {
		flags += " --export " + s.exports
	}
	if verb == "discard" || verb == "run" && (kind == "failback" || strings.Contains(line, "--planned")) {
		line += " --quiet 2s"
	}
	note := &runNote{apps: s.appsIn(line)}
	if verb == "run" || verb == "discard" {
		s.during(func() { note.plan, _ = s.plan(line + " --dry-run") }, func(time.Duration) {})
	}
	s.observe()
	if note.plan.Options.Planned { // look reads only the plan of an unplanned failover
		s.oracle.Report(s.oracle.FalseAlarms(xslices.Filter(note.plan.Causes, func(c oracle.Cause) bool { return c.Kind == "group_on_source" }))...)
	}
	// A slow cluster may take longer than --timeout, and only a planned failover needs the node, whose death shows after 30 seconds.
	calm := s.sites[oracle.A].fault != slowed && s.sites[oracle.B].fault != slowed && (!s.nodeDead || !note.plan.Options.Planned)
	note.began = time.Now()
	var stdout, stderr string
	ctx, killed := s.killable()
	s.during(func() { stdout, stderr, code = s.execute(ctx, line+flags) }, s.stopForPlannedRun(line, stopConsumers))
	s.logf("$ lockstep %s: exit code %d\n%s", line, code, stderr)
	if killed() {
		s.reached["fault: a run is killed"]++
		stderr = ""
	} else if calm {
		var result struct{ Run oracle.Run }
		_ = json.Unmarshal([]byte(stdout), &result) // a run that did not start prints none
		s.oracle.Exited(note.plan, code, result.Run, stderr)
	}
	s.printed = nil
	for _, m := range printedLine.FindAllStringSubmatch(stderr, -1) {
		s.printed = append(s.printed, m[1])
	}
	s.learnRuns(link, note)
	return code
}

// appsIn returns the applications that a failover's command line moves.
func (s *simulation) appsIn(line string) []*app {
	return xslices.Filter(s.selectedApps(), func(a *app) bool {
		return a.home == s.source && (!strings.Contains(line, "--topics") || strings.Contains(line, a.topics[0]))
	})
}

// stopForPlannedRun returns what the operator does during a planned failover: stop the producers, and then the consumers.
func (s *simulation) stopForPlannedRun(line string, stopConsumers bool) func(time.Duration) {
	var programs []*program
	resumes := strings.HasPrefix(line, "failover resume") && slices.ContainsFunc(s.unfinished, func(r oracle.Run) bool { return r.Plan.Options.Planned })
	if strings.Contains(line, "--planned") || resumes {
		programs = programsOf(s.appsIn(line))
	}
	return func(passed time.Duration) {
		for _, p := range programs {
			if p.at == s.source && (p.reads == "" && passed > 400*time.Millisecond || stopConsumers && passed > 1500*time.Millisecond) {
				s.stop(p)
			}
		}
	}
}

// learnRuns lists the runs of a link, and concludes where the applications belong. note is for a run that is new.
func (s *simulation) learnRuns(link string, note *runNote) {
	got, ok := query[struct{ Runs []oracle.Run }](s, "failover list "+link)
	if !ok {
		return
	}
	s.unfinished = slices.DeleteFunc(s.unfinished, func(r oracle.Run) bool { return r.Plan.Link == link })
	var current []oracle.Run // oldest first
	for _, r := range slices.Backward(got.Runs) {
		if s.runs[r.ID] == nil {
			s.runs[r.ID] = note
		}
		if r.State != "done" && r.State != "aborted" {
			s.unfinished = append(s.unfinished, r)
		}
		if !s.runs[r.ID].past && r.State != "aborted" {
			current = append(current, r)
		}
	}
	if link != s.link {
		s.oracle.MayMoveOffsets(s.target()) // an earlier failback was resumed
		return
	}
	s.placeApplications(current)
	for _, r := range current {
		s.judge(r, current)
	}
}

func hasTakenEffect(r oracle.Run) bool { return r.State == "done" || r.State == "partly" }

// placeApplications sets the applications' homes from the runs since the last failback.
func (s *simulation) placeApplications(runs []oracle.Run) {
	s.failedOver = false
	for _, a := range s.selectedApps() {
		a.home = s.source
	}
	for _, r := range runs {
		discarded := slices.ContainsFunc(runs, func(d oracle.Run) bool { return d.Plan.Options.Discards == r.ID })
		if r.Plan.Kind != "failover" || discarded || !hasTakenEffect(r) {
			continue
		}
		s.failedOver = s.failedOver || len(r.Plan.Options.Topics) == 0
		for _, a := range s.runs[r.ID].apps {
			a.home = s.target()
		}
	}
}

// judge shows the oracle a run that has taken effect.
func (s *simulation) judge(r oracle.Run, current []oracle.Run) {
	note := s.runs[r.ID]
	if note.judged {
		return
	}
	switch r.Plan.Kind {
	case "failback":
		s.oracle.MayMoveOffsets(s.source)
	case "discard":
		s.oracle.MayMoveOffsets(s.target())
	}
	if !hasTakenEffect(r) {
		return
	}
	note.judged = true
	s.reached["a "+r.Plan.Kind+" takes effect"]++
	switch r.Plan.Kind {
	case "failover":
		f := s.aftermath(r.ID)
		s.lastFailover = r.ID
		s.equal = nil
		if r.State == "done" && !note.plan.Has("reserve_short") {
			s.equal = note.plan.Offsets
		}
		s.oracle.FailedOver(f)
	case "discard":
		s.lastFailover = ""
		s.oracle.Discarded(topicsOf(s.runs[r.Plan.Options.Discards].apps))
	case "failback":
		s.observe()
		s.oracle.FailedBack(topicsOf(s.selectedApps()), note.began)
		s.lastFailover = ""
		for _, earlier := range current {
			s.runs[earlier.ID].past = true
		}
		s.link, s.reverse, s.source = s.reverse, s.link, s.target()
		s.failedOver = false
		s.equal = nil
	}
}

// aftermath reads what the commands say of a failover now.
func (s *simulation) aftermath(id string) oracle.Failover {
	note := s.runs[id]
	f := oracle.Failover{Topics: topicsOf(note.apps), Began: note.began, Plan: note.plan, Gaps: s.gaps()}
	f.After, _ = query[oracle.Aftermath](s, "failover status "+s.link+" "+id)
	s.logf("failover status: loss %s in %s", asJSON(f.After.Loss), asJSON(f.After.Lost))
	s.observe()
	return f
}

func asJSON[T any](value T) string {
	text, _ := json.Marshal(value) // it was decoded from JSON
	return string(text)
}

// look does what an operator does after each step: read status and the plan. The oracle judges them against the logs.
func (s *simulation) look() {
	s.advice = nil
	var link oracle.Link
	var plan oracle.Plan
	var hasStatus, hasPlan bool
	settled := len(s.unfinished) == 0 && s.responds(s.target())
	s.awaitNone(func() []oracle.Violation {
		if !s.nodeDead {
			link, hasStatus = s.status()
		}
		if settled && !s.failedOver && s.responds(s.source) {
			plan, hasPlan = s.plan("failover plan " + s.link)
		}
		s.observe()
		switch {
		case hasStatus && hasPlan:
			return append(s.oracle.FalseAlarms(append(link.Causes, plan.Causes...)), s.oracle.Disagreement(link, plan)...)
		case hasStatus && settled && s.failedOver:
			return append(s.oracle.FalseAlarms(link.Causes), s.oracle.NotFailedOver(link)...)
		}
		return nil
	})
	if hasStatus {
		causes := xslices.Map(link.Causes, func(c oracle.Cause) string { return "\n" + c.Severity + " " + c.Kind + ": " + c.Summary })
		s.logf("status: %s is %s, safe to fail over: %s%s", s.link, link.State, link.Verdict.Answer, strings.Join(causes, ""))
	}
	s.advice = adviceOf(link.Causes)
	s.oracle.Shown(link.Causes)
	if hasPlan {
		gaps := s.gaps()
		s.oracle.Planned(plan, gaps)
		s.oracle.Lag(link, gaps)
	}
	if settled && s.responds(s.source) && s.lastFailover != "" {
		s.oracle.Counted(s.aftermath(s.lastFailover))
	}
}

// awaitNone repeats a check for as long as Lockstep may take to notice something, and reports the violations that stay.
func (s *simulation) awaitNone(check func() []oracle.Violation) {
	for pause := time.Second; ; pause *= 2 {
		violations := check()
		if len(violations) == 0 || pause > time.Minute || s.oracle.HasAll(violations) {
			s.oracle.Report(violations...)
			return
		}
		s.pass(pause)
	}
}

// adviceOf returns the commands of some causes that change something, in order. For the plan of a run, it returns the run.
func adviceOf(causes []oracle.Cause) (lines []string) {
	for _, c := range causes {
		for _, next := range c.Next {
			line, ours := strings.CutPrefix(next.Command, "lockstep ")
			line, _, _ = strings.Cut(strings.Replace(line, "failback plan", "failback run", 1), " -c ")
			if ours && !readingLine.MatchString(line) && !slices.Contains(lines, line) {
				lines = append(lines, line)
			}
		}
	}
	return lines
}

// recover ends the faults, moves the applications to where they belong, and follows the remedies until the link is a standby.
func (s *simulation) recover() {
	s.logf("== the faults end")
	s.killAt = 0
	for c := range s.sites {
		s.setFault(oracle.Cluster(c), healthy)
	}
	if s.nodeDead {
		s.startNode()
	}
	if len(s.selectedApps()) == 0 {
		return // the operator wants no standby
	}
	s.followRemedies()
	if s.failedOver { // that is a violation, and others may hide behind it
		s.logf("== the programs of topics that are not selected stop")
		for p := range s.programs() {
			if !p.app.selected {
				s.stop(p)
			}
		}
		s.followRemedies()
	}
}

func (s *simulation) followRemedies() {
	tried, refused, since := map[string]int{}, map[string]bool{}, s.oracle.LastID()
	s.awaitNone(func() []oracle.Violation {
		for s.followRemedy(tried, refused) {
			since = s.oracle.LastID()
		}
		s.pass(2 * time.Second)
		<-time.After(4 * time.Second) // the applications rest, so that the copy can be complete
		link, _ := s.status()
		plan, _ := s.plan("failover plan " + s.link)
		s.observe()
		return s.oracle.NoStandby(link, plan, since)
	})
}

// followRemedy runs one command that Lockstep advises, and reports whether there was one. A command is used twice at most in each
// direction. One that has failed is tried again only after another has worked.
func (s *simulation) followRemedy(tried map[string]int, refused map[string]bool) bool {
	s.moveHome(programsOf(s.selectedApps()))
	s.pass(3 * time.Second)
	s.look()
	var lines []string
	for _, r := range s.unfinished {
		lines = append(lines, unfinishedLine(r, "resume"), unfinishedLine(r, "abort"))
	}
	if s.failedOver {
		plan, _ := s.plan("failback plan " + s.link)
		lines = append(lines, adviceOf(plan.Causes)...)
	}
	for _, line := range slices.Concat(lines, s.advice, s.printed) {
		// The applications have moved, so the failover was no exercise, and another is needed only to end a wave.
		waves := slices.ContainsFunc(s.selectedApps(), func(a *app) bool { return a.home != s.source })
		if tried[s.link+line] < 2 && !refused[line] && !strings.HasPrefix(line, "failover discard") && (!strings.HasPrefix(line, "failover run") || waves && !s.failedOver) {
			refused[line] = true
			if s.command(line) == 0 {
				tried[s.link+line]++
				clear(refused)
			}
			return true
		}
	}
	return false
}

func unfinishedLine(r oracle.Run, verb string) string {
	return strings.Replace(r.Plan.Kind, "discard", "failover", 1) + " " + verb + " " + r.Plan.Link
}
