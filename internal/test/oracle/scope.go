package oracle

import (
	"fmt"
	"slices"
)

// outside reports whether a topic is no part of the link, and so of no run.
func (t Topic) outside() bool { return !t.Selected && !t.Leaving }

// checkUntouched wants the topics that are no part of the link to keep their configs.
func (o *Oracle) checkUntouched(before Moment) {
	for name, t := range o.now.Topics {
		was, known := before.Topics[name]
		if !known || !was.outside() || !t.outside() {
			continue
		}
		o.Checks[RunsKeepTheirScope]++
		if changed := func(c Cluster) bool { return was.Retention[c] != "" && was.Retention[c] != t.Retention[c] }; changed(A) || changed(B) {
			o.Report(Violation{RunsKeepTheirScope, "the configs of a topic that is not selected are changed", fmt.Sprintf("%s: from %q to %q", name, was.Retention, t.Retention)})
		}
	}
}

// checkScope wants a plan or a run to count no topic that is no part of the link.
func (o *Oracle) checkScope(p Plan) {
	o.Checks[RunsKeepTheirScope]++
	for _, risk := range p.RPO {
		if t, known := o.now.Topics[risk.Topic]; known && t.outside() {
			o.Report(Violation{RunsKeepTheirScope, "a " + p.Kind + " counts a topic that is not selected", risk.Topic})
		}
	}
}

// outOfScope describes the subject of a cause if it is no part of the link.
func (o *Oracle) outOfScope(c Cause) string {
	var selected, others []string
	for name, t := range o.now.Topics {
		if t.outside() {
			others = append(others, name)
		} else {
			selected = append(selected, name)
		}
	}
	groups := slices.DeleteFunc(o.consumersOf(others), func(name string) bool { return slices.Contains(o.consumersOf(selected), name) })
	switch {
	case mention(c.Items, groups...):
		return "a group that reads no selected topic"
	case mention(append([]string{c.Summary, c.Detail}, c.Items...), o.lanesOf(others)...):
		return "a topic that is not selected"
	}
	return ""
}

// lanesOf returns the names of some topics and of their lanes.
func (o *Oracle) lanesOf(topics []string) []string {
	names := slices.Clone(topics)
	for _, logs := range o.now.Logs {
		for lane := range logs {
			if slices.Contains(topics, lane.Topic) {
				names = append(names, lane.String())
			}
		}
	}
	return names
}
