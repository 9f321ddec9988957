package format

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/uuid"
	"github.com/twmb/avro"
	"pgregory.net/rapid"
)

const userAvro = `{"type": "record", "name": "User", "namespace": "shop", "fields": [
	{"name": "id", "type": "long"},
	{"name": "email", "type": "string", "aliases": ["mail"]},
	{"name": "nick", "type": ["string", "null"]},
	{"name": "either", "type": ["int", "string"]},
	{"name": "vip", "type": "boolean"},
	{"name": "score", "type": "float"},
	{"name": "weight", "type": "double"},
	{"name": "photo", "type": "bytes"},
	{"name": "tier", "type": {"type": "enum", "name": "Tier", "symbols": ["NONE", "GOLD", "IRON"]}},
	{"name": "pin", "type": {"type": "fixed", "name": "other.Pin", "size": 6}},
	{"name": "salary", "type": {"type": "bytes", "logicalType": "decimal", "precision": 6, "scale": 2}},
	{"name": "debt", "type": {"type": "fixed", "name": "Debt", "size": 3, "logicalType": "decimal", "precision": 5, "scale": 1}},
	{"name": "token", "type": {"type": "string", "logicalType": "uuid"}},
	{"name": "born", "type": {"type": "int", "logicalType": "date"}},
	{"name": "wakes", "type": {"type": "int", "logicalType": "time-millis"}},
	{"name": "seen", "type": {"type": "long", "logicalType": "timestamp-micros"}},
	{"name": "cards", "type": {"type": "array", "items": {"type": "record", "name": "Card", "fields": [
		{"name": "no", "type": "string"}, {"name": "pin", "type": "other.Pin"}]}}},
	{"name": "contacts", "type": {"type": "map", "values": "string"}},
	{"name": "chain", "type": {"type": "record", "name": "Link", "fields": [
		{"name": "name", "type": "string"}, {"name": "next", "type": ["Link", "long"]}]}}
]}`

// userAvroJSON is a User in Avro's JSON encoding.
const userAvroJSON = `{"id": 9007199254740993, "email": "s3cr3t@example.com", "nick": {"string": "s3cr3t"}, "either": {"string": "s3cr3t"},
	"vip": true, "score": 0.1, "weight": 70.5, "photo": "\u00ffs3cr3t", "tier": "GOLD", "pin": "s3cr3t", "salary": "\u0001\u00e2\u0040",
	"debt": "\u00ff\u00ff\u0085", "token": "123e4567-e89b-42d3-a456-426614174000", "born": 7305, "wakes": 25200000, "seen": 1700000000000001,
	"cards": [{"no": "s3cr3t-4242", "pin": "s3cr3t"}, {"no": "s3cr3t-1111", "pin": "s3cr3t"}], "contacts": {"s3cr3t-a": "s3cr3t", "home": "s3cr3t-home"},
	"chain": {"name": "s3cr3t-1", "next": {"shop.Link": {"name": "s3cr3t-2", "next": {"long": 7}}}}}`

func userDecoded() map[string]any {
	return map[string]any{
		"id": int64(9007199254740993), "email": "s3cr3t@example.com", "nick": secret, "either": secret, "vip": true, "score": 0.1, "weight": 70.5,
		"photo": []byte("\xff" + secret), "tier": "GOLD", "pin": []byte(secret), "salary": 1234.56, "debt": -12.3,
		"token": "123e4567-e89b-42d3-a456-426614174000", "born": time.Date(1990, 1, 1, 0, 0, 0, 0, time.UTC), "wakes": int64(25200000),
		"seen":     time.UnixMicro(1700000000000001),
		"cards":    []any{map[string]any{"no": "s3cr3t-4242", "pin": []byte(secret)}, map[string]any{"no": "s3cr3t-1111", "pin": []byte(secret)}},
		"contacts": map[string]any{"s3cr3t-a": secret, "home": "s3cr3t-home"},
		"chain":    map[string]any{"name": "s3cr3t-1", "next": map[string]any{"name": "s3cr3t-2", "next": int64(7)}},
	}
}

