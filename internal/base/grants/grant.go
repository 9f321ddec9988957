package grants

import (
	"cmp"
	"slices"
	"strings"

	"lockstep/internal/base/xslices"
)

// Resource is an ACL resource type, as kafka-acls.sh names it.
type Resource string

// The resources.
const (
	Topic           Resource = "topic"
	Group           Resource = "group"
	Cluster         Resource = "cluster"
	TransactionalID Resource = "transactional-id"
)

// Operation is an ACL operation, as Kafka names it.
type Operation string

// The operations.
const (
	Read            Operation = "READ"
	Write           Operation = "WRITE"
	Create          Operation = "CREATE"
	Delete          Operation = "DELETE"
	Alter           Operation = "ALTER"
	Describe        Operation = "DESCRIBE"
	DescribeConfigs Operation = "DESCRIBE_CONFIGS"
	AlterConfigs    Operation = "ALTER_CONFIGS"
	IdempotentWrite Operation = "IDEMPOTENT_WRITE"
)

// allows reports whether an ACL for o implies p.
func (o Operation) allows(p Operation) bool {
	switch p {
	case o:
		return true
	case Describe:
		return o == Read || o == Write || o == Delete || o == Alter
	case DescribeConfigs:
		return o == AlterConfigs
	}
	return false
}

// Name is an ACL resource pattern: a literal name, a prefix, or the wildcard.
type Name struct {
	Text     string // "*" with Prefixed false is the wildcard
	Prefixed bool
}

// all is every resource of a kind.
var all = Name{Text: "*"}

// covers reports whether n matches every name that m matches.
func (n Name) covers(m Name) bool {
	switch {
	case n == m, n == all:
		return true
	case n.Prefixed:
		return m != all && strings.HasPrefix(m.Text, n.Text)
	}
	return false
}

// covering returns all names that cover n. Links may list thousands of topics, so these are looked up rather than each compared.
func (n Name) covering() []Name {
	names := append(make([]Name, 0, len(n.Text)+3), n, all)
	for end := 0; n != all && end <= len(n.Text); end++ {
		names = append(names, Name{Text: n.Text[:end], Prefixed: true})
	}
	return names
}

// sample returns a name to probe: n itself if it is a literal, and otherwise an unused name that n matches.
func (n Name) sample() string {
	const unused = "lockstep-permission-check"
	switch {
	case n == all:
		return unused
	case n.Prefixed:
		return n.Text[:min(len(n.Text), maxName-len(unused))] + unused
	}
	return n.Text
}

// maxName is the longest name of a topic.
const maxName = 249

// Grant is one ALLOW ACL, and its purpose.
type Grant struct {
	Resource Resource
	Name     Name // zero for the cluster
	Operation
	For      string // the purpose, for messages
	Optional bool   // Lockstep runs without it, except for the feature in For
	// Configured says of an optional grant that the configuration turns its feature on.
	Configured bool
}

// String names the grant, such as "READ on topics orders.*".
func (g Grant) String() string {
	name := string(g.Resource)
	switch {
	case g.Resource == Cluster:
		name = "the cluster"
	case g.Name == all:
		name = "all " + name + "s"
	case g.Name.Prefixed:
		name += "s that begin with " + g.Name.Text
	default:
		name += " " + g.Name.Text
	}
	return string(g.Operation) + " on " + name
}

// covers reports whether g makes h redundant.
func (g Grant) covers(h Grant) bool {
	return g.Resource == h.Resource && g.Operation.allows(h.Operation) && g.Name.covers(h.Name)
}

// least removes every grant that another one covers, and sorts the rest. An optional grant never replaces a required one.
func least(grants []Grant) []Grant {
	grants = once(grants)
	byName := xslices.Group(grants, func(g Grant) Name { return g.Name })
	return slices.DeleteFunc(slices.Clone(grants), func(g Grant) bool {
		instead := func(o Grant) bool { return compare(o, g) != 0 && o.covers(g) && (g.Optional || !o.Optional) }
		return slices.ContainsFunc(g.Name.covering(), func(n Name) bool { return slices.ContainsFunc(byName[n], instead) })
	})
}

// once sorts grants and removes duplicates, preferring a required grant to an optional one.
func once(grants []Grant) []Grant {
	out := slices.Clone(grants)
	slices.SortStableFunc(out, func(a, b Grant) int {
		return cmp.Or(compare(a, b), cmp.Compare(xslices.OneIf(a.Optional), xslices.OneIf(b.Optional)))
	})
	return slices.CompactFunc(out, func(a, b Grant) bool { return compare(a, b) == 0 })
}

// compare orders grants by resource, name and operation; 0 means the same ACL.
func compare(a, b Grant) int {
	return cmp.Or(cmp.Compare(place(a.Resource), place(b.Resource)), cmp.Compare(a.Name.Text, b.Name.Text),
		cmp.Compare(xslices.OneIf(a.Name.Prefixed), xslices.OneIf(b.Name.Prefixed)), cmp.Compare(a.Operation, b.Operation))
}

// place returns a resource type's sort rank.
func place(r Resource) int {
	return slices.Index([]Resource{Topic, Group, TransactionalID, Cluster}, r)
}
