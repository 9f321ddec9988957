package mask

import (
	"slices"
)

// Kind is what a mask does to a value.
type Kind string

// The kinds, as the configuration names them.
const (
	Remove   Kind = "remove"
	Constant Kind = "constant"
	Last     Kind = "last"
	Hash     Kind = "hash"
	Email    Kind = "email"
	Name     Kind = "name"
	Phone    Kind = "phone"
	Date     Kind = "date"
	Noise    Kind = "noise"
	KeepForm Kind = "form"
)

// Mask replaces the fields that its path selects.
type Mask struct {
	Path     Path
	Kind     Kind
	Value    string  // for Constant
	N        int     // for Last
	Days     int     // for Date: the largest shift; 0 is DefaultDays. With it, KeepForm shifts dates too
	Unit     string  // for Date: one of units, for numbers without a logical type
	Fraction float64 // for Noise: the largest change; 0 is defaultFraction
	// Optional lets a schema lack the path.
	Optional bool
}

// MayMiss reports whether a schema may lack the mask's field.
func (m Mask) MayMiss() bool { return m.Optional || m.Path.AnyDepth() }

// Node says what happens at one place of a record. A format reads a value like this:
//
//   - If Masker.Touches is false, the value is copied as it is.
//   - If Node.Removes, it is left out, or gets null or its type's zero where it cannot be.
//   - Null stays null. An object or list goes through Masker.Container, and is read further with Field or Element.
//   - A document that Masker.Open gives a node is read with that node.
//   - Anything else goes through Masker.Single, and then through the Masker's function for its type.
//
// A nil Node touches nothing.
type Node struct {
	mask     *Mask // of this value and everything in it
	ends     []int // paths that end here: indexes of masks, then of allowed fields
	fields   map[string]*Node
	nameBits uint64 // the nameBit of each of them, which saves most lookups
	other    *Node  // for names that are not in fields
	element  *Node
	inner    bool          // paths continue below
	expects  *Mask         // one whose path continues below
	rest     *Node         // for a value that no path selects
	tagged   []*Node       // for fields with a tag, in the order of the masks
	rooted   []indexedMask // in the node of a key or value: the masks that start there

	documents  [InAny + 1]*Node
	embedded   *Node    // for JSON inside other text
	opens      uint8    // has a bit for each Document that a path names here
	searching  []string // the masks with ** or a tag that look below
	unsearched *Node    // for content that those cannot search; nil in the key of a rule that hashes nothing

	strict     bool   // only shapes pass
	shapes     Shape  // that are allowed here, or that paths lead into
	stray      *Node  // for a value of another shape; nil if that is no reason to remove it
	entry      string // of the rule, under which such values are counted
	hidesNames bool
}

type indexedMask struct {
	Mask
	index int
}

func nameBit[T string | []byte](name T) uint64 {
	if len(name) == 0 {
		return 1
	}
	return 1 << ((11*byte(len(name)) + name[len(name)-1]) % 64)
}

// Field returns the node of an object's member or of a map's value.
func (n *Node) Field(name string) *Node { return n.FieldBytes([]byte(name)) }

// FieldBytes is Field for a name that is not a string yet.
func (n *Node) FieldBytes(name []byte) *Node {
	if n.MayName(name) {
		if f, ok := n.fields[string(name)]; ok {
			return f
		}
	}
	return n.Other()
}

// MayName is false for most of the names that no path has here, and quicker than FieldBytes.
func (n *Node) MayName(name []byte) bool { return n != nil && n.nameBits&nameBit(name) != 0 }

// Other returns the node of the members that no path names.
func (n *Node) Other() *Node {
	if n == nil {
		return nil
	}
	return n.other
}

// Label is what a schema calls a field.
type Label struct {
	Names []string // paths may use any one; the first is the usual one
	Tags  []string
	Part  bool // of a value whose Outline is Compound
}

// Field returns the node of a field of a schema. A mask by name comes before one by tag.
func (m *Masker) Field(n *Node, l *Label) (*Node, error) {
	if n == nil {
		return nil, nil
	}
	found, by := n.other, ""
	for _, name := range l.Names {
		if n.nameBits&nameBit(name) == 0 {
			continue
		}
		switch f, ok := n.fields[name]; {
		case !ok, by != "" && (f == found || found.Mask() != nil && f.masksAtAnyDepth() || f.Mask() == nil && found.masksAtAnyDepth()):
		case by == "", f.masksAtAnyDepth(), found.masksAtAnyDepth():
			found, by = f, name
		default:
			return nil, Unreadablef("the rule names one field of its schema both %s and %s; use one of the names", by, name)
		}
	}
	for _, tagged := range n.tagged {
		if slices.Contains(l.Tags, tagged.mask.Path.steps[1].name) && (found.Mask() == nil || !found.Selected()) {
			if m.Distinct && !tagged.mask.Kind.KeepsDistinct() {
				return nil, Unreadablef("its field %s has %s, but the key of a compacted topic can only be hashed, or get the mask email or form; add a mask that hashes the field",
					l.Names[0], tagged.mask.Path)
			}
			return tagged, nil
		}
	}
	if l.Part && found == n.rest && n.shapes&(Number|Encoded) != 0 {
		return nil, nil
	}
	return found, nil
}

func (n *Node) masksAtAnyDepth() bool { return n.Mask() != nil && n.mask.Path.AnyDepth() }

// Selected reports whether a mask or an allowed field ends at the node.
func (n *Node) Selected() bool { return n != nil && len(n.ends) > 0 }

// OmitsUndeclared reports whether a field that its schema lacks is removed: it is unless the rule masks it, or names it or a field in it.
func (n *Node) OmitsUndeclared() bool { return n.Mask() == nil && !n.Selected() && !n.Strict() }

// MasksByName reports whether a mask without ** names the field, or something in it.
func (n *Node) MasksByName(name string) bool {
	if n == nil {
		return false
	}
	f := n.fields[name]
	return f != nil && (f.expects != nil || f.mask != nil && !f.masksAtAnyDepth())
}

// Unnamed returns the node for content that has no name, such as an unknown Protobuf field.
func (n *Node) Unnamed() *Node {
	if n == nil || n.mask != nil {
		return n
	}
	return n.rest
}

// Element returns the node of a list's elements. A path without [*] also reaches into each element.
func (n *Node) Element() *Node {
	if n == nil {
		return nil
	}
	return n.element
}

// Mask returns the mask of this value and everything in it, or nil.
func (n *Node) Mask() *Mask {
	if n == nil {
		return nil
	}
	return n.mask
}

// Removes reports whether the value is to be left out.
func (n *Node) Removes() bool { return n.Mask() != nil && n.mask.Kind == Remove }
