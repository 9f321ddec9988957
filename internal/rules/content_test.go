package rules

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"lockstep/config"
	"lockstep/internal/rules/format"
	"lockstep/internal/rules/mask"
)

const adaObject, hashedObject = `{"n": 1.10,"email":"ada@example.com"}`, `{"n": 1.10,"email":"` + ada + `"}`

func inBase64(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

func strictly(allow ...string) config.Rule { return config.Rule{Strict: true, Allow: allow} }

func withMasks(r config.Rule, with string, fields ...string) config.Rule {
	r.Mask = masks(with, fields...)
	return r
}

// allowingEncoded masks email at any depth, and lets value.a pass where it cannot be searched.
func allowingEncoded(t *testing.T) *Topic {
	t.Helper()
	return topicOf(t, withMasks(strictly("value as any", "value.a as encoded"), "hash", "value.**.email"), false)
}

// wantNotes checks a record's value and notes, which are written as "ENTRY removed" and "ENTRY unread". The list of fields must agree.
func wantNotes(t *testing.T, topic *Topic, in, want string, notes ...string) {
	t.Helper()
	var found Found
	out, _, err := topic.ApplyMatching(t.Context(), record("-", in), &found)
	var got []string
	for _, n := range found.Notes {
		got = append(got, n.Entry+map[bool]string{true: " unread", false: " removed"}[n.Unread])
	}
	if err != nil || string(out.Value) != want || !slices.Equal(got, notes) {
		t.Fatalf("%q: %v\n got %q, %q\nwant %q, %q", in, err, out.Value, got, want, notes)
	}
	listed := must(topic.Trace(t.Context(), record("-", in))).Fields
	stray := slices.ContainsFunc(listed, func(f Field) bool { return f.Stray })
	if stray != (len(notes) > 0) {
		t.Errorf("%q: the notes are %q, and the fields %+v", in, notes, listed)
	}
}

func TestStrict_OnlyTheNamedShapePasses(t *testing.T) {
	for name, c := range map[string]struct {
		rule           config.Rule
		in, want, note string
	}{
		"same shape":         {strictly("value.a as number"), `{"a": 1.10}`, `{"a": 1.10}`, ""},
		"null":               {strictly("value.a as number"), `{"a":null}`, `{"a":null}`, ""},
		"object":             {strictly("value.a as number", "value.b"), `{"a":{"x":1}, "b":2}`, `{ "b":2}`, "value.a as number"},
		"string":             {strictly("value.a as number or boolean"), `{"a":"ada"}`, `{}`, "value.a as number or boolean"},
		"list":               {strictly("value.a"), `{"a":[1]}`, `{}`, "value.a"},
		"element":            {strictly("value.a[*] as string"), `{"a":[{"x":1},"red",2]}`, `{"a":["red"]}`, "value.a[*] as string"},
		"map for a list":     {strictly("value.a[*]"), `{"a":{"ada":"x"}}`, `{}`, "value.a[*]"},
		"list for an object": {strictly("value.a.b"), `{"a":[{"b":1}]}`, `{}`, "value.a.b"},
		"whole value":        {strictly("value.a"), `[{"a":1}]`, `null`, "value.a"},
		"document":           {strictly("value.a as string"), `{"a":"{\"x\":1}"}`, `{}`, "value.a as string"},
		"torn document":      {strictly("value.a as string"), `{"a":"{\"x\":"}`, `{}`, "value.a as string"},
		"base64":             {strictly("value.a as string"), `{"a":"` + inBase64("ada@mail.test") + `"}`, `{}`, "value.a as string"},
		"brackets":           {strictly("value.a as string"), `{"a":"[draft] {name}"}`, `{"a":"[draft] {name}"}`, ""},
		"encoded":            {strictly("value.a as encoded"), `{"a":"[1]"}`, `{"a":"[1]"}`, ""},
		"any":                {strictly("value.a as any"), `{"a":[{"x":1}]}`, `{"a":[{"x":1}]}`, ""},
		"masked object":      {withMasks(strictly("value.b"), "hash", "value.a"), `{"a":{"ada":1}}`, `{}`, "value.a"},
		"id or object":       {withMasks(strictly("value.a as string"), "hash", "value.a.email"), `{"a":"cus_1"}`, `{"a":"cus_1"}`, ""},
		"id":                 {withMasks(strictly("value as any"), "hash", "value.a.email"), `{"a":"cus_1"}`, `{}`, "value.a.email"},
		"mask in a list":     {withMasks(strictly("value.a[*].b"), "hash", "value.a.b"), `{"a":[{"b":42}]}`, `{"a":[{"b":` + fortyTwo + `}]}`, ""},
		"mask of a map":      {withMasks(strictly("value.a.b"), "hash", "value.a[*]"), `{"a":{"b":42,"ada":1}}`, `{"a":{"b":` + fortyTwo + `}}`, ""},
		"mask in any":        {withMasks(strictly("value.a as any"), "hash", "value.**.email"), `{"a":[` + adaObject + `]}`, `{"a":[` + hashedObject + `]}`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			var notes []string
			if c.note != "" {
				notes = append(notes, c.note+" removed")
			}
			wantNotes(t, topicOf(t, c.rule, false), c.in, c.want, notes...)
		})
	}
}

