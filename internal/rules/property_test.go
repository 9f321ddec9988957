package rules

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"lockstep/config"
	"lockstep/internal/rules/format"

	"github.com/bufbuild/protocompile"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/twmb/avro"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
	"pgregory.net/rapid"
)

// drawnType is one type in each schema language. The first three lack their braces.
type drawnType struct {
	jsonSchema, connect, avro, proto string
	value                            func(n int) string // the nth single value, as JSON
	fields                           []drawnField       // of an object
}

type drawnField struct {
	drawnType
	name                   string
	optional, list, tagged bool
}

func textType(limits, name, layout string) drawnType {
	return drawnType{`"type":"string"` + limits, `"type":"string","name":"` + name + `"`, `"type":"string","connect.name":"` + name + `"`, "string",
		func(n int) string { return fmt.Sprintf(`"`+layout+`"`, 1000+n) }, nil}
}

var singleTypes = []drawnType{
	textType("", "", "secret%d"),
	textType(`,"format":"date-time"`, "io.debezium.time.ZonedTimestamp", "%d-03-04T05:06:07Z"),
	textType(`,"format":"time"`, "io.debezium.time.ZonedTime", "05:06:07.%dZ"),
	textType(`,"format":"uuid"`, "io.debezium.data.Uuid", "f81d4fae-7dec-11d0-a765-00a0c91e%d"),
	{`"type":"integer","minimum":0,"maximum":86399999`, `"type":"int32","name":"io.debezium.time.Time"`, `"type":"int","connect.name":"io.debezium.time.Time"`,
		"int32", func(n int) string { return fmt.Sprint(77_000_000 + n) }, nil},
	// Only JSON Schema has the others.
	textType(`,"format":"email","maxLength":30`, "", "u%d@example.org"),
	textType(`,"format":"uri"`, "", "https://example.org/%d"),
	textType(`,"format":"ipv6"`, "", "2001:db8::%d"),
	textType(`,"minLength":8,"maxLength":12`, "", "secret%d"),
}

var drawnNames = []string{"a", "b", "c"}

func drawObject(t *rapid.T, name string, singles []drawnType, depth int) (o drawnType) {
	var properties, required, connect, inAvro []string
	for i, field := range drawnNames {
		shape := rapid.IntRange(0, 3).Draw(t, "shape")
		f := drawnField{rapid.SampledFrom(singles).Draw(t, "type"), field, shape == 1, shape == 2, rapid.IntRange(0, 4).Draw(t, "tag") == 4}
		if depth > 0 && rapid.Bool().Draw(t, "nested") {
			f.drawnType = drawObject(t, name+field, singles, depth-1)
			o.proto, f.proto = o.proto+"message "+name+field+" {"+f.proto+"}", name+field
		}
		o.fields = append(o.fields, f)
		f.avro = "{" + f.avro + "}"
		switch {
		case f.optional:
			f.jsonSchema, f.connect, f.avro = `"oneOf":[{"type":"null"},{`+f.jsonSchema+"}]", f.connect+`,"optional":true`, `["null",`+f.avro+"]"
		case f.list:
			const array = `"type":"array","items":`
			f.jsonSchema, f.connect, f.avro, f.proto = array+"{"+f.jsonSchema+"}", array+"{"+f.connect+"}", "{"+array+f.avro+"}", "repeated "+f.proto
		}
		if !f.optional {
			required = append(required, strconv.Quote(field))
		}
		tag := map[bool]string{true: "PII", false: "OTHER"}[f.tagged]
		properties = append(properties, fmt.Sprintf(`%q:{%s,"confluent:tags":[%q]}`, field, f.jsonSchema, tag))
		connect = append(connect, fmt.Sprintf(`{%s,"field":%q}`, f.connect, field))
		inAvro = append(inAvro, fmt.Sprintf(`{"name":%q,"type":%s,"confluent:tags":[%q]}`, field, f.avro, tag))
		o.proto += fmt.Sprintf("%s %s = %d [(confluent.field_meta).tags = %q];", f.proto, field, i+1, tag)
	}
	o.jsonSchema = `"type":"object","required":[` + strings.Join(required, ",") + `],"properties":{` + strings.Join(properties, ",") + "}"
	o.connect = `"type":"struct","fields":[` + strings.Join(connect, ",") + "]"
	o.avro = `"type":"record","name":"` + name + `","fields":[` + strings.Join(inAvro, ",") + "]"
	return o
}

