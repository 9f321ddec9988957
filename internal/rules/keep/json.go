package keep

import (
	"hash/crc32"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"lockstep/internal/rules/format"
	"lockstep/internal/rules/mask"
)

// selection is what an expression reads of a value in JSON.
type selection struct {
	whole   bool
	name    string // of the value in its object
	members []*selection
	element *selection // of each of a list's first elements, up to index last
	last    int64
}

func selectionOf(tree ast.NavigableExpr, variable string) *selection {
	root := &selection{}
	for _, e := range mentions(tree, variable) {
		root.add(e)
	}
	return root
}

// add adds the chain of literal names and indexes that starts at e. What the chain ends at may be used in any way.
func (s *selection) add(e ast.NavigableExpr) {
	parent, _ := e.Parent()
	switch step := stepOf(parent).(type) {
	case types.String:
		if s.member([]byte(step)) == nil {
			s.members = append(s.members, &selection{name: string(step)})
		}
		s.member([]byte(step)).add(parent)
	case types.Int:
		if s.element == nil {
			s.element = &selection{}
		}
		s.last = max(s.last, int64(step))
		s.element.add(parent)
	default:
		s.whole = true
	}
}

// stepOf returns the literal name or index that an expression selects, or nil.
func stepOf(e ast.NavigableExpr) ref.Val {
	if e == nil {
		return nil
	}
	if e.Kind() == ast.SelectKind {
		return types.String(e.AsSelect().FieldName())
	}
	switch call := e.AsCall(); call.FunctionName() {
	case operators.Index, operators.OptIndex, operators.OptSelect:
		return call.Args()[1].AsLiteral()
	}
	return nil
}

func (s *selection) member(name []byte) *selection {
	for _, m := range s.members {
		if m.name == string(name) {
			return m
		}
	}
	return nil
}

// JSONDecoder decodes what a filter reads of JSON, into the memory of its previous result. The zero value is ready to use.
type JSONDecoder struct {
	objects                []map[string]any
	lists                  []any // each is a []any, which would be allocated again whenever it became an interface
	usedObjects, usedLists int
	recent                 [256]single
}

// single is a short string or a number, as it is written and as CEL takes it. Filters mostly read fields with few different values.
type single struct {
	text  []byte
	value ref.Val
}

const (
	maxRecentBytes = 64
	// maxReused bounds the objects and lists that a decoder keeps. A record can repeat a name that the filter reads.
	maxReused = 1000
)

// recentHash has no seed, so the same values share a slot in every process. That costs only decoding them again.
var recentHash = crc32.MakeTable(crc32.Castagnoli)

// Decode returns Input.Key or Input.Value, as root says. It is valid until the next call.
func (d *JSONDecoder) Decode(f *Filter, root string, data []byte, x *format.JSONIndex) (any, error) {
	v, err := x.Read(data)
	if err != nil {
		return nil, err
	}
	use, selected := f.Value, f.inValue
	if root == mask.RootKey {
		use, selected = f.Key, f.inKey
	}
	if x.Irregular() { // its Fields decide whether the record is unreadable
		return x.Decode(v, use.Fields)
	}
	d.usedObjects, d.usedLists = 0, 0
	return d.value(x, v, selected), nil
}

// value takes a regular document, in which nothing fails to decode.
func (d *JSONDecoder) value(x *format.JSONIndex, v *format.JSONValue, s *selection) any {
	partly := !s.whole && d.usedObjects+d.usedLists < maxReused
	switch kind := x.Kind(v); {
	case kind == '{' && partly:
		return d.object(x, v, s)
	case kind == '[' && partly:
		return d.list(x, v, s)
	case kind != '{' && kind != '[' && len(x.Text(v)) <= maxRecentBytes:
		return d.single(x, v)
	}
	decoded, _ := x.Decode(v, nil)
	return decoded
}

func (d *JSONDecoder) object(x *format.JSONIndex, v *format.JSONValue, s *selection) map[string]any {
	if d.usedObjects == len(d.objects) {
		d.objects = append(d.objects, map[string]any{})
	}
	object := d.objects[d.usedObjects]
	d.usedObjects++
	clear(object)
	for member := range x.Members(v) {
		if below := s.member(x.Name(member)); below != nil {
			object[below.name] = d.value(x, member, below)
		}
	}
	return object
}

// list leaves out the elements after the last one that is read.
func (d *JSONDecoder) list(x *format.JSONIndex, v *format.JSONValue, s *selection) any {
	if d.usedLists == len(d.lists) {
		d.lists = append(d.lists, []any{})
	}
	at := d.usedLists
	d.usedLists++
	previous := d.lists[at].([]any)
	list := previous[:0]
	for element := range x.Members(v) {
		if s.element == nil || int64(len(list)) > s.last {
			break
		}
		list = append(list, d.value(x, element, s.element))
	}
	if len(list) != len(previous) {
		d.lists[at] = list
	}
	return d.lists[at]
}

func (d *JSONDecoder) single(x *format.JSONIndex, v *format.JSONValue) ref.Val {
	text := x.Text(v)
	recent := &d.recent[crc32.Checksum(text, recentHash)%uint32(len(d.recent))]
	if string(recent.text) != string(text) {
		decoded, _ := x.Decode(v, nil)
		*recent = single{append(recent.text[:0], text...), types.DefaultTypeAdapter.NativeToValue(decoded)}
	}
	return recent.value
}
