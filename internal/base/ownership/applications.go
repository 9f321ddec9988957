package ownership

import (
	"maps"
	"slices"
	"strings"
)

// Owner is the cluster whose applications depend on an ACL or a quota.
type Owner int

const (
	// Source is for what follows the source.
	Source Owner = iota
	// Both is for what follows the source although a moved application may depend on it. Changes that could take from that
	// application are held.
	Both
	// Target is for what the link leaves alone.
	Target
)

// Resource is a name on the target, or all names with a prefix.
type Resource struct {
	Name     string
	Prefixed bool
}

func (r Resource) covers(name string) bool {
	return r.Name == name || r.Prefixed && strings.HasPrefix(name, r.Name)
}

func (r Resource) coversOneOf(names map[string]bool) bool {
	if !r.Prefixed {
		return names[r.Name]
	}
	for name := range names {
		if r.covers(name) {
			return true
		}
	}
	return false
}

// Grant is an ALLOW on topics that the link has synced or staged.
type Grant struct {
	Principal string
	Topics    Resource
	Writes    bool
}

// Usage is what the state topic knows of who uses the link's topics. Groups and topics have their names on the target.
type Usage struct {
	Reads  map[string]map[string]bool // by group, the topics in which it has committed offsets
	Grants []Grant
}

// Applications are the groups and users of some topics. The zero value has none, so everything belongs to the source.
type Applications struct {
	topics, groups, users map[string]bool
	alsoRead              map[string]bool // other topics of those groups
	otherGroups           map[string]bool
	grants                []Grant
	anyUser               bool // the ACLs do not say who uses one of the topics
}

// Of returns the applications of topics, which have their names on the target.
func (u Usage) Of(topics map[string]bool) Applications {
	a := Applications{topics: topics, groups: map[string]bool{}, users: map[string]bool{}, alsoRead: map[string]bool{}, otherGroups: map[string]bool{}, grants: u.Grants}
	for group, reads := range u.Reads {
		if !slices.ContainsFunc(slices.Collect(maps.Keys(reads)), func(topic string) bool { return topics[topic] }) {
			a.otherGroups[group] = true
			continue
		}
		a.groups[group] = true
		maps.Copy(a.alsoRead, reads)
	}
	for _, g := range u.Grants {
		if g.Topics.coversOneOf(topics) {
			a.users[g.Principal] = true
		}
	}
	for topic := range topics {
		a.anyUser = a.anyUser || !slices.ContainsFunc(u.Grants, func(g Grant) bool { return g.Topics.covers(topic) })
	}
	return a
}

const everyUser = "User:*"

func (a Applications) uses(principal string) bool {
	return a.users[principal] || a.users[everyUser] || principal == everyUser && len(a.topics) > 0
}

// TopicACL returns the owner of an ACL on topics. A moved group may read the mirrors of its other topics.
func (a Applications) TopicACL(principal string, r Resource) Owner {
	return max(a.WriteACL(r), bothIf(a.uses(principal) && r.coversOneOf(a.alsoRead)))
}

// WriteACL returns the owner of an ACL on topics that a mirror must not have.
func (a Applications) WriteACL(r Resource) Owner {
	if !r.Prefixed && a.topics[r.Name] {
		return Target
	}
	return bothIf(r.coversOneOf(a.topics))
}

// GroupACL returns the owner of an ACL on groups. A moved user may have groups that only the target knows.
func (a Applications) GroupACL(principal string, r Resource) Owner {
	return bothIf(r.coversOneOf(a.groups) || a.uses(principal) && (r.Prefixed || !a.otherGroups[r.Name]))
}

// TransactionalACL returns the owner of an ACL on transactional ids.
func (a Applications) TransactionalACL(principal string) Owner { return bothIf(a.uses(principal)) }

// Quota returns the owner of a quota. user is "" for a default, a client id or an address, which any application may have.
// Without ACLs on one of the topics, so may any user.
func (a Applications) Quota(user string) Owner {
	if user != "" && a.users["User:"+user] {
		return Target
	}
	return bothIf(len(a.topics) > 0 && (user == "" || a.anyUser || a.users[everyUser]))
}

// AlsoWrites returns, by user, the other topics on which the applications' users have WRITE by name.
func (a Applications) AlsoWrites() map[string][]string {
	out := make(map[string][]string)
	for _, g := range a.grants {
		if g.Writes && a.users[g.Principal] && !g.Topics.Prefixed && !a.topics[g.Topics.Name] {
			out[g.Principal] = append(out[g.Principal], g.Topics.Name)
		}
	}
	return out
}

func bothIf(shared bool) Owner {
	if shared {
		return Both
	}
	return Source
}