// planted is a single value of a drawn record. No two are equal.
type planted struct {
	json   string
	path   string // such as .a.b
	steps  string // such as .a[*].b
	tagged bool
}

func (d drawnType) draw(t *rapid.T, at planted, all *[]planted) (inJSON, inAvro string) {
	if d.fields == nil {
		at.json = d.value(len(*all))
		*all = append(*all, at)
		if v, err := strconv.ParseInt(at.json, 10, 64); err == nil {
			return at.json, avroLong(v)
		}
		return at.json, avroText(strings.Trim(at.json, `"`))
	}
	var members []string
	for _, f := range d.fields {
		below, j, a := planted{path: at.path + "." + f.name, steps: at.steps + "." + f.name, tagged: at.tagged || f.tagged}, "null", avroLong(0)
		if f.list {
			below.steps += "[*]"
		}
		if !f.optional || len(*all) == 0 || rapid.Bool().Draw(t, "set") {
			if j, a = f.draw(t, below, all); f.optional {
				a = avroLong(1) + a
			}
		}
		if f.list {
			j2, a2 := f.draw(t, below, all)
			j, a = "["+j+","+j2+"]", avroLong(2)+a+a2+avroLong(0)
		}
		members, inAvro = append(members, fmt.Sprintf("%q:%s", f.name, j)), inAvro+a
	}
	return "{" + strings.Join(members, ",") + "}", inAvro
}

// drawRule also returns which values stay in clear.
func drawRule(t *rapid.T, root string, values []planted) (rule config.Rule, stays func(planted) bool) {
	path := func() string {
		p := rapid.SampledFrom(values).Draw(t, "field").path
		return p[:2*rapid.IntRange(1, len(p)/2).Draw(t, "steps")]
	}
	for range rapid.IntRange(0, 3).Draw(t, "allowed") {
		steps := strings.Split(rapid.SampledFrom(values).Draw(t, "field").steps, ".")
		rule.Allow = append(rule.Allow, root+strings.Join(steps[:rapid.IntRange(2, len(steps)).Draw(t, "steps")], "."))
	}
	if rule.Allow == nil {
		rule.Allow = []string{"value"}
	}
	for range rapid.IntRange(0, 3).Draw(t, "masks") {
		m := rapid.SampledFrom([]config.Mask{{Field: root + path()}, {Field: "value.**" + path()}, {Tag: "PII"}}).Draw(t, "mask")
		m.With, m.N = rapid.SampledFrom([]string{"hash", "remove", "last", "form"}).Draw(t, "with"), 2
		rule.Mask = append(rule.Mask, m)
	}
	return rule, func(v planted) bool {
		selects := func(field string) bool {
			deep, ok := strings.CutPrefix(field, "value.**")
			return ok && strings.Contains(v.path, deep) || field != "" && strings.HasPrefix(root+v.path, field)
		}
		hasTags := root == "value"
		return slices.ContainsFunc(rule.Allow, func(field string) bool { return strings.HasPrefix(root+v.steps, field) }) &&
			!slices.ContainsFunc(rule.Mask, func(m config.Mask) bool { return selects(m.Field) || m.Tag != "" && v.tagged && hasTags })
	}
}

// drawnRecord is a record in one format. toJSON reads the masked one with a library.
type drawnRecord struct {
	schema *format.Schema
	root   string
	value  string
	toJSON func([]byte) []byte
}

// connectType is a schema in Connect's envelope.
type connectType struct {
	Field    string
	Optional bool
	Fields   []connectType
	Items    *connectType
}

