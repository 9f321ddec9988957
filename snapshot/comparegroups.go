package snapshot

import (
	"fmt"
	"strings"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
)

// place is a group, and a topic in which it has committed offsets.
type place struct{ group, topic string }

// byPlace indexes committed offsets by group and topic, and then by partition.
func byPlace(ps []Position) map[place]map[int32]Position {
	out := make(map[place]map[int32]Position)
	for _, p := range ps {
		at := place{p.Group, p.Topic}
		xslices.PutIn(out, at, p.Partition, p)
	}
	return out
}

// groups compares groups and their committed offsets. On different clusters the same offset means different records, so there
// it compares only which partitions have a committed offset.
func (c *comparer) groups() {
	was, is := byPlace(c.a.Positions), byPlace(c.b.Positions)
	positions := func(ps map[place]map[int32]Position, group string) (n int) {
		for at, some := range ps {
			if at.group == group {
				n += len(some)
			}
		}
		return n
	}
	there := make(map[string]bool) // groups that are in both snapshots
	each(c.a.Groups, c.b.Groups, func(g Group) string { return g.Name }, func(name string, a, b *Group) {
		from := map[*Group]map[place]map[int32]Position{a: was, b: is}
		there[name] = !presence(c, Groups, name, a, b, func(g *Group) string { return phrase.Count(positions(from[g], name), "position") })
	})
	if !c.same && len(was)+len(is) > 0 {
		c.note("committed offsets are not compared: the same offsets mean other records on another cluster; lockstep groups list compares them for a link")
	}
	for at, a := range was {
		if there[at.group] {
			c.positions(at, a, is[at])
		}
	}
	for at, b := range is {
		if there[at.group] && was[at] == nil {
			c.positions(at, nil, b)
		}
	}
}

// positions compares one group's committed offsets in one topic.
func (c *comparer) positions(at place, a, b map[int32]Position) {
	var gone, fresh, back, on int
	var backBy, onBy int64
	for p, was := range a {
		is, ok := b[p]
		switch by := is.Offset - was.Offset; {
		case !ok:
			gone++
		case !c.same:
		case by < 0:
			back, backBy = back+1, backBy-by
		case by > 0:
			on, onBy = on+1, onBy+by
		}
	}
	for p := range b {
		if _, ok := a[p]; !ok {
			fresh++
		}
	}
	var words []string
	r := readOn
	say := func(n int, as rank, text string) {
		if n > 0 {
			words, r = append(words, text), min(r, as)
		}
	}
	in := func(n int) string {
		if len(b) == 1 {
			return ""
		}
		return fmt.Sprintf(" in %d of %d partitions", n, len(b))
	}
	say(gone, lost, phrase.Count(gone, "position")+" gone")
	say(back, lost, fmt.Sprintf("back by %d%s", backBy, in(back)))
	say(fresh, added, phrase.Count(fresh, "new position"))
	say(on, readOn, fmt.Sprintf("%d further%s", onBy, in(on)))
	if len(words) > 0 {
		c.differs(r, Groups, at.group+" in "+at.topic, stands(a), strings.Join(words, ", "))
	}
}

// stands describes a group's committed offsets in a topic: the offset if there is only one, else their count.
func stands(ps map[int32]Position) string {
	for _, p := range ps {
		if len(ps) == 1 {
			return fmt.Sprintf("at %d", p.Offset)
		}
		return phrase.Count(len(ps), "position")
	}
	return None
}
