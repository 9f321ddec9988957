package snapshot

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"lockstep/checkpoint/reset"
	"lockstep/internal/base/xslices"
	"lockstep/internal/when"
)

// Thing is a setting that a topic has of its own, a permission or a quota: what can be put back besides positions.
type Thing struct {
	Part  Part     `json:"part"`
	Topic string   `json:"topic,omitempty"` // of a setting
	Key   string   `json:"key,omitempty"`   // of a setting or a quota
	Of    []Client `json:"of,omitempty"`    // of a quota
	ACL   *ACL     `json:"acl,omitempty"`
	Value *string  `json:"value"` // null: there is none
}

// granted is the value of a permission.
const granted = "granted"

// String names a thing; no two have the same name.
func (t Thing) String() string {
	switch t.Part {
	case ACLs:
		return t.ACL.String()
	case Quotas:
		return Quota{Of: t.Of, Key: t.Key}.String()
	}
	return t.Topic + " " + t.Key
}

// concerns reports whether a thing is about one of the topics; no topics are all.
func (t Thing) concerns(topics []reset.Topic) bool {
	return len(topics) == 0 || slices.ContainsFunc(topics, func(o reset.Topic) bool {
		return t.Part == Configs && t.Topic == o.Name || t.Part == ACLs && t.ACL.Resource == "TOPIC" && t.ACL.Name == o.Name
	})
}

// things returns all of a part, by their names.
func (s *Snapshot) things(p Part) map[string]Thing {
	out := make(map[string]Thing)
	add := func(t Thing, value string) {
		t.Part, t.Value = p, &value
		out[t.String()] = t
	}
	switch p {
	case Configs:
		for _, topic := range s.Topics {
			for key, value := range topic.Settings {
				add(Thing{Topic: topic.Name, Key: key}, value)
			}
		}
	case ACLs:
		for i := range s.ACLs {
			add(Thing{ACL: &s.ACLs[i]}, granted)
		}
	case Quotas:
		for _, q := range s.Quotas {
			add(Thing{Of: q.Of, Key: q.Key}, strconv.FormatFloat(q.Value, 'g', -1, 64))
		}
	}
	return out
}

// Change is a thing that is to be put back: Value is how it was.
type Change struct {
	Thing
	Now     *string // how it is; nil: there is none
	Refused string
	Done    bool // written, and read back as it was written
	Error   string
}

// Restorable are the parts that can be put back besides positions.
func Restorable() []Part { return []Part{Configs, ACLs, Quotas} }

// state is what a snapshot says of things, ready to be looked up.
type state struct {
	things map[Part]map[string]Thing
	topics map[string]bool // whether a topic's settings are known
}

func (s *Snapshot) state(parts []Part) state {
	out := state{things: make(map[Part]map[string]Thing), topics: make(map[string]bool)}
	for _, p := range parts {
		out.things[p] = s.things(p)
	}
	for _, t := range s.Topics {
		out.topics[t.Name] = t.Settings != nil
	}
	return out
}

// Changes says what has to change so that parts are as they were, also what has come since: that is taken away. Topics that
// only one of the snapshots has are left out. The error says which part is not known. It is pure.
func Changes(was, now *Snapshot, parts []Part, topics []reset.Topic) ([]Change, error) {
	var out []Change
	from, to := now.state(parts), was.state(parts)
	fenced := make(map[string]bool)
	for _, q := range was.Quotas {
		fenced[q.String()] = q.limit().IsFence()
	}
	for _, p := range parts {
		if p == ACLs && !was.Authorizer && now.Authorizer {
			return nil, fmt.Errorf("the cluster had no authorizer at %s: the snapshot has no ACLs to restore", when.Text(was.TakenAt))
		}
		for _, s := range []*Snapshot{was, now} {
			if s.without(p) {
				return nil, fmt.Errorf("the %s of %s are not known%s", p, when.Text(s.TakenAt), s.because(p))
			}
		}
		want, has := to.things[p], from.things[p]
		for name, t := range has {
			if _, ok := want[name]; !ok {
				t.Value = nil
				want[name] = t
			}
		}
		for _, name := range slices.Sorted(maps.Keys(want)) {
			t := want[name]
			if p == Configs && !(to.topics[t.Topic] && from.topics[t.Topic]) {
				continue
			}
			c := Change{Thing: t, Now: has[name].Value}
			if fenced[name] {
				c.Refused = "a failover's fence hid its value when the snapshot was taken"
			}
			if t.concerns(topics) && !same(c.Value, c.Now) {
				out = append(out, c)
			}
		}
	}
	return out, nil
}

// Revert says what has to change so that things are as they are given. It is pure.
func Revert(things []Thing, now *Snapshot) []Change {
	var out []Change
	has := now.state(Restorable())
	for _, t := range things {
		c := Change{Thing: t, Now: has.things[t.Part][t.String()].Value}
		if t.Part == Configs && !has.topics[t.Topic] {
			c.Refused = "the topic is gone, or its configs cannot be read"
		}
		if !same(c.Value, c.Now) {
			out = append(out, c)
		}
	}
	return out
}

func same(a, b *string) bool { return a == b || a != nil && b != nil && *a == *b }

// Recheck refuses changes of things that are others now than when the change was planned.
func Recheck(cs []Change, now *Snapshot) {
	has := now.state(Restorable())
	for i := range cs {
		c := &cs[i]
		if is := has.things[c.Part][c.String()].Value; c.open() && !same(is, c.Now) {
			c.Refused = "the value changed since the plan was made"
		}
	}
}

// open says that a change is still to be made, or that it is not known yet how it ended.
func (c Change) open() bool { return !c.Done && c.Refused == "" && c.Error == "" }

// Pending counts the changes that are still to be made.
func Pending(cs []Change) int {
	return xslices.Count(cs, Change.open)
}
