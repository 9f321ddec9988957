package mask

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
)

// Outline is what a schema declares about a value, in any format. Recursive types point to themselves.
type Outline struct {
	Type     string // of a single value, such as string or date
	Fields   []OutlineField
	Items    *Outline            // of a list
	Values   *Outline            // of a map, whose names are data
	Branches []*Outline          // of a union
	Open     bool                // the schema says nothing about the content
	Compound bool                // the fields together are one value of Type
	Packed   map[string]*Outline // of Protobuf's Any: the messages that its schema knows, by their full names

	checked sync.Map // from the *Node of a key or value to its *coverage
}

// OutlineField is a named field of an object.
type OutlineField struct {
	Label
	*Outline
}

// Merged returns one outline for all branches of a union. That of nil is open.
func (o *Outline) Merged() *Outline {
	if o == nil {
		return &Outline{Open: true}
	}
	if len(o.Branches) == 0 {
		return o
	}
	all := &Outline{}
	for _, b := range o.Branches {
		b = b.Merged()
		all.Type, all.Open, all.Items, all.Values = cmp.Or(all.Type, b.Type), all.Open || b.Open, either(all.Items, b.Items), either(all.Values, b.Values)
		if len(b.Fields) > 0 {
			all.Compound = b.Compound && len(all.Fields) == 0
		}
		for _, f := range b.Fields {
			i := slices.IndexFunc(all.Fields, func(other OutlineField) bool { return other.Names[0] == f.Names[0] })
			if i < 0 {
				all.Fields = append(all.Fields, f)
				continue
			}
			both := &all.Fields[i] // a tag that one branch lacks does not always mask the field
			both.Outline = either(both.Outline, f.Outline)
			both.Tags = slices.DeleteFunc(slices.Clone(both.Tags), func(tag string) bool { return !slices.Contains(f.Tags, tag) })
		}
	}
	return all
}

// Shape returns the shape of an object with this outline.
func (o *Outline) Shape() Shape {
	switch {
	case !o.Compound:
		return Object
	case o.Type == "geometry", o.Type == "bytes":
		return Object | Encoded
	}
	return Object | Number
}

// either returns the union of two outlines, which may be nil.
func either(a, b *Outline) *Outline {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}
	union := &Outline{}
	for _, o := range []*Outline{a, b} {
		for _, branch := range o.Alternatives() {
			if !slices.Contains(union.Branches, branch) {
				union.Branches = append(union.Branches, branch)
			}
		}
	}
	return union
}

// Alternatives returns the branches of a union, or else the outline itself.
func (o *Outline) Alternatives() []*Outline {
	if o != nil && len(o.Branches) > 0 {
		return o.Branches
	}
	return []*Outline{o}
}

// presence says whether a schema has a path.
type presence int

const (
	absent   presence = iota
	possible          // only a record can show it
	declared
)

// pathSearch looks for one path in an outline.
type pathSearch struct {
	steps []step
	seen  map[searched]bool
}

type searched struct {
	outline *Outline
	step    int
}

func (o *Outline) has(steps []step) presence {
	return pathSearch{steps, map[searched]bool{}}.from(o, 0)
}

func (p pathSearch) from(o *Outline, i int) (best presence) {
	switch {
	case o == nil || p.seen[searched{o, i}]:
		return absent
	case i == len(p.steps):
		return declared
	case o.Open, p.steps[i].document != 0:
		return possible
	}
	p.seen[searched{o, i}] = true
	s := p.steps[i]
	for _, branch := range o.Branches {
		best = max(best, p.from(branch, i))
	}
	for _, f := range o.Fields {
		if s.every || s.tag && slices.Contains(f.Tags, s.name) || !s.tag && slices.Contains(f.Names, s.name) {
			best = max(best, p.from(f.Outline, i+1))
		}
		if s.deep {
			best = max(best, p.from(f.Outline, i))
		}
	}
	if s.every {
		return max(best, p.from(o.Items, i+1), p.from(o.Values, i+1))
	}
	if s.deep {
		best = max(best, p.from(o.Values, i))
	}
	return max(best, p.from(o.Items, i), min(possible, p.from(o.Values, i+1)))
}

// coverage is how the masks of a key or value relate to one schema.
type coverage struct {
	declared []int
	err      error
}

// Check returns an *Unreadable with Missing if a schema lacks the path of a mask that needs it. n is the node of the key or value.
// Masks that the schema declares count as matched: the field may be null, or in an empty list.
func (m *Masker) Check(o *Outline, n *Node) error {
	if n == nil || len(n.rooted) == 0 {
		return nil
	}
	stored, ok := o.checked.Load(n)
	if !ok {
		stored, _ = o.checked.LoadOrStore(n, o.cover(n.rooted))
	}
	c := stored.(*coverage)
	m.match(c.declared)
	return c.err
}

func (o *Outline) cover(masks []indexedMask) *coverage {
	c := &coverage{}
	var missing []string
	hint := ""
	for _, m := range masks {
		switch steps := m.Path.steps[1:]; o.has(steps) {
		case declared:
			c.declared = append(c.declared, m.index)
		case absent:
			if m.MayMiss() {
				continue
			}
			missing = append(missing, m.Path.text)
			if root := m.Path.Root(); o.has(append([]step{{name: "payload"}}, steps...)) == declared {
				hint = " (it has " + root + ".payload" + m.Path.text[len(root):] + ")"
			}
		case possible:
		}
	}
	if len(missing) > 0 {
		c.err = &Unreadable{Missing: missing, Why: fmt.Sprintf(
			"its schema has no field %s%s; if the field has another name now, mask that; a mask that only some schemas have needs optional: true",
			strings.Join(missing, ", "), hint)}
	}
	return c
}
