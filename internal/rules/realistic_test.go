package rules

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"lockstep/config"
	"lockstep/internal/rules/format"
)

// fieldFormat writes a value, which is given as text, as the field f of a record.
type fieldFormat struct {
	schema *format.Schema // nil if the record needs none
	write  func(string) string
}

func inJSON(spell func(string) string) fieldFormat {
	return fieldFormat{nil, func(s string) string { return `{"f":` + spell(s) + "}" }}
}

func inJSONSchema(schema string, spell func(string) string) fieldFormat {
	return fieldFormat{withField(schema), func(s string) string { return framing + `{"f":` + spell(s) + "}" }}
}

func inConnect(schema string, spell func(string) string) fieldFormat {
	return fieldFormat{nil, func(s string) string { return envelope(`{"field":"f",`+schema+"}", `{"f":`+spell(s)+"}") }}
}

func inAvro(schema string, spell func(string) string) fieldFormat {
	return fieldFormat{avroSchema(`{"name":"f","type":` + schema + "}"), func(s string) string { return framing + spell(s) }}
}

// inProtobuf is for a string, or for a message whose fields spell returns.
func inProtobuf(typ string, spell func(string) string) fieldFormat {
	return fieldFormat{protoSchema(typ + " f = 1;"), func(s string) string { return framing + "\x00" + protoText(1, spell(s)) }}
}

func protoIntegers(first protowire.Number, values ...int64) string {
	var b []byte
	for i, v := range values {
		b = protowire.AppendVarint(protowire.AppendTag(b, first+protowire.Number(i), protowire.VarintType), uint64(v))
	}
	return string(b)
}

func asItIs(s string) string { return s }

// wantEqualEverywhere checks that a value gets the same result in each format as in a text key, a text value and a header.
func wantEqualEverywhere(t *testing.T, with, in string, formats ...fieldFormat) {
	t.Helper()
	out := copyOf(t, topicOf(t, config.Rule{Format: "text", Mask: masks(with, "key", "value", "headers.h")}, false), record(in, in, "h="+in))
	want := string(out.Value)
	if hashed := copyOf(t, topicOf(t, config.Rule{Format: "text", Mask: masks("hash", "value")}, false), record("-", in)); want == in ||
		want == string(hashed.Value) || string(out.Key) != want || string(out.Headers[0].Value) != want {
		t.Fatalf("%s of %q is %q, in a key %q and in a header %q", with, in, want, out.Key, out.Headers[0].Value)
	}
	rule := config.Rule{Mask: masks(with, "value.**.f")}
	for _, e := range formats {
		topic := topicOf(t, rule, false)
		if e.schema != nil {
			topic = under(rule, e.schema)
		}
		wantValue(t, topic, e.write(in), e.write(want))
	}
}

func TestRealistic_TextIsEqualInEveryFormat(t *testing.T) {
	quotedBase64 := func(s string) string { return strconv.Quote(base64.StdEncoding.EncodeToString([]byte(s))) }
	for with, in := range map[string]string{"email": "ada@example.com", "name": "Ada Lovelace", "phone": "+44 20 7946 0958", "date": "1990-01-31T08:00+01", "noise": "42.50"} {
		wantEqualEverywhere(t, with, in, inJSON(strconv.Quote), inJSON(func(s string) string { return fmt.Sprintf(`[{"a":%q},null,""]`, s) }),
			inJSONSchema(`{"type":"string","maxLength":60}`, strconv.Quote), inConnect(`"type":"string"`, strconv.Quote), inConnect(`"type":"bytes"`, quotedBase64),
			inAvro(`"string"`, avroText), inAvro(`"bytes"`, avroText), inProtobuf("string", asItIs),
			inProtobuf("google.protobuf.StringValue", func(s string) string { return protoText(1, s) }))
	}
	wantEqualEverywhere(t, "email", "ada@example.com", inJSONSchema(`{"type":"string","format":"email"}`, strconv.Quote))
	wantEqualEverywhere(t, "phone", "4915123456789", inJSON(asItIs), inAvro(`"long"`, avroNumber), inJSONSchema(`{"pattern":"^[0-9]{13}$"}`, strconv.Quote))
}

