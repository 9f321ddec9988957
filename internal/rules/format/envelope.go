package format

import (
	"bytes"
	"cmp"
	"encoding/json"
	"hash/maphash"
	"slices"

	"lockstep/internal/rules/mask"
)

// The two members of the envelope that Kafka Connect's JsonConverter writes with schemas.enable.
const (
	EnvelopeSchema  = "schema"
	envelopePayload = "payload"
)

// Payload returns the payload of Connect's envelope, if data is one.
func (j *JSON) Payload(data []byte) ([]byte, bool) {
	d := j.payloadOf(data, nil)
	return data[d.start:d.end], d.schema != nil
}

// afterKnownSchema returns what follows a known schema in JsonConverter's own layout, which saves parsing most of the record. It is
// the payload if it is valid JSON.
func (j *JSON) afterKnownSchema(data []byte) jsonDocument {
	rest, ok := bytes.CutPrefix(data, []byte(`{"schema":`))
	if !ok || !mayBeConnectSchema(rest) || data[len(data)-1] != '}' {
		return jsonDocument{}
	}
	text, payload, _ := bytes.Cut(rest[:len(rest)-1], []byte(`,"payload":`))
	s, _ := j.knownSchema(text)
	return jsonDocument{s, len(data) - 1 - len(payload), len(data) - 1, true}
}

// payloadOf returns a document without a schema if data is no envelope. x may be nil.
func (j *JSON) payloadOf(data []byte, x *JSONIndex) jsonDocument {
	if !mayBeEnvelope(data) {
		return jsonDocument{}
	}
	if x == nil {
		x = borrowIndex()
		defer x.release()
	}
	root, err := x.Read(data)
	if err != nil || x.Kind(root) != '{' {
		return jsonDocument{}
	}
	var d jsonDocument
	for v := range x.Members(root) {
		switch name := x.Name(v); {
		case string(name) == envelopePayload && !d.payload:
			d.start, d.end, d.payload = int(v.text.from), int(v.text.to), true
		case string(name) == EnvelopeSchema && d.schema == nil:
			d.schema = j.connectSchema(x.Text(v))
			if d.schema == nil {
				return jsonDocument{}
			}
		default:
			return jsonDocument{}
		}
	}
	if !d.payload {
		return jsonDocument{}
	}
	return d
}

// mayBeEnvelope looks at the first member of an object.
func mayBeEnvelope(data []byte) bool {
	i := skipSpace(data, jsonStart(data))
	if byteAt(data, i) != '{' {
		return false
	}
	first := data[skipSpace(data, i+1):]
	if rest, ok := bytes.CutPrefix(first, []byte(`"schema"`)); ok {
		colon := skipSpace(rest, 0)
		return colon < len(rest) && mayBeConnectSchema(rest[skipSpace(rest, colon+1):])
	}
	return bytes.HasPrefix(first, []byte(`"payload"`)) && bytes.Contains(first, []byte(`"schema"`))
}

// mayBeConnectSchema reports whether text starts as an object or null does. Other records often have a name or a version in "schema".
func mayBeConnectSchema(text []byte) bool { return byteAt(text, 0) == '{' || byteAt(text, 0) == 'n' }

var schemaSeed = maphash.MakeSeed()

func (j *JSON) knownSchema(text []byte) (*jsonSchema, bool) {
	s, ok := j.connect.get(maphash.Bytes(schemaSeed, text))
	if s != nil && s.text != string(text) {
		return nil, false
	}
	return s, ok
}

// connectSchema returns nil if text is neither a Connect schema nor null, which stands for a payload without one.
func (j *JSON) connectSchema(text []byte) *jsonSchema {
	if !mayBeConnectSchema(text) {
		return nil
	}
	s, ok := j.knownSchema(text)
	if ok {
		return s
	}
	s = compileConnectSchema(text)
	j.connect.put(maphash.Bytes(schemaSeed, text), s, maxCompiled)
	return s
}

func compileConnectSchema(text []byte) *jsonSchema {
	var parsed *connectSchema
	if json.Unmarshal(text, &parsed) != nil || parsed != nil && !parsed.valid() {
		return nil
	}
	var envelope jsonType
	s := &jsonSchema{root: parsed.compile(), outline: &envelope.outline, text: string(text)}
	envelope.addField(&jsonField{Label: mask.Label{Names: []string{envelopePayload}}, typ: s.root})
	return s
}

