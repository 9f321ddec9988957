package format

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bufbuild/protocompile"
	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
	"pgregory.net/rapid"

	"lockstep/internal/rules/mask"
)

const userProto = `syntax = "proto3"; package shop;
import "google/protobuf/any.proto"; import "google/protobuf/struct.proto"; import "google/protobuf/timestamp.proto";
import "google/protobuf/wrappers.proto"; import "google/protobuf/duration.proto";
message User {
  int64 id = 1; string email_address = 2; optional string nick = 3 [json_name = "alias"]; bool vip = 4; Tier tier = 5; bytes photo = 6;
  sint32 small = 7; fixed64 large = 8; float score = 9; double weight = 10; uint32 count = 11; sfixed32 offset = 12;
  repeated int32 pins = 13; repeated Card cards = 14; map<string, string> contacts = 15; map<int32, Card> wallet = 16;
  oneof login { string phone = 17; Card card = 18; }
  User friend = 19; google.protobuf.Timestamp seen = 20; google.protobuf.StringValue note = 21; google.protobuf.Struct extra = 22;
  google.protobuf.Any attachment = 23; google.protobuf.Duration idle = 24;
  message Card { string no = 1; string brand = 2; }
  enum Tier { NONE = 0; GOLD = 5; }
}`

// userProtoFields is a User in the text format, one field on a line.
const userProtoFields = `id: 9007199254740993
email_address: "s3cr3t@example.com"
nick: "s3cr3t"
vip: true
tier: GOLD
photo: "\377s3cr3t"
small: -12345
large: 18446744073709551615
score: 0.1
weight: 70.5
count: 4294967295
offset: -77
pins: [1234, -5678]
cards: [{no: "s3cr3t-4242" brand: "s3cr3t"}, {no: "s3cr3t-1111"}]
contacts: [{key: "s3cr3t-a" value: "s3cr3t"}, {key: "home" value: "s3cr3t-home"}]
wallet: {key: 7 value: {no: "s3cr3t"}}
phone: "s3cr3t"
friend: {email_address: "s3cr3t" friend: {id: 3}}
seen: {seconds: 253402300799 nanos: 999999999}
note: {value: "s3cr3t"}
extra: {fields: [{key: "city" value: {string_value: "s3cr3t"}}, {key: "l" value: {list_value: {values: [{null_value: NULL_VALUE}, {number_value: 123}]}}}]}
attachment: {type_url: "type.googleapis.com/google.protobuf.StringValue" value: "\n\006s3cr3t"}
idle: {seconds: -5 nanos: -1}`

const legacyProto = `syntax = "proto2";
message Old {
  required string name = 1; required Part part = 2; optional group Home = 3 { optional string street = 1; }
  repeated int32 pins = 4; required Level level = 5; extensions 100 to 199;
  message Part { required int32 id = 1; optional string text = 2; }
  enum Level { LOW = 3; HIGH = 4; }
}
extend Old { optional string hobby = 100; }`

const legacyProtoFields = `name: "s3cr3t" part: {id: 5 text: "s3cr3t"} Home {street: "s3cr3t"} pins: [11, 22] level: HIGH`

// library compiles a schema with the standard compiler, whose messages share no code with this package.
func library(schema string) protoreflect.MessageDescriptor {
	files := &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(map[string]string{"test.proto": schema})}
	c := protocompile.Compiler{Resolver: protocompile.WithStandardImports(files)}
	return must(c.Compile(context.Background(), "test.proto"))[0].Messages().Get(0)
}

var userType = sync.OnceValue(func() protoreflect.MessageDescriptor { return library(userProto) })

func protobufOf(schema string) *Protobuf {
	return NewProtobuf(registry{{Type: TypeProtobuf, Text: schema}})
}

// firstMessage frames the fields of a schema's first message.
func firstMessage(fields ...[]byte) []byte { return framed(1, []byte{0}, slices.Concat(fields...)) }

