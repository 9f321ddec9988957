package oracle

import (
	"fmt"
	"slices"
	"strings"
)

// Disagreement returns the violation of status and a plan that give different verdicts. Since status takes time to notice a change,
// the caller repeats both before it reports that.
func (o *Oracle) Disagreement(l Link, p Plan) []Violation {
	o.Checks[ReportsAgree]++
	if l.Verdict.Answer == p.Safe {
		return nil
	}
	kind := fmt.Sprintf("status says %s, and the plan %s", l.Verdict.Answer, p.Safe)
	switch why := o.reason(l, p); {
	case len(o.now.Copied()) == 0 && p.Safe == "yes":
		kind += ", when no topic is left to copy"
	case slices.ContainsFunc(l.Causes, func(c Cause) bool { return c.Kind == "paused" }):
		kind += ", because of " + why + " in a paused lane"
	default:
		kind += ", because of " + why
	}
	return []Violation{{ReportsAgree, kind, fmt.Sprintf("status: %q; plan: %q", l.Verdict.Because, p.Because)}}
}

// reason names one thing that makes status critical or a plan unsafe.
func (o *Oracle) reason(l Link, p Plan) string {
	var kinds []string
	for _, c := range slices.Concat(l.Causes, p.Causes) {
		switch {
		case c.Severity != "critical":
		case o.outOfScope(c) != "":
			return o.outOfScope(c)
		default:
			kinds = append(kinds, c.Kind)
		}
	}
	if len(kinds) == 0 {
		return "no cause"
	}
	return slices.Min(kinds)
}

// NotFailedOver returns the violation of a status that does not show a completed failover of the link.
func (o *Oracle) NotFailedOver(l Link) []Violation {
	o.Checks[ReportsAgree]++
	if l.State == "failed_over" {
		return nil
	}
	return []Violation{{ReportsAgree, "status does not show a failover", "the link is " + l.State}}
}

// checkOneCount wants failover status to know at least the loss that the run has printed, if the copy could not advance in between.
func (o *Oracle) checkOneCount(f Failover) {
	if !f.Plan.Has("source_down") {
		return
	}
	after := f.After
	var printed int64
	for _, risk := range after.Run.Plan.RPO {
		// A resumed run that finds the source again also counts what was written after its stop, which is no loss.
		if risk.Records != nil && !risk.AsOf.After(after.Run.Began) {
			printed += *risk.Records
		}
	}
	if loss := after.Loss; loss != nil && loss.Records == nil && loss.AtLeast < printed {
		o.Report(Violation{ReportsAgree, "failover status has a lower minimum of the loss than the run", fmt.Sprintf("%d offsets, and the run has %d", loss.AtLeast, printed)})
	}
}

// Exited judges the exit code of a run whose plan was made just before it, without a fault in between. The latest moment is from
// before the run's effects are known to the operator.
func (o *Oracle) Exited(p Plan, code int, run Run, output string) {
	o.checkScope(p)
	if p.Safe != "yes" {
		return
	}
	o.Checks[ReportsAgree]++
	if code == 0 || p.Has("group_blocked", "not_whole", "transaction_open", "not_running", "split_brain") { // these say that the run waits or is incomplete
		return
	}
	// A node may withdraw the cut between the two plans. A run keeps only the sentences of its findings.
	if code == 5 && slices.ContainsFunc(run.Plan.Notes, func(note string) bool { return strings.Contains(note, "may leave transactions in part") }) {
		return
	}
	kind := fmt.Sprintf("the plan of a %s says yes, and the run exits with %d", p.Kind, code)
	for _, step := range run.Plan.Steps {
		if !slices.Contains([]string{"done", "skipped", "waiting", ""}, step.State) {
			kind += " in step " + step.Name
			break
		}
	}
	if strings.HasSuffix(kind, " quiet") {
		kind += o.strayProducer()
	}
	lines := strings.Split(strings.TrimSpace(output), "\n")
	o.Report(Violation{ReportsAgree, kind, lines[len(lines)-1]})
}

// strayProducer describes a producer on the source that the link does not copy from.
func (o *Oracle) strayProducer() (clause string) {
	for _, topic := range o.now.Producers[o.now.Source] {
		switch t := o.now.Topics[topic]; {
		case t.outside():
			clause = ", while a producer writes to a topic that is not selected"
		case t.Home != o.now.Source:
			return ", while a producer writes to the old source"
		}
	}
	return clause
}

// NoStandby returns the violations of a history that would end now. Status and the plan must say yes without a critical cause, the
// target must have the records after an id, and no loss may be unreported. The applications must be at rest.
func (o *Oracle) NoStandby(l Link, p Plan, newerThan int) []Violation {
	o.Checks[RemediesWork]++
	const kind = "the remedies do not lead to a standby: "
	if why := o.reason(l, p); l.Verdict.Answer != "yes" || p.Safe != "yes" || why != "no cause" {
		if l.State == "failed_over" {
			why = l.State + o.strayProducer()
		}
		return []Violation{{RemediesWork, kind + "it stays at " + why, fmt.Sprintf("the link is %s; status: %q; plan: %q", l.State, l.Verdict.Because, p.Because)}}
	}
	var selected []string
	for name, t := range o.now.Topics {
		if t.Selected {
			selected = append(selected, name)
		}
	}
	lacking := slices.DeleteFunc(o.lacking(o.now.Source.Other(), selected), func(r *record) bool { return r.id <= newerThan })
	return append(byOrigin(RemediesWork, kind+"it lacks new", "records", lacking), o.unreported(p)...)
}

// LastID returns the id of the newest record.
func (o *Oracle) LastID() int { return len(o.records) }
