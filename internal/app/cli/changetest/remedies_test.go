package changetest

import (
	"slices"
	"strings"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/test/oracle"
)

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
			return slices.Concat(s.oracle.FalseAlarms(append(link.Causes, plan.Causes...)), s.oracle.Disagreement(link, plan), s.foretold(link, plan))
		case hasPlan:
			return s.foretold(link, plan)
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
	var account oracle.Account
	var listed bool
	if settled && !slices.ContainsFunc(link.Causes, func(c oracle.Cause) bool { return c.Kind == "target_down" }) { // a node takes seconds to notice a recovery
		account, listed = s.gaps()
	}
	if hasPlan {
		s.logf("groups: %s", asJSON(plan.Groups))
		s.repairable = plan.Repairable()
		s.oracle.Planned(plan, account.Reported(plan, s.source))
		s.oracle.Lag(link, account.Gaps)
	}
	if listed {
		s.logf("differences: %s %q", asJSON(account.Differences), account.Incomplete)
		s.observe()
		s.oracle.Accounted(account)
	}
	if settled && s.responds(s.source) && s.lastFailover != "" {
		s.oracle.Counted(s.aftermath(s.lastFailover))
	}
}

// foretold judges what a plan says of groups. While a cluster is slow, the sync moves them during each plan.
func (s *simulation) foretold(link oracle.Link, plan oracle.Plan) []oracle.Violation {
	if !s.calm(plan) {
		return nil
	}
	paused := slices.ContainsFunc(link.Causes, func(c oracle.Cause) bool { return c.Kind == "paused" })
	return s.oracle.Foretold(plan, !s.nodeDead && !paused)
}

// awaitNone repeats a check for as long as Lockstep may take to notice something, and reports the violations that stay.
// If the last check finds only new ones, they get one more.
func (s *simulation) awaitNone(check func() []oracle.Violation) {
	var before []string
	for pause := time.Second; ; pause *= 2 {
		violations := check()
		keys := xslices.Map(violations, oracle.Violation.Key)
		stays := slices.ContainsFunc(keys, func(key string) bool { return slices.Contains(before, key) })
		if len(violations) == 0 || pause > time.Minute && stays || pause > 2*time.Minute || s.oracle.HasAll(violations) {
			s.oracle.Report(violations...)
			return
		}
		before = keys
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
}

func (s *simulation) followRemedies() {
	tried, since := map[string]int{}, s.oracle.LastID()
	s.awaitNone(func() []oracle.Violation {
		refused := map[string]bool{} // the node may have caught up since the last round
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
// direction. One that has failed is tried again only after another has worked, or after a wait.
func (s *simulation) followRemedy(tried map[string]int, refused map[string]bool) bool {
	if slices.ContainsFunc(s.unfinished, func(r oracle.Run) bool { return r.Plan.Kind == "discard" }) {
		s.stopOnTarget() // as the discard says, which may be past its last chance of an abort
	} else {
		s.moveHome(programsOf(s.selectedApps()))
	}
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
		if strings.HasPrefix(line, "switchover") && !(waves && strings.HasSuffix(line, " "+s.target().String())) {
			continue
		}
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
