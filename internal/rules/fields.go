package rules

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/internal/rules/format"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

// Field is a single value of a source record, or a field that only its schema has. Value is in clear, and so may be names in Path.
type Field struct {
	Path     string // as masks write it; it repeats for the elements of a list
	Name     string // the last one in Path
	Type     string // such as string, integer or date
	Tags     []string
	Value    string     // "" if it is null or absent
	Declared bool       // by a schema; otherwise names in Path come from the record
	InMap    bool       // a [*] in Path stands for names, which are data, and not for the elements of a list
	With     mask.Kind  // what the rule does to it; "" if it stays in clear
	Mask     string     // the name of the mask that does it, if one does
	Unread   mask.Kind  // the realistic mask that cannot read Value; With is then mask.Hash
	Shape    mask.Shape // of Value; without one, those that its declared type can have
	Stray    bool       // With removes or hashes it only because the rule expects another shape, or a mask cannot search it
	List     string     // the short JSON list of integers that it is an element of, which may be a date
	Result   *Field     // in a Trace, what a mask has put in its place; it has a shorter path if it replaces an object or a list
}

// maxAbsent bounds the places that only a record's schema has. Types that contain each other have very many.
const maxAbsent = 20_000

// fields lists a record's fields, without Connect's schema and the headers that name schemas.
func (t *Topic) fields(ctx context.Context, r batch.Record, keyMasked bool, outcome Outcome) ([]Field, error) {
	l := lister{masker: mask.NewMasker(t.set.key)}
	l.declaredOnly = l.masker.Touches(t.rule.key)
	if err := l.part(ctx, t.keyOf(&r)); err != nil {
		return nil, err
	}
	ofKey := len(l.fields)
	l.declaredOnly = t.rule.NamesFields()
	if err := l.part(ctx, t.valueOf(&r)); err != nil {
		return nil, err
	}
	l.format = format.Text{}
	for _, h := range r.Headers {
		if name := string(h.Key); schemaHeaders[name] == "" {
			n, omit := t.headerNode(h, keyMasked, l.masker)
			at := place{Field: Field{Path: mask.Child(mask.RootHeaders, name), Name: name}, node: n, omitted: omit}
			at.Shape = l.shapeOf(at.Type, asText(h.Value))
			l.add(at, asText(h.Value))
		}
	}
	for i := ofKey; outcome == Tombstoned && i < len(l.fields); i++ {
		l.fields[i].With = mask.Remove
	}
	return l.fields, nil
}

// lister walks a decoded value together with its schema and its masks.
type lister struct {
	masker *mask.Masker
	format format.Format // of the part
	fields []Field
	within []*mask.Outline // the schemas of the enclosing values
	absent int

	declaredOnly bool // the part loses the fields that its schema lacks
}

// place is where the walk is.
type place struct {
	Field
	node    *mask.Node
	omitted bool // although node does not say so
}

func (p place) child(name string, n *mask.Node) place {
	p.Path, p.Name, p.node = mask.Child(p.Path, name), name, n
	p.InMap = p.InMap || strings.HasSuffix(p.Path, "[*]")
	return p
}

func (p place) every(n *mask.Node) place {
	p.Path, p.node = p.Path+"[*]", n
	return p
}

func (l *lister) part(ctx context.Context, p part) error {
	if p.Data == nil || p.format == nil {
		return nil
	}
	outline, err := p.format.Outline(ctx, p.Input)
	if err != nil && !mask.IsUnreadable(err) {
		return err
	}
	v := p.decoded(ctx, p.Data)
	_, enveloped := p.payload()
	if object, _ := v.(map[string]any); enveloped && p.node.MasksByName(format.EnvelopeSchema) {
		outline = nil
	} else if enveloped {
		delete(object, format.EnvelopeSchema)
	}
	l.format = p.format
	l.walk(place{Field: Field{Path: p.root, Name: p.root, Declared: outline != nil}, node: p.node}, outline, v)
	return nil
}

func (l *lister) walk(at place, declared *mask.Outline, v any) {
	if v == nil && declared != nil {
		same := func(o *mask.Outline) bool { return slices.Equal(o.Alternatives(), declared.Alternatives()) }
		l.absent++
		if l.absent > maxAbsent || slices.ContainsFunc(l.within, same) {
			return
		}
	}
	l.within = append(l.within, declared)
	defer func() { l.within = l.within[:len(l.within)-1] }()
	o, before := declared.Merged(), len(l.fields)
	object, isObject := v.(map[string]any)
	list, isList := v.([]any)
	at.Type = o.Type
	if o.Compound && !l.selectsField(at.node, o) {
		l.single(at, o, v)
		return
	}
	switch {
	case isObject:
		at = l.enter(at, o, "{}", o.Shape())
	case isList:
		at = l.enter(at, o, integerList(list), mask.List)
	}
	l.walkObject(at, o, object)
	if len(list) == 0 && o.Items != nil {
		list = []any{nil}
	}
	for _, element := range list {
		l.walk(at.every(at.node.Element()), o.Items, element)
	}
	switch {
	case o.Compound:
	case v != nil && !isObject && !isList, v == nil && o.Type != "":
		l.single(at, o, v)
	case o.Open && len(l.fields) == before:
		l.add(at, v)
	}
}

