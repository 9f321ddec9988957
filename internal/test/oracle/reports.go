package oracle

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// lagGrace is how long status may take to notice a record. It calls the lag unknown after 15 seconds without an end offset.
const lagGrace = 20 * time.Second

// Copied returns the topics that the link should copy, in order.
func (m Moment) Copied() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.Topics)), func(name string) bool { return !m.Topics[name].Selected || m.Topics[name].Home != m.Source })
}

// Planned judges the plan of an unplanned failover that was made just before the latest moment, while the source responded.
func (o *Oracle) Planned(p Plan, gaps []Range) {
	o.Checks[ReportsAreTrue]++
	o.checkScope(p)
	source := o.now.Source
	for _, risk := range p.RPO {
		if risk.Records == nil || risk.AtLeast || !slices.Contains(o.now.Copied(), risk.Topic) {
			continue
		}
		lacking := slices.DeleteFunc(o.lacking(source.Other(), []string{risk.Topic}), func(r *record) bool {
			pending := r.Transaction != 0 && p.Transactions.Cut != nil // the failover may append it, and FailedOver judges that
			return pending || !r.present[source] || covered(gaps, r, source) || saysLacking(p, r.lane)
		})
		if int64(len(lacking)) <= *risk.Records {
			continue
		}
		if apart := slices.DeleteFunc(slices.Clone(lacking), func(r *record) bool { return r.Origin == Ordinary }); int64(len(lacking)-len(apart)) <= *risk.Records {
			lacking = apart
		}
		o.Report(byOrigin(ReportsAreTrue, "neither the plan nor gaps counts", fmt.Sprintf("the plan has %d offsets of %s, and the target lacks", *risk.Records, risk.Topic), lacking)...)
	}
	o.checkEqual(p.Offsets)
}

// NotSwitchedOver returns the violation of a switchover that has exited with 0, unless its cluster is active and has a standby.
// l is the status of the active link, or empty without a node.
func (o *Oracle) NotSwitchedOver(to Cluster, l Link) []Violation {
	o.Checks[ReportsAreTrue]++
	const kind = "a switchover exits with 0, and "
	for name, t := range o.now.Topics {
		if t.Selected && t.Home != to {
			return []Violation{{ReportsAreTrue, kind + "its cluster is not active", fmt.Sprintf("%s belongs on %s", name, t.Home)}}
		}
	}
	if o.now.Source != to || l.State == "failed_over" || l.Reason == "other_direction" {
		return []Violation{{ReportsAreTrue, kind + "its cluster has no standby", fmt.Sprintf("the link from %s is %s %s", o.now.Source, l.State, l.Reason)}}
	}
	return nil
}

// checkEqual wants the records of topics that are called equal to have one offset on both clusters.
func (o *Oracle) checkEqual(s *Shifts) {
	shifted := o.acknowledged(func(r *record) bool {
		return r.present[A] && r.present[B] && r.offset[A] != r.offset[B] && s.Equal(r.lane.Topic)
	})
	o.Report(byOrigin(ReportsAreTrue, "a topic is called equal, and has other offsets for", "records", shifted)...)
}

// Lag judges the status of a link that copies, from just before the latest moment.
func (o *Oracle) Lag(l Link, gaps []Range) {
	if l.RPO.Records == nil || l.RPO.UnknownLanes > 0 {
		return
	}
	o.Checks[ReportsAreTrue]++
	outdated := slices.ContainsFunc(l.Causes, func(c Cause) bool { return c.Kind == "inputs_old" })
	overdue := slices.DeleteFunc(o.lacking(o.now.Source.Other(), o.now.Copied()), func(r *record) bool {
		if outdated && len(o.now.Logs[o.now.Source.Other()][r.lane]) == 0 { // the partition may have been added during the outage
			return true
		}
		named := slices.ContainsFunc(l.Causes, func(c Cause) bool { return mention(c.Items, r.lane.Topic, r.lane.String()) })
		return r.Origin != Ordinary || !r.present[o.now.Source] || o.now.At.Sub(r.acked) < lagGrace || covered(gaps, r, o.now.Source) || named ||
			o.now.Topics[r.lane.Topic].Joining
	})
	if int64(len(overdue)) > *l.RPO.Records {
		o.Report(byOrigin(ReportsAreTrue, "the lag in status does not count", fmt.Sprintf("it is %d, and the target lacks", *l.RPO.Records), overdue)...)
	}
}

// FalseAlarms returns the violations of alarms about what does not matter: a topic that the link does not select, a group that reads
// only such topics, or the source's offsets of a group that runs on the target. The caller gives status time to drop them.
func (o *Oracle) FalseAlarms(causes []Cause) (out []Violation) {
	o.Checks[ReportsAreTrue]++
	for _, c := range causes {
		rule, about := RunsKeepTheirScope, o.outOfScope(c)
		for _, group := range c.Items {
			if on, runs := o.now.Consumers[group]; c.Kind == "suspect_source" && runs && on != o.now.Source {
				rule, about = ReportsAreTrue, "a group that runs on the target"
			}
		}
		ofARun := slices.Contains([]string{"records_lost", "loss_unknown", "run_open"}, c.Kind) // the topic may have been selected then
		if about != "" && c.Severity != "info" && !ofARun {
			out = append(out, Violation{rule, "the alarm " + c.Kind + " is about " + about, c.Summary + ": " + c.Detail})
		}
	}
	return out
}

// checkWhole wants the target to have each transaction of the source wholly or not at all, if the failover says so.
func (o *Oracle) checkWhole(f Failover) {
	if cut := f.After.Run.Plan.Transactions.Cut; cut == nil || !cut.Whole {
		return
	}
	o.Checks[ReportsAreTrue]++
	target, arrived := o.now.Source.Other(), map[int]bool{}
	for _, r := range o.records {
		if r.Transaction != 0 && r.present[target] {
			arrived[r.Transaction] = true
		}
	}
	partial := slices.DeleteFunc(o.lacking(target, f.Topics), func(r *record) bool {
		rebuilt := r.Origin == OnStandby && !r.present[o.now.Source] // a rebuild has deleted a part of another producer's
		return !arrived[r.Transaction] || r.offset[o.now.Source] < 0 || rebuilt
	})
	o.Report(byOrigin(ReportsAreTrue, "a failover is called whole, and leaves transactions without", "records", partial)...)
}
