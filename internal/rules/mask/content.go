package mask

import "slices"

// Note says that a record holds something that an entry of its rule was not written for.
type Note struct {
	Entry  string // an entry of allow, or a mask's name
	Unread bool   // the mask could not search the value that is removed; otherwise that had another shape
}

func (m *Masker) note(n Note) {
	if !slices.Contains(m.Notes, n) {
		m.Notes = append(m.Notes, n)
	}
}

// Single returns the node for a value that is neither an object, a list nor null: one with a mask, or nil to copy it. If a mask
// expects fields here, the value might hold them in a form that we cannot read.
func (m *Masker) Single(n *Node, s Shape) (*Node, error) {
	switch {
	case n == nil || n.mask != nil:
		return n, nil
	case n.shapes&s != 0 && (s != Encoded || n.expects == nil):
		return nil, nil
	case n.stray != nil:
		m.note(Note{Entry: n.entry})
		return n.stray, nil
	case n.expects != nil:
		return nil, n.unexpected(s)
	case s == Encoded && n.rest == nil:
		return m.Unsearched(n)
	}
	return n.rest, nil
}

// Unsearched returns the node for a value that would be copied although the masks which look below n cannot search it. It is nil if
// there are no such masks, or if the rule allows encoded content at n.
func (m *Masker) Unsearched(n *Node) (*Node, error) {
	if len(n.searching) == 0 || n.shapes&Encoded != 0 {
		return nil, nil
	}
	for _, name := range n.searching {
		m.note(Note{name, true})
	}
	m.Revised = true
	if n.unsearched == nil {
		return nil, Unreadablef("it has content that mask %s cannot search; allow that as encoded, or mask it", n.searching[0])
	}
	return n.unsearched, nil
}

func (n *Node) unexpected(s Shape) error {
	switch p := n.expects.Path; {
	case n.Opens():
		return Unreadablef("mask %s expects a document of that kind where the record has other content", p)
	case s == Encoded:
		return Unreadablef("mask %s expects an object or a list where the record has a single value with encoded content; "+
			"[json], [base64] or [any] in the path leads into it", p)
	default:
		return Unreadablef("mask %s expects an object or a list where the record has a single value; "+
			"a path with ** passes over such a value", p)
	}
}

// Container returns the node for an object or a list. An object whose fields together are one value has that value's shape too.
func (m *Masker) Container(n *Node, s Shape) *Node {
	if n == nil || !n.strict || n.shapes&s != 0 {
		return n
	}
	m.note(Note{Entry: n.entry})
	return n.stray
}

// Open returns the node for the content of a document at n, or nil if the document is to be treated as a single value. Depth
// counts the documents around it.
func (m *Masker) Open(n *Node, d Document) *Node {
	if n == nil || n.documents[d] == nil || m.Depth >= MaxDocuments {
		return nil
	}
	switch {
	case n.opens&(1<<d) != 0:
	case n.expects != nil:
		return nil
	case d != InAny && n.shapes&Encoded == 0 && len(n.tagged) > 0: // JSON has no tags here
		return nil
	default:
		m.Revised = true
	}
	return n.documents[d]
}

// Embedded returns the node for a JSON object inside a text that is copied at the node, or nil if no mask searches there.
func (n *Node) Embedded() *Node {
	if n == nil {
		return nil
	}
	return n.embedded
}

// Opens reports whether a path names a document at the node.
func (n *Node) Opens() bool { return n != nil && n.opens != 0 }

// Inspects reports whether the content of a string at the node decides what happens to it.
func (n *Node) Inspects() bool {
	return n != nil && n.mask == nil && (n.stray != nil || n.expects != nil || n.Opens() || n.rest == nil && n.searching != nil)
}

// Strict reports whether only the shapes that the rule names may pass at the node.
func (n *Node) Strict() bool { return n != nil && n.strict }

// Stray reports whether the node is that of a value with another shape than its rule expects.
func (n *Node) Stray() bool { return n != nil && n.stray == n }

// HidesName reports whether a member's name is data that a strict rule hashes together with the value at the node.
func (n *Node) HidesName(name []byte) bool {
	return n != nil && n.hidesNames && !IsIdentifier(name)
}

// IsPlaceholder reports whether text is what Debezium writes for a large column that an update left unchanged: as it is, in
// base64, or as the UUID that is derived from it. Sinks skip such a column, so a masked placeholder would overwrite its value.
func IsPlaceholder[T string | []byte](text T) bool {
	switch string(text) {
	case "__debezium_unavailable_value", "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==", "b68a35a7-17ad-35b3-af2a-ae46edb4545a":
		return true
	}
	return false
}

// KeepsPlaceholder reports whether s is a placeholder that the node's mask leaves alone. Remove and Constant give a column one
// value, which a sink may write again.
func (m *Masker) KeepsPlaceholder(n *Node, s string) bool {
	keeps := n.mask.Kind != Remove && n.mask.Kind != Constant && IsPlaceholder(s)
	m.Revised = m.Revised || keeps
	return keeps
}