func TestStrict_KeysStayDistinctAndHeadersHaveShapes(t *testing.T) {
	topic := topicOf(t, strictly("key.id as number", "value.a", "headers.a as string", "headers.b"), true)
	got := copyOf(t, topic, record(`{"id":"ada@example.com","ada@example.com":42,"n":42}`, "{}", "a=x", `b={"x":1}`, "a=-"))
	if want := `{"id":"` + ada + `","` + ada + `":` + fortyTwo + `,"n":` + fortyTwo + `}`; string(got.Key) != want || len(got.Headers) != 2 || string(got.Headers[1].Key) != "a" {
		t.Errorf("got %s and %q, want %s and the headers a", got.Key, got.Headers, want)
	}
}

func TestStrict_CountsHeadersThatAreNotNamed(t *testing.T) {
	var found Found
	out, _, err := topicOf(t, strictly("headers", "value.a"), false).ApplyMatching(t.Context(), record("-", "{}", "a=x"), &found)
	if err != nil || out.Headers != nil || !slices.Equal(found.Notes, []mask.Note{{Entry: "headers"}}) {
		t.Errorf("got %q, %v, %v", out.Headers, found.Notes, err)
	}
}

func TestStrict_ValuesThatAreWrittenAsObjects(t *testing.T) {
	schema := protoSchema(`google.protobuf.Timestamp at = 1; google.protobuf.StringValue note = 2; google.protobuf.Struct more = 3; confluent.type.Decimal sum = 4;`)
	member := func(name, value string) string {
		return protoText(3, protoText(1, protoText(1, name)+protoText(2, value)))
	}
	at, note, sum := protoText(1, "\x08\x07"), protoText(2, protoText(1, "red")), protoText(4, protoText(1, "\x01"))
	in := framing + "\x00" + at + note + member("a", protoText(3, "red")) + sum
	wantNotes(t, under(strictly("value.at as number", "value.note as string", "value.more.a as string", "value.sum as number"), schema), in, in)
	wantNotes(t, under(strictly("value.at as string", "value.more.a as number"), schema), in, framing+"\x00"+member("a", "\x08\x00"),
		"value.at as string removed", "value.more.a as number removed")

	decimal := func(more string) string {
		return envelope(`{"field":"a","type":"struct","name":"io.debezium.data.VariableScaleDecimal","fields":[{"field":"scale","type":"int32"},{"field":"value","type":"bytes"}]}`,
			`{"a":{"scale":2,"value":"AQ=="`+more+`}}`)
	}
	wantValue(t, topicOf(t, strictly("value.payload.a as number"), false), decimal(`,"x":"ada"`), decimal(""))
}

