package changetest

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/internal/test/oracle"
)

// conduct is what happens around a switchover. With the zero value, the operator stops the producers and then the consumers.
type conduct struct {
	leavesConsumers bool
	leavesProducers bool
	// atTakeover is called when the command says that the clients can start on the new cluster.
	atTakeover func()
	// straggler writes on the old cluster once more, after the failback has run for stragglesAfter.
	straggler      *program
	stragglesAfter time.Duration
}

// switchoverActions offers a switchover in every state, and more often to the cluster that is not active.
func (s *simulation) switchoverActions() []*action {
	plain, upset := &action{name: "switchover", weight: 3, always: true}, &action{name: "switchover with a mishap", weight: 4}
	if !s.responds(s.source) || !s.responds(s.target()) {
		plain.weight, upset.weight = 1, 1
	}
	for _, to := range []oracle.Cluster{s.target(), s.target(), s.source} {
		line := "switchover --to " + to.String()
		add := func(a *action, text string, c conduct) {
			a.add("lockstep "+line+text, func() { s.switchover(line, c) })
		}
		add(plain, "", conduct{})
		if to == s.source && !s.failedOver {
			continue
		}
		add(plain, ", and move the programs when it says so", conduct{atTakeover: func() { s.moveHome(programsOf(s.selectedApps())) }})
		add(upset, ", and leave the consumers running", conduct{leavesConsumers: true})
		add(upset, ", and leave the producers running", conduct{leavesProducers: true})
		for _, request := range []int64{1, 60, 120, 180} {
			add(upset, fmt.Sprintf(", which is killed at request %d after the failover", request), conduct{atTakeover: func() { s.requestsLeft.Store(request) }})
		}
		for _, p := range programsOf(s.selectedApps()) {
			if p.reads == "" && !p.transactional && !p.later {
				add(upset, ", and "+p.name+" writes once more after the failover", conduct{straggler: p})
				add(upset, ", and "+p.name+" writes once more during the failback", conduct{straggler: p, stragglesAfter: 400 * time.Millisecond})
			}
		}
	}
	return []*action{plain, upset}
}

// switching is a switchover in progress. It is the command's standard error, and holds the command between two runs, so that
// each is planned and judged as if it had been typed alone.
type switching struct {
	*simulation
	conduct
	line   string
	stderr strings.Builder
	held   chan string // the line at which the command is held; closed when it exits
	resume chan struct{}

	note, previous *runNote // of the next or running run, and of the one before
	accepted       bool     // the dry run of the next run has exited with 0
	upset          bool     // the conduct has given that run a reason to fail
}

const takenOver = "has taken over: its clients can start"

func (w *switching) Write(text []byte) (int, error) {
	w.stderr.Write(text)
	if line := string(text); strings.HasPrefix(line, "switchover: ") || strings.Contains(line, takenOver) {
		w.held <- line
		<-w.resume
	}
	return len(text), nil
}

// switchover runs a switchover and judges it.
func (s *simulation) switchover(line string, c conduct) (code int) {
	w := &switching{simulation: s, conduct: c, line: line + " --quiet 2s", held: make(chan string), resume: make(chan struct{}), note: &runNote{}}
	to := map[string]oracle.Cluster{"a": oracle.A, "b": oracle.B}[line[len(line)-1:]]
	var stdout string
	ctx, killed := s.killable()
	go func() {
		defer close(w.held)
		stdout, _, code = s.runner(ctx).WithStderr(w).Run(strings.Fields(w.line + " --yes --timeout 1m -o json")...)
	}()
	w.accompany(ctx)
	s.logf("$ lockstep %s: exit code %d\n%s", line, code, &w.stderr)
	var result struct{ Runs []oracle.Run }
	_ = json.Unmarshal([]byte(stdout), &result) // it prints none if no run has started
	s.printed = nil
	if killed() {
		s.reached["switchover: killed"]++
	} else {
		s.reached[fmt.Sprintf("switchover: exit code %d after %d runs", code, len(result.Runs))]++
		s.printed = printedIn(w.stderr.String())
		w.exited(code, result.Runs)
	}
	w.learn()
	if code == 0 {
		s.awaitNone(func() []oracle.Violation {
			link, _ := s.status()
			s.observe()
			return s.oracle.NotSwitchedOver(to, link)
		})
	}
	return code
}

// accompany lets the applications and the operator work until the command exits.
func (w *switching) accompany(ctx context.Context) {
	for meanwhile := func(time.Duration) {}; ; w.resume <- struct{}{} {
		var line string
		w.during(func() { line = <-w.held }, meanwhile)
		if line == "" {
			return
		}
		left := w.requestsLeft.Swap(0) // the operator's queries are no requests of the command
		if ctx.Err() != nil {
			continue
		}
		w.learn()
		tookOver := strings.Contains(line, takenOver)
		if tookOver && w.stragglesAfter == 0 {
			w.straggle()
		}
		meanwhile = w.prepare()
		if tookOver && w.atTakeover != nil {
			w.atTakeover()
		}
		if left > 0 {
			w.requestsLeft.Store(left)
		}
	}
}

// learn judges the runs that have taken effect.
func (w *switching) learn() {
	if slices.ContainsFunc(w.unfinished, func(r oracle.Run) bool { return r.Plan.Link == w.reverse }) {
		w.learnRuns(w.reverse, w.note)
	}
	w.learnRuns(w.link, w.note)
}

// prepare reads the plan of the next run, and returns what happens during that run.
func (w *switching) prepare() func(time.Duration) {
	if w.note.judged {
		w.previous = w.note
	}
	w.note = &runNote{apps: w.copied(), lossless: true}
	w.during(func() {
		stdout, _, code := w.execute(w.t.Context(), w.line+" --dry-run -o json")
		var got struct{ Plan oracle.Plan }
		_ = json.Unmarshal([]byte(stdout), &got) // a run that is resumed has none
		w.note.plan, w.accepted = got.Plan, code == 0
	}, func(time.Duration) {})
	w.aboutToRun(w.note)
	if w.note.plan.Kind == "failback" {
		return func(passed time.Duration) {
			if passed > w.stragglesAfter && w.straggle() {
				w.upset = true
			}
		}
	}
	if w.leavesProducers {
		w.upset = true
		return func(time.Duration) {}
	}
	if w.note.plan.Kind == "" {
		return w.stopForPlannedRun("failover resume", !w.leavesConsumers)
	}
	return w.stopForPlannedRun("--planned", !w.leavesConsumers)
}

// straggle has the straggler write one record if it has stayed on the old cluster, and reports whether it did.
func (w *switching) straggle() bool {
	p := w.straggler
	if p == nil || p.at == p.app.home || w.sites[p.at].fault == lost {
		return false
	}
	w.straggler = nil
	w.start(p, p.at)
	w.work()
	w.stop(p)
	return true
}

// exited judges the exit code as that of the last run. runs has the newest first.
func (w *switching) exited(code int, runs []oracle.Run) {
	var last oracle.Run
	if len(runs) > 0 {
		last = runs[0]
	}
	plan := w.note.plan
	switch {
	case w.previous != nil && w.previous == w.runs[last.ID] && w.previous.plan.Has("not_whole"): // it exits after the takeover
		plan = w.previous.plan
	case w.upset || !w.accepted:
		return
	}
	if w.calm(plan) {
		w.oracle.Exited(plan, code, last, w.stderr.String())
	}
}
