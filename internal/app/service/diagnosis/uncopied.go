package diagnosis

import (
	"slices"
	"time"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// Uncopied describes a link that should copy, and that no process copies.
type Uncopied struct {
	// Since is the last sign that a process copied, or else when this one began to look.
	Since time.Time
	// Lanes counts the lanes of other nodes if this node still copies its own; otherwise it is 0.
	Lanes int
	// NoQuorum says why this node cannot be assigned lanes.
	NoQuorum error
	// Ended says that this process does not try to claim the link, and Shared that it is a node of a cluster.
	Ended, Shared bool
}

// uncopied adds the cause of a link that no process copies. It replaces the note that another instance owns the link.
func (d *diagnosis) uncopied() {
	u := d.Uncopied
	if u == nil || d.find(finding.NotStarted.Name) != nil {
		return
	}
	owner := d.find(string(model.ReasonSuperseded))
	d.causes = slices.DeleteFunc(d.causes, func(c *model.Cause) bool { return c == owner })
	c := d.add(finding.NotCopying, model.Cause{Summary: "no process copies the link", Since: u.Since, Detail: d.Link.Detail,
		Cost: "no records or committed offsets are copied"})
	if u.Lanes > 0 {
		c.Summary = "no node copies " + phrase.GroupedCount(u.Lanes, "lane")
		c.Cost = "their records and all committed offsets are not copied"
	}
	var advice model.Advice
	switch {
	case u.NoQuorum != nil:
		c.Detail = u.NoQuorum.Error()
		advice = model.Say("start a majority of cluster.peers. If they are lost or their data is, follow the runbook")
	case u.Ended:
		advice = model.Say("send this process SIGHUP to copy the link here. If the owner still runs, first stop every process of that instance")
	case owner != nil:
		advice = model.Say("stop every process of that instance, or make it copy: lockstep status there says how. This one takes over 30 seconds after its last heartbeat")
	case u.Shared:
		advice = model.CmdMembers.With().In("no node has started a lane. Check the logs of the nodes, and their states: ", "")
	default:
		advice = model.Say("wait: this process is still reading the state topic, or claiming the link")
	}
	c.Next = advice.Steps()
}
