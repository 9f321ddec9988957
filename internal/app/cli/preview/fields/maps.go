package fields

import (
	"slices"
	"strings"
)

// An object is taken for a map if the sample has this many times more names in it than any one record. Rows and whole records get
// more room, since a topic may hold several types.
const (
	mapSpread = 3
	rowSpread = 10
)

func anyName(string) bool { return true }

// collapseData replaces with Every the names in and below n that are data. personal has the values of personal fields.
func (n *node) collapseData(path string, personal map[string]bool) {
	row := path == Root(path) || slices.Contains(eventRoots, strings.TrimSuffix(strings.TrimSuffix(path, ".before"), ".after"))
	isData := func(step string) bool {
		name := Name(step)
		return n.undeclared(step) && (dataName(name) || personal[name] && !personalName("", name))
	}
	data := len(slices.DeleteFunc(n.steps(), func(step string) bool { return !isData(step) }))
	switch names := len(n.children); {
	case names > rowSpread*n.widest, 2*data > names, !row && (data > 0 || names > mapSpread*n.widest):
		n.collapse(anyName)
	case data > 0:
		n.collapse(isData)
	}
	for step, c := range n.children {
		c.collapseData(path+step, personal)
	}
}

func (n *node) undeclared(step string) bool { return step != Every && !n.children[step].declared }

// collapse merges the chosen children that no schema declares into the child Every.
func (n *node) collapse(chosen func(step string) bool) {
	n.isMap = true
	for _, step := range n.steps() {
		if n.undeclared(step) && chosen(step) {
			n.child(Every).merge(n.children[step])
			delete(n.children, step)
		}
	}
}

func (n *node) merge(o *node) {
	n.widest, n.isMap = max(n.widest, o.widest), n.isMap || o.isMap
	if f := n.field; f == nil {
		n.field = o.field
	} else if o.field != nil {
		f.learn(o.field)
		f.Clear, f.Masked, f.Replaced = f.Clear || o.field.Clear, f.Masked || o.field.Masked, f.Replaced || o.field.Replaced
	}
	for step, c := range o.children {
		n.child(step).merge(c)
	}
}
