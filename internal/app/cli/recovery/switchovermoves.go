package recovery

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"lockstep/api"
	"lockstep/failover"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// This file has the decisions of a switchover. It does no I/O.

// move is one run of a switchover.
type move struct {
	kind    model.FailoverKind
	link    api.Link
	plan    model.FailoverPlan // of a new run
	resumes *model.FailoverRun
}

// pairFor returns the only link with a cluster at either end, and its reverse link if it has one. named is "" or one of the two.
func pairFor(links []api.Link, named, cluster string) (forward, reverse api.Link, _ error) {
	links = xslices.Filter(links, func(l api.Link) bool { return !l.Staging })
	reverseOf := func(forward api.Link) (none api.Link) {
		if i := slices.IndexFunc(links, func(l api.Link) bool { return l.ReverseOf == forward.Name }); i >= 0 {
			return links[i]
		}
		return none
	}
	var clusters []string
	var found, paired []api.Link
	for _, l := range links {
		if l.ReverseOf != "" || named != "" && named != l.Name && named != reverseOf(l).Name {
			continue
		}
		clusters = append(clusters, l.Source, l.Target)
		if l.Source == cluster || l.Target == cluster {
			found = append(found, l)
		}
	}
	if paired = xslices.Filter(found, func(l api.Link) bool { return l.Target == cluster || reverseOf(l).Name != "" }); len(paired) > 0 {
		found = paired // the others only lead away from the cluster
	}
	slices.Sort(clusters)
	choices := phrase.List(slices.Compact(clusters))
	switch {
	case len(found) == 1:
		return found[0], reverseOf(found[0]), nil
	case len(found) > 1:
		names := xslices.Map(found, func(l api.Link) string { return l.Name })
		return forward, reverse, ui.Usage(fmt.Errorf("%d links join cluster %s with another (%s): name one with --link, and move each in turn", len(found), cluster, phrase.List(names)))
	case len(clusters) == 0 && cluster == "" && slices.ContainsFunc(links, func(l api.Link) bool { return l.Source == named || l.Target == named }):
		return forward, reverse, ui.Usage(fmt.Errorf("%s is a cluster, not a link: name it with --to %[1]s", named))
	case len(clusters) == 0 && named != "":
		return forward, reverse, ui.Usage(fmt.Errorf("no link %q keeps a standby", named))
	case len(clusters) == 0:
		return forward, reverse, ui.Usage(errors.New("no link keeps a standby"))
	case cluster == "":
		return forward, reverse, ui.Usage(fmt.Errorf("name the cluster to move to with --to: one of %s", choices))
	}
	return forward, reverse, ui.Usage(fmt.Errorf("--to %q: want one of %s", cluster, choices))
}

// resumption returns the move that resumes a link's newest open run, if a switchover to that cluster could have started it.
// Another run must end first, unless it is partly done: such a run may never end.
func resumption(link api.Link, open []model.FailoverRun, to string) (move, error) {
	if len(open) == 0 {
		return move{}, nil
	}
	run := open[0]
	switch o := run.Plan.Options; {
	case o.Lossless, o.Planned && len(o.Topics) == 0 && link.Target == to:
		return move{kind: run.Plan.Kind, link: link, resumes: &run}, nil
	case run.State == model.RunPartly:
		return move{}, nil
	}
	remedy := model.CmdResumeRun.With(string(run.Plan.Kind.Command()), link.Name).Line
	if !slices.ContainsFunc(run.Plan.Steps, func(s model.FailoverStep) bool { return !s.CanUndo && run.Started(s.Name) }) {
		remedy += fmt.Sprintf(" or lockstep %s abort %s", run.Plan.Kind.Command(), link.Name)
	}
	return move{}, ui.Refused(fmt.Errorf("%s %s of link %s is %s, and is no part of a switchover to %s: end it first, with %s", run.Plan.Kind, run.ID, link.Name, run.State, to, remedy))
}

// mayTurnUnplanned reports whether the move resumes a failover between its drain and its stop, which is unplanned without its source.
func (m move) mayTurnUnplanned() bool {
	done := func(name string) bool {
		step := m.resumes.Step(name)
		return step != nil && step.State == model.RunDone
	}
	return m.resumes != nil && done(failover.StepDrain) && !done(failover.StepStop)
}

