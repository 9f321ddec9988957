package rules

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockstep/config"
)

func TestApply_SchemaIDInAHeader(t *testing.T) {
	const guid = "\x01\x01fifteen bytes.."
	for name, prefix := range map[string]string{"avro": framing, "protobuf": framing + "\x00", "json schema": framing} {
		e := encodings()[name]
		in, want := e.encode(address)[len(prefix):], e.encode(ada)[len(prefix):]
		for _, id := range []string{prefix, guid + prefix[len(framing):]} {
			ofKey, ofValue := "__key_schema_id="+id, "__value_schema_id="+id
			rule, r := config.Rule{Allow: []string{"value.id"}, Mask: masks("hash", "value.email")}, record(in, in, ofKey, "a=b", ofValue)
			if diff := cmp.Diff(record(want, want, ofKey, ofValue), copyOf(t, under(rule, e.schema), r)); diff != "" {
				t.Errorf("%s:\n%s", name, diff)
			}
			rule.Keep = `value.email == ""`
			if diff := cmp.Diff(record(want, "-", ofKey), copyOf(t, must(registered(rule, e.schema).For("t", true)), r)); diff != "" {
				t.Errorf("%s, as a tombstone:\n%s", name, diff)
			}
		}
	}
}

func TestApply_UnsupportedSchemaHeaderIsUnreadable(t *testing.T) {
	e := encodings()["avro"]
	for _, header := range []string{"__value_schema_id=x", "apicurio.key.contentId=x", "apicurio.value.globalId=x"} {
		wantStop(t, under(config.Rule{Mask: masks("remove", "value.email")}, e.schema), record("k", e.encode(address), header), "header")
	}
}

func TestApply_MaskedKeyIsNotRepeatedInDebeziumHeaders(t *testing.T) {
	const key = `{"email":"ada@example.com"}`
	for i, c := range []struct {
		rule    config.Rule
		headers int
	}{
		{config.Rule{Mask: masks("hash", "key.email")}, 1},
		{config.Rule{Allow: []string{"headers"}}, 1},
		{config.Rule{Mask: masks("hash", "key", "headers.__debezium.oldkey")}, 2},
		{config.Rule{Allow: []string{"key.email", "headers"}}, 3},
	} {
		out := copyOf(t, topicOf(t, c.rule, false), record(key, "-", "a=b", "__debezium.oldkey="+key, "__debezium.newkey="+key))
		if len(out.Headers) != c.headers || string(out.Key) != key && strings.Contains(fmt.Sprintf("%s", out.Headers), address) {
			t.Errorf("rule %d gives %s", i, out.Headers)
		}
	}
}