func fromText(d protoreflect.MessageDescriptor, text string) *dynamicpb.Message {
	m := dynamicpb.NewMessage(d)
	return must(m, prototext.Unmarshal([]byte(text), m))
}

func protoRecord(d protoreflect.MessageDescriptor, text string) []byte {
	return firstMessage(must(proto.MarshalOptions{Deterministic: true}.Marshal(fromText(d, text))))
}

func parsed(t fataler, d protoreflect.MessageDescriptor, data []byte) *dynamicpb.Message {
	t.Helper()
	m := dynamicpb.NewMessage(d)
	if err := proto.Unmarshal(data[FrameBytes+1:], m); err != nil {
		t.Fatalf("the library rejects the record: %v", err)
	}
	return m
}

func bytesField(number protowire.Number, parts ...[]byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), slices.Concat(parts...))
}

func textField(number protowire.Number, text string) []byte { return bytesField(number, []byte(text)) }

func varintField(number protowire.Number, v uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(nil, number, protowire.VarintType), v)
}

func TestProtobuf_Masks(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ schema, rule, in, want string }{
		{userProto, "value.missing remove", userProtoFields, userProtoFields},
		{userProto, "value.id allow, value.cards[*].brand allow", userProtoFields, `id: 9007199254740993 cards: [{brand: "s3cr3t"}, {}]`},
		{userProto, "value.emailAddress last 1, value.alias remove", `email_address: "abc" nick: "x"`, `email_address: "**c"`},
		{userProto, "value.tier constant GOLD, value.nick constant x, value.small constant -3", ``, `tier: GOLD small: -3`},
		{userProto, "value.pins last 2, value.count last 1", `pins: [1234, -5678] count: 4294967295`, `pins: [34, 78] count: 5`},
		{userProto, "value.pins[*] remove, value.cards remove", `pins: 1 cards: {} id: 1`, `id: 1`},
		{userProto, "value.contacts.a remove, value.contacts.b constant x", `contacts: [{key: "a"}, {key: "b"}]`, `contacts: {key: "b" value: "x"}`},
		{userProto, "value.contacts last 1", `contacts: {key: "ab" value: "cd"}`, `contacts: {key: "*b" value: "*d"}`},
		{userProto, "value.wallet.7.no remove", `wallet: [{key: 7 value: {no: "a"}}, {key: 8 value: {no: "b"}}]`,
			`wallet: [{key: 7 value: {}}, {key: 8 value: {no: "b"}}]`},
		{userProto, "value.phone constant", `phone: "s3cr3t"`, `phone: ""`},
		{userProto, "value.seen constant 1970-01-02", `seen: {seconds: 5 nanos: 5}`, `seen: {seconds: 86400}`},
		{userProto, "value.note last 1", `note: {value: "abc"}`, `note: {value: "**c"}`},
		{userProto, "value.extra.a.b constant x", `extra: {fields: {key: "a" value: {struct_value: {fields: {key: "b" value: {string_value: "y"}}}}}}`,
			`extra: {fields: {key: "a" value: {struct_value: {fields: {key: "b" value: {string_value: "x"}}}}}}`},
		{userProto, "value.extra.city.zip allow", userProtoFields, `extra: {fields: {key: "city" value: {null_value: NULL_VALUE}}}`},
		{userProto, "value.attachment.email remove, value.note.value remove", `id: 1 note: {value: "s3cr3t"} attachment: {type_url: "a/b" value: "s3cr3t"}`, `id: 1 note: {}`},
		{userProto, "value.attachment.value allow", userProtoFields, ``},
		{userProto, "value.attachment hash", `attachment: {type_url: "a/b" value: "s3cr3t"}`, `attachment: {}`},
		{legacyProto, "value.pins allow", legacyProtoFields, `name: "" part: {id: 0} level: LOW pins: [11, 22]`},
		{legacyProto, "value.home.street last 1, value.name remove, value.part.text remove, value.pins last 1", legacyProtoFields,
			`name: "" part: {id: 5} Home {street: "*****t"} pins: [1, 2] level: HIGH`},
		{`edition = "2023"; option features.message_encoding = DELIMITED;
			message M { M m = 1; string a = 2 [features.field_presence = LEGACY_REQUIRED]; string b = 3 [features.field_presence = IMPLICIT]; string c = 4; }`,
			"value.m.a remove, value.b constant x, value.c constant x", `a: "a" m: {a: "b"}`, `a: "a" m: {a: ""} b: "x"`},
	} {
		d := library(tc.schema)
		got := parsed(t, d, masked(t, protobufOf(tc.schema), protoRecord(d, tc.in), strings.Split(tc.rule, ", ")...))
		if !proto.Equal(got, fromText(d, tc.want)) {
			t.Errorf("%s: got %v, want %s", tc.rule, got, tc.want)
		}
	}
}