// kindAfter returns the kind of the next run of the active link, or "" if the applications' cluster is to, and has a standby.
func kindAfter(link api.Link, phase model.LinkPhase, to string) (model.FailoverKind, error) {
	switch {
	case phase == model.PhaseFailedOver:
		return model.KindFailback, nil
	case phase == "": // the plan says why the state cannot be read
		return model.KindFailover, nil
	case phase != model.PhaseCopying && phase != model.PhaseInWaves:
		return "", ui.Refused(fmt.Errorf("neither link %s nor its reverse link copies; lockstep status shows why", link.Name))
	case link.Target == to:
		return model.KindFailover, nil
	case phase == model.PhaseInWaves:
		return "", ui.Refused(fmt.Errorf("some topics of link %s have moved to %s, and cannot return alone: first move the rest with lockstep switchover --to %s, or undo a test with lockstep failover discard %[1]s",
			link.Name, link.Target, phrase.ShellWord(link.Target)))
	}
	return "", nil
}

// waitsFor names what may still change after the run before this one, or is "".
func (m move) waitsFor() string {
	switch {
	case m.kind == model.KindFailover && (m.plan.Safe != "yes" || waitsForNode(m.plan)):
		return "link " + m.link.Name + " to copy"
	case m.kind == model.KindFailback && !m.hasTail() && hasFinding(m.plan, finding.GroupOnOldSource, finding.GroupBlockedAtFailback):
		return "the consumers on " + m.link.Source + " to stop"
	}
	return ""
}

// waitsForNode reports whether a plan advises starting the service. The finding not_running alone misses a link that has never run.
func waitsForNode(p model.FailoverPlan) bool {
	startsService := func(next model.NextStep) bool {
		return strings.HasPrefix(next.Command+" ", model.CmdRun.With().Line+" ")
	}
	return hasFinding(p, finding.NotRunning) ||
		slices.ContainsFunc(p.Causes, func(c model.Cause) bool { return slices.ContainsFunc(c.Next, startsService) })
}

// outline says which runs are left.
func (m move) outline(to string) string {
	src, dst := m.link.Source, m.link.Target
	var text string
	switch {
	case m.kind == model.KindFailover:
		text = fmt.Sprintf("%s takes over, then %s becomes its standby", dst, src)
	case dst == to:
		text = fmt.Sprintf("%s has taken over, and %s becomes its standby", dst, src)
	default:
		text = fmt.Sprintf("%s is active since a failover, so %s first becomes its standby, and then takes over", dst, src)
	}
	if m.resumes != nil {
		text += fmt.Sprintf("; this resumes %s %s", m.kind, m.resumes.ID)
	}
	return text
}

// costly are the warnings with which a run would leave records out, or let a group process them twice.
var costly = map[model.FailoverKind][]finding.Kind{
	model.KindFailover: {finding.TopicExcluded, finding.GroupBeforeStart},
	model.KindFailback: {finding.LaterCommitsAtFailback, finding.GroupOnOldSource, finding.GroupBlockedAtFailback, finding.ReverseSelectsMore, finding.RecordsMissed},
}

// obstacle says why a switchover does not start the run, or "".
func (m move) obstacle() string {
	if m.plan.Safe != "yes" {
		return fmt.Sprintf("a %s of link %s is not safe, for the reasons above", m.kind, m.link.Name)
	}
	if doubles(m.plan) != "" {
		return fmt.Sprintf("%s lacks transactions of %s, which this failback would double. If a producer still writes there, stop it. "+
			"With --tail rebuild a failback exports them, empties the topics of %[2]s and copies them again", m.link.Target, m.link.Source)
	}
	if m.hasTail() {
		return fmt.Sprintf("%s lacks records of %s, which this failback would only export. If a producer still writes there, stop it. "+
			"With --tail forward a failback also appends them to %[1]s, out of order, and groups may then read some records twice when they move", m.link.Target, m.link.Source)
	}
	for _, f := range m.plan.Findings {
		if f.Level == model.LevelWarning && slices.ContainsFunc(costly[m.kind], func(k finding.Kind) bool { return k.Name == f.Kind }) {
			return "a switchover does not accept the warning " + f.Kind + " above"
		}
	}
	return ""
}

// hasTail reports whether a failback would find records that only the old source has.
func (m move) hasTail() bool {
	return m.kind == model.KindFailback && slices.ContainsFunc(m.plan.RPO, model.TopicRisk.Lacks)
}

// uneventful reports whether a new run has nothing that an operator should read first.
func (m move) uneventful() bool {
	return m.resumes == nil && m.obstacle() == "" && len(model.Texts(m.plan.Findings, model.LevelWarning)) == 0
}
