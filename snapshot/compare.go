package snapshot

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"lockstep/internal/base/phrase"
)

// Difference is one item that differs between two snapshots, a and b.
type Difference struct {
	Part Part   `json:"part"`
	Name string `json:"name"`
	A    string `json:"a"` // in words; "-" where there is none
	B    string `json:"b"`
	rank rank
}

// rank orders differences by severity, the worst first.
type rank int

const (
	lost    rank = iota // b lacks the item, or has a lower offset
	changed             // both have the item, with different values
	added               // only b has the item
	readOn              // a group's committed offsets advanced, which is normal
)

// None is the text for an absent item.
const None = "-"

// Comparison is the result of Compare.
type Comparison struct {
	Differences []Difference // the most severe first
	Notes       []string     // what could not be compared, and why
}

// Compare compares parts of two snapshots; b is the later one, or another cluster. It is pure. Records that were written in
// between are no difference.
func Compare(a, b *Snapshot, parts []Part) Comparison {
	c := comparer{a: a, b: b, same: a.ClusterID != "" && a.ClusterID == b.ClusterID}
	compare := map[Part]func(){Groups: c.groups, Topics: c.topics, Configs: c.configs, ACLs: c.acls, Quotas: c.quotas, Users: c.users}
	for _, p := range Parts() {
		if slices.Contains(parts, p) && c.known(p) {
			compare[p]()
		}
	}
	slices.SortStableFunc(c.out.Differences, func(x, y Difference) int {
		return cmp.Or(cmp.Compare(x.rank, y.rank), cmp.Compare(slices.Index(Parts(), x.Part), slices.Index(Parts(), y.Part)), cmp.Compare(x.Name, y.Name))
	})
	return c.out
}

type comparer struct {
	a, b *Snapshot
	same bool // both are of one cluster: offsets and ids mean the same
	out  Comparison
}

func (c *comparer) differs(r rank, p Part, name, a, b string) {
	c.out.Differences = append(c.out.Differences, Difference{Part: p, Name: name, A: a, B: b, rank: r})
}

func (c *comparer) note(format string, args ...any) {
	c.out.Notes = append(c.out.Notes, fmt.Sprintf(format, args...))
}

// known reports whether both snapshots have a part, and adds a note for each in which it is missing or incomplete.
func (c *comparer) known(p Part) bool {
	both := true
	for name, s := range map[string]*Snapshot{"A": c.a, "B": c.b} {
		why, lacks := s.Lacks(p)
		switch {
		case lacks && s.without(p):
			c.note("%s are not compared: %s lacks them: %s", p, name, why)
			both = false
		case lacks:
			c.note("%s may differ only because %s is incomplete: %s", p, name, why)
		}
	}
	slices.Sort(c.out.Notes)
	return both
}

// without reports whether nothing at all is known of a part.
func (s *Snapshot) without(p Part) bool {
	switch p {
	case Groups:
		return s.Groups == nil
	case Configs:
		return len(s.Defaults) == 0
	case ACLs:
		return s.ACLs == nil
	case Quotas:
		return s.Quotas == nil
	case Users:
		return s.Users == nil
	}
	return false
}

// each pairs the items of a and b by name, and calls fn for each pair in order; one of the two may be nil.
func each[T any](a, b []T, name func(T) string, fn func(name string, a, b *T)) {
	was, is := make(map[string]*T, len(a)), make(map[string]*T, len(b))
	for i := range a {
		was[name(a[i])] = &a[i]
	}
	for i := range b {
		is[name(b[i])] = &b[i]
	}
	all := maps.Clone(was)
	maps.Copy(all, is)
	for _, n := range slices.Sorted(maps.Keys(all)) {
		fn(n, was[n], is[n])
	}
}

// presence records a difference if only one snapshot has the item, and reports whether it did.
func presence[T any](c *comparer, p Part, name string, a, b *T, words func(*T) string) bool {
	switch {
	case b == nil:
		c.differs(lost, p, name, words(a), None)
	case a == nil:
		c.differs(added, p, name, None, words(b))
	default:
		return false
	}
	return true
}