func TestStrict_ConnectsSchemaLosesNamesAtAnyDepth(t *testing.T) {
	for _, depth := range []int{0, 1, mask.MaxDepth + 5} {
		lists := strings.Repeat(`"type":"array","items":{`, depth) + `"type":"struct","fields":[{"field":"ada","type":"string"}]` + strings.Repeat("}", depth)
		in := envelope(`{"field":"id","type":"int32"},{"field":"by","optional":true,`+lists+`}`, `{"id":1}`)
		out := string(copyOf(t, topicOf(t, strictly("value.payload.id"), false), record("-", in)).Value)
		if strings.Contains(out, "ada") || !strings.Contains(out, `"field":"by"`) || !strings.HasSuffix(out, `"payload":{"id":1}}`) {
			t.Errorf("%d lists: %.200s", depth, out)
		}
	}
}

func TestStrict_ChangesTheFingerprint(t *testing.T) {
	seen := map[uint64]bool{}
	for _, r := range []config.Rule{{Sample: 0.5}, strictly("value.a"), strictly("value.a as number"), strictly("value.a as any")} {
		seen[topicOf(t, r, false).Fingerprint()] = true
	}
	if len(seen) != 4 {
		t.Errorf("%d fingerprints for 4 rules", len(seen))
	}
}

// Removing a part of a key could make two keys equal.
func TestApply_AnIDInPlaceOfAMaskedObjectInTheKey(t *testing.T) {
	wantStop(t, topicOf(t, config.Rule{Mask: masks("hash", "key.a.email")}, false), record(`{"a":"ada@example.com"}`, "{}"), "a path with ** passes over")
}

func TestDocuments_InTheKeyAreHashedOrUnreadable(t *testing.T) {
	in := record(`{"a":"<a>ada@example.com</a>"}`, "{}")
	wantStop(t, topicOf(t, config.Rule{Mask: masks("remove", "key.**.email")}, false), in, "allow that as encoded")
	if key := copyOf(t, topicOf(t, config.Rule{Mask: masks("hash", "key.**.email")}, true), in).Key; !regexp.MustCompile(`^\{"a":"[0-9a-f]{32}"\}$`).Match(key) {
		t.Errorf("the key is %s", key)
	}
}

