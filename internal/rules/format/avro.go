package format

import (
	"context"
	"encoding/binary"
	"math"
	"slices"

	"github.com/google/uuid"

	"lockstep/internal/rules/mask"
)

// Avro is Avro's binary encoding after Confluent's framing. A masked record is valid under the same schema, and values that no
// mask touches keep their bytes. Paths pass through unions, and may name a field by an alias.
type Avro struct{ compiler compiler[*avroType] }

// NewAvro returns the format for a registry's schemas.
func NewAvro(schemas Schemas) *Avro {
	return &Avro{compiler[*avroType]{schemas: schemas, schemaType: TypeAvro, compile: compileAvro}}
}

// Decode implements Format. Enums are their symbols, decimals are numbers, and dates and timestamps are times.
func (a *Avro) Decode(ctx context.Context, in Input, only mask.Fields) (any, error) {
	t, f, err := a.compiler.schemaOf(ctx, &in)
	if err != nil {
		return nil, err
	}
	if t.kind == avroBytes { // Confluent's serializer writes these without a length
		return t.decodeScalar(avroScalar{bytes: in.Data[f.start:]})
	}
	r := avroReader{limits: limitsFor(in.Data), data: in.Data, at: f.start}
	v, err := r.decode(t, only, 0)
	if err != nil {
		return nil, err
	}
	return v, r.end()
}

// Outline implements Format.
func (a *Avro) Outline(ctx context.Context, in Input) (*mask.Outline, error) {
	t, _, err := a.compiler.schemaOf(ctx, &in)
	if err != nil {
		return nil, err
	}
	return t.outline, nil
}

// Mask implements Format.
func (a *Avro) Mask(ctx context.Context, in Input, n *mask.Node, m *mask.Masker) ([]byte, error) {
	t, f, err := a.compiler.schemaOf(ctx, &in)
	if err == nil {
		err = m.Check(t.outline, n)
	}
	if err != nil {
		return nil, err
	}
	w := avroMasker{avroReader: avroReader{limits: limitsFor(in.Data), data: in.Data, at: f.start}, masker: m}
	w.out = append(make([]byte, 0, len(in.Data)+64), in.Data[:f.start]...)
	if t.kind == avroBytes {
		if !m.Touches(n) {
			return in.Data, nil
		}
		c, err := MaskContent(in.Data[f.start:], t.shape(), n, m)
		switch n = c.Node; {
		case c.Masked != nil:
			return append(w.out, c.Masked...), nil
		case n == nil:
			return in.Data, err
		}
		b, err := w.maskBytes(t, in.Data[f.start:], n)
		return append(w.out, b...), err
	}
	if err := w.mask(t, n, 0); err != nil {
		return nil, err
	}
	return w.out, w.end()
}

// avroMasker reads one record, and builds its masked copy.
type avroMasker struct {
	avroReader
	masker *mask.Masker
	out    []byte
	scale  int // of the last VariableScaleDecimal
}

// mask appends the next value. One that is removed becomes null if its union allows that, or else its type's zero. The zero of a
// union is that of the value's own branch, which is finite for recursive types too.
func (w *avroMasker) mask(declared *avroType, n *mask.Node, depth int) error {
	start := w.at
	t, err := w.branch(declared)
	if err != nil {
		return err
	}
	c, err := w.content(t, n)
	if err != nil {
		return err
	}
	if n = c.Node; c.Masked != nil {
		w.out = appendAvroBytes(append(w.out, w.data[start:w.at]...), c.Masked)
		return w.skip(t, depth)
	}
	if n == nil {
		err := w.skip(t, depth)
		w.out = append(w.out, w.data[start:w.at]...)
		return err
	}
	if null := slices.IndexFunc(declared.branches, func(b *avroType) bool { return b.kind == avroNull }); null >= 0 && n.Removes() {
		w.out = binary.AppendVarint(w.out, int64(null))
		return w.skip(t, depth)
	}
	w.out = append(w.out, w.data[start:w.at]...)
	if err := w.visit(depth); err != nil {
		return err
	}
	switch t.kind {
	case avroRecord:
		return w.maskRecord(t, n, depth)
	case avroArray, avroMap:
		return w.maskItems(t, n, depth)
	}
	s, err := w.scalar(t)
	if err != nil {
		return err
	}
	return w.maskScalar(t, s, n)
}

// content says what happens to the next value, without reading past it.
func (w *avroMasker) content(t *avroType, n *mask.Node) (c Content, err error) {
	switch {
	case !w.masker.Touches(n) || t.kind == avroNull:
	case t.kind >= avroRecord:
		c.Node = w.masker.Container(n, t.shape())
	case (t.kind == avroString || t.kind == avroBytes) && n.Inspects():
		ahead := w.avroReader
		text, err := ahead.bytes()
		if err != nil {
			return c, err
		}
		return MaskContent(text, t.shape(), n, w.masker)
	default:
		c.Node, err = w.masker.Single(n, t.shape())
	}
	return c, err
}