func avroNumber(s string) string { return avroLong(must(strconv.ParseInt(s, 10, 64))) }

func TestRealistic_DatesAreEqualInEveryFormat(t *testing.T) {
	parse := func(s string) time.Time { return must(time.Parse(time.RFC3339, s)) }
	count := func(unit time.Duration, then func(string) string) func(string) string {
		return func(s string) string {
			return then(fmt.Sprint(parse(s).Truncate(unit).UnixNano() / int64(unit)))
		}
	}
	const day = 24 * time.Hour
	for _, in := range []string{"2024-02-29T23:30:00-05:00", "1969-12-31T12:00:00Z", "1970-01-01T00:00:00Z", "1955-06-01T01:00:00+09:00"} {
		wantEqualEverywhere(t, "date", in,
			inJSONSchema(`{"type":"string","format":"date-time"}`, strconv.Quote),
			inJSONSchema(`{"type":"string","format":"date"}`, func(s string) string { return parse(s).UTC().Format(`"2006-01-02"`) }),
			inJSONSchema(`{"type":"integer","title":"org.apache.kafka.connect.data.Date","connect.type":"int32"}`, count(day, asItIs)),
			inConnect(`"type":"int32","name":"io.debezium.time.Date"`, count(day, asItIs)),
			inConnect(`"type":"int64","name":"org.apache.kafka.connect.data.Timestamp"`, count(time.Millisecond, asItIs)),
			inConnect(`"type":"int64","name":"io.debezium.time.NanoTimestamp"`, count(time.Nanosecond, asItIs)),
			inConnect(`"type":"string","name":"io.debezium.time.ZonedTimestamp"`, strconv.Quote),
			inAvro(`{"type":"int","logicalType":"date"}`, count(day, avroNumber)),
			inAvro(`{"type":"long","logicalType":"timestamp-micros"}`, count(time.Microsecond, avroNumber)),
			inAvro(`{"type":"long","connect.name":"io.debezium.time.Timestamp"}`, count(time.Millisecond, avroNumber)),
			inProtobuf("google.protobuf.Timestamp", func(s string) string { return protoIntegers(1, parse(s).Unix(), 7) }),
			inProtobuf("google.type.Date", func(s string) string {
				year, month, day := parse(s).UTC().Date()
				return protoIntegers(1, int64(year), int64(month), int64(day))
			}))
	}
}

func TestRealistic_NumbersAreEqualInEveryFormat(t *testing.T) {
	float := func(s string) float64 { return must(strconv.ParseFloat(s, 64)) }
	shortest := func(s string) string { return fmt.Sprint(float(s)) }
	cents := func(s string) string {
		b := big.NewInt(int64(math.Round(100 * float(s)))).Bytes()
		if b[0] >= 0x80 {
			b = slices.Insert(b, 0, 0)
		}
		return string(b)
	}
	centsInJSON := func(s string) string { return strconv.Quote(base64.StdEncoding.EncodeToString([]byte(cents(s)))) }
	const connectDecimal = `"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}`
	fractions := []fieldFormat{
		inJSON(asItIs), inJSONSchema(`{"type":"number","minimum":0,"multipleOf":0.01}`, asItIs), inConnect(`"type":"double"`, shortest),
		inConnect(connectDecimal, centsInJSON), inConnect(connectDecimal, func(s string) string { return fmt.Sprintf("%.2f", float(s)) }),
		inConnect(`"type":"struct","name":"io.debezium.data.VariableScaleDecimal","fields":[{"type":"int32","field":"scale"},{"type":"bytes","field":"value"}]`,
			func(s string) string { return `{"scale":2,"value":` + centsInJSON(s) + "}" }),
		inAvro(`{"type":"bytes","logicalType":"decimal","precision":8,"scale":2}`, func(s string) string { return avroText(cents(s)) }),
		inAvro(`{"type":"record","name":"io.debezium.data.VariableScaleDecimal","fields":[{"name":"scale","type":"int"},{"name":"value","type":"bytes"}]}`,
			func(s string) string { return avroLong(2) + avroText(cents(s)) }),
		inAvro(`"float"`, func(s string) string {
			return string(binary.LittleEndian.AppendUint32(nil, math.Float32bits(float32(float(s)))))
		}),
		inProtobuf("confluent.type.Decimal", func(s string) string { return protoText(1, cents(s)) + protoIntegers(2, 8, 2) }),
		inProtobuf("google.type.Decimal", func(s string) string { return protoText(1, s) }),
	}
	wantEqualEverywhere(t, "noise", "1234.56", fractions...)
	wantEqualEverywhere(t, "noise", "42", append(fractions, inAvro(`"int"`, avroNumber), inConnect(`"type":"int8"`, asItIs),
		inProtobuf("google.protobuf.UInt32Value", func(s string) string { return protoIntegers(1, int64(float(s))) }))...)
}

