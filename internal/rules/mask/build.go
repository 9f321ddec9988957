package mask

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// maxNodes bounds the memory of one rule.
const maxNodes = 20_000

// NewTree returns the node of a whole record, whose fields are the roots. If allow is not empty, fields that are neither allowed
// nor masked are removed; in the key they are hashed, so that different keys stay different.
func NewTree(masks []Mask, allow []Path) (*Node, error) {
	b := &builder{masks: masks, nodes: map[string]*Node{}}
	for _, m := range masks {
		b.paths = append(b.paths, m.Path)
	}
	b.paths = append(b.paths, allow...)
	record := &Node{inner: true, fields: map[string]*Node{}}
	for root, kind := range map[string]Kind{RootKey: Hash, RootValue: Remove, RootHeaders: Remove} {
		var rest *Node
		if len(allow) > 0 {
			rest = masked(&Mask{Path: Path{text: root, steps: []step{{name: root}}}, Kind: kind}, nil)
		}
		record.nameBits |= nameBit(root)
		record.fields[root] = b.root(root, rest)
	}
	if len(b.nodes) > maxNodes {
		return nil, fmt.Errorf("its paths combine to more than %d cases; use fewer paths with [*] or **", maxNodes)
	}
	return record, nil
}

// NeedsKey reports whether a tree of these masks and allowed fields hashes anything.
func NeedsKey(masks []Mask, allow []Path) bool {
	wholeKey := func(p Path) bool { return p.Root() == RootKey && p.Whole() }
	if slices.ContainsFunc(masks, func(m Mask) bool { return m.Kind.Hashes() }) {
		return true
	}
	return len(allow) > 0 && !slices.ContainsFunc(allow, wholeKey) && !slices.ContainsFunc(masks, func(m Mask) bool { return wholeKey(m.Path) })
}

// position is a path of which some steps have matched.
type position struct {
	path, steps int
	skipped     bool // its ** has passed an object
}

// builder makes one node for each set of positions that a record can reach.
type builder struct {
	masks []Mask
	paths []Path
	nodes map[string]*Node
}

func masked(m *Mask, ends []int) *Node {
	n := &Node{mask: m, ends: ends}
	n.other, n.element = n, n
	return n
}

func (b *builder) root(name string, rest *Node) *Node {
	var start []position
	var rooted []indexedMask
	for i, p := range b.paths {
		if !p.startsAt(name) {
			continue
		}
		if start = append(start, position{path: i, steps: 1}); i < len(b.masks) {
			rooted = append(rooted, indexedMask{b.masks[i], i})
		}
	}
	n := b.node(start, rest)
	if n != nil {
		n.rooted = rooted
	}
	return n
}

// node returns the node of a set of positions. Under allow, ** alone does not enter an object: its names would stay.
func (b *builder) node(at []position, rest *Node) *Node {
	entered := slices.ContainsFunc(at, func(p position) bool { return rest == nil || !p.skipped })
	if !entered || len(b.nodes) > maxNodes {
		return rest
	}
	id := fmt.Appendf(nil, "%p", rest)
	for _, p := range at {
		id = append(binary.AppendUvarint(id, uint64(p.path)), byte(p.steps))
	}
	if n, ok := b.nodes[string(id)]; ok {
		return n
	}
	n := &Node{rest: rest}
	b.nodes[string(id)] = n
	var open []position
	for _, p := range at {
		isMask := p.path < len(b.masks)
		switch {
		case p.steps < len(b.paths[p.path].steps):
			open = append(open, p)
			if isMask && n.expects == nil && !b.paths[p.path].AnyDepth() {
				n.expects = &b.masks[p.path]
			}
			continue
		case !isMask:
			n.rest = nil
		case n.mask == nil, n.masksAtAnyDepth() && !b.paths[p.path].AnyDepth():
			n.mask = &b.masks[p.path]
		}
		n.ends = append(n.ends, p.path)
	}
	if n.mask != nil {
		n.other, n.element = n, n
	} else if len(open) > 0 {
		b.children(n, open)
	}
	return n
}

func (b *builder) children(n *Node, open []position) {
	n.inner, n.fields = true, map[string]*Node{}
	inList := make([]position, 0, len(open))
	for _, p := range open {
		s := b.paths[p.path].steps[p.steps]
		switch _, done := n.fields[s.name]; {
		case s.every:
			p.steps++
		case s.tag:
			n.tagged = append(n.tagged, masked(&b.masks[p.path], []int{p.path}))
		case !done:
			n.nameBits |= nameBit(s.name)
			n.fields[s.name] = b.node(b.advance(open, func(o step) bool { return o.every || !o.tag && o.name == s.name }), n.rest)
		}
		inList = append(inList, p)
	}
	n.other = b.node(b.advance(open, func(s step) bool { return s.every }), n.rest)
	n.element = b.node(inList, n.rest)
}

// advance returns the positions whose next step matches, moved past it, and those that wait at **. Their order stays.
func (b *builder) advance(at []position, matches func(step) bool) []position {
	var next []position
	for _, p := range at {
		s := b.paths[p.path].steps[p.steps]
		if s.deep {
			next = append(next, position{p.path, p.steps, true})
		}
		if matches(s) {
			next = append(next, position{path: p.path, steps: p.steps + 1})
		}
	}
	return slices.CompactFunc(next, func(a, b position) bool { return a.path == b.path && a.steps == b.steps })
}
