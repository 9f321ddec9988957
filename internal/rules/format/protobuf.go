package format

import (
	"context"
	"encoding/binary"
	"math"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"lockstep/internal/rules/mask"
)

// Protobuf is a message after Confluent's framing and message indexes. A masked record is valid under the same schema, and fields
// that no mask touches keep their bytes. Paths may name a field by its JSON name.
type Protobuf struct{ compiler compiler[*protoMessage] }

// NewProtobuf returns the format for a registry's schemas.
func NewProtobuf(schemas Schemas) *Protobuf {
	return &Protobuf{compiler[*protoMessage]{schemas: schemas, schemaType: TypeProtobuf, compile: compileProtobuf}}
}

// open returns a record's message type, and where the message starts.
func (p *Protobuf) open(ctx context.Context, in *Input) (_ *protoMessage, start int, _ error) {
	file, f, err := p.compiler.schemaOf(ctx, in)
	if err != nil {
		return nil, 0, err
	}
	t, size := file.byIndexes(f.indexes)
	switch {
	case t == nil:
		return nil, 0, mask.Unreadablef("its message indexes name no message of its Protobuf schema")
	case in.Header != nil:
		return t, 0, nil
	}
	return t, f.start + size, nil
}

// byIndexes returns the message that the indexes at the start of data name, or nil, and where they end.
func (t *protoMessage) byIndexes(data []byte) (_ *protoMessage, end int) {
	count, end := binary.Varint(data)
	if end <= 0 || count < 0 || len(t.nested) == 0 {
		return nil, 0
	}
	if count == 0 { // short for the first message
		return t.nested[0], end
	}
	for range count {
		index, size := binary.Varint(data[end:])
		if size <= 0 || index < 0 || index >= int64(len(t.nested)) {
			return nil, 0
		}
		t, end = t.nested[index], end+size
	}
	return t, end
}

// Decode implements Format. An absent field is zero if it has no presence, and otherwise left out. Enums are their names; Timestamp,
// Struct, the wrappers and Confluent's Decimal are the values that they stand for.
func (p *Protobuf) Decode(ctx context.Context, in Input, only mask.Fields) (any, error) {
	t, start, err := p.open(ctx, &in)
	if err != nil {
		return nil, err
	}
	r := protoReader{limits: limitsFor(in.Data), decodeUndeclared: in.Undeclared, unpack: in.Unpack}
	return r.decodeMessage(t, in.Data[start:], only, 0)
}

// Outline implements Format.
func (p *Protobuf) Outline(ctx context.Context, in Input) (*mask.Outline, error) {
	t, _, err := p.open(ctx, &in)
	if err != nil {
		return nil, err
	}
	return &t.outline, nil
}

// Mask implements Format.
func (p *Protobuf) Mask(ctx context.Context, in Input, n *mask.Node, m *mask.Masker) ([]byte, error) {
	t, start, err := p.open(ctx, &in)
	if err == nil {
		err = m.Check(&t.outline, n)
	}
	if err != nil {
		return nil, err
	}
	w := protoMasker{protoReader: protoReader{limits: limitsFor(in.Data)}, masker: m}
	w.out = append(make([]byte, 0, len(in.Data)+64), in.Data[:start]...)
	c, err := w.content(wireField{field: &protoField{message: t}, bytes: in.Data[start:]}, n, 0)
	switch n = c.Node; {
	case err != nil:
		return nil, err
	case c.Masked != nil:
		return append(w.out, c.Masked...), nil
	}
	if n != nil {
		err = w.maskMessage(t, in.Data[start:], n, 0)
		return w.out, err
	}
	if err = w.checkMessage(t, in.Data[start:], 0); err != nil || w.undeclared == 0 {
		return in.Data, err
	}
	err = w.copyDeclared(t, in.Data[start:])
	return w.out, err
}

// protoMasker reads one record, and builds its masked copy.
type protoMasker struct {
	protoReader
	masker *mask.Masker
	out    []byte
}

// content says what happens to a value. A map's entry counts as the map.
func (p *protoMasker) content(w wireField, n *mask.Node, depth int) (c Content, err error) {
	switch f := w.field; {
	case !p.masker.Touches(n):
	case f.kind == protoreflect.StringKind, f.kind == protoreflect.BytesKind:
		return MaskContent(w.bytes, f.shape(), n, p.masker)
	case f.message == nil, f.message.shape == shapeDecimal:
		c.Node, err = p.masker.Single(n, f.shape())
	case f.message.shape == shapeAny:
		return p.maskAny(w, n, depth)
	case f.message.shape == shapeWrapper, f.message.shape == shapeValue:
		c.Node = n
	default:
		c.Node = p.masker.Container(n, f.message.outline.Shape())
	}
	return c, err
}

// shape is for a field that holds a single value.
func (f *protoField) shape() mask.Shape {
	switch f.kind {
	case protoreflect.BytesKind:
		return mask.Encoded
	case protoreflect.StringKind, protoreflect.EnumKind:
		return mask.String
	case protoreflect.BoolKind:
		return mask.Boolean
	}
	return mask.Number
}

