package fields

import (
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/base/xslices"
	"lockstep/internal/rules/mask"
)

// An object is taken for a map if the sample has this many times more names in it than any one record. Rows and whole records get
// more room, since a topic may hold several types.
const (
	mapSpread = 3
	rowSpread = 10
)

func (n *node) undeclared(step string) bool { return !n.children[step].declared }

// collapseData replaces with Every the names in and below n that are data. personal has the values of personal fields.
func (n *node) collapseData(path string, rows map[*node]bool, personal map[string]int) {
	steps := Steps(path)
	row := len(steps) == 1 || rows[n] || IsDocument(steps[len(steps)-1])
	isData := func(step string) bool {
		name := Name(step)
		if name == "" {
			return false
		}
		if !n.undeclared(step) {
			return DeclaredData(name)
		}
		return dataName(name) || path != mask.RootHeaders && dottedName(name) || personal[name] > 0 && !personalName("", name) && !familiar(name)
	}
	data := len(xslices.Filter(n.steps(), isData))
	switch names := len(n.children); {
	case names > rowSpread*n.widest, 2*data > names, !row && (data > 0 || names > mapSpread*n.widest || n.listsPersons(path)):
		n.collapse(func(step string) bool { return n.undeclared(step) || data > 0 && !row || isData(step) })
	case data > 0:
		n.collapse(isData)
	}
	for step, c := range n.children {
		c.collapseData(path+step, rows, personal)
	}
}

var plural = regexp.MustCompile(`[^su]s$`)

// listsPersons reports whether an object such as read_by or shares has only names that mean nothing.
func (n *node) listsPersons(path string) bool {
	all := names(path)
	return len(all) > 0 && (endsIn(roles, all[len(all)-1]) || plural.MatchString(all[len(all)-1])) && !slices.ContainsFunc(n.steps(), func(step string) bool {
		name := Name(step)
		return name == "" || mongoWrappers[name] || familiar(name) || personalName("", name)
	})
}

var (
	// pairValue matches the words of the name under which a pair has its value. pairNames hold its name; in a list, pairKinds do too.
	pairValue = regexp.MustCompile(`^((string|text|int|double|number|bool|field|attribute|attr|property|meta|new|old) )?(values?|val|v|answers?)( (string|text|integer|quantity|boolean))?$`)
	pairNames = set(`name key k field attribute property question label`)
	pairKinds = set(`type kind code id system`)
)

// markPairs marks the values in and below n whose name is the value of a sibling. A list of such pairs is a map.
func (n *node) markPairs(inList bool) {
	var values []*node
	named := false
	for step, c := range n.children {
		name := Name(step)
		if pairValue.MatchString(strings.Join(words(name), " ")) {
			values = append(values, c)
		}
		named = named || c.field != nil && (endsIn(pairNames, name) || inList && pairKinds[strings.ToLower(name)])
		c.markPairs(step == Every)
	}
	switch {
	case !named:
	case inList && len(values) > 0 && len(n.children) <= len(values)+2:
		n.eachField(func(f *Field) { f.paired = true })
	default:
		for _, c := range values {
			c.eachField(func(f *Field) { f.paired = true })
		}
	}
}

func (n *node) eachField(visit func(*Field)) {
	if n.field != nil {
		visit(n.field)
	}
	for _, c := range n.children {
		c.eachField(visit)
	}
}

// collapse merges the chosen members into the child Every.
func (n *node) collapse(chosen func(step string) bool) {
	n.isMap = true
	for _, step := range n.steps() {
		if step != Every && !IsDocument(step) && chosen(step) {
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
		f.Stray = f.Stray || o.field.Stray
		f.Clear, f.Masked, f.Replaced = f.Clear || o.field.Clear, f.Masked || o.field.Masked, f.Replaced || o.field.Replaced
	}
	for step, c := range o.children {
		n.child(step).merge(c)
	}
}
