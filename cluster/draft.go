package cluster

import (
	"maps"
	"slices"

	"lockstep/internal/model"
)

// draft builds the next view by copy-on-write. It clones each map and topic before the first change, so the base view stays immutable.
type draft struct {
	view                        View
	membersCloned, topicsCloned bool
	stoppedCloned               bool
	editable                    map[TopicKey]bool // topics that this draft has cloned or created
	changed                     bool
	index                       uint64 // the Raft index of the entry being applied
}

func newDraft(v *View, index uint64) *draft {
	return &draft{view: *v, editable: make(map[TopicKey]bool), index: index}
}

// finish returns the new view, or base if nothing was edited. An edit counts even if it left every value as it was.
func (d *draft) finish(base *View) *View {
	if !d.changed {
		return base
	}
	d.view.Index = d.index
	return &d.view
}

func (d *draft) setMember(m Member) {
	if !d.membersCloned {
		d.view.Members = cloned(d.view.Members)
		d.membersCloned = true
	}
	d.view.Members[m.ID] = m
	d.changed = true
}

func (d *draft) removeMember(id string) {
	if !d.membersCloned {
		d.view.Members = cloned(d.view.Members)
		d.membersCloned = true
	}
	delete(d.view.Members, id)
	d.changed = true
}

// stop records who stopped a link, or lifts the stop if by is "".
func (d *draft) stop(link, by string) {
	if !d.stoppedCloned {
		d.view.Stopped = cloned(d.view.Stopped)
		d.stoppedCloned = true
	}
	if by == "" {
		delete(d.view.Stopped, link)
	} else {
		d.view.Stopped[link] = by
	}
	d.changed = true
}

// editTopic returns a topic that may be modified, and creates it if needed.
func (d *draft) editTopic(k TopicKey) *Topic {
	d.cloneTopics()
	if !d.editable[k] {
		t := &Topic{}
		if was := d.view.Topics[k]; was != nil {
			*t = *was
			t.Lanes = slices.Clone(was.Lanes)
		}
		d.view.Topics[k] = t
		d.editable[k] = true
	}
	d.changed = true
	return d.view.Topics[k]
}

func (d *draft) removeTopic(k TopicKey) {
	if d.view.Topics[k] == nil {
		return
	}
	d.cloneTopics()
	delete(d.view.Topics, k)
	delete(d.editable, k)
	d.changed = true
}

func (d *draft) cloneTopics() {
	if !d.topicsCloned {
		d.view.Topics = cloned(d.view.Topics)
		d.topicsCloned = true
	}
}

// editLane returns a lane that may be modified, or nil if the lane does not exist or has another epoch.
func (d *draft) editLane(ref LaneEpoch) *Lane {
	k := TopicKey{ref.Link, ref.Topic}
	t := d.view.Topics[k]
	if t == nil || ref.Partition < 0 || int(ref.Partition) >= len(t.Lanes) || t.Lanes[ref.Partition].Epoch != ref.Epoch {
		return nil
	}
	return &d.editTopic(k).Lanes[ref.Partition]
}

func cloned[K comparable, V any](m map[K]V) map[K]V {
	if m == nil {
		return make(map[K]V)
	}
	return maps.Clone(m)
}

// LaneEpoch identifies one assignment of a lane. Commands and reports that name an outdated epoch are ignored.
type LaneEpoch struct {
	model.Lane
	Epoch uint64 `json:"e"`
}
