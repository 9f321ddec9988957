package diagnosis

import (
	"cmp"
	"slices"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/internal/base/finding"
	"lockstep/internal/model"
)

// NeedsGroups reports whether any group of the link could be part of a cause. Listing many groups takes time.
func NeedsGroups(link api.Link) bool {
	for state := range link.Groups.ByState {
		if checkpoint.State(state).Wanting() {
			return true
		}
	}
	return link.Alarms != api.AlarmCounts{}
}

// groups adds one cause for all groups in the same state, unless another cause explains them.
func (d *diagnosis) groups() {
	if why := d.Link.GroupsUnread; why != "" && why != api.GroupsNotReadYet && d.Link.Reason == "" && d.outage() == nil {
		d.add(finding.GroupsUnread.At(model.LevelWarning), model.Cause{Summary: "consumer groups cannot be read", Detail: why,
			Cost: "no committed offsets are synced", Next: model.CmdValidate.With().In("check both clusters and their ACLs", "").Steps()})
	}
	byState := groupBy(d.Groups, func(g *api.Group) string {
		switch s := checkpoint.State(g.State); {
		case !s.Wanting(), d.Link.Staging && s.CommittedOnTarget(), g.Remedy == checkpoint.ReadAheadRemedy:
		case s == checkpoint.StateLaneHeld && len(d.ofLane) > 0:
		case s == checkpoint.StateSourceUnreadable && d.find(sourceDown, sourceLogin, string(model.ReasonSourceReplaced)) != nil:
		case s == checkpoint.StateTargetUnreadable && d.Target != nil:
		default:
			return g.State
		}
		return ""
	})
	slices.SortFunc(byState, func(a, b []*api.Group) int { return checkpoint.State(b[0].State).Compare(checkpoint.State(a[0].State)) })
	for _, same := range byState {
		first := same[0]
		c := d.add(finding.GroupNotSynced.At(model.LevelWarning), model.Cause{Kind: first.State, Detail: first.Detail,
			Next: steps(first.State, model.AdviceOf(first.Remedy, first.Advice)), Cost: "the committed offsets on the target are not updated"})
		for _, g := range same {
			c.Items, d.ofGroup[g.Group] = append(c.Items, g.Group), c
		}
		c.Summary = summary("group", c.Items, " not synced: "+first.State)
		if len(same) > 1 {
			c.Next = append(c.Next, model.NextStep{Text: "for the other groups, see", Command: model.CmdGroupsInState.With(d.Link.Name, first.State).Line})
		}
	}
}

// alarms adds one cause for each kind and severity of group alarm, with the detail of the oldest.
func (d *diagnosis) alarms() {
	if d.Source != nil {
		return // the lag is out of date
	}
	type raised struct {
		group string
		api.Alarm
	}
	var all []raised
	for i := range d.Groups {
		for _, a := range d.Groups[i].Alarms {
			all = append(all, raised{d.Groups[i].Group, a})
		}
	}
	slices.SortStableFunc(all, func(a, b raised) int { return cmp.Or(cmp.Compare(a.Severity, b.Severity), a.Since.Compare(b.Since)) })
	for _, same := range groupBy(all, func(a *raised) string { return a.Kind + " " + a.Severity }) {
		first := same[0]
		c := d.add(finding.GroupAlarm, model.Cause{Since: first.Since, Detail: first.Detail,
			Next: model.CmdGroupLag.With(d.Link.Name).In("check the consumers on the source", "").Steps()})
		for _, alarms := range groupBy(same, func(a **raised) string { return (*a).group }) {
			c.Items = append(c.Items, (*alarms[0]).group)
		}
		c.Summary = summary("group", c.Items, ": "+first.Kind+" "+first.Severity)
	}
}
