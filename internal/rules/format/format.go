// Package format decodes and masks the keys and values of records in JSON, Avro and Protobuf.
package format

import (
	"context"
	"encoding/binary"
	"errors"

	"lockstep/internal/rules/mask"
)

// Format reads keys or values. An error is a *mask.Unreadable, or else temporary. It is safe for concurrent use.
type Format interface {
	// Decode returns data as nil, bool, int64, uint64, float64, string, []byte, time.Time, []any and map[string]any. Fields that
	// are not in only may be left out, and such elements may be nil.
	Decode(ctx context.Context, in Input, only mask.Fields) (any, error)
	// Mask returns data with the node's masks applied, and checks that all of it is well formed. It does not change data, but may
	// return it.
	Mask(ctx context.Context, in Input, n *mask.Node, m *mask.Masker) ([]byte, error)
	// Outline returns what the data's schema declares, or nil if it has none.
	Outline(ctx context.Context, in Input) (*mask.Outline, error)
}

var errUndeclaredInKey = mask.Unreadablef("it has a field that its schema lacks; without it, different keys of this compacted topic could become equal")

// Input is a key or a value.
type Input struct {
	Data    []byte
	Subject string // as in Ref
	// Header is the record's header that names the schema, or nil. With one, Data has no framing.
	Header []byte
	// Undeclared has Decode return the Protobuf fields that the schema lacks, under names such as #3.
	Undeclared bool
	// Unpack has Decode add the message in an Any as AnyContent.
	Unpack bool
	// Index, unless nil, lets several calls share one pass over JSON.
	Index *JSONIndex
	// Buffer, unless nil, may hold the result of Mask.
	Buffer *Buffer
}

// Buffer is memory that one result after another is built in. With a nil Buffer each gets its own.
type Buffer struct{ data []byte }

// empty returns a slice that is not nil, and has room for size bytes.
func (b *Buffer) empty(size int) []byte {
	if b == nil || cap(b.data) <= size {
		return make([]byte, 0, size+1)
	}
	return b.data[:0]
}

// keep takes the result that was appended to empty's slice, and returns it.
func (b *Buffer) keep(result []byte) []byte {
	if b != nil {
		b.data = result
	}
	return result
}

// framing says which schema an Input has.
type framing struct {
	ref     Ref
	start   int    // of the content in Data
	indexes []byte // starts with Protobuf's message indexes
}

// guidMagic is the first byte of a header that holds a GUID.
const guidMagic = 1

func (in *Input) framing() (f framing, ok bool) {
	f.ref.Subject = in.Subject
	from := in.Header
	switch {
	case from == nil:
		from, f.start = in.Data, FrameBytes
	case len(from) > len(f.ref.GUID) && from[0] == guidMagic:
		f.indexes = from[1+copy(f.ref.GUID[:], from[1:]):]
		return f, true
	}
	f.ref.ID, ok = SchemaID(from)
	if ok {
		f.indexes = from[FrameBytes:]
	}
	return f, ok
}

// Ref returns the schema that the header or the framing names.
func (in *Input) Ref() (Ref, bool) {
	f, ok := in.framing()
	return f.ref, ok
}

// Schemas looks up schemas in the source's registry.
type Schemas interface {
	// Schema returns ErrUnknownSchema if the registry has no such id. Any other error is temporary. Refs that get the
	// same pointer share one compiled schema.
	Schema(ctx context.Context, ref Ref) (*Schema, error)
}

// Ref names a schema by its id or its GUID.
type Ref struct {
	ID   int32
	GUID [16]byte
	// Subject is TOPIC-key or TOPIC-value. Each context of a registry has its own ids, and the subject shows which is meant.
	Subject string
}

// ErrUnknownSchema says that the registry has no schema of an id.
var ErrUnknownSchema = errors.New("the registry has no schema of this id")

// The types of schemas, as the registry names them.
const (
	TypeAvro     = "AVRO"
	TypeProtobuf = "PROTOBUF"
	TypeJSON     = "JSON"
)

// Schema is a schema with the schemas that it refers to.
type Schema struct {
	Type       string
	Text       string
	References []Reference
	Tags       map[string][]string // from the registry's metadata, by a pattern for the full names of fields
}

// Reference is a named type of Avro or an import of Protobuf.
type Reference struct {
	Name   string
	Schema *Schema
}

// FrameBytes is the length of Confluent's framing: a zero byte and the schema id.
const FrameBytes = 5

// SchemaID returns the id in Confluent's framing, and whether data can have that framing.
func SchemaID(data []byte) (int32, bool) {
	if len(data) < FrameBytes || data[0] != 0 {
		return 0, false
	}
	id := int32(binary.BigEndian.Uint32(data[1:]))
	return id, id > 0
}