func TestProtobuf_UnusualEncodings(t *testing.T) {
	t.Parallel()
	id, unknown := varintField(1, 7), textField(99, secret)
	for name, tc := range map[string]struct {
		schema, rule string
		in, want     [][]byte
	}{
		"field twice":           {userProto, "value.nick last 1", [][]byte{textField(3, secret), id, textField(3, "ab")}, [][]byte{textField(3, "*b"), id}},
		"oneof twice":           {userProto, "value.card remove", [][]byte{textField(17, secret), bytesField(18)}, nil},
		"wrong wire type":       {userProto, "value.vip hash", [][]byte{textField(4, secret), id}, [][]byte{id}},
		"wrong type is allowed": {userProto, "value.id allow", [][]byte{textField(1, secret), id}, [][]byte{id}},
		"unknown under any":     {userProto, "value.nick remove", [][]byte{unknown, id}, [][]byte{id}},
		"unknown under allow":   {userProto, "value.id allow", [][]byte{unknown, id}, [][]byte{id}},
		"unknown in a mask":     {userProto, "value.card last 1", [][]byte{bytesField(18, unknown)}, [][]byte{bytesField(18)}},
		"unknown in an entry": {userProto, "value.contacts.a allow", [][]byte{bytesField(15, textField(1, secret), textField(1, "a"), unknown)},
			[][]byte{bytesField(15, textField(1, "a"))}},
		"message in two parts": {userProto, "value.card last 1", [][]byte{bytesField(18, textField(1, "ab")), bytesField(18, textField(2, "cd"))},
			[][]byte{bytesField(18, textField(1, "*b"), textField(2, "*d"))}},
		"packed and not": {userProto, "value.pins last 1", [][]byte{varintField(13, 12), bytesField(13, []byte{34, 56})},
			[][]byte{varintField(13, 2), bytesField(13, []byte{4, 6})}},
		"extension":             {legacyProto, "value.hobby last 1", [][]byte{textField(100, "ab")}, [][]byte{textField(100, "*b")}},
		"extension under allow": {legacyProto, "value.pins allow", [][]byte{textField(100, secret)}, nil},
	} {
		if got, want := masked(t, protobufOf(tc.schema), firstMessage(tc.in...), tc.rule), firstMessage(tc.want...); !bytes.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestProtobuf_Decodes(t *testing.T) {
	t.Parallel()
	data := protoRecord(userType(), userProtoFields)
	only := mask.Fields{"id": nil, "tier": nil, "small": nil, "large": nil, "score": nil, "count": nil, "offset": nil, "pins": nil, "wallet": nil, "card": nil, "seen": nil, "note": nil, "extra": nil}
	want := map[string]any{
		"id": int64(9007199254740993), "tier": "GOLD", "small": int64(-12345), "large": uint64(18446744073709551615), "score": 0.1,
		"count": int64(4294967295), "offset": int64(-77), "pins": []any{int64(1234), int64(-5678)},
		"wallet": map[string]any{"7": map[string]any{"no": secret, "brand": ""}}, "seen": time.Unix(253402300799, 999999999), "note": secret,
		"extra": map[string]any{"city": secret, "l": []any{nil, 123.0}},
	}
	if diff := cmp.Diff(want, must(protobufOf(userProto).Decode(t.Context(), Input{Data: data}, only))); diff != "" {
		t.Error(diff)
	}
	want = map[string]any{"id": int64(0), "tier": "NONE", "cards": []any{}}
	if diff := cmp.Diff(want, must(protobufOf(userProto).Decode(t.Context(), Input{Data: firstMessage()}, mask.Fields{"id": nil, "tier": nil, "cards": nil, "nick": nil}))); diff != "" {
		t.Error(diff)
	}
}

// The registry returns map entries as messages if a producer registered a descriptor, and only then do message indexes count them.
func TestProtobuf_ReadsSchemasAsTheRegistryReturnsThem(t *testing.T) {
	t.Parallel()
	f := NewProtobuf(registry{{Type: TypeProtobuf, Text: `syntax = "proto3"; package shop.v1;
		import "confluent/meta.proto"; import "confluent/type/decimal.proto"; import "google/type/date.proto"; import "common.proto";
		enum E { A = 0; }
		message First {}
		message Second {
		  map<string, string> short = 1; repeated .shop.v1.Second.LongEntry long = 2;
		  message LongEntry { option map_entry = true; string key = 1; string value = 2; }
		  message Inner {
		    confluent.type.Decimal price = 1 [(confluent.field_meta) = { params: [{ key: "scale", value: "2" }] }];
		    google.type.Date born = 2; common.Name name = 3; Second outer = 4;
		  }
		}`, References: []Reference{{"common.proto", &Schema{Text: `syntax = "proto3"; package shop.common; message Name { string text = 1; }`}}}}})
	data := framed(1, long(2), long(1), long(1), bytesField(1, bytesField(1, []byte{0x30, 0x39}), varintField(2, 5), varintField(3, 2)),
		bytesField(2, varintField(1, 1990), varintField(2, 12), varintField(3, 31)), bytesField(3, textField(1, secret)),
		bytesField(4, bytesField(2, textField(1, "a"), textField(2, secret))))
	got := decoded(t, f, masked(t, f, data, "value.price last 3", "value.born constant 2000-02-29", "value.name.text remove", "value.outer.long.a last 1"))
	want := map[string]any{"price": 3.45, "born": map[string]any{"year": int64(2000), "month": int64(2), "day": int64(29)},
		"name": map[string]any{"text": ""}, "outer": map[string]any{"short": map[string]any{}, "long": map[string]any{"a": "*****t"}}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	got = decoded(t, f, masked(t, f, data, "value hash"))
	born := got["born"].(map[string]any)
	if price := got["price"].(float64); price == 123.45 || price >= 1000 || born["year"].(int64) > 9999 || born["month"].(int64) > 12 || born["day"].(int64) > 28 {
		t.Errorf("hashed to %v", got)
	}
}

func TestProtobuf_MalformedIsUnreadable(t *testing.T) {
	t.Parallel()
	deep := textField(2, secret)
	for range 200 {
		deep = bytesField(19, deep)
	}
	group := func(typ protowire.Type) []byte { return bytes.Repeat(protowire.AppendTag(nil, 99, typ), 200) }
	for name, tc := range map[string]struct {
		data []byte
		want string
	}{
		"no framing":       {textField(2, secret), "zero byte"},
		"no indexes":       {framed(1), "message indexes"},
		"unknown index":    {framed(1, long(1), long(1)), "message indexes"},
		"negative index":   {framed(1, long(1), long(-1)), "message indexes"},
		"too many indexes": {framed(1, long(1<<40), long(0)), "message indexes"},
		"cut":              {firstMessage(textField(2, secret+"x")[:8]), "does not match"},
		"field 0":          {firstMessage([]byte{0, 0}), "does not match"},
		"end of no group":  {firstMessage(group(protowire.EndGroupType)), "does not match"},
		"inner message":    {firstMessage(textField(19, secret)), "does not match"},
		"packed":           {firstMessage(bytesField(13, []byte{0x80})), "does not match"},
		"deep messages":    {firstMessage(deep), "levels deep"},
		"deep groups":      {firstMessage(group(protowire.StartGroupType), group(protowire.EndGroupType)), "levels deep"},
	} {
		t.Run(name, func(t *testing.T) {
			f := protobufOf(userProto)
			_, err := f.Decode(t.Context(), Input{Data: tc.data}, nil)
			wantUnreadable(t, err, tc.want)
			for _, rule := range []string{"value hash", "value.id hash", "value.id allow"} {
				_, err = masking(f, tc.data, rule)
				wantUnreadable(t, err, tc.want)
			}
		})
	}
}

func TestProtobuf_RejectsMasksThatWouldNotHold(t *testing.T) {
	t.Parallel()
	data := append(protoRecord(userType(), userProtoFields), bytesField(14, textField(99, secret))...)
	for rule, want := range map[string]string{
		"value.count constant -1":             "does not fit",
		"value.seen constant 253402300800":    "does not fit",
		"value.nick hash, value.alias remove": "both nick and alias",
		"distinct, value.attachment hash":     "could become equal",
		"distinct, value.seen hash":           "could become equal",
		"distinct, value.cards hash":          "could become equal",
	} {
		t.Run(rule, func(t *testing.T) {
			_, err := masking(protobufOf(userProto), data, strings.Split(rule, ", ")...)
			wantUnreadable(t, err, want)
		})
	}
}

// Records written one after the other are one message, in which fields occur twice and in any order.
func TestProtobuf_AnyRuleStaysValid(t *testing.T) {
	t.Parallel()
	d, f := userType(), protobufOf(userProto)
	lines := append(strings.Split(userProtoFields, "\n"), `card: {no: "s3cr3t"}`, `card: {brand: "s3cr3t"}`, `id: 5`, `friend: {nick: "s3cr3t"}`)
	var names []string
	for i := range d.Fields().Len() {
		names = append(names, string(d.Fields().Get(i).Name()))
	}
	rapid.Check(t, func(t *rapid.T) {
		data := firstMessage()
		for _, line := range rapid.SliceOfN(rapid.SampledFrom(lines), 5, 40).Draw(t, "fields") {
			data = append(data, protoRecord(d, line)[FrameBytes+1:]...)
		}
		rule, untouched := drawRule(t, names)
		in, out := parsed(t, d, data), parsed(t, d, masked(t, f, data, rule...))
		for i, name := range names {
			if field := d.Fields().Get(i); untouched[name] {
				if in.Has(field) != out.Has(field) || !in.Get(field).Equal(out.Get(field)) {
					t.Fatalf("field %s changed to %v", name, out.Get(field))
				}
				out.Clear(field)
			}
		}
		if _, err := protojson.Marshal(out); err != nil { // checks the well-known types
			t.Fatalf("the masked fields are invalid: %v", err)
		}
		if bytes.Contains(must(proto.Marshal(out)), []byte(secret)) {
			t.Fatalf("the masked fields hold the secret: %v", out)
		}
	})
}

func FuzzProtobuf(f *testing.F) {
	valid := func(data []byte) error {
		if data[FrameBytes] != 0 {
			return errors.New("not the first message")
		}
		return proto.Unmarshal(data[FrameBytes+1:], dynamicpb.NewMessage(userType()))
	}
	fuzzFormat(f, protobufOf(userProto), protoRecord(userType(), userProtoFields), valid, []string{"value hash"}, []string{"value last 2"},
		[]string{"value.cards[*].no allow", "value.extra.l.a allow"}, []string{"value.wallet[*].no hash", "value.friend.card remove"},
		[]string{"value.**.no hash"}, []string{"strict", "value.attachment[any].no allow", "value.extra.city allow", "value.seen allow", "value.note[json].a hash"})
}