func avroOf(schema string) *Avro { return NewAvro(registry{{Type: TypeAvro, Text: schema}}) }

func avroUser() []byte {
	s := avro.MustParse(userAvro)
	var v any
	return framed(1, must(s.Encode(must(&v, s.DecodeJSON([]byte(userAvroJSON), &v)))))
}

func long(v int64) []byte { return binary.AppendVarint(nil, v) }

func avroText(s string) []byte { return append(long(int64(len(s))), s...) }

func TestAvro_Masks(t *testing.T) {
	t.Parallel()
	f, epoch := avroOf(userAvro), time.Unix(0, 0)
	for _, tc := range []struct {
		rule    string
		changed map[string]any
	}{
		{"value.missing remove", nil},
		{"value.email remove, value.nick remove, value.either remove", map[string]any{"email": "", "nick": nil, "either": ""}},
		{"value.mail last 3", map[string]any{"email": "***************com"}},
		{"value.nick constant x", map[string]any{"nick": "x"}},
		{"value.tier remove, value.vip hash, value.pin remove", map[string]any{"tier": "NONE", "vip": false, "pin": make([]byte, 6)}},
		{"value.tier constant IRON, value.id last 3", map[string]any{"tier": "IRON", "id": int64(993)}},
		{"value.salary remove, value.debt constant -0.5", map[string]any{"salary": 0.0, "debt": -0.5}},
		{"value.salary last 3", map[string]any{"salary": 4.56}},
		{"value.token remove", map[string]any{"token": uuid.Nil.String()}},
		{"value.token last 14", map[string]any{"token": "00000000-0000-0000-0006-426614174000"}},
		{"value.born constant 1969-12-31, value.seen remove", map[string]any{"born": epoch.Add(-day), "seen": epoch}},
		{"value.wakes constant 00:00:02", map[string]any{"wakes": int64(2000)}},
		{"value.cards remove, value.contacts remove", map[string]any{"cards": []any{}, "contacts": map[string]any{}}},
		{"value.cards[*].no last 4, value.cards.pin constant 000000", map[string]any{"cards": []any{
			map[string]any{"no": "*******4242", "pin": []byte("000000")}, map[string]any{"no": "*******1111", "pin": []byte("000000")}}}},
		{"value.contacts.home remove", map[string]any{"contacts": map[string]any{"s3cr3t-a": secret}}},
		{"value.contacts[*] constant x", map[string]any{"contacts": map[string]any{"s3cr3t-a": "x", "home": "x"}}},
		{"value.contacts constant x", map[string]any{"contacts": map[string]any{"x": "x"}}},
		{"value.chain remove", map[string]any{"chain": map[string]any{"name": "", "next": map[string]any{"name": "", "next": int64(0)}}}},
	} {
		want := userDecoded()
		maps.Copy(want, tc.changed)
		if diff := cmp.Diff(want, decoded(t, f, masked(t, f, avroUser(), strings.Split(tc.rule, ", ")...))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tc.rule, diff)
		}
	}
}

func TestAvro_RejectsMasksThatWouldNotHold(t *testing.T) {
	t.Parallel()
	for rule, want := range map[string]string{
		"value.id constant x":                 "does not fit",
		"value.tier constant TIN":             "does not fit",
		"value.pin constant short":            "6 bytes long",
		"value.salary constant 10000":         "precision 6 and scale 2",
		"value.salary constant 0.001":         "precision 6 and scale 2",
		"value.token constant x":              "a UUID",
		"value.wakes constant 86400000":       "between 0 and 86399999",
		"value.email hash, value.mail remove": "both email and mail",
		"distinct, value.salary hash":         "could become equal",
		"distinct, value.wakes hash":          "could become equal",
		"distinct, value.tier hash":           "could become equal",
		"value.seen constant 9000-01-01":      "as a number",
		"distinct, value.cards[*].pin hash":   "could become equal",
	} {
		t.Run(rule, func(t *testing.T) {
			_, err := masking(avroOf(userAvro), avroUser(), strings.Split(rule, ", ")...)
			wantUnreadable(t, err, want)
		})
	}
}