// maskedField returns the field f of a record after a mask.
func maskedField(t *testing.T, e fieldFormat, with, in string) string {
	t.Helper()
	rule := config.Rule{Mask: masks(with, "value.**.f")}
	topic := topicOf(t, rule, false)
	if e.schema != nil {
		topic = under(rule, e.schema)
	}
	return must(topic.Trace(t.Context(), copyOf(t, topic, record("-", e.write(in))))).Fields[0].Value
}

func TestRealistic_NoiseStaysWithinItsType(t *testing.T) {
	for _, c := range []struct {
		fieldFormat
		low, high, step int64
	}{
		{inJSONSchema(`{"type":"integer","minimum":1,"maximum":5}`, asItIs), 1, 5, 1},
		{inJSONSchema(`{"type":"integer","exclusiveMinimum":999,"maximum":1010}`, asItIs), 1000, 1010, 1},
		{inJSONSchema(`{"type":"integer","multipleOf":25,"maximum":500}`, asItIs), 25, 500, 25},
		{inJSONSchema(`{"type":"string","maxLength":3}`, strconv.Quote), 950, 999, 1},
		{inConnect(`"type":"int8"`, asItIs), -128, -100, 1},
		{inConnect(`"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"0","connect.decimal.precision":"3"}`, asItIs), 950, 999, 1},
	} {
		for v := c.low; v <= c.high; v += c.step {
			got := must(strconv.ParseInt(maskedField(t, c.fieldFormat, "noise", fmt.Sprint(v)), 10, 64))
			by := max(got-v, v-got)
			if got == v || by > max(c.step, v/10, -v/10) || got%c.step != 0 || got > c.high && c.high > 0 || got < -128 || c.low == 1000 && got < c.low {
				t.Errorf("%d becomes %d in %s", v, got, c.write("f"))
			}
		}
	}
}

func TestRealistic_TextIsFittedToItsJSONSchema(t *testing.T) {
	for length := 14; length < 50; length++ {
		got := maskedField(t, inJSONSchema(fmt.Sprintf(`{"format":"email","maxLength":%d}`, length), strconv.Quote), "email", "ada@b.org")
		if len(got) > length || !strings.HasSuffix(got, "@example.com") || got[0] == '.' {
			t.Errorf("with at most %d characters the address is %q", length, got)
		}
	}
	for _, length := range []int{5, 8, 30} {
		got := maskedField(t, inJSONSchema(fmt.Sprintf(`{"minLength":%d,"maxLength":%[1]d,"pattern":"^[A-Z][a-z]* [A-Z][a-z]*$"}`, length), strconv.Quote),
			"name", "Al Li"+strings.Repeat("i", length-5))
		if len(got) != length {
			t.Errorf("with %d characters the name is %q", length, got)
		}
	}
}

