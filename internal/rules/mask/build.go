package mask

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
)

// maxNodes bounds the memory of one rule.
const maxNodes = 20_000

// Rule is what decides about a record's fields. A value that is neither allowed nor masked, or has another shape than the paths say,
// is removed; in the key it is hashed, so that different keys stay different.
type Rule struct {
	Masks []Mask
	Allow []Path
}

// Tree returns the node of a whole record, whose fields are the roots.
func (r Rule) Tree() (*Node, error) {
	b := &builder{Rule: r, nodes: map[string]*Node{}}
	for _, m := range r.Masks {
		b.paths = append(b.paths, m.Path)
	}
	b.paths = append(b.paths, r.Allow...)
	record := &Node{inner: true, fields: map[string]*Node{}}
	for root, kind := range map[string]Kind{RootKey: Hash, RootValue: Remove, RootHeaders: Remove} {
		record.nameBits |= nameBit(root)
		record.fields[root] = b.root(root, kind)
	}
	if len(b.nodes) > maxNodes {
		return nil, fmt.Errorf("its paths combine to more than %d cases; use fewer paths with [*] or **", maxNodes)
	}
	return record, nil
}

// NeedsKey reports whether the rule hashes anything.
func (r Rule) NeedsKey() bool {
	wholeKey := func(p Path) bool { return p.Root() == RootKey && p.Whole() && p.shapes == AnyShape }
	if slices.ContainsFunc(r.Masks, func(m Mask) bool { return m.Kind.Hashes() }) {
		return true
	}
	return !slices.ContainsFunc(r.Allow, wholeKey)
}

// position is a path of which some steps have matched.
type position struct {
	path, steps int
	skipped     bool // it follows the record without naming this place, as ** does
}

// builder makes one node for each set of positions that a record can reach.
type builder struct {
	Rule
	paths []Path
	nodes map[string]*Node
	// Of the root that is being built:
	stray      *Node
	unsearched *Node
}

func masked(m *Mask, ends []int) *Node {
	n := &Node{mask: m, ends: ends}
	n.other, n.element = n, n
	return n
}

// root returns the node of a part of the record. kind is the mask of what Allow lacks.
func (b *builder) root(name string, kind Kind) *Node {
	var start []position
	var rooted []indexedMask
	for i, p := range b.paths {
		if !p.startsAt(name) {
			continue
		}
		if start = append(start, position{path: i, steps: 1}); i < len(b.Masks) {
			rooted = append(rooted, indexedMask{b.Masks[i], i})
		}
	}
	m := &Mask{Path: Path{text: name, steps: []step{{name: name}}}, Kind: kind}
	rest := masked(m, nil)
	rest.hidesNames = kind == Hash
	b.stray = masked(m, nil)
	b.stray.hidesNames, b.stray.stray = rest.hidesNames, b.stray
	b.unsearched = nil
	if kind != Hash || b.NeedsKey() {
		b.unsearched = b.stray
	}
	n := b.node(start, rest)
	n.rooted = rooted
	return n
}

func (b *builder) next(p position) step { return b.paths[p.path].steps[p.steps] }

func (b *builder) isMask(p position) bool { return p.path < len(b.Masks) }

// node returns the node of a set of positions. ** alone enters only an object that is allowed: its names would stay.
func (b *builder) node(at []position, rest *Node) *Node {
	first := slices.IndexFunc(at, func(p position) bool { return rest == nil || !p.skipped })
	if first < 0 || len(b.nodes) > maxNodes {
		return rest
	}
	id := fmt.Appendf(nil, "%p %p", rest, b.stray)
	for _, p := range at {
		id = append(binary.AppendUvarint(id, uint64(p.path)), byte(p.steps))
		id = strconv.AppendBool(id, p.skipped)
	}
	if n, ok := b.nodes[string(id)]; ok {
		return n
	}
	n := &Node{rest: rest, unsearched: b.unsearched, entry: b.paths[at[first].path].Entry()}
	b.nodes[string(id)] = n
	var open []position
	for _, p := range at {
		if p.steps == len(b.paths[p.path].steps) {
			b.end(n, p)
			continue
		}
		if open = append(open, p); b.isMask(p) && n.expects == nil && !b.paths[p.path].AnyDepth() {
			n.expects = &b.Masks[p.path]
		}
	}
	b.guard(n)
	if n.mask != nil {
		n.other, n.element = n, n
	} else if len(open) > 0 || n.strict {
		b.children(n, open)
	}
	return n
}

// end applies a path that ends at n.
func (b *builder) end(n *Node, p position) {
	n.ends = append(n.ends, p.path)
	switch path := b.paths[p.path]; {
	case b.isMask(p):
		if n.mask == nil || n.masksAtAnyDepth() && !path.AnyDepth() {
			n.mask, n.entry = &b.Masks[p.path], path.text
		}
	case path.shapes == AnyShape:
		n.rest, n.shapes = nil, n.shapes|Plain
	default:
		n.shapes |= cmp.Or(path.shapes, Plain)
		n.entry = path.Entry()
	}
}