func TestAvro_RemovesASingleValueInPlaceOfAMaskedObject(t *testing.T) {
	t.Parallel()
	f := avroOf(userAvro)
	before, after := decoded(t, f, avroUser()), decoded(t, f, masked(t, f, avroUser(), "value.email.domain remove"))
	if before["email"] == "" || after["email"] != "" {
		t.Errorf("the address %q has become %q", before["email"], after["email"])
	}
}

func TestAvro_MalformedIsUnreadable(t *testing.T) {
	t.Parallel()
	const list = `{"type": "record", "name": "L", "fields": [{"name": "next", "type": ["null", "L"]}]}`
	for name, tc := range map[string]struct {
		schema string
		data   []byte
		want   string
	}{
		"no framing":         {`"string"`, avroText(secret), "zero byte"},
		"unknown id":         {`"string"`, framed(2, avroText(secret)), "does not have its schema id"},
		"invalid schema":     {`{"type": "Missing"}`, framed(1), `type "Missing" is not defined`},
		"trailing bytes":     {`"string"`, framed(1, avroText("a"), []byte(secret)), "more after the end"},
		"too long":           {`"string"`, framed(1, long(math.MaxInt32), []byte(secret)), "does not match"},
		"negative length":    {`"string"`, framed(1, long(-1)), "does not match"},
		"int overflow":       {`"int"`, framed(1, long(1<<31)), "does not match"},
		"boolean 2":          {`"boolean"`, framed(1, []byte{2}), "does not match"},
		"unknown branch":     {`["null", "int"]`, framed(1, long(2)), "does not match"},
		"unknown symbol":     {`{"type": "enum", "name": "E", "symbols": ["A"]}`, framed(1, long(1)), "does not match"},
		"wrong block size":   {`{"type": "array", "items": "int"}`, framed(1, long(-1), long(2), long(5), long(0)), "does not match"},
		"billions of nulls":  {`{"type": "array", "items": "null"}`, framed(1, long(math.MaxInt32), long(0)), "too many values"},
		"too deep":           {list, framed(1, bytes.Repeat(long(1), 200), long(0)), "levels deep"},
		"record in itself":   {`{"type": "record", "name": "R", "fields": [{"name": "r", "type": "R"}]}`, framed(1), "levels deep"},
		"enormous decimal":   {`{"type": "bytes", "logicalType": "big-decimal"}`, framed(1, avroText("1"), long(1<<30)), "scale beyond"},
		"broken big-decimal": {`{"type": "bytes", "logicalType": "big-decimal"}`, framed(1, []byte(secret)), "malformed big-decimal"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := avroOf(tc.schema).Decode(t.Context(), Input{Data: tc.data}, nil)
			wantUnreadable(t, err, tc.want)
			_, err = masking(avroOf(tc.schema), tc.data, "value hash")
			wantUnreadable(t, err, tc.want)
		})
	}
}

func TestAvro_ExactBytes(t *testing.T) {
	t.Parallel()
	const two = `{"type": "record", "name": "R", "fields": [{"name": "a", "type": {"type": "array", "items": "string"}},
		{"name": "b", "type": {"type": "array", "items": "string"}}]}`
	const optional = `{"type": "record", "name": "R", "fields": [{"name": "a", "type": ["string", "null"]}]}`
	id := uuid.MustParse("123e4567-e89b-42d3-a456-426614174000")
	hashedID := uuid.MustParse(string(masked(t, Text{}, []byte(id.String()), "value hash")))
	blocks := slices.Concat(long(-1), long(3), avroText("ab"), long(1), avroText("cd"), long(0))
	for name, tc := range map[string]struct {
		schema, rule string
		data, want   []byte
	}{
		"blocks":                          {two, "value.b last 1", slices.Concat(blocks, blocks), slices.Concat(blocks, long(2), avroText("*b"), avroText("*d"), long(0))},
		"bytes at the top have no length": {`"bytes"`, "value last 1", []byte("abc"), []byte("**c")},
		"allowed path into a string":      {optional, "value.a.b allow", slices.Concat(long(0), avroText(secret)), long(1)},
		"null stays null":                 {optional, "value.a constant x", long(1), long(1)},
		"fixed uuid":                      {`{"type": "fixed", "name": "U", "size": 16, "logicalType": "uuid"}`, "value hash", id[:], hashedID[:]},
		"big-decimal": {`{"type": "bytes", "logicalType": "big-decimal"}`, "value constant 1.28", slices.Concat(avroText("1"), long(2)),
			slices.Concat(avroText("\x00\x80"), long(2))},
	} {
		if got := masked(t, avroOf(tc.schema), framed(1, tc.data), tc.rule); !bytes.Equal(got, framed(1, tc.want)) {
			t.Errorf("%s: got %q, want %q", name, got[FrameBytes:], tc.want)
		}
	}
}

