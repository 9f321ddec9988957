package rules

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/config"
	"lockstep/internal/rules/format"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

const address = "ada@example.com"

// encoding is a record with the one text field email in a format with a schema. The field has the tag PII where the format has tags.
type encoding struct {
	schema *format.Schema
	root   string
	encode func(email string) string
}

func encodings() map[string]encoding {
	object := func(s string) string { return `{"email":"` + s + `"}` }
	return map[string]encoding{
		"avro": {avroSchema(`{"name":"email","type":"string","confluent:tags":["PII"]}`), "value", func(s string) string { return framing + avroText(s) }},
		"protobuf": {protoSchema(`string email = 1 [(confluent.field_meta) = {doc: "tags: 'OTHER'", tags: ["A", "PII"]}];`), "value",
			func(s string) string { return framing + "\x00" + protoText(1, s) }},
		"json schema": {jsonSchema(`{"properties":{"email":{"type":"string","confluent:tags":["PII"]}}}`), "value", func(s string) string { return framing + object(s) }},
		"connect":     {jsonSchema("{}"), "value.payload", func(s string) string { return envelope(`{"type":"string","field":"email"}`, object(s)) }},
	}
}

func TestApply_StopsAtASchemaThatLacksAMaskedField(t *testing.T) {
	for name, e := range encodings() {
		t.Run(name, func(t *testing.T) {
			in, fields := e.encode(address), []string{"key.id", e.root + ".mail", e.root + ".Email"}
			rule := config.Rule{OnError: "drop", Mask: masks("hash", fields...)}
			strict := under(rule, e.schema)
			wantStop(t, strict, record("-", in), "optional: true")
			if _, _, err := strict.Apply(t.Context(), record(in, in)); !slices.Equal(missing(err), fields) {
				t.Errorf("missing: %v", err)
			}
			if got := must(strict.MissingIn(t.Context(), "value", 1)); name != "connect" && !slices.Equal(got, fields[1:]) {
				t.Errorf("missing in the registry's schema: %v", got)
			}
			for i := range rule.Mask {
				rule.Mask[i].Optional = true
			}
			optional := under(rule, e.schema)
			wantValue(t, optional, in, in)
			if optional.Fingerprint() != strict.Fingerprint() || optional.Same(strict) {
				t.Error("optional must keep the fingerprint, and reopen the lane")
			}
			wantValue(t, under(config.Rule{Mask: masks("hash", "value.**.mail", "value.**.email")}, e.schema), in, e.encode(ada))
		})
	}
}

func TestApply_MasksByTag(t *testing.T) {
	byTag := func(tag, with string) config.Rule { return config.Rule{Mask: []config.Mask{{Tag: tag, With: with}}} }
	for name, fullName := range map[string]string{"avro": "shop.User.email", "protobuf": "shop.*.e?ail", "json schema": "$.email"} {
		t.Run(name, func(t *testing.T) {
			e := encodings()[name]
			e.schema.Tags = map[string][]string{fullName: {"EXACT"}, "**.email": {"ANYWHERE"}, "*email": {"OTHER"}}
			in := e.encode(address)
			for tag, want := range map[string]string{"PII": ada, "EXACT": ada, "ANYWHERE": ada, "OTHER": address} {
				if out := copyOf(t, under(byTag(tag, "hash"), e.schema), record(in, in)); string(out.Key) != e.encode(want) || string(out.Value) != e.encode(want) {
					t.Errorf("tag %s: got %q, %q", tag, out.Key, out.Value)
				}
			}
			rule := byTag("PII", "remove")
			wantStop(t, must(registered(rule, e.schema).For("t", true)), record(in, in), "can only be hashed")
			rule.Mask = append(rule.Mask, masks("hash", "key.email")...)
			if out := copyOf(t, must(registered(rule, e.schema).For("t", true)), record(in, "-")); string(out.Key) != e.encode(ada) {
				t.Errorf("a path must come before a tag: %q", out.Key)
			}
		})
	}
}

func TestApply_AnyDepth(t *testing.T) {
	const in = `{"id":42,"a":[{"b":{"id":42,"n":1}},"id"],"by":{"ada@example.com":{"id":42}}}`
	wantValue(t, topicOf(t, config.Rule{Mask: masks("hash", "value.**.id")}, false), in, strings.ReplaceAll(in, "42", fortyTwo))
	wantValue(t, topicOf(t, config.Rule{Mask: masks("remove", "value.a.**.b.n", "value.**.id.x")}, false), in, strings.Replace(in, `,"n":1`, "", 1))
	wantValue(t, topicOf(t, config.Rule{Allow: []string{"value.a"}, Mask: append(masks("hash", "value.**.id"), masks("remove", "value.id")...)}, false),
		in, `{"a":[{"b":{"id":`+fortyTwo+`,"n":1}},"id"]}`)
	wantValue(t, under(config.Rule{Mask: masks("hash", "value.**.eMail", "value.**.e_mail")}, protoSchema("string e_mail = 1;")),
		framing+"\x00"+protoText(1, address), framing+"\x00"+protoText(1, ada))
	for _, path := range []string{"value.**", "value.**.**.a", "value.**[*]", "value.**a", "headers.**.a"} {
		if _, err := mask.ParsePath(path); err == nil {
			t.Errorf("%s is a path", path)
		}
	}
}