// check fails if a value lacks a field that the type requires.
func (c connectType) check(value json.RawMessage) (err error) {
	var object map[string]json.RawMessage
	var list []json.RawMessage
	switch {
	case value == nil || string(value) == "null":
		if !c.Optional {
			return fmt.Errorf("%s is missing", c.Field)
		}
	case c.Items != nil:
		err = json.Unmarshal(value, &list)
		for _, element := range list {
			err = errors.Join(err, c.Items.check(element))
		}
	case len(c.Fields) > 0:
		err = json.Unmarshal(value, &object)
		for _, f := range c.Fields {
			err = errors.Join(err, f.check(object[f.Field]))
		}
	}
	return err
}

// payloadOf returns what Connect's envelope holds. The envelope's own schema says which fields are required, since rules prune it.
func payloadOf(envelope []byte) []byte {
	var parsed struct {
		Schema  connectType
		Payload json.RawMessage
	}
	must(&parsed, json.Unmarshal(envelope, &parsed))
	return must(parsed.Payload, parsed.Schema.check(parsed.Payload))
}

func (d drawnType) encode(name, inJSON, inAvro string) drawnRecord {
	switch name {
	case "avro":
		return drawnRecord{&format.Schema{Type: format.TypeAvro, Text: "{" + d.avro + "}"}, "value", framing + inAvro, func(b []byte) []byte {
			var v map[string]any
			rest := must(avro.MustParse("{"+d.avro+"}").Decode(b[len(framing):], &v))
			return append(must(json.Marshal(v)), rest...)
		}}
	case "protobuf":
		schema := protoSchema(d.proto)
		files := map[string]string{"f": regexp.MustCompile(`\[.*?\]`).ReplaceAllString(schema.Text, "")}
		c := protocompile.Compiler{Resolver: &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(files)}}
		m := dynamicpb.NewMessage(must(c.Compile(context.Background(), "f"))[0].Messages().Get(0))
		return drawnRecord{schema, "value", framing + "\x00" + string(must(proto.Marshal(must(m, protojson.Unmarshal([]byte(inJSON), m))))),
			func(b []byte) []byte { return must(protojson.Marshal(must(m, proto.Unmarshal(b[len(framing)+1:], m)))) }}
	case "connect":
		prefix := `{"schema":{` + d.connect + `},"payload":`
		return drawnRecord{jsonSchema("{}"), "value.payload", prefix + inJSON + "}", payloadOf}
	}
	return drawnRecord{jsonSchema("{" + d.jsonSchema + "}"), "value", framing + inJSON, func(b []byte) []byte { return b[len(framing):] }}
}

// The drawn JSON Schema demands what the Avro and the Connect schema do, so it checks their logical types too.
func TestApply_AnyRuleGivesAValidRecordWithoutMaskedValues(t *testing.T) {
	for name, singles := range map[string][]drawnType{"avro": singleTypes[:5], "protobuf": singleTypes[:5], "connect": singleTypes[:5], "json schema": singleTypes} {
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			var values []planted
			object := drawObject(t, "R", singles, 2)
			inJSON, inAvro := object.draw(t, planted{}, &values)
			in := object.encode(name, inJSON, inAvro)
			rule, stays := drawRule(t, in.root, values)
			trace := must(under(rule, in.schema).Trace(t.Context(), record("-", in.value)))
			out := in.toJSON(trace.Record.Value)
			if name == "connect" {
				object.jsonSchema = regexp.MustCompile(`"required":\[.*?\],`).ReplaceAllString(object.jsonSchema, "")
			}
			c := jsonschema.NewCompiler()
			c.AssertFormat()
			must(c, c.AddResource("drawn", must(jsonschema.UnmarshalJSON(strings.NewReader("{"+object.jsonSchema+"}")))))
			if err := c.MustCompile("drawn").Validate(must(jsonschema.UnmarshalJSON(bytes.NewReader(out)))); err != nil && name != "protobuf" {
				t.Fatalf("%+v gives %s: %v", rule, out, err)
			}
			for _, v := range values {
				arrives, listed := bytes.Contains(out, []byte(v.json)), slices.ContainsFunc(trace.Fields, inClear(strings.Trim(v.json, `"`)))
				if arrives != stays(v) || listed != arrives {
					t.Fatalf("%+v gives %s: %+v arrives: %t; is listed as in clear: %t", rule, out, v, arrives, listed)
				}
			}
		}))
	}
}
