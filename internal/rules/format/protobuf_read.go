package format

import (
	"fmt"
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"lockstep/internal/rules/mask"
)

// wireField is a field as it is written. The zero value reads as the zero of every type.
type wireField struct {
	number protowire.Number
	typ    protowire.Type
	raw    []byte // with the tag
	bits   uint64 // of a number
	bytes  []byte // of anything else

	field *protoField // nil if the number is unknown, or the wire type is not the field's
}

func malformedProtobuf() error { return mask.Unreadablef("it does not match its Protobuf schema") }

// readValue reads a value of w's wire type, and returns its size, which is negative if it is malformed.
func (w *wireField) readValue(data []byte) (size int) {
	switch w.typ {
	case protowire.VarintType:
		w.bits, size = protowire.ConsumeVarint(data)
	case protowire.Fixed32Type:
		var bits uint32
		bits, size = protowire.ConsumeFixed32(data)
		w.bits = uint64(bits)
	case protowire.Fixed64Type:
		w.bits, size = protowire.ConsumeFixed64(data)
	case protowire.BytesType:
		w.bytes, size = protowire.ConsumeBytes(data)
	case protowire.StartGroupType:
		w.bytes, size = protowire.ConsumeGroup(w.number, data)
	default:
		return -1
	}
	w.bytes = slices.Clip(w.bytes)
	return size
}

// next reads the field at the start of data.
func (t *protoMessage) next(data []byte) (w wireField, err error) {
	var tag int
	w.number, w.typ, tag = protowire.ConsumeTag(data)
	if tag < 0 || w.number > protowire.MaxValidNumber {
		return w, malformedProtobuf()
	}
	size := w.readValue(data[tag:])
	if size < 0 {
		return w, malformedProtobuf()
	}
	w.raw = slices.Clip(data[:tag+size])
	if f := t.byNumber[w.number]; f != nil && (w.typ == f.wireType() || f.packedIn(w) || f.editions && f.message != nil && w.typ == protowire.StartGroupType) {
		w.field = f
	}
	return w, nil
}

func (f *protoField) wireType() protowire.Type {
	switch f.kind {
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.GroupKind:
		return protowire.StartGroupType
	case protoreflect.FloatKind, protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind:
		return protowire.Fixed32Type
	case protoreflect.DoubleKind, protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind:
		return protowire.Fixed64Type
	}
	return protowire.VarintType
}

func (f *protoField) packedIn(w wireField) bool {
	return f.repeated && f.message == nil && w.typ == protowire.BytesType && f.wireType() != protowire.BytesType
}

func (f *protoField) isMap() bool { return f.repeated && f.message != nil && f.message.mapEntry }

// zero returns the value that an absent field is read as.
func (f *protoField) zero() wireField {
	return wireField{number: f.number, typ: f.wireType(), field: f}
}

// eachValue calls read with w, or with each of its values if it is packed.
func (w wireField) eachValue(read func(wireField) error) error {
	if !w.field.packedIn(w) {
		return read(w)
	}
	for data := w.bytes; len(data) > 0; {
		value := w.field.zero()
		size := value.readValue(data)
		if size < 0 {
			return malformedProtobuf()
		}
		if err := read(value); err != nil {
			return err
		}
		data = data[size:]
	}
	return nil
}

// protoReader reads one record.
type protoReader struct {
	limits
	undeclared       int // fields that check found and the schema lacks
	decodeUndeclared bool
	unpack           bool
}

// check reads a field's content only to see that it is well formed.
func (r *protoReader) check(w wireField, depth int) error {
	switch {
	case w.field != nil && w.field.message != nil:
		return r.checkMessage(w.field.message, w.bytes, depth)
	case w.field != nil:
		return w.eachValue(func(wireField) error { return nil })
	}
	r.undeclared++
	if w.typ == protowire.StartGroupType {
		return r.checkMessage(&protoMessage{}, w.bytes, depth)
	}
	return nil
}

func (r *protoReader) checkMessage(t *protoMessage, data []byte, depth int) error {
	err := r.visit(depth + 1)
	for len(data) > 0 && err == nil {
		var w wireField
		if w, err = t.next(data); err == nil {
			data, err = data[len(w.raw):], r.check(w, depth+1)
		}
	}
	return err
}

// fields returns a message's fields as parsers see them. Of a single value or a oneof that is written twice the last counts, and
// the parts of a message are joined. Absent fields without presence follow as zeros, without raw bytes.
func (r *protoReader) fields(t *protoMessage, data []byte, depth int) ([]wireField, error) {
	r.values -= len(t.fields) / 16 // absent fields take time too
	if err := r.visit(depth + 1); err != nil {
		return nil, err
	}
	list := make([]wireField, 0, min(len(t.fields), 32))
	places := make([]int, len(t.fields)) // in list, counted from 1, by the field's slot
	for len(data) > 0 {
		w, err := t.next(data)
		if err != nil {
			return nil, err
		}
		data = data[len(w.raw):]
		if w.field == nil || w.field.repeated {
			list = append(list, w)
			continue
		}
		switch i := places[w.field.slot] - 1; {
		case i < 0:
			list = append(list, w)
			places[w.field.slot] = len(list)
		case list[i].field == w.field && w.field.message != nil:
			list[i].raw, list[i].bytes = append(list[i].raw, w.raw...), append(list[i].bytes, w.bytes...)
		default:
			list[i] = w
		}
	}
	for _, f := range t.fields {
		if places[f.slot] == 0 && (f.implicit || t.mapEntry) {
			list = append(list, f.zero())
		}
	}
	return list, nil
}

