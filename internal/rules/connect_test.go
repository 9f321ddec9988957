package rules

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"lockstep/config"
	"lockstep/internal/rules/mask"
)

const (
	rowFields = `{"type":"int32","field":"id"},{"type":"string","field":"email"},{"type":"string","optional":true,"field":"note"},
		{"type":"boolean","field":"vip"},{"type":"map","keys":{"type":"int8"},"values":{"type":"string"},"field":"pairs"}`
	changeFields = `{"type":"struct","optional":true,"field":"before","fields":[` + rowFields + `]},
		{"type":"struct","optional":true,"field":"after","fields":[` + rowFields + `]},
		{"type":"struct","field":"source","fields":[{"type":"int64","field":"lsn"}]},{"type":"string","field":"op"}`
	change = `{"before":null,"after":{"id":42,"email":"ada@example.com","note":"n","vip":true,"pairs":[[1,"a"]]},"source":{"lsn":9},"op":"r"}`
)

func TestConnect_AllowKeepsTheSchemaAndRequiredFields(t *testing.T) {
	const idField, want = `{"type":"int32","field":"id"}`, `{"after":{"id":42,"email":"","vip":false,"pairs":[]},"source":{},"op":"r"}`
	kept := strings.Join(strings.Fields(`"field":"after","fields":[`+rowFields+`]},{"field":"source","fields":[],`), "")
	topic := topicOf(t, config.Rule{Allow: []string{"value.payload.op", "value.payload.after.id"}}, true)
	reordered := func(fields, payload string) string {
		return "\xef\xbb\xbf{\r\n \"payload\": " + payload + `, "schema": {"fields": [` + fields + `], "type": "struct"} }`
	}
	for _, layout := range []func(string, string) string{envelope, envelope, reordered} { // the second time, the schema is known
		out := copyOf(t, topic, record(layout(idField, `{"id":42}`), layout(changeFields, change)))
		if string(out.Key) != layout(idField, `{"id":`+fortyTwo+`}`) || !strings.Contains(string(out.Value), want) || !strings.Contains(string(out.Value), kept) {
			t.Errorf("got %s\n%s", out.Key, out.Value)
		}
	}
	wantValue(t, topic, `{"schema":null,"payload":{"op":"c","x":1}}`, `{"schema":null,"payload":{"op":"c"}}`)
	for _, noEnvelope := range []string{`{"schema":{"owner":"ada"},"payload":{}}`, envelope(changeFields, `{},"more":"ada"`)} {
		wantValue(t, topic, noEnvelope, `{"payload":{}}`)
	}
}

func TestConnect_Masks(t *testing.T) {
	in := envelope(changeFields, change)
	wantStop(t, topicOf(t, config.Rule{Mask: masks("hash", "value.after.email")}, false), record("-", in), "it has value.payload.after.email")
	wantValue(t, topicOf(t, config.Rule{Mask: masks("remove", "value.**.type")}, false), in, in)
	wantValue(t, topicOf(t, config.Rule{Mask: masks("remove", "value.schema")}, false), in, `{"payload":`+change+`}`)
	if trace := must(topicOf(t, config.Rule{Mask: masks("hash", "value.payload.before.email")}, false).Trace(t.Context(), record("-", in))); !trace.Masks[0] {
		t.Error("a field that only the schema has counts as missed")
	}
	constant := func(field, value string) *Topic {
		return topicOf(t, config.Rule{Mask: []config.Mask{{Field: "value.payload." + field, With: "constant", Value: value}}}, false)
	}
	wantValue(t, constant("source", `{"lsn":1}`), in, strings.Replace(in, `"lsn":9`, `"lsn":1`, 1))
	for field, value := range map[string]string{"source": "{}", "after.id": "x", "after.vip": "1", "after.pairs": `[[300,"a"]]`} {
		wantStop(t, constant(field, value), record("-", in), "does not fit")
	}
}

