package recovery

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/failover"
	"lockstep/failover/failback"
	"lockstep/internal/app/service/diagnosis"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/difference"
	"lockstep/internal/feature/handover"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/model"
)

func hasFinding(p model.FailoverPlan, kinds ...finding.Kind) bool {
	return slices.ContainsFunc(p.Findings, func(f model.Finding) bool {
		return slices.ContainsFunc(kinds, func(k finding.Kind) bool { return k.Name == f.Kind })
	})
}

// withoutSource reports whether an unplanned failover's source does not respond. The finding source_down needs stored end offsets.
func withoutSource(p model.FailoverPlan) bool {
	return p.Kind == model.KindFailover && !p.Options.Planned && !hasFinding(p, finding.SourceAlive)
}

// canStart reports whether a run of the plan can start, if only with --force.
func canStart(p model.FailoverPlan) bool {
	return p.Safe == "yes" || p.Kind == model.KindFailover && !hasFinding(p, finding.FailedOver, finding.RunOpen, finding.SourceNeeded, finding.TargetDown, finding.NoTopics, finding.InputsOld)
}

// planSummary is the verdict and the loss in one sentence.
func planSummary(p model.FailoverPlan) string {
	verdict := "safe"
	if p.Safe != "yes" {
		verdict = "not safe"
	}
	text := fmt.Sprintf("a %s of link %s is %s", p.Kind, p.Link, verdict)
	switch {
	case p.Kind == model.KindDiscard:
		return fmt.Sprintf("a discard of failover %s of link %s is %s", p.Options.Discards, p.Link, verdict)
	case slices.ContainsFunc(p.Findings, func(f model.Finding) bool { return f.Kind == finding.FailedOver.Name && len(f.Items) > 0 }):
		return "--topics names a topic that is already failed over"
	case hasFinding(p, finding.FailedOver):
		return "link " + p.Link + " is already failed over"
	case !canStart(p) || len(p.RPO) == 0:
		return text
	case p.Options.Planned:
		return text + "; it first waits until all records are copied"
	case len(undercounted(p)) > 0:
		return text + "; how many records never reached the target is not known"
	case p.Kind == model.KindFailback:
		return text + "; " + phrase.Records(model.SumRisks(p.RPO)) + " never reached the target"
	}
	return text + "; " + lossText("it would lose", p, phrase.Records)
}

// missing counts the records that are not on the target. A source that is down may have more than it last reported.
func missing(p model.FailoverPlan) (records int64, known bool) {
	return model.SumRisks(p.RPO).Records, len(p.RPO) > 0 && !slices.ContainsFunc(p.RPO, func(r model.TopicRisk) bool {
		return r.Records == nil || r.AtLeast || !r.AsOf.IsZero() && r.AsOf.Before(p.At)
	})
}

// undercounted returns the topics that may lack more than a failback exports.
func undercounted(p model.FailoverPlan) []string {
	risks := xslices.Filter(p.RPO, func(r model.TopicRisk) bool { return r.AtLeast && p.Kind != model.KindFailover })
	return xslices.Map(risks, func(r model.TopicRisk) string { return r.Topic })
}

// lossText completes a clause such as "it lacks".
func lossText(clause string, p model.FailoverPlan, count func(model.Tally) string) string {
	records, known := missing(p)
	if known {
		return clause + " " + count(model.SumRisks(p.RPO))
	}
	return "what " + clause + " " + diagnosis.NotKnownYet(records)
}

// writeTail says what a failback does, or did, with the records that were never copied.
func writeTail(w io.Writer, run model.FailoverRun) {
	if topics := undercounted(run.Plan); len(topics) > 0 {
		ui.WriteHanging(w, "  ", "the target may lack records of "+phrase.List(topics)+" that are not counted or exported")
	}
	export, tail := run.Step(failback.StepExport), run.Step(failback.StepTail)
	records, _ := missing(run.Plan)
	if records+run.Plan.Earlier.Records == 0 || export == nil || tail == nil {
		return
	}
	ui.WriteHanging(w, "  export: ", cmp.Or(export.Detail, export.Does))
	if records > 0 {
		ui.WriteHanging(w, "  --tail "+run.Plan.Options.Tail+": ", cmp.Or(tail.Detail, tail.Does))
	}
}

