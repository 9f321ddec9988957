package format

import (
	"encoding/binary"
	"math"

	"github.com/google/uuid"

	"lockstep/internal/rules/mask"
)

// avroReader reads Avro's binary encoding.
type avroReader struct {
	limits
	data []byte
	at   int
}

// avroScalar is a value of a primitive type, an enum or a fixed type.
type avroScalar struct {
	integer int64 // also a boolean, and the index of a symbol
	float   float64
	bytes   []byte
}

func (r *avroReader) malformed() error {
	return mask.Unreadablef("it does not match its Avro schema after byte %d", r.at)
}

func (r *avroReader) end() error {
	if r.at < len(r.data) {
		return mask.Unreadablef("it has more after the end of its Avro value")
	}
	return nil
}

// integer reads an int or long between two bounds.
func (r *avroReader) integer(low, high int64) (int64, error) {
	v, size := binary.Varint(r.data[r.at:])
	if size <= 0 || v < low || v > high {
		return 0, r.malformed()
	}
	r.at += size
	return v, nil
}

func (r *avroReader) take(size int) ([]byte, error) {
	if size > len(r.data)-r.at {
		return nil, r.malformed()
	}
	r.at += size
	return r.data[r.at-size : r.at : r.at], nil
}

func (r *avroReader) bytes() ([]byte, error) {
	size, err := r.integer(0, math.MaxInt32)
	if err != nil {
		return nil, err
	}
	return r.take(int(size))
}

func (r *avroReader) scalar(t *avroType) (s avroScalar, err error) {
	switch t.kind {
	case avroBoolean:
		s.bytes, err = r.take(1)
		if err == nil {
			s.integer = int64(s.bytes[0])
			if s.integer > 1 {
				err = r.malformed()
			}
		}
	case avroInt:
		s.integer, err = r.integer(math.MinInt32, math.MaxInt32)
	case avroLong:
		s.integer, err = r.integer(math.MinInt64, math.MaxInt64)
	case avroEnum:
		s.integer, err = r.integer(0, int64(len(t.symbols))-1)
	case avroFloat:
		s.bytes, err = r.take(4)
		if err == nil {
			s.float = float64(math.Float32frombits(binary.LittleEndian.Uint32(s.bytes)))
		}
	case avroDouble:
		s.bytes, err = r.take(8)
		if err == nil {
			s.float = math.Float64frombits(binary.LittleEndian.Uint64(s.bytes))
		}
	case avroBytes, avroString:
		s.bytes, err = r.bytes()
	case avroFixed:
		s.bytes, err = r.take(t.size)
	}
	return s, err
}

// branch reads which type of a union follows. Any other type is returned as it is.
func (r *avroReader) branch(t *avroType) (*avroType, error) {
	if t.kind != avroUnion {
		return t, nil
	}
	i, err := r.integer(0, int64(len(t.branches))-1)
	if err != nil {
		return nil, err
	}
	return t.branches[i], nil
}

// each calls read before every item of an array, and after every key of a map.
func (r *avroReader) each(t *avroType, read func(key []byte) error) error {
	for {
		count, err := r.integer(-math.MaxInt32, math.MaxInt32)
		if count == 0 {
			return err
		}
		size := int64(-1)
		if count < 0 { // the block states its size
			count = -count
			size, err = r.integer(0, math.MaxInt32)
		}
		start := r.at
		for ; count > 0 && err == nil; count-- {
			var key []byte
			if t.kind == avroMap {
				key, err = r.bytes()
			}
			if err == nil {
				err = read(key)
			}
		}
		if err != nil {
			return err
		}
		if size >= 0 && size != int64(r.at-start) {
			return r.malformed()
		}
	}
}

func (r *avroReader) skip(t *avroType, depth int) error {
	err := r.visit(depth)
	if err == nil {
		t, err = r.branch(t)
	}
	if err != nil {
		return err
	}
	switch t.kind {
	case avroRecord:
		for i := 0; i < len(t.fields) && err == nil; i++ {
			err = r.skip(t.fields[i].typ, depth+1)
		}
	case avroArray, avroMap:
		err = r.each(t, func([]byte) error { return r.skip(t.items, depth+1) })
	default:
		_, err = r.scalar(t)
	}
	return err
}

func (r *avroReader) decode(t *avroType, only mask.Fields, depth int) (any, error) {
	err := r.build(depth)
	if err == nil {
		t, err = r.branch(t)
	}
	if err != nil {
		return nil, err
	}
	switch t.kind {
	case avroRecord:
		return r.decodeRecord(t, only, depth)
	case avroMap:
		object := map[string]any{}
		return object, r.each(t, func(key []byte) (err error) {
			object[string(key)], err = r.decode(t.items, nil, depth+1)
			return err
		})
	case avroArray:
		list := []any{}
		err := r.each(t, func([]byte) error {
			v, err := r.decode(t.items, nil, depth+1)
			list = append(list, v)
			return err
		})
		return list, err
	}
	s, err := r.scalar(t)
	if err != nil {
		return nil, err
	}
	return t.decodeScalar(s)
}

func (r *avroReader) decodeRecord(t *avroType, only mask.Fields, depth int) (_ any, err error) {
	object := map[string]any{}
	for _, f := range t.fields {
		if name := f.Names[0]; only.Has(name) {
			object[name], err = r.decode(f.typ, nil, depth+1)
		} else {
			err = r.skip(f.typ, depth+1)
		}
		if err != nil {
			return nil, err
		}
	}
	return object, nil
}

func (t *avroType) decodeScalar(s avroScalar) (any, error) {
	switch {
	case t.logical == logicalDecimal:
		return t.decimal.decode(s.bytes)
	case t.logical == logicalBigDecimal:
		d, unscaled, err := bigDecimal(s.bytes)
		if err != nil {
			return nil, err
		}
		return d.decode(unscaled)
	case t.logical == logicalUUID && t.kind == avroFixed:
		return uuid.UUID(s.bytes).String(), nil
	case t.logical == logicalTimestamp:
		if at, ok := t.timeOf(s.integer); ok {
			return at, nil
		}
	}
	switch t.kind {
	case avroNull:
		return nil, nil
	case avroBoolean:
		return s.integer == 1, nil
	case avroInt, avroLong:
		return s.integer, nil
	case avroFloat:
		return decodeFloat32(float32(s.float)), nil
	case avroDouble:
		return s.float, nil
	case avroString:
		return string(s.bytes), nil
	case avroEnum:
		return t.symbols[s.integer], nil
	}
	return s.bytes, nil
}

// bigDecimal splits the bytes of a big-decimal, which hold the unscaled value as bytes and the scale as an int.
func bigDecimal(b []byte) (d decimal, unscaled []byte, err error) {
	r := avroReader{data: b}
	unscaled, bytesErr := r.bytes()
	scale, scaleErr := r.integer(math.MinInt32, math.MaxInt32)
	if bytesErr != nil || scaleErr != nil || r.end() != nil {
		return d, nil, mask.Unreadablef("it has a malformed big-decimal")
	}
	return decimal{scale: int(scale)}, unscaled, nil
}
