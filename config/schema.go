package config

import (
	"cmp"
	"strings"
	"sync"

	"lockstep/internal/base/xslices"
)

// node is a key or section in the tree that is built from the paths of Keys.
type node struct {
	Key
	segment  string
	parent   *node
	children []*node // in the table's order
}

// keyTree returns the tree of all keys. It is shared, so callers do not change it.
var keyTree = sync.OnceValue(func() *node { return newSchema(Keys()) })

// newSchema builds the tree. Its root represents the whole file.
func newSchema(keys []Key) *node {
	root := &node{Key: Key{Type: TypeSection}}
	for _, k := range keys {
		at := root
		segments := splitPattern(k.Path)
		for _, s := range segments[:len(segments)-1] {
			at = at.child(s)
		}
		k.Reload = cmp.Or(k.Reload, at.Reload)
		at.children = append(at.children, &node{Key: k, segment: segments[len(segments)-1], parent: at})
	}
	return root
}

// splitPattern turns "links[].name" into links, [], name.
func splitPattern(pattern string) path {
	return strings.Split(strings.ReplaceAll(pattern, "[]", ".[]"), ".")
}

// child returns the child of that segment, or nil.
func (n *node) child(segment string) *node {
	for _, c := range n.children {
		if c.segment == segment {
			return c
		}
	}
	return nil
}

// step returns the child for a segment of a real path. All names in a map, and all entries of a list, share one child.
func (n *node) step(segment string) *node {
	switch n.Type {
	case TypeMap:
		return n.child("*")
	case TypeSeq:
		return n.child("[]")
	default:
		return n.child(segment)
	}
}

func (n *node) leaf() bool { return !n.container() }

// innerList reports whether the node is a list of sections inside a section or link. Its entries have numbers and no names.
func (n *node) innerList() bool { return n.Type == TypeSeq && n.parent.parent != nil }

func (n *node) container() bool {
	return n.Type == TypeSection || n.Type == TypeMap || n.Type == TypeSeq
}

// names returns the keys that a section allows.
func (n *node) names() []string {
	return xslices.Map(n.children, func(c *node) string { return c.segment })
}

// walk visits the node and everything below it, in the table's order.
func (n *node) walk(visit func(*node)) {
	visit(n)
	for _, c := range n.children {
		c.walk(visit)
	}
}

// path returns the pattern of the node as segments.
func (n *node) path() path {
	if n.parent == nil {
		return nil
	}
	return n.parent.path().add(n.segment)
}
