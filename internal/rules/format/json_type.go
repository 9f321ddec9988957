package format

import (
	"slices"
	"sync"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"lockstep/internal/rules/mask"
)

// jsonSchema is a compiled JSON Schema or Connect schema.
type jsonSchema struct {
	root      *jsonType
	outline   *mask.Outline
	pruned    sync.Map           // of a Connect schema: from a strict rule's *mask.Node to the *jsonSchema that arrives
	text      string             // of a Connect schema
	validator *jsonschema.Schema // of a JSON Schema
	branches  bool               // one of its types has them
}

// jsonType is what masking needs to know of a value's schema. Nil is any value.
type jsonType struct {
	logicalType
	outline     mask.Outline
	nullable    bool
	connectType string               // such as int16 or bytes
	inEnvelope  bool                 // from Connect's envelope, and not from a JSON Schema
	schemas     []*jsonschema.Schema // of a JSON Schema: those that apply to the value
	limits      *jsonLimits          // nil if the schema demands only a type and required fields
	facts       schemaFacts

	fields   map[string]*jsonField
	isMap    bool                // names that are not in fields are declared too
	patterns []jsonschema.Regexp // those that match one are
	values   *jsonType           // of both
	tuple    []*jsonType         // the first elements of a list
	items    *jsonType           // the others
	minItems int
}

type jsonField struct {
	mask.Label
	typ      *jsonType
	required bool
}

var anyValue = &mask.Outline{Open: true}

// extendedJSON has the members in which MongoDB's documents hold a value of a fixed form.
var extendedJSON = map[string]*jsonType{
	"$oid":           {logicalType: logicalType{text: objectIDText}},
	"$numberDecimal": {logicalType: logicalType{text: numberText}},
	"$numberDouble":  {logicalType: logicalType{text: numberText}},
}

func (t *jsonType) outlined() *mask.Outline {
	if t == nil {
		return anyValue
	}
	return &t.outline
}

func (t *jsonType) addField(f *jsonField) {
	if t.fields == nil {
		t.fields = map[string]*jsonField{}
	}
	t.fields[f.Names[0]] = f
	t.outline.Fields = append(t.outline.Fields, mask.OutlineField{Label: f.Label, Outline: f.typ.outlined()})
}

// nests reports whether the schema describes something inside the value.
func (t *jsonType) nests() bool {
	return t.fields != nil || t.patterns != nil || t.values != nil || t.items != nil || t.tuple != nil
}

// width returns the bits of one of Connect's integers, or else 0.
func (t *jsonType) width() int { return connectWidths[t.connectType] }

var connectWidths = map[string]int{"int8": 8, "int16": 16, "int32": 32, "int64": 64}

// replacedBy reports whether a mask, which may be nil, replaces an object or list as a whole instead of value by value.
func (t *jsonType) replacedBy(k *mask.Mask, kind jsontext.Kind) bool {
	switch {
	case k == nil:
		return false
	case k.Kind == mask.Constant:
		return t == nil || sameType(jsontext.Value(k.Value), kind)
	}
	return k.Kind == mask.Remove && (t == nil || t.nullable)
}

// element is for the element of a list that follows i others in the copy.
func (t *jsonType) element(n *mask.Node, i int) jsonMember {
	switch {
	case t == nil:
		return jsonMember{node: n, optional: true}
	case i < len(t.tuple):
		return jsonMember{typ: t.tuple[i], node: n, optional: i >= t.minItems}
	}
	return jsonMember{typ: t.items, node: n, optional: i >= t.minItems}
}

// other returns the type of a member that is not in fields, and whether the schema declares it.
func (t *jsonType) other(name []byte) (_ *jsonType, declared bool) {
	if t.isMap || slices.ContainsFunc(t.patterns, func(re jsonschema.Regexp) bool { return re.MatchString(string(name)) }) {
		return t.values, true
	}
	return nil, false
}