func (p *protoMasker) maskMessage(t *protoMessage, data []byte, n *mask.Node, depth int) error {
	if done, err := p.maskWellKnown(t, data, n, depth); done {
		return err
	}
	if n.Mask() != nil && (t.shape == shapeTimestamp || t.shape == shapeDate) {
		n = n.AsHash()
	}
	list, err := p.fields(t, data, depth)
	if err != nil {
		return err
	}
	start := len(p.out)
	for _, w := range list {
		child := n.Unnamed()
		switch f := t.byNumber[w.number]; {
		case f == nil:
		case t.shape == shapeValue && w.number == 1 && w.field != nil: // null stays null
			child = nil
		case t.shape == shapeWrapper || t.shape == shapeValue:
			child = n
		default:
			child, err = p.masker.Field(n, &f.Label)
		}
		if err == nil && w.field == nil {
			err = p.dropUnknown(w, depth+1)
		} else if err == nil {
			err = p.maskField(w, child, depth+1)
		}
		if err != nil {
			return err
		}
	}
	if t.shape == shapeValue && len(p.out) == start {
		p.appendField(wireField{number: 1, typ: protowire.VarintType})
	}
	return nil
}

// maskWellKnown replaces a message that cannot be masked field by field, and reports whether it was one.
func (p *protoMasker) maskWellKnown(t *protoMessage, data []byte, n *mask.Node, depth int) (bool, error) {
	integers := func(values ...int64) {
		for i, v := range values {
			p.appendField(wireField{number: protowire.Number(i + 1), typ: protowire.VarintType, bits: uint64(v)})
		}
	}
	switch t.shape {
	case shapeAny: // no mask would leave its content valid, so it becomes empty
		if p.masker.Distinct {
			return true, n.TooFewBits("an Any")
		}
		return true, p.checkMessage(t, data, depth)
	case shapeDecimal:
		object, err := p.decodeFields(t, data, nil, depth)
		if err != nil {
			return true, err
		}
		d, unscaled := confluentDecimal(object)
		unscaled, err = d.mask(unscaled, 0, n, p.masker)
		p.appendField(wireField{number: 1, typ: protowire.BytesType, bytes: unscaled})
		p.appendField(wireField{number: 2, typ: protowire.VarintType, bits: uint64(d.precision)})
		p.appendField(wireField{number: 3, typ: protowire.VarintType, bits: uint64(d.scale)})
		return true, err
	case shapeTimestamp, shapeDate:
		c, ok := constantTime(n)
		if k := n.Mask(); k != nil && k.Kind == mask.Date {
			object, err := p.decodeFields(t, data, nil, depth)
			if err != nil {
				return true, err
			}
			c, ok = t.shape.shifted(object, n, p.masker)
		}
		if !ok {
			break
		}
		if t.shape == shapeDate {
			integers(int64(c.Year()), int64(c.Month()), int64(c.Day()))
		} else {
			integers(c.Unix(), int64(c.Nanosecond()))
		}
		return true, p.checkMessage(t, data, depth)
	}
	return false, nil
}

// dropUnknown drops a field that the schema does not explain.
func (p *protoMasker) dropUnknown(w wireField, depth int) error {
	if p.masker.Distinct {
		return errUndeclaredInKey
	}
	return p.check(w, depth)
}

// copyField appends a field that no mask touches.
func (p *protoMasker) copyField(w wireField, depth int) error {
	before := p.undeclared
	if err := p.check(w, depth); err != nil || p.undeclared == before {
		p.out = append(p.out, w.raw...)
		return err
	}
	return p.nest(w, func() error { return p.copyDeclared(w.field.message, w.bytes) })
}

// copyDeclared appends a message that checkMessage has accepted, without the fields that its schema lacks.
func (p *protoMasker) copyDeclared(t *protoMessage, data []byte) (err error) {
	if p.masker.Distinct {
		return errUndeclaredInKey
	}
	for w := (wireField{}); len(data) > 0 && err == nil; data = data[len(w.raw):] {
		switch w, err = t.next(data); {
		case w.field == nil:
		case w.field.message != nil:
			err = p.nest(w, func() error { return p.copyDeclared(w.field.message, w.bytes) })
		default:
			p.out = append(p.out, w.raw...)
		}
	}
	return err
}