func TestDocuments_InJSON(t *testing.T) {
	q := strconv.Quote
	nested := func(depth int, text string) string {
		for range depth {
			text = `{"a":` + q(text) + `}`
		}
		return text
	}
	for name, wrap := range map[string]func(string) string{
		"value.a[json].email":            func(o string) string { return nested(1, o) },
		"value[json].email":              q,
		"value.a[base64].email":          func(o string) string { return `{"a":"` + inBase64(o) + `"}` },
		"value.a[*][base64][json].email": func(o string) string { return `{"a":["` + inBase64(q(o)) + `"]}` },
		"value.b[json].email":            func(o string) string { return `{"b":` + o + `}` },
		"value" + strings.Repeat(".a[json]", mask.MaxDocuments) + ".email": func(o string) string { return nested(mask.MaxDocuments, o) },
	} {
		for _, field := range []string{name, "value.**.email"} {
			wantNotes(t, topicOf(t, config.Rule{Mask: masks("hash", field)}, false), wrap(adaObject), wrap(hashedObject))
		}
	}
	deep := topicOf(t, config.Rule{Mask: masks("hash", "value.**.email")}, false)
	for _, same := range []string{`{"a":"{\u0022n\u0022:1}"}`, `{"a":"\"quoted\"","b":"f81d4fae-7dec-11d0-a765-00a0c91e6bf6","c":"` + ada + `"}`} {
		wantNotes(t, deep, same, same)
	}
	wantNotes(t, deep, nested(mask.MaxDocuments+1, adaObject), nested(mask.MaxDocuments, "{}"), "value.**.email unread")
	for _, unread := range []string{nested(1, adaObject[:20]), nested(1, inBase64("\x0a\x0fada@example.com")),
		nested(1, inBase64("\x08\x01\x12\x0eada@mail.tests")), nested(1, "eyJhbGciOiJub25lIn0.e30."), nested(1, "data:application/json;base64,e30="), nested(1, `\x7b22656d61696c`),
		nested(1, "H4sIAAAAAAAAA6tWSs1NzMxRsqoFAA")} {
		wantNotes(t, deep, unread, "{}", "value.**.email unread")
		wantNotes(t, allowingEncoded(t), unread, unread)
	}
	inLists := func(o string) string { return nested(1, strings.Repeat("[", 101)+o+strings.Repeat("]", 101)) }
	wantNotes(t, deep, inLists(adaObject), "{}", "value.**.email unread")
	wantNotes(t, allowingEncoded(t), inLists(adaObject), inLists(hashedObject))
	allowing := topicOf(t, strictly("value.a[json].n as number"), false)
	wantNotes(t, allowing, nested(1, adaObject), nested(1, `{"n": 1.10}`))
	wantNotes(t, allowing, nested(1, ""), nested(1, ""))
	wantNotes(t, allowing, nested(1, inBase64(adaObject)), `{}`, "value.a[json].n as number removed")
	wantNotes(t, topicOf(t, config.Rule{Mask: masks("hash", "value.a[json].email", "value.**.x")}, false), nested(1, inBase64(adaObject)), "{}", "value.a[json].email removed")
	wantValue(t, topicOf(t, config.Rule{Mask: masks("hash", "value.data.email", "value.data_base64[base64].email")}, false),
		`{"specversion":"1.0","data_base64":"`+inBase64(adaObject)+`"}`, `{"specversion":"1.0","data_base64":"`+inBase64(hashedObject)+`"}`)
}

func TestDocuments_InAvro(t *testing.T) {
	schema := avroSchema(`{"name":"a","type":["null","string"]},{"name":"b","type":"bytes"}`)
	value := func(a, b string) string { return framing + avroLong(1) + avroText(a) + avroText(b) }
	for _, fields := range [][]string{{"value.**.email"}, {"value.a[base64].email", "value.b[json].email"}} {
		wantNotes(t, under(config.Rule{Mask: masks("hash", fields...)}, schema), value(inBase64(adaObject), adaObject), value(inBase64(hashedObject), hashedObject))
	}
	wantNotes(t, under(config.Rule{Mask: masks("hash", "value.**.email")}, schema), value("", "\x01"), value("", ""), "value.**.email unread")
	wantNotes(t, under(config.Rule{Mask: []config.Mask{{Tag: "PII", With: "hash"}}}, schema), value(adaObject, ""), framing+avroLong(0)+avroText(""), "tag PII unread")
	wantNotes(t, under(config.Rule{Mask: []config.Mask{{Tag: "PII", With: "hash"}, {Field: "value.**.x", With: "hash"}}}, schema),
		value("", adaObject), value("", ""), "tag PII unread", "value.**.x unread")
	wantStop(t, under(config.Rule{Mask: masks("hash", "value.renamed[json].email")}, schema), record("-", value("", "")), "has no field")
}

