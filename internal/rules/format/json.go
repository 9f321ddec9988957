package format

import (
	"bytes"
	"context"

	"github.com/go-json-experiment/json/jsontext"

	"lockstep/internal/rules/mask"
)

// JSON is one JSON value, which may follow a byte order mark or Confluent's framing. Its schema, if it has one, is a JSON Schema in
// the registry or that of Connect's envelope. Masking changes only the masked values and keeps every other byte.
type JSON struct {
	compiler compiler[*jsonSchema]
	connect  cache[uint64, *jsonSchema] // by the hash of the text; nil for a text that is no Connect schema
}

// NewJSON returns the format. Without a registry, schemas is nil and schema ids are ignored.
func NewJSON(schemas Schemas) *JSON {
	return &JSON{compiler: compiler[*jsonSchema]{schemas: schemas, schemaType: TypeJSON, compile: compileJSONSchema}}
}

// jsonDocument is the part of a key or value that masks apply to.
type jsonDocument struct {
	schema     *jsonSchema // nil if there is none
	start, end int
	payload    bool // of Connect's envelope
}

func (j *JSON) open(ctx context.Context, in *Input) (d jsonDocument, err error) {
	d.start, d.end = jsonStart(in.Data), len(in.Data)
	if j.compiler.schemas != nil && (in.Header != nil || d.start == FrameBytes) {
		d.schema, _, err = j.compiler.schemaOf(ctx, in)
	} else if payload := j.payloadOf(in.Data); payload.schema != nil {
		d = payload
	}
	return d, err
}

// Decode implements Format. Of repeated names the last counts.
func (*JSON) Decode(_ context.Context, in Input, only mask.Fields) (any, error) {
	return decodeJSON(in.Data, jsonStart(in.Data), only)
}

// Outline implements Format. Of Connect's envelope it has only the payload.
func (j *JSON) Outline(ctx context.Context, in Input) (*mask.Outline, error) {
	d, err := j.open(ctx, &in)
	if d.schema == nil {
		return nil, err
	}
	return d.schema.outline, nil
}

// Mask implements Format.
func (j *JSON) Mask(ctx context.Context, in Input, n *mask.Node, m *mask.Masker) ([]byte, error) {
	if d := j.afterKnownSchema(in.Data); d.schema != nil && in.Header == nil {
		if out, err := d.mask(in.Data, n, m); err == nil {
			return out, nil
		}
	}
	d, err := j.open(ctx, &in)
	if err != nil {
		return nil, err
	}
	return d.mask(in.Data, n, m)
}

func (d jsonDocument) mask(data []byte, n *mask.Node, m *mask.Masker) (_ []byte, err error) {
	if d.payload && n.MasksByName(EnvelopeSchema) { // the rule gives up the envelope
		d = jsonDocument{start: jsonStart(data), end: len(data)}
	}
	var t *jsonType
	if d.schema != nil {
		t, err = d.schema.root, m.Check(d.schema.outline, n)
	}
	if err != nil {
		return nil, err
	}
	if d.payload {
		m.Touches(n.Field(EnvelopeSchema))
		n = n.Field(envelopePayload)
	}
	w := jsonMasker{jsonReader: jsonReader{data: data[:d.end], at: d.start}, masker: m}
	if err := w.end(w.maskValue(t, n)); err != nil || w.out == nil {
		return data, err
	}
	out := append(w.out, data[w.copied:]...)
	if w.unsure {
		err = d.schema.validate(data[d.start:], out[d.start:])
	}
	return out, err
}

// jsonMasker reads one document, and builds its masked copy.
type jsonMasker struct {
	jsonReader
	masker *mask.Masker
	out    []byte
	copied int  // data up to here is in out, or was left out
	scale  int  // of the last VariableScaleDecimal
	unsure bool // only validation can show that the copy satisfies its JSON Schema
}

// cut leaves data[from:to] out of the copy.
func (w *jsonMasker) cut(from, to int) {
	if w.out == nil {
		w.out = make([]byte, 0, len(w.data)+128)
	}
	w.out, w.copied = append(w.out, w.data[w.copied:from]...), to
}