func TestAvro_ResolvesReferences(t *testing.T) {
	t.Parallel()
	name := Reference{"a.Name", &Schema{Text: `{"type": "record", "name": "a.Name", "fields": [{"name": "text", "type": "string"}]}`}}
	person := Reference{"b.Person", &Schema{References: []Reference{name},
		Text: `{"type": "record", "name": "Person", "namespace": "b", "fields": [{"name": "name", "type": "a.Name"}]}`}}
	f := NewAvro(registry{{Type: TypeAvro, Text: `["a.Name", "b.Person"]`, References: []Reference{person, name}}})
	got := decoded(t, f, masked(t, f, framed(1, long(1), avroText(secret)), "value.name.text constant x"))
	if diff := cmp.Diff(map[string]any{"name": map[string]any{"text": "x"}}, got); diff != "" {
		t.Error(diff)
	}
}

// drawnAvro is a random type, and a source of its values in binary.
type drawnAvro struct {
	schema string
	value  func() []byte
}

// drawAvro draws a type. Its strings and bytes contain secret.
func drawAvro(t *rapid.T, name string, depth int, inUnion bool) drawnAvro {
	between := func(low, high int64) func() []byte {
		return func() []byte { return long(rapid.Int64Range(low, high).Draw(t, "integer")) }
	}
	text := func() []byte { return avroText(secret + rapid.StringN(0, 4, -1).Draw(t, "text")) }
	raw := func(n int) func() []byte {
		return func() []byte { return rapid.SliceOfN(rapid.Byte(), n, n).Draw(t, "bytes") }
	}
	scalars := []drawnAvro{
		{`"string"`, text}, {`"bytes"`, text}, {`"int"`, between(math.MinInt32, math.MaxInt32)}, {`"long"`, between(math.MinInt64, math.MaxInt64)},
		{`"boolean"`, func() []byte { return []byte{1} }}, {`"float"`, raw(4)}, {`"double"`, raw(8)},
		{`{"type": "enum", "name": "` + name + `", "symbols": ["A", "B"]}`, between(0, 1)},
		{`{"type": "fixed", "name": "` + name + `", "size": 6}`, func() []byte { return []byte(secret) }},
		{`{"type": "long", "logicalType": "time-micros"}`, between(0, 86_399_999_999)},
		{`{"type": "long", "logicalType": "timestamp-millis"}`, between(-1e13, 1e13)},
		{`{"type": "int", "logicalType": "date"}`, between(-1e5, 1e5)},
		{`{"type": "string", "logicalType": "uuid"}`, func() []byte { return avroText(uuid.UUID(raw(16)()).String()) }},
		{`{"type": "bytes", "logicalType": "decimal", "precision": 5}`, func() []byte { return append(long(2), raw(2)()...) }},
	}
	choice := rapid.IntRange(-8*min(depth, 1), len(scalars)-1).Draw(t, "type")
	if choice >= 0 {
		return scalars[choice]
	}
	isUnion := choice%4 == 0 && !inUnion
	inner := drawAvro(t, name+"x", depth-1, isUnion)
	blocks := func(key func() []byte) func() []byte {
		return func() (out []byte) {
			for range rapid.IntRange(0, 2).Draw(t, "blocks") {
				items := slices.Concat(key(), inner.value(), key(), inner.value())
				if rapid.Bool().Draw(t, "sized") {
					out = slices.Concat(out, long(-2), long(int64(len(items))), items)
				} else {
					out = slices.Concat(out, long(2), items)
				}
			}
			return append(out, 0)
		}
	}
	switch {
	case isUnion:
		return drawnAvro{`[` + inner.schema + `, "null"]`, func() []byte {
			if rapid.Bool().Draw(t, "null") {
				return long(1)
			}
			return append(long(0), inner.value()...)
		}}
	case choice%4 == -1:
		return drawnAvro{`{"type": "array", "items": ` + inner.schema + `}`, blocks(func() []byte { return nil })}
	case choice%4 == -2:
		return drawnAvro{`{"type": "map", "values": ` + inner.schema + `}`, blocks(text)}
	}
	return drawnAvro{`{"type": "record", "name": "` + name + `", "fields": [{"name": "f", "type": ` + inner.schema + `}]}`, inner.value}
}

