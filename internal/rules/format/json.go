package format

import (
	"bytes"
	"context"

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

const byteOrderMark = "\xef\xbb\xbf"

// jsonStart returns where the JSON text starts in data.
func jsonStart(data []byte) int {
	if _, framed := SchemaID(data); framed {
		return FrameBytes
	}
	return len(data) - len(bytes.TrimPrefix(data, []byte(byteOrderMark)))
}

// LooksLikeJSON reports whether data starts as a JSON object, list or string does, or has Confluent's framing.
func LooksLikeJSON(data []byte) bool {
	if _, framed := SchemaID(data); framed {
		return true
	}
	text := bytes.TrimLeft(data[jsonStart(data):], " \t\r\n")
	return len(text) > 0 && bytes.IndexByte([]byte(`{["`), text[0]) >= 0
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
	} else if payload := j.payloadOf(in.Data, in.Index); payload.schema != nil {
		d = payload
	}
	return d, err
}

// Decode implements Format. Of repeated names the last counts.
func (*JSON) Decode(_ context.Context, in Input, only mask.Fields) (any, error) {
	if in.Index == nil {
		return decodeJSON(in.Data, jsonStart(in.Data), only)
	}
	v, err := in.Index.Read(in.Data)
	if err != nil {
		return nil, err
	}
	return in.Index.Decode(v, only)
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
	if in.Index == nil {
		in.Index = borrowIndex()
		defer in.Index.release()
	}
	if out, ok := j.maskKnown(&in, n, m); ok {
		return out, nil
	}
	d, err := j.open(ctx, &in)
	if err != nil {
		return nil, err
	}
	if d.payload && n.Strict() { // a pruned envelope keeps the same space around its payload as the later ones of its schema
		if out, ok := j.maskKnown(&in, n, m); ok {
			return out, nil
		}
	}
	return d.mask(&in, n, m)
}

// maskKnown masks an envelope whose schema was seen before. That schema's fields count as matched even if more follows the payload.
func (j *JSON) maskKnown(in *Input, n *mask.Node, m *mask.Masker) ([]byte, bool) {
	d := j.afterKnownSchema(in.Data)
	if d.schema == nil || in.Header != nil {
		return nil, false
	}
	out, err := d.mask(in, n, m)
	return out, err == nil
}

// mask needs in.Index.
func (d jsonDocument) mask(in *Input, n *mask.Node, m *mask.Masker) (_ []byte, err error) {
	data := in.Data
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
		if n.Strict() {
			data, d = d.pruned(data, n.Field(envelopePayload))
		}
		m.Touches(n.Field(EnvelopeSchema))
		t, n = d.schema.root, n.Field(envelopePayload)
	}
	w := jsonMasker{JSONIndex: in.Index, masker: m, buffer: in.Buffer}
	return w.maskDocument(data, d, jsonMember{typ: t, node: n})
}