// enter returns the place for the content of an object or a list. text is the container in JSON, or else an empty one of its kind.
func (l *lister) enter(at place, o *mask.Outline, text string, s mask.Shape) place {
	_, isJSON := l.format.(*format.JSON)
	isJSON = isJSON || l.masker.Depth > 0 && o.Open
	at.List = ""
	if isJSON && len(text) > len("[]") {
		at.List = text
	}
	if k := at.node.Mask(); isJSON && k != nil && k.Kind == mask.KeepForm {
		if whole := l.masker.Whole(at.node, text, !o.Open); whole != "" {
			at.omitted = at.omitted || len(whole) == len("[]")
			return at
		}
	}
	at.node = l.masker.Container(at.node, s)
	return at
}

// maxDateParts is the length of a list from a year down to nanoseconds.
const maxDateParts = 7

// integerList returns a short list of integers as JSON, and "[]" for any other.
func integerList(list []any) string {
	var numbers []string
	for _, element := range list {
		n, ok := element.(int64)
		if !ok || len(list) > maxDateParts {
			return "[]"
		}
		numbers = append(numbers, strconv.FormatInt(n, 10))
	}
	return "[" + strings.Join(numbers, ",") + "]"
}

func (l *lister) selectsField(n *mask.Node, o *mask.Outline) bool {
	return n.Mask() == nil && slices.ContainsFunc(o.Fields, func(f mask.OutlineField) bool { return n.Field(f.Names[0]).Selected() })
}

func (l *lister) walkObject(at place, o *mask.Outline, object map[string]any) {
	for _, f := range o.Fields {
		n, _ := l.masker.Field(at.node, &f.Label) // with an error, a record that has the field is not copied
		child := at.child(f.Names[0], n)
		child.Tags = slices.Concat(at.Tags, f.Tags)
		l.walk(child, f.Outline, object[f.Names[0]])
		delete(object, f.Names[0])
	}
	isMap := o.Values != nil && !o.Values.Open
	_, isProtobuf := l.format.(*format.Protobuf)
	entry := at
	entry.InMap = true
	if o.Values != nil && len(object) == 0 {
		l.walk(entry.every(at.node.Other()), o.Values, nil)
	}
	for _, name := range slices.Sorted(maps.Keys(object)) {
		if isMap {
			l.walk(entry.every(at.node.Field(name)), o.Values, object[name])
			continue
		}
		child := at.child(name, at.node.Field(name))
		child.Declared = false
		switch {
		case o.Open || o.Values != nil:
		case isProtobuf:
			child.node, child.omitted = nil, l.declaredOnly
		default:
			child.omitted = l.declaredOnly && child.node.OmitsUndeclared()
		}
		l.walk(child, nil, object[name])
	}
}

func (l *lister) add(at place, v any) {
	f := at.Field
	typeName, text := describeValue(v)
	f.Type, f.Value = cmp.Or(f.Type, typeName), text
	n := at.node.Unnamed()
	if v == nil && at.node.Selected() && at.node.Mask() == nil { // null fits each shape
		n = nil
	}
	f.Stray = n.Stray()
	if n != nil {
		f.With = n.Mask().Kind
		if n.Selected() {
			f.Mask = n.Mask().Path.String()
		}
		if f.With.Realistic() && f.With != mask.KeepForm && !at.omitted && !l.reads(n, f) {
			f.With, f.Unread = mask.Hash, f.With
		}
	}
	if at.omitted {
		f.With = mask.Remove
	}
	l.fields = append(l.fields, f)
}

// reads reports whether the node's realistic mask can read a field.
func (l *lister) reads(n *mask.Node, f Field) bool {
	switch f.Type {
	case "date", "timestamp":
		return f.With == mask.Date
	case "decimal":
		return f.With == mask.Noise || f.With == mask.Phone
	case "string", "email", "bytes", "integer", "number":
		_, ok := l.masker.Realistic(n, f.Value, mask.Limits{})
		return ok
	}
	return f.Value == ""
}

func describeValue(decoded any) (typeName, text string) {
	switch v := decoded.(type) {
	case nil:
		return "null", ""
	case string:
		return "string", v
	case []byte:
		return "bytes", string(v)
	case bool:
		return "boolean", strconv.FormatBool(v)
	case float64:
		return "number", strconv.FormatFloat(v, 'f', -1, 64)
	case time.Time:
		return "timestamp", v.Format(time.RFC3339Nano)
	case []any:
		return "list", ""
	case map[string]any:
		return "object", ""
	}
	return "integer", fmt.Sprint(decoded)
}