func TestConnect_SamplePicksTheSameKeysInEveryTable(t *testing.T) {
	topic := topicOf(t, config.Rule{Sample: 0.2}, false)
	for id := range 200 {
		_, want, _ := topic.Apply(t.Context(), record(fmt.Sprint(id), "-"))
		if _, got, err := topic.Apply(t.Context(), record(envelope(`{"type":"int32","field":"id"}`, fmt.Sprintf(`{"id":%d}`, id)), "-")); got != want {
			t.Fatalf("key %d is %s in an envelope, and %s without: %v", id, got, want, err)
		}
	}
}

func between(low, high int64) func(string) bool {
	return func(s string) bool {
		v, err := strconv.ParseInt(s, 10, 64)
		return err == nil && low <= v && v <= high
	}
}

func inLayout(layout string) func(string) bool {
	return func(s string) bool {
		_, err := time.Parse(layout, s)
		return err == nil
	}
}

func TestConnect_LogicalTypesStayValidAndEqualInAvro(t *testing.T) {
	const parameters = `{"allowed":"free,gold","scale":"2","connect.decimal.precision":"4"}`
	for _, c := range []struct {
		typ, name, value string
		valid            func(string) bool
	}{
		{"int16", "", "-1234", between(math.MinInt16, math.MaxInt16)},
		{"int32", "io.debezium.time.Date", "5580", between(0, 24836)},
		{"int32", "io.debezium.time.Date", "-2147472692", between(0, 24855)},
		{"int32", "io.debezium.time.Year", "1985", between(1901, 2155)},
		{"int32", "org.apache.kafka.connect.data.Time", "5580", between(0, 86_399_999)},
		{"int64", "io.debezium.time.MicroTime", "45296000000", between(0, 86_399_999_999)},
		{"int64", "io.debezium.time.Timestamp", "1700000000000", between(0, 253402300799999)},
		{"string", "io.debezium.time.ZonedTimestamp", "2024-05-06T07:08:09.123456Z", inLayout(time.RFC3339)},
		{"string", "io.debezium.time.ZonedTimestamp", "infinity", inLayout(time.RFC3339)},
		{"string", "io.debezium.time.ZonedTime", "07:08:09.5Z", inLayout("15:04:05Z07:00")},
		{"string", "io.debezium.time.IsoDate", "2024-05-06Z", inLayout("2006-01-02Z07:00")},
		{"string", "io.debezium.data.Uuid", "f81d4fae-7dec-11d0-a765-00a0c91e6bf6", func(s string) bool { return uuid.Validate(s) == nil }},
		{"string", "io.debezium.data.Json", `{"ada@example.com": 1}`, func(s string) bool { return json.Valid([]byte(s)) && s[0] == '{' && !strings.Contains(s, address) }},
		{"string", "io.debezium.data.Enum", "gold", func(s string) bool { return s == "free" }},
		{"bytes", "org.apache.kafka.connect.data.Decimal", "\x04\xd2", func(s string) bool { return new(big.Int).SetBytes([]byte(s)).Cmp(big.NewInt(9999)) <= 0 && s != "" }},
	} {
		avroType, inJSON, inAvro := c.typ, strconv.Quote(c.value), avroText(c.value)
		if v, err := strconv.ParseInt(c.value, 10, 64); err == nil {
			avroType, inJSON, inAvro = map[bool]string{false: "int", true: "long"}[c.typ == "int64"], c.value, avroLong(v)
		} else if c.typ == "bytes" {
			inJSON = string(must(json.Marshal([]byte(c.value))))
		}
		inJSON = envelope(fmt.Sprintf(`{"type":%q,"name":%q,"parameters":%s,"field":"f"}`, c.typ, c.name, parameters), `{"f":`+inJSON+"}")
		schema := avroSchema(fmt.Sprintf(`{"name":"f","type":{"type":%q,"connect.type":%q,"connect.name":%q,"connect.parameters":%s}}`, avroType, c.typ, c.name, parameters))
		for _, with := range []string{"hash", "remove", "last"} {
			rule := config.Rule{Mask: []config.Mask{{Field: "value.**.f", With: with, N: 2}}}
			topic := topicOf(t, rule, false)
			got := must(topic.Trace(t.Context(), copyOf(t, topic, record("-", inJSON)))).Fields[0].Value
			want := avroText(got)
			if c.typ == "bytes" {
				got = string(must(base64.StdEncoding.DecodeString(got)))
				want = avroText(got)
			} else if c.typ != "string" {
				want = avroLong(must(strconv.ParseInt(got, 10, 64)))
			}
			if got == c.value || !c.valid(got) {
				t.Errorf("%s of %s %q is %q", with, c.name, c.value, got)
			}
			wantValue(t, under(rule, schema), framing+inAvro, framing+want)
		}
	}
}

