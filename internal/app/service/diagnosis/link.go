package diagnosis

import (
	"cmp"
	"fmt"
	"strings"

	"lockstep/api"
	"lockstep/failover"
	"lockstep/internal/model"
)

// wholeLink adds what keeps the whole link from copying.
func (d *diagnosis) wholeLink() {
	l := &d.Link
	if l.Reason == "" && l.Detail == "" {
		return
	}
	detail, repair := cutRemedy(commandPattern(l.Name), l.Detail) // the error may name the command that ends it
	if l.Reason == "" {
		if d.outage() == nil {
			d.add(model.Cause{Kind: "not_started", Severity: model.SeverityCritical, Summary: detail, Cost: "nothing is copied", Runbook: "lanes#stopped-links",
				Next: d.steps(cmp.Or(repair, "check the clusters and ACLs: lockstep validate"))})
		}
		return
	}
	c := d.add(model.Cause{Kind: l.Reason, Severity: model.SeverityCritical, Summary: "the link has stopped: " + l.Reason, Since: l.Since, Detail: l.Detail,
		Cost: "no records or committed offsets are copied", Next: d.remedy(l.Reason, l.Remedy), Runbook: "lanes#stopped-links"})
	switch l.Reason {
	case string(model.ReasonPaused):
		c.Severity, c.Summary, c.Detail = model.SeverityWarning, "the link is paused", cmp.Or(d.pausedBy(""), l.Detail)
	case string(model.ReasonSuperseded):
		c.Severity, c.Summary, c.Cost = model.SeverityInfo, "another instance owns the link", ""
	default:
		c.Detail, c.Next = detail, append(d.steps(repair), c.Next...)
	}
}

// pausedBy says who paused a topic, or with "" the link, and why.
func (d *diagnosis) pausedBy(topic string) string {
	for _, p := range d.Link.Pauses {
		if p.Topic == topic {
			return strings.TrimSuffix("by "+cmp.Or(p.By, "an operator")+": "+p.Reason, ": ")
		}
	}
	return ""
}

func (d *diagnosis) splitBrain() {
	l := &d.Link
	if l.Reason != api.SplitBrain {
		return
	}
	c := d.add(model.Cause{Kind: api.SplitBrain, Severity: model.SeverityCritical, Summary: "split brain: " + l.Source + " was written to after the failover", Detail: l.Detail,
		Cost: "those records are not on " + l.Target + "; a failback exports them",
		Next: []model.NextStep{{Text: "if production is on " + l.Target + ", stop that producer and point it there. To count its records", Command: "lockstep failback plan " + l.Name},
			d.discardStep()}})
	if r := d.Run; r != nil && r.Plan.Kind == model.KindDiscard {
		c.Next = []model.NextStep{{Text: "finish the discard, unless it is still running", Command: "lockstep failover resume " + l.Name}}
	}
}

// discardStep is the other remedy for a split brain.
func (d *diagnosis) discardStep() model.NextStep {
	return model.NextStep{Text: "if production never left " + d.Link.Source + ", stop the clients on " + d.Link.Target + " and make it the standby again",
		Command: "lockstep failover discard " + d.Link.Name}
}

func (d *diagnosis) noStandby() {
	l := &d.Link
	c := d.add(model.Cause{Kind: "no_standby", Severity: model.SeverityCritical, Summary: "failed over to " + l.Target + ", which has no standby", Since: l.Since,
		Cost: "new records exist only on " + l.Target, Runbook: "source-down#fail-back",
		Next: []model.NextStep{{Text: "make " + l.Source + " the standby", Command: "lockstep failback run " + l.Name}}})
	if len(l.TargetBrokers) > 0 {
		c.Detail = "bootstrap address: " + strings.Join(l.TargetBrokers, ",")
	}
	switch {
	case d.Run != nil:
		c.Next = nil // that run's cause has the command
	case l.Reason == api.SplitBrain:
		c.Next[0].Text = "if production is on " + l.Target + ", " + c.Next[0].Text
	case d.Source != nil:
		c.Next[0].Text = "once " + l.Source + " responds again, make it the standby"
	}
}

func (d *diagnosis) unfinishedRun() {
	r := d.Run
	if r == nil {
		return
	}
	c := d.add(model.Cause{Kind: "run_open", Severity: model.SeverityCritical, Summary: fmt.Sprintf("%s %s is not finished: %s", r.Plan.Kind, r.ID, r.State), Since: r.Began,
		Next: []model.NextStep{{Text: "finish it", Command: fmt.Sprintf("lockstep %s resume %s", r.Plan.Kind.Command(), d.Link.Name)}}})
	for _, s := range r.Plan.Steps {
		if s.State != model.RunDone && s.State != model.RunSkipped {
			if s.Name == failover.StepBefore || s.Name == failover.StepAfter { // a hook's output may hold secrets
				s.Detail = "lockstep failover status " + d.Link.Name + " has its output"
			}
			c.Detail = strings.TrimSuffix("step "+s.Name+": "+s.Detail, ": ")
			break
		}
	}
	if r.State == model.RunRunning {
		c.Severity, c.Next[0].Text = model.SeverityWarning, "wait for it. If its process on "+r.Host+" has died"
	}
}