// connectSchema is a schema as JsonConverter writes it.
type connectSchema struct {
	Type       string            `json:"type"`
	Optional   bool              `json:"optional"`
	Name       string            `json:"name"`
	Parameters map[string]string `json:"parameters"`
	Field      string            `json:"field"` // its name in a struct
	Fields     []*connectSchema  `json:"fields"`
	Items      *connectSchema    `json:"items"`
	Keys       *connectSchema    `json:"keys"`
	Values     *connectSchema    `json:"values"`
}

var connectTypeNames = map[string]string{
	"int8": "integer", "int16": "integer", "int32": "integer", "int64": "integer", "float": "number", "double": "number",
	"boolean": "boolean", "string": "string", "bytes": "bytes",
}

func (s *connectSchema) valid() bool {
	switch {
	case s == nil:
		return false
	case s.Type == "struct":
		return s.Fields != nil && !slices.ContainsFunc(s.Fields, func(f *connectSchema) bool { return !f.valid() })
	case s.Type == "array":
		return s.Items.valid()
	case s.Type == "map":
		return s.Keys.valid() && s.Values.valid()
	}
	return connectTypeNames[s.Type] != ""
}

func (s *connectSchema) compile() *jsonType {
	if s == nil {
		return nil
	}
	t := &jsonType{logicalType: connectLogical(s.Type, s.Name, s.Parameters), nullable: s.Optional, connectType: s.Type, inEnvelope: true}
	switch {
	case s.Type == "struct":
		t.fields = map[string]*jsonField{}
		for _, f := range s.Fields {
			t.addField(&jsonField{mask.Label{Names: []string{f.Field}}, f.compile(), !f.Optional})
		}
		t.setStruct(s.Name)
	case s.Type == "array":
		t.items = s.Items.compile()
	case s.Type == "map" && s.Keys.Type == "string":
		t.isMap, t.values = true, s.Values.compile()
		t.outline.Values = t.values.outlined()
	case s.Type == "map": // a list of pairs
		key, value := s.Keys.compile(), s.Values.compile()
		t.items = &jsonType{tuple: []*jsonType{key, value}, minItems: 2, connectType: "array", inEnvelope: true}
		t.items.outline.Items = &mask.Outline{Branches: []*mask.Outline{value.outlined(), key.outlined()}}
	}
	if t.items != nil {
		t.outline.Items = t.items.outlined()
	}
	t.outline.Type = cmp.Or(t.name, connectTypeNames[s.Type])
	return t
}

// setStruct gives the fields of a struct the logical types that its name implies.
func (t *jsonType) setStruct(name string) {
	var parts map[string]logicalType
	t.name, parts = connectStruct(name)
	t.outline.Compound = t.name != ""
	for _, f := range t.fields {
		f.Part = t.outline.Compound
	}
	for field, l := range parts {
		if f := t.fields[field]; f != nil && f.typ != nil {
			f.typ.logicalType = l
		}
	}
}

// holdsText reports whether a JSON text is a value of a Connect type.
func (t *jsonType) holdsText(text string) bool {
	v, err := decodeJSON([]byte(text), 0, nil)
	return err == nil && v != nil && t.holds(v)
}

func (t *jsonType) holds(decoded any) bool {
	switch v := decoded.(type) {
	case nil:
		return t.nullable
	case bool:
		return t.connectType == "boolean"
	case string:
		return t.connectType == "string" && (t.text == nil || t.text.valid(v)) || t.connectType == "bytes" && isBase64(v)
	case []any:
		ok := t.items != nil || len(v) == len(t.tuple) && t.tuple != nil
		for i, element := range v {
			ok = ok && t.element(nil, i).typ.holds(element)
		}
		return ok
	case map[string]any:
		return t.holdsObject(v)
	case int64:
		if w := t.width(); w > 0 {
			return v>>(w-1) == v>>63
		}
	}
	return connectTypeNames[t.connectType] == "number" || t.logical == logicalDecimal
}

func (t *jsonType) holdsObject(object map[string]any) bool {
	ok := t.fields != nil || t.isMap
	for name, f := range t.fields {
		ok = ok && f.typ.holds(object[name])
	}
	for _, v := range object {
		ok = ok && (!t.isMap || t.values.holds(v))
	}
	return ok
}
