package changetest

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/test/oracle"
)

// runNote is what the operator remembers of a run.
type runNote struct {
	plan   oracle.Plan
	began  time.Time
	apps   []*app // that it moves
	judged bool
	past   bool // a failback has followed
	// lossless says that a switchover has started it.
	lossless bool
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
	s.aboutToRun(note)
	var stdout, stderr string
	ctx, killed := s.killable()
	s.during(func() { stdout, stderr, code = s.execute(ctx, line+flags) }, s.stopForPlannedRun(line, stopConsumers))
	s.logf("$ lockstep %s: exit code %d\n%s", line, code, stderr)
	if killed() {
		s.reached["fault: a run is killed"]++
		stderr = ""
	} else if s.calm(note.plan) {
		var result struct{ Run oracle.Run }
		_ = json.Unmarshal([]byte(stdout), &result) // a run that did not start prints none
		s.oracle.Exited(note.plan, code, result.Run, stderr)
	}
	s.printed = printedIn(stderr)
	s.learnRuns(link, note)
	return code
}

// aboutToRun judges the plan of a run that starts now.
func (s *simulation) aboutToRun(note *runNote) {
	s.observe()
	if note.plan.Options.Planned { // look reads only the plan of an unplanned failover
		s.oracle.Report(s.oracle.FalseAlarms(xslices.Filter(note.plan.Causes, func(c oracle.Cause) bool { return c.Kind == "group_on_source" }))...)
	}
	note.began = time.Now()
}

// calm reports whether no fault excuses a run's failure. A slow cluster may take longer than --timeout, and only a planned failover
// needs the node, whose death shows after 30 seconds.
func (s *simulation) calm(p oracle.Plan) bool {
	return s.sites[oracle.A].fault != slowed && s.sites[oracle.B].fault != slowed && (!s.nodeDead || !p.Options.Planned)
}

// printedIn returns the commands that a run has advised.
func printedIn(stderr string) []string {
	return xslices.Map(printedLine.FindAllStringSubmatch(stderr, -1), func(m []string) string { return m[1] })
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
		if known := s.runs[r.ID]; r.State == "aborted" && r.Plan.Kind == "discard" && !known.judged {
			known.judged = true
			s.oracle.DiscardAborted(topicsOf(s.runs[r.Plan.Options.Discards].apps), known.began)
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
		s.noteStoredOffsets(r, f)
		s.oracle.FailedOver(f)
		s.repairable = f.After.Run.Plan.Repairable()
	case "discard":
		s.lastFailover = ""
		s.offsetsValid = nil
		s.oracle.Discarded(topicsOf(s.runs[r.Plan.Options.Discards].apps))
	case "failback":
		s.observe()
		s.oracle.FailedBack(topicsOf(s.selectedApps()), note.began, note.lossless)
		s.oracle.Stranded(r.Plan)
		if r.Plan.Options.Tail == "rebuild" {
			s.oracle.Rebuilt(s.target(), topicsOf(s.selectedApps()))
		}
		s.lastFailover = ""
		for _, earlier := range current {
			s.runs[earlier.ID].past = true
		}
		for _, a := range s.apps {
			a.leaving = !a.selected // the link that copies from now on may have had it
		}
		s.link, s.reverse, s.source = s.reverse, s.link, s.target()
		s.failedOver = false
		s.offsetsValid = nil
	}
}

// noteStoredOffsets lets jobs keep their offsets in the topics of a failover that its result does not warn of. A planned one has no
// reserve for the records that producers have written since its stop, as before it was resumed.
func (s *simulation) noteStoredOffsets(r oracle.Run, f oracle.Failover) {
	if r.Plan.Options.Planned && f.After.SplitBrain != "" {
		return
	}
	if s.offsetsValid == nil {
		s.offsetsValid = map[string]bool{}
	}
	for _, topic := range f.Topics {
		if s.history.has(withPreserve) && r.State == "done" && !r.StoredOffsets.Names(topic) {
			s.offsetsValid[topic] = true
			s.reached["a failover leaves stored offsets valid"]++
		}
	}
}

// aftermath reads what the commands say of a failover now.
func (s *simulation) aftermath(id string) oracle.Failover {
	note := s.runs[id]
	account, _ := s.gaps()
	f := oracle.Failover{Topics: topicsOf(note.apps), Began: note.began, Plan: note.plan, Gaps: account.Reported(note.plan, s.source), SourceUnseen: !s.responds(s.source)}
	f.After, _ = query[oracle.Aftermath](s, "failover status "+s.link+" "+id)
	s.logf("failover status: loss %s in %s", asJSON(f.After.Loss), asJSON(f.After.Lost))
	s.observe()
	return f
}

func asJSON[T any](value T) string {
	text, _ := json.Marshal(value) // it was decoded from JSON
	return string(text)
}
