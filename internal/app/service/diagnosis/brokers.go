package diagnosis

import (
	"slices"
	"strings"

	"lockstep/api"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// unwritable are the kinds of findings about target partitions that accept no writes.
var unwritable = []string{finding.NoLeader.Name, finding.BelowMinISR.Name}

// targetBrokers adds one cause for all those partitions, and for the lanes that wait for them. One failed broker affects mirrors,
// the state topic and coordinators alike.
func (d *diagnosis) targetBrokers() {
	var c *model.Cause
	var details, brokers []string
	named := make(map[string]bool)
	for _, f := range d.Findings {
		if d.Target != nil || !slices.Contains(unwritable, f.Kind) {
			continue
		}
		if c == nil {
			c = d.add(finding.Named(f.Kind), model.Cause{Cost: "a failover could not finish", Next: model.AdviceOf(f.Remedy, f.Advice).Steps()})
		}
		details = append(details, f.Detail)
		c.Items = append(c.Items, f.Items...)
		for _, s := range f.Subjects {
			named[s.Label()] = true
			brokers = append(brokers, xslices.Map(s.Brokers, model.BrokerFault.String)...)
		}
	}
	if c == nil {
		return
	}
	c.Summary = d.Link.Target + " rejects writes to " + phrase.GroupedCount(len(c.Items), "partition") + ": " + c.Kind
	var waiting []*api.Lane
	for i := range d.Lanes {
		if l := &d.Lanes[i]; waitsForBroker(l) && (named[laneName(l)] || l.Reason == string(model.ReasonStateTopic)) {
			waiting, d.ofLane[laneName(l)] = append(waiting, l), c
		}
	}
	if len(waiting) > 0 {
		c.Cost += ", and " + uncopiedText(waiting)
		if waiting[0].State != string(model.StateCopying) {
			c.Since = waiting[0].Since
		}
	}
	c.Detail = strings.Join(details, "; ")
	if len(brokers) > 0 {
		slices.Sort(brokers)
		c.Summary += " (" + phrase.List(slices.Compact(brokers)) + ")"
	}
}
