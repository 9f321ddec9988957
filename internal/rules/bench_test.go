package rules

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"lockstep/config"
	"lockstep/internal/rules/format"
)

// BenchmarkFormats hashes one field and removes another, in records with 20 fields.
func BenchmarkFormats(b *testing.B) {
	var avro, connect, properties, members []string
	var proto, inAvro, inProto string
	for i := range 20 {
		name, value := fmt.Sprint("field", i), fmt.Sprint("the value of field ", i)
		avro, inAvro = append(avro, fmt.Sprintf(`{"name":%q,"type":"string"}`, name)), inAvro+avroText(value)
		proto, inProto = proto+fmt.Sprintf("string %s = %d;", name, i+1), inProto+protoText(protowire.Number(i+1), value)
		connect = append(connect, fmt.Sprintf(`{"type":"string","optional":true,"field":%q}`, name))
		properties, members = append(properties, fmt.Sprintf(`%q:{"type":"string"}`, name)), append(members, fmt.Sprintf("%q:%q", name, value))
	}
	inJSON, declared := "{"+strings.Join(members, ",")+"}", `{"properties":{`+strings.Join(properties, ",")+"}}"
	for _, c := range []struct {
		name, root, value string
		schema            *format.Schema
	}{
		{"json", "value", inJSON, jsonSchema("")},
		{"connect", "value.payload", envelope(strings.Join(connect, ","), inJSON), jsonSchema("")},
		{"json-schema", "value", framing + inJSON, jsonSchema(declared)},
		{"json-schema-limits", "value", framing + inJSON, jsonSchema(strings.ReplaceAll(declared, `"string"`, `"string","maxLength":99`))},
		{"json-schema-oneof", "value", framing + inJSON, jsonSchema(`{"oneOf":[{"required":["other"]},` + declared + "]}")},
		{"avro", "value", framing + inAvro, avroSchema(strings.Join(avro, ","))},
		{"protobuf", "value", framing + "\x00" + inProto, protoSchema(proto)},
	} {
		b.Run(c.name, func(b *testing.B) {
			topic, r := under(config.Rule{Mask: append(masks("hash", c.root+".field3"), masks("remove", c.root+".field7")...)}, c.schema), record("42", c.value)
			must(topic.Trace(b.Context(), r)) // compiles the schema
			found := &Found{Buffers: &Buffers{}}
			b.ReportAllocs()
			for b.Loop() {
				if _, _, err := topic.ApplyMatching(b.Context(), r, found); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkOrder applies the rule of the benchmark's case rules-masked to one of its records.
func BenchmarkOrder(b *testing.B) {
	random := func(n int) string { return strings.Repeat("x7Qp", n/4) }
	line := `{"article_number":"` + random(16) + `","quantity":3,"unit_price_cents":12345,"warehouse":"central-01","tax":"standard"}`
	r := record("", `{"schema":"orders/v3","order_id":"1000000042","created_by":"checkout-service","currency":"EUR","customer":{"customer_id":"`+random(24)+
		`","segment":"returning","email_hash":"`+random(64)+`"},"shipping":{"method":"standard","country":"DE","address_hash":"`+random(40)+`"},"lines":[`+
		strings.Repeat(line+",", 3)+line+`],"payment":{"provider":"card","status":"authorized","token":"`+random(48)+`"},"source":"web","release":"2026.11.3"}`)
	topic := topicOf(b, config.Rule{Keep: "value.lines[0].quantity < 9",
		Mask: append(masks("hash", "value.customer.customer_id"), masks("remove", "value.payment.token")...)}, false)
	found := &Found{Buffers: &Buffers{}}
	b.ReportAllocs()
	for b.Loop() {
		if _, outcome, err := topic.ApplyMatching(b.Context(), r, found); outcome != Kept {
			b.Fatal(outcome, err)
		}
	}
}