func TestApply_UndeclaredFieldsDoNotPassMasks(t *testing.T) {
	const object, without = `{"new":"ada@example.com","in":{"n":"1","new":"ada@example.com"}}`, `{"in":{"n":"1"}}`
	const fields = `{"type":"struct","field":"in","fields":[{"type":"string","field":"n"}]}`
	for _, c := range []struct {
		schema   *format.Schema
		in, want string
	}{
		{protoSchema("User in = 1; string n = 2;"), framing + "\x00" + protoText(9, address) + protoText(1, protoText(2, "1")+protoText(9, address)),
			framing + "\x00" + protoText(1, protoText(2, "1"))},
		{jsonSchema(`{"properties":{"in":{"$ref":"#"},"n":{}},"additionalProperties":{}}`), framing + object, framing + without},
		{jsonSchema("{}"), envelope(fields, object), envelope(fields, without)},
	} {
		for _, field := range []string{"value.other", "value.**.other", "key"} {
			topic := under(config.Rule{Mask: []config.Mask{{Field: field, With: "hash", Optional: true}}}, c.schema)
			wantValue(t, topic, c.in, c.want)
			if fields := must(topic.Trace(t.Context(), record("-", c.in))).Fields; slices.ContainsFunc(fields, inClear(address)) {
				t.Errorf("listed as in clear: %+v", fields)
			}
		}
		trace := must(under(config.Rule{Keep: "true"}, c.schema).Trace(t.Context(), record("-", c.in)))
		if string(trace.Record.Value) != c.in || strings.Count(fmt.Sprint(trace.Value), address) != 2 || !slices.ContainsFunc(trace.Fields, inClear(address)) {
			t.Errorf("without masks they arrive, and must be shown: %+v", trace)
		}
		wantStop(t, must(registered(config.Rule{Mask: masks("hash", "key.**.n")}, c.schema).For("t", true)), record(c.in, "-"), "could become equal")
	}
}

func inClear(value string) func(Field) bool {
	return func(f Field) bool { return f.Value == value && f.With == "" }
}

func TestApply_CloudEventInBase64IsUnreadable(t *testing.T) {
	const event = `{"specversion":"1.0","data_base64":"e30="}`
	declared := jsonSchema(`{"properties":{"specversion":{},"data":{},"data_base64":{"type":"string"}}}`)
	wantStop(t, under(config.Rule{Mask: masks("hash", "value.data.email")}, declared), record("-", framing+event), "data_base64")
	wantStop(t, topicOf(t, config.Rule{Mask: masks("hash", "value.data.email")}, false), record("-", event), "data_base64")
	wantValue(t, topicOf(t, config.Rule{Mask: masks("remove", "value.data.email", "value.data_base64")}, false), event, `{"specversion":"1.0"}`)
}

func TestApply_KeysStayDecodable(t *testing.T) {
	rule := config.Rule{Allow: []string{"value"}}
	for _, key := range []string{"\x00\x00\x00\x00\x00\x00\x00\x2a", "\xff\xff\xff\xff"} {
		wantStop(t, topicOf(t, rule, false), record(key, "1"), "key_format")
		copyOf(t, topicOf(t, config.Rule{Allow: rule.Allow, KeyFormat: "text"}, false), record(key, "1"))
	}
	for typ, from := range map[string]int64{`"int","logicalType":"date"`: -500, `"long","logicalType":"timestamp-millis"`: 1.7e12} {
		topic, seen := must(registered(rule, avroSchema(`{"name":"at","type":{"type":`+typ+`}}`)).For("t", true)), map[time.Time]bool{}
		for i := range int64(1000) {
			key := must(topic.Trace(t.Context(), record(framing+avroLong(from+i), "-"))).Key
			at, ok := key.(map[string]any)["at"].(time.Time)
			if !ok || seen[at] {
				t.Fatalf("%s: %d became %v, which is no time or not distinct", typ, from+i, key)
			}
			seen[at] = true
		}
	}
}

// Masked records are stored, so these results must not change.
func TestApply_DatesInTextStayDates(t *testing.T) {
	topic := topicOf(t, config.Rule{Format: "text", Mask: masks("hash", "value")}, false)
	for in, want := range map[string]string{
		"1985-04-12":                    "2037-11-12",
		"1955-04-12 23:20":              "1966-08-21 05:20",
		"2024-02-29T23:20:50.520+02:00": "2011-12-09T01:46:45.364+02:00",
		"9999-12-31T23:59:59Z":          "9586-09-12T12:36:20Z",
		"2024-01-31-0042":               "c8d64de981d7140f0facd3eab0844e8b",
		"2023-02-29":                    "965da891157bcd3e40b8ce2d9817e2eb",
	} {
		wantValue(t, topic, in, want)
	}
}

func TestDescribe_DetectsFormatsAndListsFields(t *testing.T) {
	set := registered(config.Rule{Keep: "true"}, avroSchema(`{"name":"boss","type":["null","User"]},
		{"name":"born","type":{"type":"int","logicalType":"date"}}, {"name":"by","type":{"type":"map","values":"long"}}`))
	for want, r := range map[string]batch.Record{
		"long avro key:integer value.boss.born:date value.boss.by[*]:integer value.born:date value.by[*]:integer": record("\x00\x00\x00\x00\x7f\x00\x00\x00", framing+"\x00\x00\x00"),
		`text json key:string value["a.b"][*]:number value.c:object headers.x.y:string`:                           record("[k", `{"a.b":[1.5],"c":{}}`, "x.y=1"),
		"json  key.payload.id:integer": record(envelope(`{"type":"int16","field":"id"}`, "null"), "-"),
	} {
		d := must(set.Describe(t.Context(), "other", r))
		got := d.KeyFormat + " " + d.Format
		for _, f := range d.Fields {
			got += " " + must(mask.ParsePath(f.Path)).String() + ":" + f.Type
		}
		if got != want {
			t.Errorf("\n got %s\nwant %s", got, want)
		}
	}
}