// writePlanNext ends a plan. flags are the options that it was made with.
func (a *app) writePlanNext(w io.Writer, p model.FailoverPlan, flags []string) {
	run := func(more ...string) string {
		if p.Kind == model.KindDiscard {
			return a.Line(slices.Concat([]string{"failover discard", p.Link, p.Options.Discards}, flags)...)
		}
		return a.Line(slices.Concat([]string{string(p.Kind), "run", p.Link}, flags, more)...)
	}
	switch {
	case p.Safe == "yes" && hasFinding(p, finding.SourceAlive):
		text := "to lose nothing"
		if hasFinding(p, finding.NotRunning, finding.Paused) { // a planned failover waits for the copy
			text += ", let the link copy again, and then"
		}
		ui.WriteNext(w, text, run("--planned"))
	case p.Safe == "yes" && withoutSource(p):
		ui.WriteNext(w, "only if the source is down for its applications too", run())
	case p.Safe == "yes" && doubles(p) != "":
		ui.WriteNext(w, "to double no transaction", run())
	case p.Safe == "yes":
		ui.WriteNext(w, "", run())
	case hasFinding(p, finding.FailedOver):
		ui.WriteNext(w, "", a.Line("failover status", p.Link))
	case canStart(p):
		ui.WriteNext(w, "fix the causes above, or accept them", run("--force"))
	default:
		ui.WriteNext(w, "see the causes above; no run can start now", "")
	}
}

// writeRunResult ends a run. Of l it uses the clusters' names and the target's brokers. An unfinished run's error says how to resume it.
func (a *app) writeRunResult(w io.Writer, run model.FailoverRun, l api.Link, tail linkstate.Tail) {
	p := run.Plan
	writeRunCauses(w, run)
	ui.WriteResult(w, runSummary(run))
	switch {
	case run.State == model.RunAborted:
		if fence := run.Step(failover.StepFence); p.Options.Fence == failover.FenceQuota && run.Started(failover.StepFence) && fence.Warning == "" {
			ui.WriteNext(w, failover.RestartThrottled, "")
		}
		ui.WriteNext(w, "", a.Line("status"))
	case p.Kind == model.KindFailover && (run.State == model.RunDone || run.State == model.RunPartly):
		if !p.Options.Planned {
			p.At = run.Stopped() // producers may have written until then, so older end offsets give only a minimum
		}
		writeStoredOffsets(w, run)
		a.writeFailedOver(w, p, l, tail)
	case run.State != model.RunDone && run.State != model.RunPartly:
	case p.Kind == model.KindDiscard:
		ui.Printf(w, "  %s is the standby of %s again for the topics of failover %s\n", l.Target, l.Source, p.Options.Discards)
		ui.WriteNext(w, "check that the service copies, and when it has caught up", a.Line("status"))
	case len(p.Options.Topics) > 0:
		writeStoredOffsets(w, run)
		ui.WriteNext(w, "start the consumers of the restored topics on "+l.Source, "")
	default:
		ui.Printf(w, "  %s is now the standby of %s, through link %s\n", l.Source, l.Target, p.Options.Reverse)
		writeTail(w, run)
		if run.State == model.RunPartly {
			ui.WriteNext(w, "fix what is named above, and finish the run", a.Line("failback resume", p.Link))
		}
		ui.WriteNext(w, "check that the service copies", a.Line("status"))
		if l.ReverseOf == "" { // otherwise the applications are at home
			ui.WriteNext(w, "to return to "+l.Source, a.Line("switchover", p.Link, "--to", phrase.ShellWord(l.Source)))
		}
	}
}

// writeRunCauses prints what a run has left for the operator to configure.
func writeRunCauses(w io.Writer, run model.FailoverRun) {
	for _, c := range run.Plan.Causes {
		ui.WriteBrief(w, "warning", c)
		fmt.Fprintln(w)
	}
}

func writeStoredOffsets(w io.Writer, run model.FailoverRun) {
	stored := run.StoredOffsets
	if stored == nil && run.Unreserved != "" { // an older release has run it
		ui.WriteHanging(w, "  warning: ", run.Unreserved)
	}
	for _, warning := range handover.Warnings(stored) {
		ui.WriteHanging(w, "  warning: ", warning)
	}
	if stored != nil && stored.Detail != "" {
		ui.WriteHanging(w, "  ", stored.Detail)
	}
}