// maskValue masks the next value, whose type is nil if no schema describes it.
func (w *jsonMasker) maskValue(t *jsonType, n *mask.Node) (err error) {
	if !w.masker.Touches(n) {
		if n = nil; t == nil || !t.nests() || !w.masker.DeclaredOnly {
			_, err = w.readValue()
			return err
		}
	}
	kind, before := w.peek(), w.copied
	if kind != '{' && kind != '[' || t.replacedBy(n.Mask(), jsontext.Kind(kind)) {
		return w.replace(t, n)
	}
	err = w.maskContainer(t, n, kind)
	w.unsure = w.unsure || t != nil && t.limits != nil && w.copied != before
	return err
}

// replace masks the next value as a whole.
func (w *jsonMasker) replace(t *jsonType, n *mask.Node) error {
	raw, err := w.readValue()
	if err != nil || raw[0] == 'n' {
		return err
	}
	if n, err = n.AtScalar(); n == nil {
		return err
	}
	w.cut(w.at-len(raw), w.at)
	if t == nil || t.nullable && n.Removes() {
		return w.appendMasked(n, raw)
	}
	start := len(w.out)
	if err = w.appendTyped(t, n, raw); err == nil && !t.inEnvelope && (t.limits != nil || n.Mask().Kind == mask.Constant) {
		w.unsure = w.unsure || !t.accepts(w.out[start:])
	}
	return err
}

// jsonMember is what happens to a member of an object or list.
type jsonMember struct {
	typ  *jsonType
	node *mask.Node
	omit bool
}

// maskContainer masks what an object or list holds. A removed member goes with the comma before it, or after it if it is the first.
func (w *jsonMasker) maskContainer(t *jsonType, n *mask.Node, kind byte) error {
	err := w.enter()
	kept, removed := 0, false
	for read := 0; err == nil; read++ {
		previous := w.at
		if more, err := w.more(kind, read); !more {
			return err
		}
		var member jsonMember
		if kind == '[' {
			member = t.element(n.Element(), kept)
		} else if member, err = w.readMember(t, n); err != nil {
			break
		}
		if member.omit {
			w.masker.Touches(member.node)
			_, err = w.readValue()
			w.cut(previous, w.at)
			removed = true
			continue
		}
		if removed && kept == 0 {
			w.cut(previous, previous+bytes.IndexByte(w.data[previous:], ',')+1)
		}
		if kept++; member.node == nil && (member.typ == nil || !member.typ.nests()) {
			_, err = w.readValue()
		} else {
			err = w.maskValue(member.typ, member.node)
		}
	}
	return err
}

// readMember reads the name of an object's member.
func (w *jsonMasker) readMember(t *jsonType, n *mask.Node) (m jsonMember, err error) {
	name, err := w.readName()
	if err != nil {
		return m, err
	}
	m, err = w.member(t, n, name)
	if string(name) == "data_base64" && m.node.Mask() == nil && !m.node.Selected() && n.MasksByName("data") && bytes.Contains(w.data, []byte(`"specversion"`)) {
		return m, mask.Unreadablef("it is a CloudEvent whose data is in data_base64, which the masks of data do not reach; mask that field too")
	}
	return m, err
}

func (w *jsonMasker) member(t *jsonType, n *mask.Node, name []byte) (m jsonMember, err error) {
	if t != nil {
		if f := t.fields[string(name)]; f != nil {
			m.node, err = w.masker.Field(n, &f.Label)
			return jsonMember{f.typ, m.node, m.node.Removes() && !f.required}, err
		}
	}
	m.node = n.FieldBytes(name)
	if m.omit = m.node.Removes(); t == nil {
		return m, nil
	}
	var declared bool
	if m.typ, declared = t.other(name); !declared && w.masker.Omits(m.node) {
		if m.omit = true; w.masker.Distinct {
			err = errUndeclaredInKey
		}
	}
	return m, err
}
