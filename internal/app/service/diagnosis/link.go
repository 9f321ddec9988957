package diagnosis

import (
	"cmp"
	"fmt"
	"strings"

	"lockstep/api"
	"lockstep/failover"
	"lockstep/internal/base/finding"
	"lockstep/internal/model"
)

// wholeLink adds what keeps the whole link from copying.
func (d *diagnosis) wholeLink() {
	l := &d.Link
	if l.Reason == "" && l.Detail == "" {
		return
	}
	detail, repair := model.Unwrapped(l.Detail, d.Err)
	if l.Reason == "" {
		if d.outage() == nil {
			d.add(finding.NotStarted, model.Cause{Summary: detail, Cost: "nothing is copied",
				Next: repair.Or(model.CmdValidate.With().In("check the clusters and ACLs: ", "")).Steps()})
		}
		return
	}
	c := d.add(finding.NotStarted, model.Cause{Kind: l.Reason, Summary: "the link has stopped: " + l.Reason, Since: l.Since, Detail: l.Detail,
		Cost: "no records or committed offsets are copied", Next: steps(l.Reason, model.LaneAdviceOf(l.Remedy, l.Advice, model.Reason(l.Reason), model.Lane{Link: l.Name}))})
	switch l.Reason {
	case string(model.ReasonPaused):
		c.Severity, c.Summary, c.Detail = model.SeverityWarning, "the link is paused", l.Detail
		d.describePause(c, "")
	case string(model.ReasonSuperseded):
		c.Severity = model.SeverityInfo
		c.Summary = "another instance owns the link"
		c.Cost = ""
	default:
		c.Detail, c.Next = detail, append(repair.Steps(), c.Next...)
	}
}

// describePause makes a cause say who paused a topic, or with "" the link, when and why.
func (d *diagnosis) describePause(c *model.Cause, topic string) {
	for _, p := range d.Link.Pauses {
		if p.Topic == topic {
			c.Detail = strings.TrimSuffix("by "+cmp.Or(p.By, "an operator")+": "+p.Reason, ": ")
			if c.Since.IsZero() || !p.At.IsZero() && p.At.Before(c.Since) {
				c.Since = p.At
			}
			return
		}
	}
}

func (d *diagnosis) splitBrain() {
	l := &d.Link
	if l.Reason != api.SplitBrain {
		return
	}
	c := d.add(finding.SplitBrain, model.Cause{Summary: "split brain: " + l.Source + " was written to after the failover", Detail: l.Detail,
		Cost: "those records are not on " + l.Target + "; a failback exports them",
		Next: []model.NextStep{{Text: "if production is on " + l.Target + ", stop that producer and point it there. To count its records", Command: model.CmdFailbackPlan.With(l.Name).Line},
			d.discardStep()}})
	if r := d.Run; r != nil && r.Plan.Kind == model.KindDiscard {
		c.Next = model.CmdResumeRun.With(string(model.KindFailover), l.Name).In("finish the discard, unless it is still running", "").Steps()
	}
}

// discardStep is the other remedy for a split brain.
func (d *diagnosis) discardStep() model.NextStep {
	return model.NextStep{Text: "if production never left " + d.Link.Source + ", stop the clients on " + d.Link.Target + " and make it the standby again",
		Command: model.CmdDiscard.With(d.Link.Name).Line}
}

// failback returns the command that makes the old source the standby.
func (d *diagnosis) failback() model.Command {
	if d.Tail.NeedsRebuild() {
		return model.CmdFailbackRebuild.With(d.Link.Name)
	}
	return model.CmdFailback.With(d.Link.Name)
}

func (d *diagnosis) noStandby() {
	l := &d.Link
	c := d.add(finding.NoStandby, model.Cause{Summary: "failed over to " + l.Target + ", which has no standby", Since: l.Since,
		Cost: "new records exist only on " + l.Target,
		Next: d.failback().In("make "+l.Source+" the standby", "").Steps()})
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
	c := d.add(finding.RunOpen, model.Cause{Summary: fmt.Sprintf("%s %s is not finished: %s", r.Plan.Kind, r.ID, r.State), Since: r.Began,
		Next: model.CmdResumeRun.With(string(r.Plan.Kind.Command()), d.Link.Name).In("finish it", "").Steps()})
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