// entry returns the key and value of a map's entry, and the key as text.
func (r *protoReader) entry(w wireField, depth int) (key, value wireField, name string, err error) {
	list, err := r.fields(w.field.message, w.bytes, depth)
	if err != nil {
		return key, value, "", err
	}
	for _, part := range list {
		switch {
		case part.field == nil:
		case part.number == 1:
			key = part
		default:
			value = part
		}
	}
	return key, value, fmt.Sprint(key.decodeScalar()), nil
}

func (r *protoReader) decodeMessage(t *protoMessage, data []byte, only mask.Fields, depth int) (any, error) {
	if t.shape != shapePlain {
		only = nil
	}
	object, err := r.decodeFields(t, data, only, depth)
	if err != nil {
		return nil, err
	}
	switch t.shape {
	case shapeWrapper, shapeValue:
		delete(object, "null_value")
		for _, f := range t.fields {
			if v, ok := object[f.Names[0]]; ok {
				return v, nil
			}
		}
		return nil, nil
	case shapeAny:
		if r.unpack {
			return object, r.decodePacked(t, data, object, depth)
		}
	case shapeDecimal:
		d, unscaled := confluentDecimal(object)
		return d.decode(unscaled)
	case shapeTimestamp:
		seconds, _ := object["seconds"].(int64)
		if nanos, _ := object["nanos"].(int64); minSeconds <= seconds && seconds <= maxSeconds && 0 <= nanos && nanos < 1e9 {
			return time.Unix(seconds, nanos).UTC(), nil
		}
	}
	return object, nil
}

func confluentDecimal(object map[string]any) (d decimal, unscaled []byte) {
	unscaled, _ = object["value"].([]byte)
	precision, _ := object["precision"].(int64)
	scale, _ := object["scale"].(int64)
	return decimal{precision: int(precision), scale: int(scale)}, unscaled
}

func (r *protoReader) decodeFields(t *protoMessage, data []byte, only mask.Fields, depth int) (map[string]any, error) {
	list, err := r.fields(t, data, depth)
	if err != nil {
		return nil, err
	}
	wanted := func(f *protoField) bool { return f != nil && only.Has(f.Names[0]) }
	object := map[string]any{}
	for _, f := range t.fields {
		if !f.repeated || !wanted(f) {
			continue
		}
		if err := r.build(depth + 1); err != nil {
			return nil, err
		}
		object[f.Names[0]] = []any{}
		if f.isMap() {
			object[f.Names[0]] = map[string]any{}
		}
	}
	for _, w := range list {
		if w.field == nil && r.decodeUndeclared {
			w.decodeUndeclared(object)
		}
		if wanted(w.field) {
			err = w.eachValue(func(value wireField) error { return r.decodeInto(object, value, depth+1) })
		} else {
			err = r.check(w, depth+1)
		}
		if err != nil {
			return nil, err
		}
	}
	return object, nil
}

// decodeUndeclared adds a field to the list under its number.
func (w wireField) decodeUndeclared(object map[string]any) {
	name, v := fmt.Sprintf("#%d", w.number), DecodeText(w.bytes)
	if w.bytes == nil {
		v = w.bits
	}
	list, _ := object[name].([]any)
	object[name] = append(list, v)
}

func (r *protoReader) decodeInto(object map[string]any, w wireField, depth int) (err error) {
	name := w.field.Names[0]
	if entries, ok := object[name].(map[string]any); ok && w.field.isMap() {
		if _, w, name, err = r.entry(w, depth); err != nil {
			return err
		}
		object, depth = entries, depth+1
	}
	if err := r.build(depth); err != nil {
		return err
	}
	var v any
	if w.field.message != nil {
		v, err = r.decodeMessage(w.field.message, w.bytes, nil, depth)
	} else {
		v = w.decodeScalar()
	}
	if list, ok := object[name].([]any); ok && w.field.repeated {
		v = append(list, v)
	}
	object[name] = v
	return err
}

// decodeScalar returns an integer as int64 if it fits, as JSON's is.
func (w wireField) decodeScalar() any {
	switch w.field.kind {
	case protoreflect.StringKind:
		return string(w.bytes)
	case protoreflect.BytesKind:
		return append([]byte{}, w.bytes...)
	case protoreflect.BoolKind:
		return w.bits != 0
	case protoreflect.FloatKind, protoreflect.DoubleKind:
		return w.float()
	case protoreflect.EnumKind:
		if i := slices.Index(w.field.numbers, int32(w.bits)); i >= 0 {
			return w.field.symbols[i]
		}
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		if w.bits > math.MaxInt64 {
			return w.bits
		}
	}
	return w.integer()
}

func (w wireField) float() float64 {
	if w.field.kind == protoreflect.FloatKind {
		return decodeFloat32(math.Float32frombits(uint32(w.bits)))
	}
	return math.Float64frombits(w.bits)
}

func (w wireField) integer() int64 {
	switch w.field.kind {
	case protoreflect.Int32Kind, protoreflect.Sfixed32Kind, protoreflect.EnumKind:
		return int64(int32(w.bits))
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		return int64(uint32(w.bits))
	case protoreflect.Sint32Kind:
		return protowire.DecodeZigZag(uint64(uint32(w.bits)))
	case protoreflect.Sint64Kind:
		return protowire.DecodeZigZag(w.bits)
	}
	return int64(w.bits)
}