func TestDocuments_InProtobufsAny(t *testing.T) {
	schema := &format.Schema{Type: format.TypeProtobuf, Text: `syntax = "proto3"; package shop; message Event { google.protobuf.Any detail = 1; }
		message Invited { string email = 1 [(confluent.field_meta).tags = "PII"]; string plan = 2; }`}
	value := func(message, content string) string {
		return framing + "\x00" + protoText(1, protoText(1, "type.googleapis.com/shop."+message)+protoText(2, content))
	}
	invited := func(email string) string { return protoText(1, email) + protoText(2, "gold") }
	in, unknown := value("Invited", invited("ada@example.com")), value("Other", invited("ada@example.com"))
	for _, m := range []config.Mask{{Field: "value.**.email"}, {Tag: "PII"}, {Field: "value.detail[any].email"}} {
		m.With = "hash"
		topic := under(config.Rule{Mask: []config.Mask{m}}, schema)
		wantNotes(t, topic, in, value("Invited", invited(ada)))
		if name := topic.Masks()[0]; name.MayMiss {
			wantNotes(t, topic, unknown, framing+"\x00", name.Name+" unread")
			wantNotes(t, topic, value("Invited", "\xff"), framing+"\x00", name.Name+" unread")
		} else {
			wantNotes(t, topic, unknown, framing+"\x00", name.Name+" removed")
		}
	}
	allowing := under(strictly("value.detail[any].plan"), schema)
	wantNotes(t, allowing, in, value("Invited", protoText(2, "gold")))
	wantNotes(t, allowing, unknown, framing+"\x00", "value.detail[any].plan removed")
	wantValue(t, under(config.Rule{Keep: `value.detail.any().plan == "gold" && value.detail.type_url != ""`}, schema), in, in)
}

func TestDocuments_KeepAndSample(t *testing.T) {
	topic := topicOf(t, config.Rule{Keep: `has(value.a.json().n) && value.a.json().n > 1 || value.?b.hasValue() && value.b.base64().n > 1`}, false)
	for in, want := range map[string]Outcome{
		`{"a":` + strconv.Quote(adaObject) + `}`: Kept, `{"a":"{}"}`: Filtered, `{"a":null}`: Filtered, `{"a":"{}","b":"` + inBase64(adaObject) + `"}`: Kept,
	} {
		if _, got, err := topic.Apply(t.Context(), record("-", in)); got != want || err != nil {
			t.Errorf("%s: %s, %v; want %s", in, got, err, want)
		}
	}
	wantStop(t, topic, record("-", `{"a":"ada@example.com"}`), "holds no such document")

	byKey, byField := topicOf(t, config.Rule{Sample: 0.5}, false), topicOf(t, config.Rule{Sample: 0.5, SampleBy: []string{"value.a[json].id"}}, false)
	for id := range 20 {
		r := record(strconv.Itoa(id), fmt.Sprintf(`{"a":"{\"id\":%d}"}`, id))
		_, want, _ := byKey.Apply(t.Context(), r)
		if _, got, err := byField.Apply(t.Context(), r); got != want || err != nil {
			t.Errorf("id %d: %s, %v; want %s", id, got, err, want)
		}
	}
}

func TestMasks_KeepTheFormsThatConsumersNeed(t *testing.T) {
	const marker = "__debezium_unavailable_value"
	toasted := envelope(`{"field":"a","type":"string"},{"field":"b","type":"bytes"},{"field":"c","type":"string","name":"io.debezium.data.Json"}`,
		fmt.Sprintf(`{"a":%q,"b":%q,"c":%[1]q}`, marker, inBase64(marker)))
	for _, with := range []string{"hash", "name", "email"} {
		for _, c := range []string{"value.payload.c", "value.payload.c[json].x"} {
			wantValue(t, topicOf(t, config.Rule{Mask: masks(with, "value.payload.a", "value.payload.b", c)}, false), toasted, toasted)
		}
	}
	wantValue(t, under(config.Rule{Mask: masks("hash", "value.a")}, avroSchema(`{"name":"a","type":"bytes"}`)), framing+avroText(marker), framing+avroText(marker))

	amount := avroSchema(`{"name":"a","type":{"type":"string","java-class":"java.math.BigDecimal"}}`)
	for want, rule := range map[string]config.Rule{
		"1036660.94": {Mask: masks("hash", "value.a")}, "0": {Allow: []string{"value.b"}}, "x": {Mask: []config.Mask{{Field: "value.a", With: "constant", Value: "x"}}},
	} {
		wantValue(t, under(rule, amount), framing+avroText("0.42"), framing+avroText(want))
	}

	out := copyOf(t, topicOf(t, config.Rule{Mask: masks("hash", "value[json].id")}, false), record("-", `"{\"id\":{\"$oid\":\"65a1f0c2e4b0a1b2c3d4e5f6\"}}"`)).Value
	if want := len(`"{\"id\":{\"$oid\":\"\"}}"`) + 24; len(out) != want || strings.Contains(string(out), "65a1f0c2") {
		t.Errorf("%s is no other ObjectId", out)
	}
}