func TestConnect_DecimalsKeepTheirScale(t *testing.T) {
	const fields = `{"type":"struct","name":"io.debezium.data.VariableScaleDecimal","field":"v","fields":[{"type":"int32","field":"scale"},{"type":"bytes","field":"value"}]},
		{"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2","connect.decimal.precision":"6"},"field":"n"}`
	rule, hashed := config.Rule{Mask: masks("hash", "value")}, big.NewInt(must(strconv.ParseInt(fortyTwo, 10, 64))).Bytes()
	wantValue(t, topicOf(t, rule, false), envelope(fields, `{"v":{"scale":3,"value":"Kg=="},"n":0.42}`),
		envelope(fields, `{"v":{"scale":3,"value":"`+base64.StdEncoding.EncodeToString(hashed)+`"},"n":6660.94}`))
	wantValue(t, under(rule, avroSchema(`{"name":"v","type":{"type":"record","name":"io.debezium.data.VariableScaleDecimal",
		"fields":[{"name":"scale","type":"int"},{"name":"value","type":"bytes"}]}}`)), framing+avroLong(3)+avroText("\x2a"), framing+avroLong(3)+avroText(string(hashed)))
}

func TestConnect_ValidHashesAreThoseWithoutASchema(t *testing.T) {
	const payload = `{"at":1700000000000000,"b":"YWRh","d":52.52,"s":""}`
	const fields = `{"type":"int64","name":"io.debezium.time.MicroTimestamp","field":"at"},{"type":"bytes","field":"b"},{"type":"double","field":"d"},{"type":"string","field":"s"}`
	topic := topicOf(t, config.Rule{Mask: masks("hash", "value")}, false)
	wantValue(t, topic, envelope(fields, payload), envelope(fields, string(copyOf(t, topic, record("-", payload)).Value)))
}

func FuzzEnvelope(f *testing.F) {
	f.Add(envelope(changeFields, change))
	f.Add(`{"payload":1.5,"schema":{"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}}}`)
	f.Fuzz(func(t *testing.T, doc string) { checkJSONStaysJSON(t, "{}", "", doc) })
}

func checkJSONStaysJSON(t *testing.T, schema, prefix, doc string) {
	for _, rule := range []config.Rule{
		{Mask: masks("hash", "value")}, {Allow: []string{"value.payload.after.id"}}, {Mask: []config.Mask{{Field: "value.**.pairs", With: "constant", Value: `[[1,{}]]`}}},
		strictly("value.payload.after.id as number", "value.payload.op[json].a", "value.payload[*]"),
	} {
		trace, err := under(rule, jsonSchema(schema)).Trace(t.Context(), record("-", prefix+doc))
		if err != nil && !mask.IsUnreadable(err) || err == nil && json.Valid([]byte(doc)) && !json.Valid(trace.Record.Value[len(prefix):]) {
			t.Fatalf("got %q, %v", trace.Record.Value, err)
		}
	}
}

// rules test fails for a mask that matches no record.
func TestConnect_DeclaredFieldMatchesBesideAThirdMember(t *testing.T) {
	topic := topicOf(t, config.Rule{Mask: masks("hash", "value.payload.a")}, false)
	r := record("-", envelope(`{"field":"a","type":"string"}`, `{},"third":1`))
	copyOf(t, topic, r)
	if trace := must(topic.Trace(t.Context(), r)); !trace.Masks[0] {
		t.Error("the mask matched nothing")
	}
}
