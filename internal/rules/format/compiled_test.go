package format

import (
	"context"
	"errors"
	"fmt"
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"lockstep/internal/rules/mask"
)

// countingRegistry has a schema under every id.
type countingRegistry struct {
	requests int
	down     error
}

func (r *countingRegistry) Schema(_ context.Context, ref Ref) (*Schema, error) {
	r.requests++
	return &Schema{Type: TypeAvro, Text: fmt.Sprintf(`{"type": "null", "doc": "%d"}`, ref.ID)}, r.down
}

func TestCompiler_RemembersSchemasButNoOutage(t *testing.T) {
	t.Parallel()
	r := &countingRegistry{down: errors.New("connection refused")}
	f := NewAvro(r)
	if _, err := f.Decode(t.Context(), Input{Data: framed(1)}, nil); !errors.Is(err, r.down) {
		t.Fatalf("got %v, want the registry's error", err)
	}
	r.down = nil
	for id := range uint32(maxCompiled + 10) {
		must(f.Decode(t.Context(), Input{Data: framed(id + 1)}, nil))
		must(f.Decode(t.Context(), Input{Data: framed(id + 1)}, nil))
	}
	if r.requests != maxCompiled+11 || len(f.compiler.bySchema.entries) != maxCompiled {
		t.Errorf("%d requests, %d schemas held", r.requests, len(f.compiler.bySchema.entries))
	}
	_, err := NewProtobuf(r).Decode(t.Context(), Input{Data: firstMessage()}, nil)
	wantUnreadable(t, err, "has type AVRO, not PROTOBUF")
}

func TestHash_IsTheSameInEveryFormat(t *testing.T) {
	t.Parallel()
	const schema = `syntax = "proto3"; message M { sint64 id = 1; string name = 2; uint32 small = 3; }`
	d, inProtobuf := library(schema), protobufOf(schema)
	inAvro := avroOf(`{"type": "record", "name": "M", "fields": [{"name": "id", "type": "long"}, {"name": "name", "type": "string"},
		{"name": "small", "type": {"type": "bytes", "logicalType": "decimal", "precision": 38}}]}`)
	rapid.Check(t, func(t *rapid.T) {
		id, name := rapid.Int64().Draw(t, "id"), rapid.StringMatching(`[a-zä0-9]{0,5}`).Draw(t, "name")
		small := rapid.Int64Range(0, math.MaxInt8).Draw(t, "small")
		want := decoded(t, NewJSON(nil), masked(t, NewJSON(nil), fmt.Appendf(nil, `{"id": %d, "name": %q, "small": %d}`, id, name, small), "value hash"))
		for f, data := range map[Format][]byte{
			inAvro:     framed(1, long(id), avroText(name), long(1), []byte{byte(small)}),
			inProtobuf: protoRecord(d, fmt.Sprintf("id: %d name: %q small: %d", id, name, small)),
		} {
			if diff := cmp.Diff(want, decoded(t, f, masked(t, f, data, "value hash"))); diff != "" {
				t.Fatalf("%T differs from JSON:\n%s", f, diff)
			}
		}
	})
}

func FuzzSchema(f *testing.F) {
	f.Add(userAvro, avroUser()[FrameBytes:])
	f.Add(userProto, protoRecord(userType(), userProtoFields)[FrameBytes:])
	f.Add(legacyProto, protoRecord(library(legacyProto), legacyProtoFields)[FrameBytes:])
	f.Fuzz(func(t *testing.T, schema string, body []byte) {
		for _, format := range []Format{avroOf(schema), protobufOf(schema)} {
			_, decodeErr := format.Decode(t.Context(), Input{Data: framed(1, body)}, nil)
			_, maskErr := masking(format, framed(1, body), "value hash")
			_, searchErr := masking(format, framed(1, body), "value.**.no hash")
			for _, err := range []error{decodeErr, maskErr, searchErr} {
				if _, ok := errors.AsType[*mask.Unreadable](err); err != nil && !ok {
					t.Fatalf("a temporary error: %v", err)
				}
			}
		}
	})
}
