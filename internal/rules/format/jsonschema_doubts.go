package format

import (
	"bytes"
	"maps"
	"slices"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/santhosh-tekuri/jsonschema/v6"
)

// Validating a masked document takes several times as long as masking it. Below allOf, anyOf and oneOf it can often be saved. A
// replacement that satisfies its subschemas in every branch breaks no branch, and nor does removing a member that none requires.
// That leaves a oneOf of which a second branch starts to match. None does if the branches exclude each other, or if the source's
// value satisfied its subschemas too.

// schemaFacts are what the compiler knows about changes to a value of a JSON Schema.
type schemaFacts struct {
	anyString, anyInteger bool // every such value is valid
	contextual            bool // jsonType.schemas alone do not show whether a value is valid in its place

	// Of an object or a list:
	opaque      bool // it has demands that its members' types do not show
	overlapping bool // it may match two branches of a oneOf
	closed      bool // a branch may reject it just for having a member
}

func (c *jsonSchemaCompiler) buildFacts(t *jsonType, all []*jsonschema.Schema) {
	f, limited := &t.facts, false
	f.opaque = t.tuple != nil || t.values != nil && t.fields != nil
	for _, s := range all {
		keywords := c.keywords(s)
		limited = limited || hasAny(keywords, limitingKeywords...) || keywords == nil && s.Bool == nil
		f.opaque = f.opaque || limited || hasAny(keywords, "unevaluatedItems", "unevaluatedProperties")
		f.contextual = f.contextual || hasAny(keywords, "$dynamicRef", "$recursiveRef")
		f.overlapping = f.overlapping || overlap(s.OneOf)
		f.closed = f.closed || hasAny(keywords, "maxItems", "maxProperties", "propertyNames") || keywords["items"] == false ||
			keywords["additionalProperties"] == false || slices.ContainsFunc(slices.Collect(maps.Values(s.Properties)), isFalse)
	}
	f.anyString = !limited && t.validates([]byte(`""`))
	f.anyInteger = !limited && t.validates([]byte("0"))
	c.branches = c.branches || t.limits != nil && !f.opaque
}

func isFalse(s *jsonschema.Schema) bool { return s.Bool != nil && !*s.Bool }

// maxCompared is the number of branches up to which each pair is compared.
const maxCompared = 200

// overlap reports whether an object or a list may match two of the branches.
func overlap(branches []*jsonschema.Schema) bool {
	if len(branches) > maxCompared {
		return true
	}
	var earlier []demands
	for _, s := range branches {
		d := demands(nil).with(s)
		if slices.ContainsFunc(earlier, d.overlaps) {
			return true
		}
		earlier = append(earlier, d)
	}
	return false
}

// demands are subschemas that a value has to satisfy all.
type demands []*jsonschema.Schema

func (d demands) with(schemas ...*jsonschema.Schema) demands {
	for _, s := range schemas {
		if s != nil && !slices.Contains(d, s) {
			d = append(d, s).with(s.Ref).with(s.AllOf...)
		}
	}
	return d
}

func (d demands) overlaps(o demands) bool {
	return d.allow("array") && o.allow("array") || d.allow("object") && o.allow("object") && !d.exclude(o) && !o.exclude(d)
}

func (d demands) allow(kind string) bool {
	return !slices.ContainsFunc(d, func(s *jsonschema.Schema) bool { return s.Types != nil && !slices.Contains(s.Types.ToStrings(), kind) })
}

// exclude reports whether d requires a member that o forbids, or for which o has another constant.
func (d demands) exclude(o demands) bool {
	for _, s := range d {
		for _, name := range s.Required {
			if ours, theirs := d.constant(name), o.constant(name); o.forbid(name) || ours != "" && theirs != "" && ours != theirs {
				return true
			}
		}
	}
	return false
}

func (d demands) forbid(name string) bool {
	return slices.ContainsFunc(d, func(s *jsonschema.Schema) bool {
		return s.AdditionalProperties == false && s.Properties[name] == nil && len(s.PatternProperties) == 0
	})
}

// constant returns the only string that a member may be, or "".
func (d demands) constant(name string) (text string) {
	for _, s := range d {
		switch p := s.Properties[name]; {
		case p == nil, text != "":
		case p.Const != nil:
			text, _ = (*p.Const).(string)
		case p.Enum != nil && len(p.Enum.Values) == 1:
			text, _ = p.Enum.Values[0].(string)
		}
	}
	return text
}

// doubts collects, while a document is masked, whether only validation can show that the copy satisfies its JSON Schema.
type doubts struct {
	watching    bool // the schema has branches, so each change is examined
	overlapping int  // how many of the objects and lists around the present value are

	rejected bool // a replacement fails its own subschemas
	limited  bool // something changed in an object or a list with limits
	unproven bool // a change may break a limit of what is around it
}

func (d *doubts) enter(t *jsonType) {
	if t != nil && t.facts.overlapping {
		d.overlapping++
	}
}

func (d *doubts) leave(t *jsonType, changed bool) {
	if t != nil && t.facts.overlapping {
		d.overlapping--
	}
	if t != nil && changed {
		d.limited = d.limited || t.limits != nil
		d.unproven = d.unproven || t.facts.opaque
	}
}

func (d *doubts) replaced(t *jsonType, source, masked jsontext.Value, constant bool) {
	if t.limits != nil || constant {
		d.rejected = d.rejected || !t.accepts(masked)
	} else if d.watching {
		d.unproven = d.unproven || !t.accepts(masked)
	}
	if d.watching {
		d.unproven = d.unproven || !t.decides(masked) || d.mayFreeBranch(t, source)
	}
}

func (d *doubts) omitted(container, t *jsonType, source jsontext.Value) {
	if d.watching && d.overlapping > 0 && container != nil {
		d.unproven = d.unproven || container.facts.closed || t != nil && d.mayFreeBranch(t, source)
	}
}

// mayFreeBranch reports whether a source's value may be all that keeps a second branch of a oneOf from matching.
func (d *doubts) mayFreeBranch(t *jsonType, source jsontext.Value) bool {
	return d.overlapping > 0 && (!t.decides(source) || !t.accepts(source))
}

// decides reports whether accepts has the same result as validating the value in its document.
func (t *jsonType) decides(v jsontext.Value) bool {
	return !t.facts.contextual && v.Kind() != '{' && v.Kind() != '['
}

// needValidation is also true for a document that validation may be unable to read, which makes its record unreadable.
func (d *doubts) needValidation(x *JSONIndex) bool {
	return d.rejected || d.limited && (d.unproven || x.irregular || !x.complete() || slices.ContainsFunc(x.values, x.mayBeInfinite))
}

// mayBeInfinite reports whether a value is a number with a hundred digits, or with three in its exponent.
func (x *JSONIndex) mayBeInfinite(v JSONValue) bool {
	if c := x.Kind(&v); c != '-' && !isDigit(c) {
		return false
	}
	text := x.Text(&v)
	exponent := max(bytes.IndexByte(text, 'e'), bytes.IndexByte(text, 'E'))
	return len(text) >= 100 || exponent >= 0 && len(bytes.TrimLeft(text[exponent+1:], "+-")) >= 3
}
