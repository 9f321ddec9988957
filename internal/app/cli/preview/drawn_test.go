package preview

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/twmb/avro"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"lockstep/internal/rules/format"
)

// drawn is a value together with its type.
type drawn struct {
	kind    string  // integer, string, bytes, object, list, map, json, base64 or any
	text    string  // of a single value
	name    string  // as a member
	members []drawn // the others have exactly one; that of a document is an object
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func (d drawn) join(each func(i int, member drawn) string, separator string) string {
	var all []string
	for i, m := range d.members {
		all = append(all, each(i, m))
	}
	return strings.Join(all, separator)
}

// content returns the text of what a format writes as a string or as bytes.
func (d drawn) content() string {
	switch d.kind {
	case "json":
		return d.members[0].json()
	case "base64":
		return base64.StdEncoding.EncodeToString([]byte(d.members[0].json()))
	}
	return d.text
}

func (d drawn) json() string {
	switch d.kind {
	case "integer":
		return d.text
	case "bytes":
		return strconv.Quote(base64.StdEncoding.EncodeToString([]byte(d.text)))
	case "list":
		return "[" + d.members[0].json() + "]"
	case "object", "map":
		return "{" + d.join(func(_ int, m drawn) string { return strconv.Quote(m.name) + ":" + m.json() }, ",") + "}"
	}
	return strconv.Quote(d.content())
}

func (d drawn) jsonSchema() string {
	switch d.kind {
	case "integer":
		return `{"type":"integer"}`
	case "list":
		return `{"type":"array","items":` + d.members[0].jsonSchema() + "}"
	case "map":
		return `{"type":"object","additionalProperties":` + d.members[0].jsonSchema() + "}"
	case "object":
		properties := d.join(func(_ int, m drawn) string { return strconv.Quote(m.name) + ":" + m.jsonSchema() }, ",")
		return fmt.Sprintf(`{"type":"object","required":[%q],"properties":{%s}}`, d.members[0].name, properties)
	}
	return `{"type":"string"}`
}

// connect returns a Connect schema without its braces.
func (d drawn) connect() string {
	switch d.kind {
	case "integer":
		return `"type":"int64"`
	case "bytes":
		return `"type":"bytes"`
	case "list":
		return `"type":"array","items":{` + d.members[0].connect() + "}"
	case "map":
		return `"type":"map","keys":{"type":"string"},"values":{` + d.members[0].connect() + "}"
	case "object":
		return `"type":"struct","fields":[` + d.join(func(i int, m drawn) string {
			return fmt.Sprintf(`{"field":%q,"optional":%t,%s}`, m.name, i > 0, m.connect())
		}, ",") + "]"
	}
	return `"type":"string"`
}

// connectAsJSONSchema translates a Connect schema, so that a library can check a payload against it.
func connectAsJSONSchema(s map[string]any) map[string]any {
	inner := func(name string) map[string]any { return connectAsJSONSchema(s[name].(map[string]any)) }
	out := map[string]any{"type": map[any]string{"int64": "integer", "bytes": "string", "string": "string", "array": "array", "map": "object", "struct": "object"}[s["type"]]}
	switch s["type"] {
	case "array":
		out["items"] = inner("items")
	case "map":
		out["additionalProperties"] = inner("values")
	case "struct":
		properties, required := map[string]any{}, []any{}
		for _, f := range s["fields"].([]any) {
			field := f.(map[string]any)
			if properties[field["field"].(string)] = connectAsJSONSchema(field); field["optional"] != true {
				required = append(required, field["field"])
			}
		}
		out["properties"], out["required"], out["additionalProperties"] = properties, required, false
	}
	if s["optional"] == true {
		out["type"] = []any{out["type"], "null"}
	}
	return out
}

func validate(schema any, document []byte) {
	c := jsonschema.NewCompiler()
	must(c, c.AddResource("drawn", schema))
	must(c, c.MustCompile("drawn").Validate(parse(document)))
}

func parse[T string | []byte](text T) any {
	return must(jsonschema.UnmarshalJSON(strings.NewReader(string(text))))
}

func avroText(s string) string { return string(binary.AppendVarint(nil, int64(len(s)))) + s }

func (d drawn) avro(name string) (schema, data string) {
	switch d.kind {
	case "integer":
		return `"long"`, string(binary.AppendVarint(nil, must(strconv.ParseInt(d.text, 10, 64))))
	case "bytes":
		return `"bytes"`, avroText(d.text)
	case "list":
		schema, data = d.members[0].avro(name)
		return `{"type":"array","items":` + schema + "}", "\x02" + data + "\x00"
	case "map":
		schema, data = d.members[0].avro(name)
		return `{"type":"map","values":` + schema + "}", "\x02" + avroText(d.members[0].name) + data + "\x00"
	case "object":
		fields := d.join(func(i int, m drawn) string {
			s, v := m.avro(name + strconv.Itoa(i))
			if i > 0 {
				s, v = `["null",`+s+"]", "\x02"+v
			}
			data += v
			return fmt.Sprintf(`{"name":%q,"type":%s}`, m.name, s)
		}, ",")
		return `{"type":"record","name":"` + name + `","fields":[` + fields + "]}", data
	}
	return `"string"`, avroText(d.content())
}

func protoText(number int, s string) string {
	return string(protowire.AppendString(protowire.AppendTag(nil, protowire.Number(number), protowire.BytesType), s))
}

// protoMessage adds an object's declaration, and those that it needs, to messages.
func (d drawn) protoMessage(name string, messages *[]string) (data string) {
	at := len(*messages)
	*messages = append(*messages, "")
	fields := d.join(func(i int, m drawn) string {
		typ, v := m.protoField(name+strconv.Itoa(i), i+1, messages)
		data += v
		return fmt.Sprintf("%s %s = %d;", typ, m.name, i+1)
	}, " ")
	(*messages)[at] = "message " + name + " {" + fields + "}"
	return data
}

func (d drawn) protoField(name string, number int, messages *[]string) (typ, data string) {
	switch d.kind {
	case "integer":
		tag := protowire.AppendTag(nil, protowire.Number(number), protowire.VarintType)
		return "int64", string(protowire.AppendVarint(tag, must(strconv.ParseUint(d.text, 10, 64))))
	case "bytes":
		return "bytes", protoText(number, d.text)
	case "list":
		typ, data = d.members[0].protoField(name, number, messages)
		return "repeated " + typ, data
	case "map":
		typ, data = d.members[0].protoField(name, 2, messages)
		return "map<string, " + typ + ">", protoText(number, protoText(1, d.members[0].name)+data)
	case "object":
		return name, protoText(number, d.protoMessage(name, messages))
	case "any":
		return "google.protobuf.Any", protoText(number, protoText(1, "type.googleapis.com/"+name)+protoText(2, d.members[0].protoMessage(name, messages)))
	}
	return "string", protoText(number, d.content())
}

// encoded is a value in one format. read checks a masked value against the schema with a library, and returns it as JSON.
type encoded struct {
	schema *format.Schema
	value  string // after the framing, if there is a schema
	read   func(value []byte) []byte
}

func (d drawn) encode(as string) encoded {
	switch as {
	case "json schema":
		return encoded{&format.Schema{Type: format.TypeJSON, Text: d.jsonSchema()}, d.json(), func(b []byte) []byte {
			validate(parse(d.jsonSchema()), b)
			return b
		}}
	case "connect":
		return encoded{nil, `{"schema":{` + d.connect() + `},"payload":` + d.json() + "}", func(b []byte) []byte {
			var e struct{ Schema, Payload json.RawMessage }
			must(b, json.Unmarshal(b, &e))
			validate(connectAsJSONSchema(parse([]byte(e.Schema)).(map[string]any)), e.Payload)
			return b
		}}
	case "avro":
		schema, data := d.avro("R")
		return encoded{&format.Schema{Type: format.TypeAvro, Text: schema}, data, func(b []byte) []byte {
			var v map[string]any
			rest := must(avro.MustParse(schema).Decode(b, &v))
			return slices.Concat(must(json.Marshal(v)), rest)
		}}
	case "protobuf":
		var messages []string
		data := d.protoMessage("R", &messages)
		text := `syntax = "proto3"; import "google/protobuf/any.proto"; ` + strings.Join(messages, "\n")
		return encoded{&format.Schema{Type: format.TypeProtobuf, Text: text}, "\x00" + data, func(b []byte) []byte { return readProtobuf(text, b[1:]) }}
	}
	return encoded{nil, d.json(), func(b []byte) []byte { return b }}
}

func readProtobuf(schema string, data []byte) []byte {
	source := &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(map[string]string{"f": schema})}
	file := must((&protocompile.Compiler{Resolver: protocompile.WithStandardImports(source)}).Compile(context.Background(), "f"))[0]
	var files protoregistry.Files
	must(file, files.RegisterFile(file))
	m := dynamicpb.NewMessage(file.Messages().Get(0))
	must(m, proto.Unmarshal(data, m))
	return must(protojson.MarshalOptions{Resolver: dynamicpb.NewTypes(&files)}.Marshal(m))
}
