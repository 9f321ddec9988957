package rules

import (
	"slices"
	"strings"
	"testing"

	"lockstep/config"
)

func TestApply_AllocatesNothingForJSON(t *testing.T) {
	const value = `{"id":1234567,"country":"DE","user":{"mail":"ada@example.com","id":"f81d4fae-7dec-11d0-a765-00a0c91e6bf6"},"lines":[{"n":300},{"n":2}]}`
	schema := jsonSchema(`{"oneOf":[{"required":["other"]},{"properties":{"country":{"type":"string"},"id":{"type":"integer"},"user":{},"lines":{}}}]}`)
	for name, c := range map[string]struct {
		rule  config.Rule
		value string
	}{
		"filter":    {config.Rule{Keep: `value.country in ["DE", "FR"] && has(value.user.id) && value["lines"][0].n > 9`}, value},
		"masks":     {config.Rule{Mask: slices.Concat(masks("hash", "key", "value.id", "value.user", "headers.h"), masks("last", "value.country"), masks("remove", "value.lines.n"))}, value},
		"any depth": {config.Rule{Mask: masks("hash", "value.**.id")}, value},
		"allow":     {config.Rule{Allow: []string{"value.country", "value.lines[*].n", "headers.h"}}, value},
		"strict":    {config.Rule{Strict: true, Allow: []string{"value.country", "value.user.id", "headers.h"}}, value},
		"oneOf":     {config.Rule{Mask: append(masks("hash", "value.country"), masks("remove", "value.id")...)}, framing + value},
		"envelope":  {config.Rule{Keep: `value.payload.country == "DE"`, Mask: masks("hash", "value.payload.country")}, envelope(`{"field":"country","type":"string"}`, value)},
	} {
		topic, r, found := under(c.rule, schema), record("k1", c.value, "h=x"), &Found{Buffers: &Buffers{}}
		apply := func() {
			if _, outcome, err := topic.ApplyMatching(t.Context(), r, found); outcome != Kept {
				t.Fatal(name, outcome, err)
			}
		}
		least := testing.AllocsPerRun(1, apply)
		for range 100 { // a sync.Pool may drop what it is given, and under the race detector often does
			least = min(least, testing.AllocsPerRun(1, apply))
		}
		if least > 0 {
			t.Errorf("%s: %.0f allocations for a record", name, least)
		}
	}
}

func TestApply_RecordsShareNothing(t *testing.T) {
	topic := topicOf(t, config.Rule{Keep: "!has(value.no)", Mask: masks("hash", "key", "value.a", "headers.h")}, false)
	r := record("42", `{"a":42,"b":1234}`, "h=42")
	first := copyOf(t, topic, r)
	copy(r.Value, `{"no":1,"a":4321}`) // as the next batch that is decompressed does
	if _, outcome, err := topic.Apply(t.Context(), r); outcome != Filtered {
		t.Errorf("other bytes at the same address: %s, %v", outcome, err)
	}
	copyOf(t, topic, record("7", `{"a":7}`, "h=7"))
	if string(first.Key) != fortyTwo || string(first.Value) != `{"a":`+fortyTwo+`,"b":1234}` || string(first.Headers[0].Value) != fortyTwo {
		t.Errorf("a later record changed the first to %q, %q, %q", first.Key, first.Value, first.Headers)
	}
}

func TestApply_JSONWithMoreValuesThanAnIndexHolds(t *testing.T) {
	topic := topicOf(t, config.Rule{Keep: "value.z[1].a == 42", Mask: append(masks("hash", "value.**.a"), masks("remove", "value.r")...)}, false)
	many := `"n":[` + strings.Repeat("0,", 200_000) + "0]"
	wantValue(t, topic, `{"r":1,`+many+`,"z" : [ [ ] , {"a":42,"e":{}} ],"a":42}`, `{`+many+`,"z" : [ [ ] , {"a":`+fortyTwo+`,"e":{}} ],"a":`+fortyTwo+"}")
}
