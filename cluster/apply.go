package cluster

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Errors of commands that the state machine rejects.
var (
	errNoMember = errors.New("no such member")
	errRepeated = errors.New("the command was already applied")
)

// next returns the view after the command at a Raft index. A rejected command changes nothing. The result and the error depend
// only on v and the arguments, so they are the same on every member.
func (v *View) next(c Command, index uint64) (*View, error) {
	d := newDraft(v, index)
	if m, ok := v.Members[c.By]; ok && c.Request > 0 {
		if c.Boot == m.Boot && c.Request <= m.Request {
			return v, errRepeated
		}
		if m.Boot != c.Boot {
			m.Leaving = false // the member has restarted
		}
		m.Boot, m.Request = c.Boot, c.Request
		d.setMember(m)
	}
	if err := d.apply(c); err != nil {
		return v, err
	}
	return d.finish(v), nil
}

func (d *draft) apply(c Command) error {
	switch {
	case c.Found != nil:
		if d.view.Cluster == "" {
			d.view.Cluster = c.Found.Cluster
			d.changed = true
		}
	case c.Join != nil:
		d.join(*c.Join, c)
	case c.Drain != nil:
		return d.drain(*c.Drain)
	case c.Remove != "":
		return d.remove(c.Remove)
	case c.Offer != nil:
		d.offer(*c.Offer)
	case c.Withdraw != nil:
		d.withdraw(*c.Withdraw)
	case c.Gone != nil:
		d.markGone(*c.Gone)
	case c.Leave != "":
		return d.markLeaving(c.Leave)
	case c.Left != "":
		return d.markExited(c.Left)
	case c.Config != nil:
		d.view.Config = c.Config
		d.changed = true
	case c.Stop != nil:
		d.stop(c.Stop.Link, c.Stop.By)
	default:
		d.moveLanes(c)
	}
	return nil
}

// moveLanes applies the commands that move lanes. It skips a lane whose epoch has changed since the command was built.
func (d *draft) moveLanes(c Command) {
	for _, m := range c.Assign {
		d.assign(m)
	}
	for _, m := range c.Plan {
		d.planMove(m)
	}
	for _, l := range c.Release {
		if lane := d.editLane(l); lane != nil && lane.Next != "" {
			lane.Release = true
		}
	}
	for _, l := range c.Released {
		d.completeMove(l, c.By)
	}
}

// join adds or updates a member. An update keeps Draining and Leaving.
func (d *draft) join(m Member, c Command) {
	if was, ok := d.view.Members[m.ID]; ok {
		m.Draining, m.Leaving = was.Draining, was.Leaving
	}
	m.Boot, m.Request = c.Boot, c.Request
	d.setMember(m)
}

func (d *draft) drain(c Drain) error {
	m, ok := d.view.Members[c.Member]
	if !ok {
		return fmt.Errorf("drain %s: %w", c.Member, errNoMember)
	}
	m.Draining = c.On
	d.setMember(m)
	return nil
}

// markLeaving records that a member's process is about to stop.
func (d *draft) markLeaving(id string) error {
	m, ok := d.view.Members[id]
	if !ok {
		return fmt.Errorf("leave %s: %w", id, errNoMember)
	}
	m.Leaving = true
	d.setMember(m)
	return nil
}

// markExited unassigns the lanes of a member that has stopped cleanly, so that they need not wait for its lease to expire.
func (d *draft) markExited(id string) error {
	if _, ok := d.view.Members[id]; !ok {
		return fmt.Errorf("left %s: %w", id, errNoMember)
	}
	d.unassignLanes(id, WhyStopped)
	return nil
}

// remove deletes a member, and unassigns its lanes as lost.
func (d *draft) remove(id string) error {
	if _, ok := d.view.Members[id]; !ok {
		return fmt.Errorf("remove %s: %w", id, errNoMember)
	}
	d.unassignLanes(id, WhyLost)
	d.removeMember(id)
	return nil
}

// unassignLanes leaves a member's lanes without an owner, and cancels the planned moves from and to that member.
func (d *draft) unassignLanes(id string, why Why) {
	for _, k := range d.view.topicKeys() {
		for p, l := range d.view.Topics[k].Lanes {
			if l.Owner != id && l.Next != id {
				continue
			}
			lane := &d.editTopic(k).Lanes[p]
			if lane.Owner == id {
				lane.Owner, lane.Why = "", why
			}
			lane.Next, lane.Release = "", false
		}
	}
}

// maxPartitions limits the lanes that a damaged entry can allocate for a topic. No Kafka topic has that many partitions.
const maxPartitions = 1 << 20

// offer marks lanes as ready to be copied. A lane keeps its owner and epoch, even if its topic's identity changes.
func (d *draft) offer(o Offer) {
	for _, ot := range o.Topics {
		t := d.editTopic(TopicKey{o.Link, ot.Topic})
		t.Identity = ot.Identity
		t.Limits = ot.Limits
		t.Target = o.Target
		for _, ol := range ot.Lanes {
			if l := t.ensureLane(ol.Partition); l != nil {
				l.Offered = true
				l.Born = ol.Born
				l.Gone = ""
			}
		}
	}
}

// ensureLane returns the lane of partition p, and extends t.Lanes if needed. It returns nil if p is out of range. t must come
// from editTopic.
func (t *Topic) ensureLane(p int32) *Lane {
	if p < 0 || p >= maxPartitions {
		return nil
	}
	for len(t.Lanes) <= int(p) {
		t.Lanes = append(t.Lanes, Lane{})
	}
	return &t.Lanes[p]
}

// markGone records why lanes have nothing more to copy. It also marks them as offered, so that each gets an owner that shows
// its status.
func (d *draft) markGone(g Gone) {
	for _, p := range g.Partitions {
		if l := d.editTopic(TopicKey{g.Link, g.Topic}).ensureLane(p); l != nil {
			l.Offered = true
			l.Gone = g.Why
		}
	}
}

func (d *draft) withdraw(w Withdraw) {
	if len(w.Topics) > 0 {
		for _, t := range w.Topics {
			d.removeTopic(TopicKey{w.Link, t})
		}
		return
	}
	for _, k := range d.view.topicKeys() {
		if k.Link == w.Link {
			d.removeTopic(k)
		}
	}
}

// assign gives a lane to a member without waiting for the previous owner.
func (d *draft) assign(m Move) {
	if _, ok := d.view.Members[m.To]; !ok {
		return
	}
	if l := d.editLane(m.LaneEpoch); l != nil && l.Offered {
		if m.Why != WhyNew || l.Why == "" { // unassignLanes may have left a more precise reason than "new"
			l.Why = m.Why
		}
		l.Owner = m.To
		l.Next = ""
		l.Release = false
		l.Epoch = d.index
	}
}

// planMove sets a lane's next owner, or cancels the move if m.To is "". It does nothing once the owner was asked to release the lane.
func (d *draft) planMove(m Move) {
	if _, ok := d.view.Members[m.To]; !ok && m.To != "" {
		return
	}
	if l := d.editLane(m.LaneEpoch); l != nil && l.Owner != "" && !l.Release {
		l.Next, l.Why = m.To, m.Why
	}
}

// completeMove gives a lane to its next owner, if by is the owner that was asked to release it.
func (d *draft) completeMove(ref LaneEpoch, by string) {
	if l := d.editLane(ref); l != nil && l.Owner == by && l.Release {
		l.Owner = l.Next
		l.Next = ""
		l.Release = false
		l.Epoch = d.index
	}
}

// sortedMembers returns the members' ids in order.
func (v *View) sortedMembers() []string { return slices.Sorted(maps.Keys(v.Members)) }