func (a *app) writeFailedOver(w io.Writer, p model.FailoverPlan, l api.Link, tail linkstate.Tail) {
	what, clients := "", "all clients"
	if n := len(p.Options.Topics); n > 0 {
		what, clients = " "+phrase.GroupedCount(n, "topic"), "their clients"
	}
	ui.Printf(w, "  %s has taken over%s, with no standby; %s\n", l.Target, what, lossText("it lacks", p, difference.TextWithSpan))
	if p.Earlier.Records > 0 {
		ui.WriteHanging(w, "  ", fmt.Sprintf("it also lacks %s%s, which %s lists", phrase.Qualifier(p.Earlier), phrase.GroupedCount(p.Earlier.Records, "older record"), a.Line("gaps", p.Link)))
	}
	partly := func(step string) bool {
		return slices.ContainsFunc(p.Steps, func(s model.FailoverStep) bool { return s.Name == step && s.State == model.RunPartly })
	}
	if t := p.Transactions; t != nil && t.Cut != nil && t.Cut.Whole && !partly(failover.StepGroups) {
		ui.Printf(w, "  transactions are whole, as of %s\n", t.Cut.At.Format(time.RFC3339))
	}
	if partly(failover.StepComplete) {
		ui.WriteNext(w, "before applications start, append the pending records", a.Line("failover resume", p.Link))
	} else if partly(failover.StepGroups) {
		ui.WriteNext(w, "before the groups named above start, commit their offsets", a.Line("failover resume", p.Link))
	} else if slices.ContainsFunc(p.Steps, func(s model.FailoverStep) bool { return s.State == model.RunPartly }) {
		ui.WriteNext(w, "fix what is named above, and finish the run", a.Line("failover resume", p.Link))
	}
	if slices.ContainsFunc(p.Groups, func(g model.GroupOutcome) bool { return g.State == model.GroupActiveOnSource }) {
		a.writeCarry(w, p.Link)
	}
	a.writeRepair(w, p)
	writeRestart(w, clients, l.Target, l.TargetBrokers)
	if len(p.Options.Topics) == 0 && !a.Short() { // the short form does not name those that cannot
		ui.WriteHanging(w, "      ", "or move their bootstrap address there, for those that can follow")
	}
	when := "when " + l.Source + " is up, make it the standby"
	if len(p.Options.Topics) > 0 {
		ui.WriteNext(w, "after the last topics, or to go back, fail over the rest of the link", a.Line("failover run", p.Link, "--planned"))
		when = "then make " + l.Source + " the standby"
	}
	ui.WriteNext(w, when, a.failbackLine(p.Link, tail.NeedsRebuild()))
}

// writeRepair names the command for the groups that have a remedy. It must precede their start, since it cannot move a group with members.
func (a *app) writeRepair(w io.Writer, p model.FailoverPlan) {
	const named = 3
	groups := xslices.Filter(p.Groups, func(g model.GroupOutcome) bool { return g.Remedy != "" })
	if len(groups) == 0 {
		return
	}
	args := "--all"
	if len(groups) <= named {
		args = strings.Join(xslices.Map(groups, func(g model.GroupOutcome) string { return checkpoint.GroupArgument(g.Group) }), " ")
	}
	ui.WriteNext(w, "before the groups that skip or repeat records start, move them", a.Line("groups repair", args, "--link", p.Link))
}

func writeRestart(w io.Writer, clients, cluster string, brokers []string) {
	if len(brokers) == 0 {
		ui.WriteNext(w, "restart "+clients+" on "+cluster, "")
	} else {
		ui.WriteNext(w, "restart "+clients+" with", "bootstrap.servers="+strings.Join(brokers, ","))
	}
}

// resultWriter returns where sentences go: JSON has standard output to itself.
func (a *app) resultWriter() io.Writer {
	if a.Output == "json" {
		return a.Stderr
	}
	return a.Stdout
}

func (a *app) writeCarry(w io.Writer, link string) {
	ui.WriteNext(w, "stop those groups, and before they start on the target carry over what they committed on the old source", a.Line("failover carry", link))
}

func runSummary(run model.FailoverRun) string {
	done := xslices.Count(run.Plan.Steps, func(s model.FailoverStep) bool { return s.State == model.RunDone || s.State == model.RunSkipped })
	text := fmt.Sprintf("%s of link %s: %s, %d of %d steps", run.Plan.Kind, run.Plan.Link, run.State, done, len(run.Plan.Steps))
	if !run.Ended.IsZero() {
		text += " in " + tookText(run.Began, run.Ended)
	}
	return text + " (run " + run.ID + ")"
}
