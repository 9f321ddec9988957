package fields

import (
	"maps"
	"slices"
	"strings"

	"lockstep/internal/rules"
)

// Inventory collects the fields of one topic's records. Its zero value is empty.
type Inventory struct {
	root    node
	records int
	equal   map[keyPair]int // in how many records
	types   []string        // of the records, as recordType returns them
}

// node is one step of the paths that were seen.
type node struct {
	children map[string]*node // by step
	field    *Field           // nil if no path ends here
	declared bool
	isMap    bool // its child Every stands for names that are data

	record        int // the last one that had it
	width, widest int // its children in that record, and the most in any
	presence
}

func (n *node) child(step string) *node {
	if n.children == nil {
		n.children = map[string]*node{}
	}
	if n.children[step] == nil {
		n.children[step] = &node{}
	}
	return n.children[step]
}

func (n *node) steps() []string { return slices.Sorted(maps.Keys(n.children)) }

// onlyDocuments reports whether all fields below n were inside a string or bytes.
func (n *node) onlyDocuments() bool {
	return !slices.ContainsFunc(n.steps(), func(step string) bool { return !IsDocument(step) })
}

// Add adds the fields of one record.
func (v *Inventory) Add(record []rules.Field) {
	v.records++
	found := make([]*Field, 0, len(record))
	for _, f := range record {
		n := &v.root
		for _, step := range Steps(f.Path) {
			next := n.child(step)
			if next.record != v.records {
				next.record, next.width = v.records, 0
				n.width++
				n.widest = max(n.widest, n.width)
			}
			n, next.declared = next, next.declared || f.Declared
		}
		if n.field == nil {
			n.field = &Field{namesPerson: namesPerson(f.Path), tellsType: tellsType(f.Path)}
		}
		n.field.add(f)
		found = append(found, n.field)
	}
	v.compareWithKey(record)
	v.countPresent(record, found)
	v.addHolder(record, found)
}

// Finish returns the fields, sorted by path. Call it once, after the last Add.
func (v *Inventory) Finish() []*Field {
	personal := map[string]int{}
	for _, f := range v.list() {
		if len(f.Personal()) > 0 {
			maps.Copy(personal, f.values)
		}
	}
	rows := v.rows()
	for root, n := range v.root.children {
		n.collapseData(root, rows, personal)
		n.markPairs(false)
	}
	v.pairRows()
	all := v.list()
	v.linkKey()
	v.markRequired(all)
	markIdentifiers(all)
	return all
}

// list returns the fields with their present paths. It leaves out null where other records have an object or a document.
func (v *Inventory) list() (out []*Field) {
	var visit func(n *node, path string, inMap bool)
	visit = func(n *node, path string, inMap bool) {
		if f := n.field; f != nil && (len(n.children) == 0 || f.Stray || !f.Empty() && (f.count > 0 || !n.onlyDocuments())) {
			f.Path, f.InMap, f.Encloses, f.envelope = path, f.InMap || inMap, len(n.children) > 0, v.envelopeOf(path)
			if f.envelope == noEnvelope && f.namesType() {
				f.envelope = typeName
			}
			out = append(out, f)
		}
		for step, c := range n.children {
			visit(c, path+step, inMap || step == Every && (n.isMap || len(n.children) > 1))
		}
	}
	visit(&v.root, "", false)
	slices.SortFunc(out, func(a, b *Field) int { return strings.Compare(a.Path, b.Path) })
	return out
}

func (v *Inventory) find(path string) *node {
	n := &v.root
	for _, step := range Steps(path) {
		if n = n.children[step]; n == nil {
			break
		}
	}
	return n
}

// Shown returns a record's path as Finish listed it, without names that are data.
func (v *Inventory) Shown(path string) (shown string) {
	n := &v.root
	for _, step := range Steps(path) {
		if shown != "" && n.children[step] == nil {
			step = Every
		}
		if shown, n = shown+step, n.children[step]; n == nil {
			break
		}
	}
	return shown
}