func TestFound_RevisedOnlyWhereAnEarlierReleaseDiffers(t *testing.T) {
	topic := topicOf(t, config.Rule{Mask: masks("hash", "value.**.email")}, false)
	var found Found
	for in, want := range map[string]bool{adaObject: false, strconv.Quote(adaObject): true, `{"email":"__debezium_unavailable_value"}`: true, `{"a":"{email: x}"}`: true} {
		if _, _, err := topic.ApplyMatching(t.Context(), record("-", in), &found); err != nil || found.Revised != want {
			t.Errorf("%s: %t, %v", in, found.Revised, err)
		}
	}
}

// objectWithEmail matches a text with an object that has the name email, or may hide it in escapes or base64.
var objectWithEmail = regexp.MustCompile(`(?s)\{\s*".*(email|\\|"[eWICD7]).*\}`)

// FuzzDocuments checks that ** reads any string, changes it only if it may hold an object or is encoded, and
// passes no object unread.
func FuzzDocuments(f *testing.F) {
	for _, seed := range []string{adaObject, inBase64(adaObject), strconv.Quote(adaObject), adaObject[:9], "<a>b</a>", "// c\n" + adaObject, `x {"a": {'b':`, `{"`} {
		f.Add(seed)
	}
	deep, allowing := topicOf(f, config.Rule{Mask: masks("remove", "value.**.email")}, false), topicOf(f, strictly("value.a[json].n as number"), false)
	f.Fuzz(func(t *testing.T, text string) {
		in := record("-", `{"a":`+string(must(json.Marshal(text)))+`}`)
		kind, _ := format.Open(strings.ToValidUTF8(text, "\ufffd"))
		mayHoldOne := kind != 0 || objectWithEmail.MatchString(text)
		mayBeUnread := strings.Contains(text, "{") || format.ShapeOfText([]byte(strings.ToValidUTF8(text, "\ufffd"))) == mask.Encoded
		out := copyOf(t, deep, in)
		removed := mayBeUnread && string(out.Value) == "{}"
		if !json.Valid(out.Value) || !mayHoldOne && !removed && string(out.Value) != string(in.Value) {
			t.Fatalf("%s gives %s", in.Value, out.Value)
		}
		followed := record("-", `{"a":`+string(must(json.Marshal(text+`{"email":"\u0000ada"}`)))+`}`)
		if out := copyOf(t, deep, followed); strings.HasSuffix(string(out.Value), `u0000ada\"}"}`) {
			t.Fatalf("%s gives %s", followed.Value, out.Value)
		}
		for _, field := range must(allowing.Trace(t.Context(), copyOf(t, allowing, in))).Fields {
			if field.Value != "" && field.Value != "null" && field.Path != "value.a[json].n" {
				t.Fatalf("%s leaves %+v", in.Value, field)
			}
		}
	})
}

// An id that is taken for encoded content is removed from staging, and breaks a join there.
func TestShapeOfText_RandomIDsAreStrings(t *testing.T) {
	random, mistaken := rand.New(rand.NewPCG(1, 2)), 0
	for _, alphabet := range []string{"0123456789abcdef", "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ", "abcdefghijklmnopqrstuvwxyz0123456789",
		"0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"} {
		for range 25_000 {
			id := make([]byte, 16+random.IntN(24))
			for i := range id {
				id[i] = alphabet[random.IntN(len(alphabet))]
			}
			if format.ShapeOfText(id) != mask.String {
				mistaken++
			}
		}
	}
	if mistaken > 1 {
		t.Errorf("%d of 100,000 ids count as encoded", mistaken)
	}
}