func (c *comparer) topics() {
	each(c.a.Topics, c.b.Topics, func(t Topic) string { return t.Name }, func(name string, a, b *Topic) {
		if presence(c, Topics, name, a, b, func(t *Topic) string { return phrase.Count(len(t.Partitions), "partition") }) {
			return
		}
		if len(a.Partitions) != len(b.Partitions) {
			c.differs(changed, Topics, name, phrase.Count(len(a.Partitions), "partition"), phrase.Count(len(b.Partitions), "partition"))
		}
		if a.Replication != b.Replication {
			c.differs(changed, Topics, name, "replication "+strconv.Itoa(a.Replication), "replication "+strconv.Itoa(b.Replication))
		}
		switch {
		case !c.same:
		case a.ID != b.ID && a.ID != "" && b.ID != "": // a topic gains an id when its cluster is upgraded
			c.differs(lost, Topics, name, "as it was", "deleted and recreated")
		default:
			c.shorter(name, a, b)
		}
	})
}

// shorter records the partitions whose end offset is lower in b than in a: records were lost.
func (c *comparer) shorter(name string, a, b *Topic) {
	for i, p := range a.Partitions {
		if i < len(b.Partitions) && p.End != nil && b.Partitions[i].End != nil && *b.Partitions[i].End < *p.End {
			c.differs(lost, Topics, fmt.Sprintf("%s/%d", name, p.Partition), fmt.Sprintf("ends at %d", *p.End), fmt.Sprintf("ends at %d", *b.Partitions[i].End))
		}
	}
}

// configs compares effective topic configs. A broker default that differs is reported once, not for each topic.
func (c *comparer) configs() {
	for _, key := range union(c.a.Defaults, c.b.Defaults) {
		a, inA := c.a.Defaults[key]
		b, inB := c.b.Defaults[key]
		if inA && inB && a != b {
			c.differs(changed, Configs, "default of "+key, a, b)
		}
	}
	each(c.a.Topics, c.b.Topics, func(t Topic) string { return t.Name }, func(name string, a, b *Topic) {
		if a == nil || b == nil || a.Settings == nil || b.Settings == nil {
			return // reported as a topic difference or in a note
		}
		for _, key := range union(a.Settings, a.Inherited, b.Settings, b.Inherited) {
			va, ownA, okA := c.a.setting(*a, key)
			vb, ownB, okB := c.b.setting(*b, key)
			if okA && okB && va != vb {
				c.differs(changed, Configs, name+" "+key, setting(va, ownA), setting(vb, ownB))
			}
		}
	})
}

func setting(value string, own bool) string {
	if !own {
		return value + " (default)"
	}
	return value
}

func union(ms ...map[string]string) []string {
	all := make(map[string]string)
	for _, m := range ms {
		maps.Copy(all, m)
	}
	return slices.Sorted(maps.Keys(all))
}

func (c *comparer) acls() {
	if a, b := c.a.Authorizer, c.b.Authorizer; a != b {
		words := map[bool]string{true: "are checked", false: "are not checked"}
		c.differs(changed, ACLs, "permissions", words[a], words[b])
	}
	each(c.a.ACLs, c.b.ACLs, ACL.String, func(name string, a, b *ACL) {
		presence(c, ACLs, name, a, b, func(*ACL) string { return "granted" })
	})
}

func (c *comparer) quotas() {
	words := func(q *Quota) string { return strconv.FormatFloat(q.Value, 'f', -1, 64) }
	each(c.a.Quotas, c.b.Quotas, Quota.String, func(name string, a, b *Quota) {
		if !presence(c, Quotas, name, a, b, words) && a.Value != b.Value {
			c.differs(changed, Quotas, name, words(a), words(b))
		}
	})
}

func (c *comparer) users() {
	words := func(u *User) string { return strings.Join(u.Mechanisms, ", ") }
	each(c.a.Users, c.b.Users, func(u User) string { return u.Name }, func(name string, a, b *User) {
		if !presence(c, Users, name, a, b, words) && words(a) != words(b) {
			c.differs(changed, Users, name, words(a), words(b))
		}
	})
}