func (p *protoMasker) maskField(w wireField, n *mask.Node, depth int) (err error) {
	f := w.field
	if f.repeated && !p.masker.Touches(n) {
		n = nil
	} else if f.repeated && !f.isMap() {
		n = p.masker.Container(n, mask.List).Element()
	}
	c, err := p.content(w, n, depth)
	switch n = c.Node; {
	case err != nil:
		return err
	case c.Masked != nil:
		return p.nest(w, func() error {
			p.out = append(p.out, c.Masked...)
			return nil
		})
	case n == nil:
		return p.copyField(w, depth)
	case n.Removes() && !f.required:
		return p.check(w, depth)
	case f.isMap():
		return p.maskEntry(w, n, depth)
	case f.message != nil:
		return p.nest(w, func() error { return p.maskMessage(f.message, w.bytes, n, depth) })
	case f.packedIn(w):
		return p.nest(w, func() error {
			return w.eachValue(func(value wireField) error {
				value, err := p.maskScalar(value, n)
				p.appendValue(value)
				return err
			})
		})
	}
	if err := p.visit(depth); err != nil { // an absent field takes no bytes, but its hash does
		return err
	}
	if w, err = p.maskScalar(w, n); !f.implicit || w.bits != 0 || len(w.bytes) > 0 {
		p.appendField(w)
	}
	return err
}

// maskEntry masks one entry of a map. Keys are data: a key is masked with its value unless a path selected the entry.
func (p *protoMasker) maskEntry(w wireField, n *mask.Node, depth int) error {
	key, value, name, err := p.entry(w, depth)
	if err != nil {
		return err
	}
	child := n.Field(name)
	if p.masker.Touches(child) && child.Removes() {
		return p.check(w, depth)
	}
	if child != nil && child == n.Unnamed() {
		if key, err = p.maskScalar(key, child); err != nil {
			return err
		}
	}
	return p.nest(w, func() error {
		p.appendField(key)
		return p.maskField(value, child, depth+1)
	})
}

// nest writes a field with the number and wire type of w around what content appends.
func (p *protoMasker) nest(w wireField, content func() error) error {
	p.out = protowire.AppendTag(p.out, w.number, w.typ)
	start := len(p.out)
	err := content()
	if w.typ == protowire.StartGroupType {
		p.out = protowire.AppendTag(p.out, w.number, protowire.EndGroupType)
	} else {
		var size [binary.MaxVarintLen64]byte
		p.out = slices.Insert(p.out, start, protowire.AppendVarint(size[:0], uint64(len(p.out)-start))...)
	}
	return err
}

func (p *protoMasker) appendField(w wireField) {
	p.out = protowire.AppendTag(p.out, w.number, w.typ)
	p.appendValue(w)
}

func (p *protoMasker) appendValue(w wireField) {
	switch w.typ {
	case protowire.VarintType:
		p.out = protowire.AppendVarint(p.out, w.bits)
	case protowire.Fixed32Type:
		p.out = protowire.AppendFixed32(p.out, uint32(w.bits))
	case protowire.Fixed64Type:
		p.out = protowire.AppendFixed64(p.out, w.bits)
	default:
		p.out = protowire.AppendBytes(p.out, w.bytes)
	}
}

func (p *protoMasker) maskScalar(w wireField, n *mask.Node) (_ wireField, err error) {
	switch f := w.field; f.kind {
	case protoreflect.StringKind:
		text := p.masker.Text(n, string(w.bytes))
		if k := n.Mask().Kind; f.numeric && (k.Hashes() || k == mask.Last) {
			text, err = p.masker.Number(n, string(w.bytes))
		}
		w.bytes = []byte(text)
	case protoreflect.BytesKind:
		w.bytes = p.masker.Bytes(n, w.bytes)
	case protoreflect.BoolKind:
		var b bool
		b, err = p.masker.Bool(n)
		w.bits = bit(b)
	case protoreflect.EnumKind:
		var i int
		i, err = p.masker.Symbol(n, f.symbols)
		w.bits = uint64(f.numbers[i])
	case protoreflect.FloatKind, protoreflect.DoubleKind:
		w.bits, err = p.maskFloat(w, n)
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		w.bits, err = p.masker.Uint(n, uint64(uint32(w.bits)), 32)
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		w.bits, err = p.masker.Uint(n, w.bits, 64)
	default:
		w.bits, err = p.maskSigned(w, n)
	}
	return w, err
}

func (p *protoMasker) maskFloat(w wireField, n *mask.Node) (bits uint64, err error) {
	v, err := p.masker.Float(n, w.float())
	if b := w.field.bounds; b != nil && math.Abs(v) > float64(b.high) {
		v = math.Mod(v, float64(b.high))
	}
	if w.field.kind == protoreflect.FloatKind {
		return uint64(math.Float32bits(float32(v))), err
	}
	return math.Float64bits(v), err
}

func (p *protoMasker) maskSigned(w wireField, n *mask.Node) (bits uint64, err error) {
	kind, width := w.field.kind, 64
	if kind == protoreflect.Int32Kind || kind == protoreflect.Sint32Kind || kind == protoreflect.Sfixed32Kind {
		width = 32
	}
	v, err := p.masker.Int(n, w.integer(), width)
	if err == nil && w.field.bounds != nil {
		v, err = w.field.bounds.fit(v, n, p.masker)
	}
	if kind == protoreflect.Sint32Kind || kind == protoreflect.Sint64Kind {
		return protowire.EncodeZigZag(v), err
	}
	return uint64(v), err
}
