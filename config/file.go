package config

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"lockstep/internal/base/input"
	"lockstep/internal/base/mm2config"
)

const (
	// maxNodes bounds the YAML nodes that aliases and merge keys may expand a small file into.
	maxNodes = 200_000
	// maxEntries bounds the clusters and the links: some checks compare each with every other.
	maxEntries = 1000
)

// fileReader walks the nodes of a YAML file along the schema.
type fileReader struct {
	*reader
	name  string
	text  string
	lines []string // of text, once they are needed
	layer layer
	nodes int // visited so far
}

// readFile parses a YAML file. ok is false if data is not YAML or was not read to its end, so that missing keys cannot be determined.
func (r *reader) readFile(name string, data []byte) (l layer, ok bool) {
	text, err := input.Text(data)
	if err != nil {
		fault := Fault{Place: Place{File: name, Line: 1}, What: err.Error()}
		if bad, ok := errors.AsType[*input.LineError](err); ok {
			fault.Place.Line, fault.What = bad.Line, bad.Problem
		}
		r.faults = append(r.faults, fault)
		return layer{}, false
	}
	if javaProperty.MatchString(text) {
		r.faults = append(r.faults, Fault{Place: Place{File: name, Line: 1}, What: propertiesFault})
		return layer{}, false
	}
	if mm2config.Recognize(text) {
		r.faults = append(r.faults, Fault{Place: Place{File: name, Line: 1}, What: "this is a configuration of MirrorMaker 2: " + mm2Remedy})
		return layer{}, false
	}
	f := &fileReader{reader: r, name: name, text: text, layer: layer{}}
	ok = f.document(text)
	if len(r.faults) > 0 {
		if bad := input.UnusualBlank(text); bad != nil {
			r.faults, ok = []Fault{lineFault(name, bad)}, false
		}
	}
	return f.layer, ok
}

func (f *fileReader) document(text string) (ok bool) {
	var doc, second yaml.Node
	dec := yaml.NewDecoder(strings.NewReader(text))
	err := dec.Decode(&doc)
	if errors.Is(err, io.EOF) {
		return true
	}
	if err == nil {
		err = dec.Decode(&second)
		if err == nil {
			f.report(Fault{Place: f.place(&second), What: "a second YAML document begins here; one file is one configuration"})
		}
	}
	if err != nil && !errors.Is(err, io.EOF) {
		f.report(lineFault(f.name, input.YAMLError(err, text)))
		return false
	}
	f.container(f.schema, nil, doc.Content[0])
	if f.nodes > maxNodes {
		what := fmt.Sprintf("has more than the limit of %d entries, counting what aliases repeat", maxNodes)
		f.faults = append(f.faults, Fault{Place: Place{File: f.name, Line: 1}, What: what})
	}
	return f.nodes <= maxNodes && !f.full()
}

func (f *fileReader) place(y *yaml.Node) Place { return Place{File: f.name, Line: y.Line} }

// visit counts a node, and reports whether reading continues.
func (f *fileReader) visit() bool {
	f.nodes++
	return f.nodes <= maxNodes && !f.full()
}

// container reads a section, a map of names or a list of sections.
func (f *fileReader) container(n *node, at path, y *yaml.Node) {
	y = target(y)
	if !f.visit() {
		return
	}
	switch {
	case isNull(y):
		if n.Optional {
			f.fault(Fault{Place: f.places[at.key()], What: "has nothing in it", Allowed: "{} to enable it with its defaults, or omit the key"}, at)
		}
	case n.Type == TypeSeq && len(y.Content) > maxEntries, n.Type == TypeMap && len(y.Content) > 2*maxEntries:
		f.fault(Fault{Place: f.place(y), What: fmt.Sprintf("has more than the limit of %d entries", maxEntries)}, at)
	case n.Type == TypeSeq && y.Kind == yaml.SequenceNode:
		for i, item := range y.Content {
			entry := at.add(index(i))
			f.note(entry, f.place(item))
			f.container(n.step(""), entry, item)
		}
	case n.Type != TypeSeq && y.Kind == yaml.MappingNode:
		f.mapping(n, at, y)
	default:
		f.wrongKind(n, at, y)
	}
}

func (f *fileReader) mapping(n *node, at path, y *yaml.Node) {
	for _, p := range f.pairs(at, y) {
		if !f.visit() {
			return
		}
		here, place := at.add(p.name), f.place(p.key)
		child := n.step(p.name)
		if child == nil && p.afterPassword {
			f.fault(Fault{Place: place, What: hiddenKey, Allowed: strings.Join(n.names(), ", ")}, at)
			continue
		}
		if child == nil {
			f.unknown(n, here, place, path.String)
			continue
		}
		if n.Type == TypeMap && !f.nameOK(child, here, place) {
			continue
		}
		f.note(here, place)
		if child.container() {
			f.container(child, here, p.value)
		} else {
			f.leafValue(child, here, p.value)
		}
	}
}