func TestRealistic_OtherTypesAreHashed(t *testing.T) {
	const id = "f81d4fae-7dec-11d0-a765-00a0c91e6bf6"
	for _, c := range []struct {
		fieldFormat
		in, except string
	}{
		{inJSON(asItIs), "true", ""},
		{inJSONSchema(`{"enum":["Ada","Bob"]}`, strconv.Quote), "Bob", ""},
		{inJSONSchema(`{"format":"uri"}`, strconv.Quote), "mailto:ada@example.com", ""},
		{inAvro(`{"type":"string","logicalType":"uuid"}`, avroText), id, ""},
		{inAvro(`{"type":"fixed","name":"F","size":7}`, asItIs), "ada@b.c", ""},
		{inAvro(`{"type":"int","logicalType":"time-millis"}`, avroNumber), "45296000", ""},
		{inAvro(`{"type":"long","logicalType":"timestamp-millis"}`, avroNumber), "1700000000000", "date"},
		{inConnect(`"type":"int32","name":"io.debezium.time.Date"`, asItIs), "-2147472692", ""}, // PostgreSQL's -infinity
		{inProtobuf("google.protobuf.Timestamp", asItIs), protoIntegers(1, 1700000000), "date"},
		{inProtobuf("google.type.Date", asItIs), protoIntegers(2, 12, 24), ""},
	} {
		want := maskedField(t, c.fieldFormat, "hash", c.in)
		for _, with := range []string{"email", "name", "phone", "date", "noise"} {
			if got := maskedField(t, c.fieldFormat, with, c.in); (got == want) == (with == c.except) || got == c.in {
				t.Errorf("%s of %q is %q, and its hash is %q", with, c.in, got, want)
			}
		}
	}
}

func TestRealistic_OnlyEmailMasksACompactedKey(t *testing.T) {
	for _, with := range []string{"email", "name", "phone", "date", "noise"} {
		if _, err := setOf(t, testKey, config.Rule{Mask: masks(with, "key")}).For("t", true); (err == nil) != (with == "email") {
			t.Errorf("%s: %v", with, err)
		}
	}
	const in = framing + `{"f":"ada@example.com"}`
	tagged := must(registered(config.Rule{Mask: []config.Mask{{Tag: "PII", With: "email"}}}, withField(`{"confluent:tags":["PII"]}`)).For("t", true))
	if out := copyOf(t, tagged, record(in, in)); string(out.Key) != string(out.Value) || string(out.Key) == in {
		t.Errorf("the key is %q and the value %q", out.Key, out.Value)
	}
	short := must(registered(config.Rule{Mask: masks("email", "key")}, withField(`{"maxLength":20}`)).For("t", true))
	wantStop(t, short, record(in, "-"), "could become equal")
}

func TestRealistic_ParametersAreInTheFingerprint(t *testing.T) {
	of := func(key string, m config.Mask) uint64 {
		m.Field = "value.f"
		return must(setOf(t, key, config.Rule{Mask: []config.Mask{m}}).For("t", false)).Fingerprint()
	}
	seen := map[uint64]bool{}
	for _, m := range []config.Mask{{With: "name"}, {With: "date"}, {With: "date", Days: 7}, {With: "date", Unit: "days"}, {With: "form"}, {With: "form", Days: 7}, {With: "noise"}, {With: "noise", Fraction: 0.5}} {
		for _, key := range []string{testKey, testKey + "2"} {
			if seen[of(key, m)] {
				t.Errorf("%+v repeats a fingerprint", m)
			}
			seen[of(key, m)] = true
		}
	}
	if !seen[of(testKey, config.Mask{With: "date", Days: 30})] || !seen[of(testKey, config.Mask{With: "noise", Fraction: 0.1})] {
		t.Error("writing a default changes the fingerprint")
	}
}
