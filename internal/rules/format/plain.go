package format

import (
	"context"
	"encoding/binary"
	"slices"
	"unicode/utf8"

	"lockstep/internal/rules/mask"
)

// Text is data without structure.
type Text struct {
	// Guessed says that the data is text only for lack of a configured format. Binary data is then not masked.
	Guessed bool
}

// IsBinary reports whether data is not UTF-8, or has control characters other than tabs and line ends.
func IsBinary(data []byte) bool {
	return !utf8.Valid(data) || slices.ContainsFunc(data, func(c byte) bool { return c < ' ' && c != '\t' && c != '\n' && c != '\r' })
}

// Outline implements Format.
func (Text) Outline(context.Context, Input) (*mask.Outline, error) { return nil, nil }

// Decode implements Format.
func (Text) Decode(_ context.Context, in Input, _ mask.Fields) (any, error) {
	return DecodeText(in.Data), nil
}

// DecodeText returns data as a string if it is UTF-8, and otherwise as it is.
func DecodeText(data []byte) any {
	if utf8.Valid(data) {
		return string(data)
	}
	return data
}

// Mask implements Format.
func (t Text) Mask(_ context.Context, in Input, n *mask.Node, m *mask.Masker) ([]byte, error) {
	if !m.Touches(n) {
		return in.Data, nil
	}
	c, err := MaskContent(in.Data, ShapeOfData(in.Data), n, m)
	switch n = c.Node; {
	case c.Masked != nil:
		return c.Masked, nil
	case n == nil:
		return in.Data, err
	}
	if t.Guessed && IsBinary(in.Data) {
		return nil, mask.Unreadablef("it is %d bytes of binary data, which its consumers could not decode if it were masked as text", len(in.Data))
	}
	return in.Buffer.keep(m.AppendBytes(in.Buffer.empty(0), n, in.Data)), nil
}

// ShapeOfData returns the declared shape of data without a format. Binary data of an integer's size is taken for one.
func ShapeOfData(data []byte) mask.Shape {
	switch {
	case !IsBinary(data):
		return mask.String
	case len(data) == 4, len(data) == 8:
		return mask.Number
	}
	return mask.Encoded
}

// singleNode returns the node that masks a single value without content, or nil if there is none.
func singleNode(n *mask.Node, s mask.Shape, m *mask.Masker) (*mask.Node, error) {
	if !m.Touches(n) {
		return nil, nil
	}
	return m.Single(n, s)
}

// Integer is what Kafka's IntegerSerializer and LongSerializer write.
type Integer struct{ Bytes int }

// Outline implements Format.
func (Integer) Outline(context.Context, Input) (*mask.Outline, error) { return nil, nil }

func (i Integer) read(data []byte) (int64, error) {
	switch {
	case len(data) != i.Bytes:
		return 0, mask.Unreadablef("it has %d bytes instead of %d", len(data), i.Bytes)
	case i.Bytes == 4:
		return int64(int32(binary.BigEndian.Uint32(data))), nil
	}
	return int64(binary.BigEndian.Uint64(data)), nil
}

// Decode implements Format.
func (i Integer) Decode(_ context.Context, in Input, _ mask.Fields) (any, error) {
	return i.read(in.Data)
}

// Mask implements Format.
func (i Integer) Mask(_ context.Context, in Input, n *mask.Node, m *mask.Masker) ([]byte, error) {
	v, err := i.read(in.Data)
	if err != nil {
		return nil, err
	}
	if n, err = singleNode(n, mask.Number, m); n == nil {
		return in.Data, err
	}
	v, err = m.Int(n, v, 8*i.Bytes)
	return binary.BigEndian.AppendUint64(nil, uint64(v))[8-i.Bytes:], err
}