// nameOK checks a name that the operator chose as a key.
func (f *fileReader) nameOK(child *node, here path, place Place) bool {
	wrong := child.judgeEntry(here[len(here)-1])
	if wrong != "" {
		f.fault(Fault{Place: place, What: wrong, Allowed: child.Allowed}, here)
	}
	return wrong == ""
}

func (f *fileReader) leafValue(n *node, at path, y *yaml.Node) {
	y = target(y)
	place := f.place(y)
	switch {
	case isNull(y):
		f.fault(Fault{Place: place, What: "has no value", Allowed: n.allowed()}, at)
	case n.multiline && f.startsWithTag(y):
		f.fault(Fault{Place: place, What: "starts with !, which YAML reads as a tag and not as part of the text: put it in quotes"}, at)
	case n.Type == TypeList && y.Kind == yaml.SequenceNode:
		f.list(n, at, y)
	case n.Single && plainScalar(y):
		f.list(n, at, &yaml.Node{Kind: yaml.SequenceNode, Line: y.Line, Content: []*yaml.Node{y}})
	case n.pairs && y.Kind == yaml.MappingNode:
		f.list(n, at, f.pairsAsList(at, y))
	case n.Type != TypeList && plainScalar(y):
		if v, ok := f.value(n, at, y.Value, place); ok {
			f.layer[at.key()] = v
		}
	default:
		f.wrongKind(n, at, y)
	}
}

// startsWithTag reports whether a node is written with a leading "!". The parser drops a lone one, and the negation of an
// expression with it.
func (f *fileReader) startsWithTag(y *yaml.Node) bool {
	if f.lines == nil {
		f.lines = strings.Split(f.text, "\n")
	}
	if y.Line < 1 || y.Line > len(f.lines) {
		return false
	}
	column := 0
	for _, r := range f.lines[y.Line-1] {
		if column++; column == y.Column {
			return r == '!'
		}
	}
	return false
}

func (f *fileReader) list(n *node, at path, y *yaml.Node) {
	f.note(at, f.place(y))
	if n.addresses && slices.ContainsFunc(y.Content, func(item *yaml.Node) bool { return hasLogin(target(item).Value) }) {
		f.fault(Fault{Place: f.place(y), What: loginInAddress, Allowed: n.allowed()}, at)
		return
	}
	texts, ok := []string{}, true
	for i, item := range y.Content {
		item = target(item)
		if !f.visit() {
			return
		}
		if !plainScalar(item) {
			f.entryFault(n, at, i, "is "+kind(item)+", not a text", f.place(item))
			ok = false
			continue
		}
		ok = f.entry(n, at, i, item.Value, f.place(item)) && ok
		texts = append(texts, item.Value)
	}
	if ok {
		f.layer[at.key()] = texts
	}
}

// pairsAsList returns a section as a list of name=value. A value that is no text stays as it is, for list to report.
func (f *fileReader) pairsAsList(at path, y *yaml.Node) *yaml.Node {
	list := &yaml.Node{Kind: yaml.SequenceNode, Line: y.Line}
	for _, p := range f.pairs(at, y) {
		item := target(p.value)
		if plainScalar(item) {
			item = &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: p.name + "=" + item.Value, Line: item.Line}
		}
		list.Content = append(list.Content, item)
	}
	return list
}

func (f *fileReader) wrongKind(n *node, at path, y *yaml.Node) {
	want := map[Type]string{TypeSection: "a section", TypeMap: "a section", TypeSeq: "a list", TypeList: "a list"}[n.Type]
	want = cmp.Or(want, "a single value")
	allowed := n.allowed()
	if n.Type == TypeSection {
		allowed = strings.Join(n.names(), ", ")
	}
	if n.Optional {
		allowed = "{}, or a section of " + allowed
	}
	f.fault(Fault{Place: f.place(y), What: "is " + kind(y) + ", not " + want, Allowed: allowed}, at)
}

// kind names the form of a node. It never shows its content.
func kind(y *yaml.Node) string {
	switch {
	case y.Kind == yaml.SequenceNode:
		return "a list"
	case y.Kind == yaml.MappingNode:
		return "a section"
	case isNull(y):
		return "nothing"
	case !plainScalar(y):
		return "a value with a YAML tag"
	default:
		return "a single value"
	}
}

// target resolves YAML aliases.
func target(y *yaml.Node) *yaml.Node {
	for y.Kind == yaml.AliasNode {
		y = y.Alias
	}
	return y
}

func isNull(y *yaml.Node) bool { return y.Kind == yaml.ScalarNode && y.ShortTag() == "!!null" }

// plainScalar reports whether a node is a scalar whose text is used literally. That includes numbers and times, so that a rack
// may be called 1.
func plainScalar(y *yaml.Node) bool {
	if y.Kind != yaml.ScalarNode {
		return false
	}
	switch y.ShortTag() {
	case "!!str", "!!int", "!!float", "!!bool", "!!timestamp":
		return true
	}
	return false
}