// checkMaskedAvro fails if a value that the library decoded holds the secret, or is outside its logical type's range.
func checkMaskedAvro(t *rapid.T, v any) {
	valid := !strings.Contains(fmt.Sprintf("%s", v), secret)
	switch v := v.(type) {
	case map[string]any:
		for _, inner := range v {
			checkMaskedAvro(t, inner)
		}
	case []any:
		for _, inner := range v {
			checkMaskedAvro(t, inner)
		}
	case time.Duration:
		valid = v >= 0 && v < day
	case time.Time:
		valid = v.Year() >= 1 && v.Year() <= 9999
	case *big.Rat:
		valid = v.Num().CmpAbs(big.NewInt(99999)) <= 0
	}
	if !valid {
		t.Fatalf("masked value %v", v)
	}
}

func TestAvro_AnySchemaStaysValid(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		names := []string{"a", "b", "c", "d"}
		var fields []string
		data, written := framed(1), map[string][]byte{}
		for _, name := range names {
			drawn := drawAvro(t, name, 3, false)
			fields, written[name] = append(fields, `{"name": "`+name+`", "type": `+drawn.schema+`}`), drawn.value()
			data = append(data, written[name]...)
		}
		schema := `{"type": "record", "name": "R", "fields": [` + strings.Join(fields, ",") + `]}`
		rule, untouched := drawRule(t, names)
		out := masked(t, avroOf(schema), data, rule...)
		var got map[string]any
		if rest, err := avro.MustParse(schema).Decode(out[FrameBytes:], &got); err != nil || len(rest) > 0 {
			t.Fatalf("the library left %d bytes: %v", len(rest), err)
		}
		for _, name := range names {
			if !untouched[name] {
				checkMaskedAvro(t, got[name])
			} else if !bytes.Contains(out, written[name]) {
				t.Fatalf("field %s changed", name)
			}
		}
	})
}

func FuzzAvro(f *testing.F) {
	schema := avro.MustParse(userAvro)
	valid := func(data []byte) error {
		_, err := schema.Decode(data[FrameBytes:], new(any))
		return err
	}
	fuzzFormat(f, avroOf(userAvro), avroUser(), valid, []string{"value hash"}, []string{"value last 2"}, []string{"value.cards[*].no allow"},
		[]string{"value.contacts[*] hash", "value.chain.next remove"}, []string{"value.**.no hash"},
		[]string{"strict", "value.cards[*].no[json].a allow", "value.contacts hash", "value.chain allow"})
}

func TestAvro_AliasDoesNotAllowAnotherField(t *testing.T) {
	t.Parallel()
	f := avroOf(`{"type": "record", "name": "R", "fields": [{"name": "a", "type": "string", "aliases": ["b"]}, {"name": "b", "type": "int"}]}`)
	got := decoded(t, f, masked(t, f, framed(1, avroText(secret), long(7)), "value.b allow"))
	if diff := cmp.Diff(map[string]any{"a": "", "b": int64(7)}, got); diff != "" {
		t.Error(diff)
	}
}
