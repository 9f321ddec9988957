package diagnosis

import (
	"lockstep/internal/base/finding"
	"lockstep/internal/model"
)

// waves adds the topics that were failed over alone. It explains their lanes in any state, since those accept no command.
func (d *diagnosis) waves() {
	l := &d.Link
	c := model.Cause{Cost: "new records exist only on " + l.Target}
	moved := make(map[string]bool)
	for _, p := range l.Pauses {
		if !p.FailedOver {
			continue
		}
		c.Items, moved[p.Topic] = append(c.Items, p.Topic), true
		if c.Since.IsZero() {
			c.Since = p.At
		}
	}
	if len(moved) == 0 {
		return
	}
	c.Summary = summary("topic", c.Items, " failed over to "+l.Target+", with no standby")
	if d.Run == nil && d.Source == nil { // else the run or the outage has the command that works now
		c.Next = d.Tail.Advise(model.WaveAdvice(l.Name), l.Name).Steps()
	}
	added := d.add(finding.TopicsFailedOver, c)
	for i := range d.Lanes {
		if lane := &d.Lanes[i]; moved[lane.Topic] {
			d.ofLane[laneName(lane)] = added
		}
	}
}
