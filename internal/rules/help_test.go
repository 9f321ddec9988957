package rules

import (
	"context"
	"encoding/binary"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"lockstep/config"
	"lockstep/internal/rules/format"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

// registry holds schemas with the ids 1, 2, and so on. The first byte of a GUID is its schema's id.
type registry []*format.Schema

func (r registry) Schema(_ context.Context, ref format.Ref) (*format.Schema, error) {
	if id := int(ref.ID) + int(ref.GUID[0]); id <= len(r) {
		return r[id-1], nil
	}
	return nil, format.ErrUnknownSchema
}

// framing names the first schema of a registry.
const framing = "\x00\x00\x00\x00\x01"

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// registered returns a set with one rule for topic t, whose format is that of the first schema.
func registered(rule config.Rule, schemas ...*format.Schema) *Set {
	rule.Topics, rule.Format = []string{"t"}, strings.ToLower(schemas[0].Type)
	return must(New(config.Link{Name: "staging", MaskKey: config.NewSecret(testKey), Rules: []config.Rule{rule.Explicit()}, Unmasked: rule.Topics}, Options{Schemas: registry(schemas)}))
}

func under(rule config.Rule, schemas ...*format.Schema) *Topic {
	return must(registered(rule, schemas...).For("t", false))
}

func avroSchema(fields string) *format.Schema {
	return &format.Schema{Type: format.TypeAvro, Text: `{"type":"record","name":"shop.User","fields":[` + fields + `]}`}
}

func protoSchema(fields string) *format.Schema {
	return &format.Schema{Type: format.TypeProtobuf, Text: `syntax = "proto3"; package shop; message User {` + fields + `}`}
}

func jsonSchema(text string) *format.Schema { return &format.Schema{Type: format.TypeJSON, Text: text} }

func envelope(fields, payload string) string {
	return `{"schema":{"type":"struct","fields":[` + fields + `],"optional":false},"payload":` + payload + `}`
}

func avroLong(v int64) string  { return string(binary.AppendVarint(nil, v)) }
func avroText(s string) string { return avroLong(int64(len(s))) + s }

func protoText(number protowire.Number, s string) string {
	return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), s))
}

func copyOf(t *testing.T, topic *Topic, r batch.Record) batch.Record {
	t.Helper()
	out, outcome, err := topic.Apply(t.Context(), r)
	if err != nil || !outcome.Copied() {
		t.Fatalf("%q: %s, %v", r.Value, outcome, err)
	}
	return out
}

func wantValue(t *testing.T, topic *Topic, in, want string) {
	t.Helper()
	if got := string(copyOf(t, topic, record("-", in)).Value); got != want {
		t.Errorf("%q\n got %q\nwant %q", in, got, want)
	}
}

func wantStop(t *testing.T, topic *Topic, r batch.Record, why string) {
	t.Helper()
	if _, _, err := topic.Apply(t.Context(), r); !mask.IsUnreadable(err) || !strings.Contains(err.Error(), why) || strings.Contains(err.Error(), "ada@") {
		t.Errorf("got %v, want an unreadable record with %q and without content", err, why)
	}
}