// guard decides whether n removes values of other shapes. In the key they are hashed, which a mask or an allowed key may rule out.
func (b *builder) guard(n *Node) {
	switch {
	case n.Removes():
	case n.mask != nil && n.rest != nil:
		n.hidesNames = true
		if n.mask.Kind != b.stray.mask.Kind {
			n.strict, n.shapes, n.stray = true, Single, b.stray
		}
	case n.rest != nil:
		n.strict, n.stray = true, b.stray
	case n.expects != nil && b.stray.Removes():
		n.stray, n.entry = b.stray, n.expects.Path.text
	}
}

func (b *builder) children(n *Node, open []position) {
	n.inner, n.fields = true, map[string]*Node{}
	b.documents(n, open)
	b.embedded(n, open)
	open = b.pastDocuments(open)
	for _, p := range open {
		s, shape := b.next(p), Object
		switch _, done := n.fields[s.name]; {
		case s.document != 0:
			continue
		case s.every:
			shape = List
		case s.tag:
			tagged := masked(&b.Masks[p.path], []int{p.path})
			tagged.rest, tagged.entry = n.rest, tagged.mask.Path.text
			b.guard(tagged)
			n.tagged = append(n.tagged, tagged)
		case !done:
			n.nameBits |= nameBit(s.name)
			n.fields[s.name] = b.node(b.advance(n, open, func(o step) bool { return o.every || !o.tag && o.document == 0 && o.name == s.name }), n.rest)
		}
		if s.deep && !slices.Contains(n.searching, b.paths[p.path].text) {
			n.searching = append(n.searching, b.paths[p.path].text)
		}
		if !p.skipped {
			n.shapes |= shape
		}
	}
	n.other = b.node(b.advance(n, open, func(s step) bool { return s.every }), n.rest)
	n.element = b.node(b.inList(n, open), n.rest)
}

// documents sets the nodes of the documents that a value at n may hold.
func (b *builder) documents(n *Node, open []position) {
	rest := n.rest
	if n.shapes&Encoded != 0 {
		rest = nil
	}
	for d := InJSON; d <= InAny; d++ {
		leadsIn := func(s step) bool { return s.document == d }
		if slices.ContainsFunc(open, func(p position) bool { return leadsIn(b.next(p)) }) {
			n.opens |= 1 << d
		}
		followed := slices.DeleteFunc(slices.Clone(open), func(p position) bool { return b.next(p).tag && d != InAny })
		if inside := b.node(b.advance(n, followed, leadsIn), rest); inside != rest {
			n.documents[d] = inside
		}
	}
}

// embedded sets the node of JSON inside a text that may be copied at n. The text is allowed as a whole, so only masks with ** apply.
func (b *builder) embedded(n *Node, open []position) {
	if n.rest != nil && n.shapes&(String|Encoded) == 0 {
		return
	}
	searching := slices.DeleteFunc(slices.Clone(open), func(p position) bool { return b.next(p).tag || !b.paths[p.path].AnyDepth() })
	n.embedded = b.node(b.advance(n, searching, func(s step) bool { return s.document == InJSON }), nil)
}

// pastDocuments lets a mask's path into a document also match where the record has the object or list itself.
func (b *builder) pastDocuments(open []position) []position {
	for i := 0; i < len(open); i++ {
		if p := open[i]; b.isMask(p) && b.next(p).document != 0 && p.steps+1 < len(b.paths[p.path].steps) {
			open = append(open, position{p.path, p.steps + 1, true})
		}
	}
	return distinct(open)
}

// advance returns the positions whose next step matches, moved past it, and those that wait at **. [*] allows no member of an
// object, since its name is data.
func (b *builder) advance(n *Node, at []position, matches func(step) bool) []position {
	var next []position
	for _, p := range at {
		s := b.next(p)
		if s.deep {
			next = append(next, position{p.path, p.steps, true})
		}
		if unnamed := n.strict && s.every; matches(s) && (!unnamed || b.isMask(p)) {
			next = append(next, position{p.path, p.steps + 1, unnamed || p.skipped && !s.deep})
		}
	}
	return distinct(next)
}

// inList returns the positions in a list's elements. A path without [*] reaches into them too, but allows nothing there.
func (b *builder) inList(n *Node, at []position) []position {
	var next []position
	for _, p := range at {
		switch {
		case b.next(p).every:
			next = append(next, position{p.path, p.steps + 1, p.skipped})
		case !n.strict || b.isMask(p):
			next = append(next, position{p.path, p.steps, p.skipped || n.strict})
		}
	}
	return distinct(next)
}

// distinct sorts positions in the order of their paths. Of equal ones it keeps one that is not skipped.
func distinct(all []position) []position {
	rank := map[bool]int{true: 1}
	slices.SortFunc(all, func(a, b position) int {
		return cmp.Or(a.path-b.path, a.steps-b.steps, rank[a.skipped]-rank[b.skipped])
	})
	return slices.CompactFunc(all, func(a, b position) bool { return a.path == b.path && a.steps == b.steps })
}