// shape is for any type but null and a union.
func (t *avroType) shape() mask.Shape {
	switch {
	case t.kind == avroArray:
		return mask.List
	case t.kind >= avroRecord:
		return t.outline.Shape()
	case t.kind == avroBoolean:
		return mask.Boolean
	case t.kind <= avroDouble, t.logical == logicalDecimal, t.logical == logicalBigDecimal:
		return mask.Number
	case t.kind == avroString, t.kind == avroEnum, t.logical == logicalUUID:
		return mask.String
	}
	return mask.Encoded
}

func (w *avroMasker) maskRecord(t *avroType, n *mask.Node, depth int) error {
	for i := range t.fields {
		f := &t.fields[i]
		child, err := w.masker.Field(n, &f.Label)
		if start := w.at; err == nil && child == nil {
			err = w.skip(f.typ, depth+1)
			w.out = append(w.out, w.data[start:w.at]...)
		} else if err == nil {
			err = w.mask(f.typ, child, depth+1)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// maskItems writes an array or map as one block, without the items that are removed. A map's keys are data: a key is masked with
// its value unless a path selected the entry.
func (w *avroMasker) maskItems(t *avroType, n *mask.Node, depth int) error {
	start, count := len(w.out), int64(0)
	maskedKeys := map[string]bool{}
	err := w.each(t, func(key []byte) error {
		child := n.Element()
		if t.kind == avroMap {
			child = n.FieldBytes(key)
		}
		drop := child.Removes()
		if t.kind == avroMap && !drop && child != nil && child == n.Unnamed() {
			masked := w.masker.Text(child, string(key))
			key, drop = []byte(masked), maskedKeys[masked] // some readers reject a repeated key
			maskedKeys[masked] = true
		}
		if drop {
			w.masker.Touches(child)
			return w.skip(t.items, depth+1)
		}
		if t.kind == avroMap {
			w.out = appendAvroBytes(w.out, key)
		}
		count++
		return w.mask(t.items, child, depth+1)
	})
	if count > 0 {
		w.out = slices.Insert(w.out, start, binary.AppendVarint(nil, count)...)
	}
	w.out = append(w.out, 0)
	return err
}

func appendAvroBytes(out, b []byte) []byte {
	return append(binary.AppendVarint(out, int64(len(b))), b...)
}

func (w *avroMasker) maskScalar(t *avroType, s avroScalar, n *mask.Node) (err error) {
	switch t.kind {
	case avroBoolean:
		var b bool
		b, err = w.masker.Bool(n)
		w.out = append(w.out, byte(bit(b)))
	case avroEnum:
		var i int
		i, err = w.masker.Symbol(n, t.symbols)
		w.out = binary.AppendVarint(w.out, int64(i))
	case avroInt, avroLong:
		if t.logical == logicalUnit {
			w.scale = int(s.integer)
		}
		s.integer, err = t.maskInteger(s.integer, 32<<bit(t.kind == avroLong), n, w.masker)
		w.out = binary.AppendVarint(w.out, s.integer)
	case avroFloat:
		s.float, err = w.masker.Float(n, decodeFloat32(float32(s.float)))
		w.out = binary.LittleEndian.AppendUint32(w.out, math.Float32bits(float32(s.float)))
	case avroDouble:
		s.float, err = w.masker.Float(n, s.float)
		w.out = binary.LittleEndian.AppendUint64(w.out, math.Float64bits(s.float))
	case avroFixed:
		s.bytes, err = w.maskBytes(t, s.bytes, n)
		w.out = append(w.out, s.bytes...)
	default:
		s.bytes, err = w.maskBytes(t, s.bytes, n)
		w.out = appendAvroBytes(w.out, s.bytes)
	}
	return err
}

func bit(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}

func (w *avroMasker) maskBytes(t *avroType, b []byte, n *mask.Node) ([]byte, error) {
	switch {
	case t.logical == logicalDecimal, t.logical == logicalUnscaled:
		return t.withScale(w.scale, n).mask(b, t.size, n, w.masker)
	case t.logical == logicalOpaque:
		return t.maskOpaque(n, w.masker)
	case t.logical == logicalBigDecimal:
		d, unscaled, err := bigDecimal(b)
		if err == nil {
			unscaled, err = d.mask(unscaled, 0, n, w.masker)
		}
		return binary.AppendVarint(appendAvroBytes(nil, unscaled), int64(d.scale)), err
	case t.logical == logicalUUID && t.kind == avroFixed:
		id, err := maskUUID(uuid.UUID(b).String(), n, w.masker)
		return id[:], err
	case t.logical == logicalUUID:
		id, err := maskUUID(string(b), n, w.masker)
		return []byte(id.String()), err
	case t.kind == avroFixed:
		return w.masker.Fixed(n, b)
	case t.kind == avroString:
		s, err := t.text.mask(string(b), n, w.masker)
		return []byte(s), err
	}
	return w.masker.Bytes(n, b), nil
}
