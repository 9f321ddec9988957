package rules

import (
	"os"
	"path/filepath"
	"testing"

	"lockstep/config"
	"lockstep/internal/rules/format"
)

// withField returns the schema of an object that requires the field f.
func withField(schema string) *format.Schema {
	return jsonSchema(`{"type":"object","required":["f"],"properties":{"f":` + schema + `}}`)
}

func TestJSONSchema_MaskedValuesAreFitted(t *testing.T) {
	for _, c := range []struct{ schema, in, hashed, removed string }{
		{`{"type":"string"}`, `"ada@example.com"`, `"` + ada + `"`, `""`},
		{`{"oneOf":[{"type":"null"},{"type":"string","format":"email"}]}`, `"ada@example.com"`, `"` + ada + `@example.com"`, "null"},
		{`{"type":"string","minLength":2,"maxLength":20}`, `"ada@example.com"`, `"` + ada[12:] + `"`, `"00"`},
		{`{"enum":["a","b"]}`, `"b"`, `"a"`, `"a"`},
		{`{"type":"integer","minimum":1}`, "42", fortyTwo, "1"},
		{`{"type":"integer","minimum":0,"exclusiveMaximum":100}`, "42", "94", "0"},
		{`{"type":"integer","maximum":130}`, "42", "30", "0"},
		{`{"type":"number","exclusiveMinimum":0,"multipleOf":10.5}`, "42", "103666090.5", "10.5"},
		{`{"type":"array","minItems":1,"items":{"type":"integer"}}`, "[42,42]", "[" + fortyTwo + "," + fortyTwo + "]", "[0]"},
		{`{"type":"object"}`, `{"any":42}`, `{"any":` + fortyTwo + "}", "{}"},
	} {
		for with, want := range map[string]string{"hash": c.hashed, "remove": c.removed} {
			wantValue(t, under(config.Rule{Mask: masks(with, "value.f")}, withField(c.schema)), framing+`{"f":`+c.in+"}", framing+`{"f":`+want+"}")
		}
	}
}

func TestJSONSchema_StopsWhereNoValueFits(t *testing.T) {
	const in = framing + `{"f":"ada@example.com"}`
	hash := config.Rule{Mask: masks("hash", "value.f")}
	constant := config.Rule{Mask: []config.Mask{{Field: "value.f", With: "constant", Value: "x@y"}}}
	for pattern, why := range map[string]string{"@": "#/properties/f/pattern", "(?=@)": "cannot check"} {
		schema := withField(`{"pattern":"` + pattern + `"}`)
		wantStop(t, under(hash, schema), record("-", in), why)
		wantValue(t, under(constant, schema), in, framing+`{"f":"x@y"}`)
	}
	wantStop(t, under(constant, withField(`{"type":"integer"}`)), record("-", framing+`{"f":1}`), "#/properties/f/type")
	wantStop(t, under(hash, withField(`{"uniqueItems":true}`)), record("-", framing+`{"f":[true,false]}`), "uniqueItems")
	wantStop(t, must(registered(config.Rule{Mask: masks("hash", "key")}, withField(`{"maxLength":20}`)).For("t", true)), record(in, "-"), "could become equal")
	wantValue(t, under(hash, withField(`{"pattern":"the source breaks it too"}`)), in, framing+`{"f":"`+ada+`"}`)
}

func TestJSONSchema_LoadsOnlyItsReferences(t *testing.T) {
	const in, text = framing + `{"f":"ada@example.com"}`, `{"type":"string","confluent:tags":["PII"]}`
	rule := config.Rule{Mask: []config.Mask{{Tag: "PII", With: "remove"}}}
	for _, name := range []string{"mail.json", "../types/mail.json", "https://example.com/mail.json", "urn:shop:mail"} {
		for _, id := range []string{"", `"$id":"https://example.com/shop/user.json",`} {
			schema := jsonSchema(`{` + id + `"required":["f"],"properties":{"f":{"$ref":"` + name + `"}}}`)
			schema.References = []format.Reference{{Name: name, Schema: jsonSchema(text)}}
			wantValue(t, under(rule, schema), in, framing+`{"f":""}`)
		}
	}
	file := filepath.Join(t.TempDir(), "mail.json")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	wantStop(t, under(rule, withField(`{"$ref":"file://`+file+`"}`)), record("-", in), "not among the schema's references")
}

func FuzzJSONSchema(f *testing.F) {
	f.Add(`{"required":["a"],"properties":{"a":{"items":[{"minimum":1,"multipleOf":0.5},{"$ref":"#"}],"minItems":2}},
		"patternProperties":{"^b":{"oneOf":[{"format":"time","maxLength":9},{"enum":[1]}]}}}`, `{"a":[1.5,{"a":1e9}],"b":"01:02:03Z"}`)
	f.Add("0", "1")
	f.Add(`{"multipleOf":1e9999999}`, "1")
	f.Fuzz(func(t *testing.T, schema, doc string) { checkJSONStaysJSON(t, schema, framing, doc) })
}

func TestJSONSchema_CompilesWhatGeneratorsWrite(t *testing.T) {
	for _, c := range []struct{ root, field string }{
		{`"$schema":"https://json-schema.org/draft-07/schema","$id":"http://example.com/root.json"`, `"$id":"#/properties/f"`},
		{`"$schema":"http://json-schema.org/schema#","$id":"User"`, `"examples":["a"]`},
		{`"$schema":"http://json-schema.org/draft-04/schema#","id":"urn:jsonschema:shop:User"`, `"id":"urn:jsonschema:shop:Mail"`},
		{`"$schema":"https://json-schema.org/draft/2020-12/schema","unevaluatedProperties":false`, `"format":"password"`},
		{`"$schema":"http://json-schema.org/draft-07/schema#","$id":"#root"`, `"$id":"#root/f"`},
		{`"$schema":"http://json-schema.org/draft-04/schema#","required":[]`, `"description":null`},
		{`"$schema":"http://example.com/own-dialect"`, `"examples":"a"`},
		{`"$schema":"https://json-schema.org/draft/2019-09/schema"`, `"$id":"#/properties/f"`},
		{`"title":"OpenAPI"`, `"required":true,"nullable":true`},
	} {
		schema := jsonSchema(`{` + c.root + `,"properties":{"f":{"type":"string",` + c.field + `}}}`)
		wantValue(t, under(config.Rule{Mask: masks("hash", "value.f")}, schema), framing+`{"f":"ada@example.com"}`, framing+`{"f":"`+ada+`"}`)
	}
}

func TestJSONSchema_StopsWhereAMaskChangesTheBranch(t *testing.T) {
	for _, c := range []struct{ second, with, in string }{
		{`"properties":{"f":{"type":"string"}}`, "remove", "1"},
		{`"properties":{"f":{"minLength":9}}`, "hash", `"x"`},
		{`"properties":{"f":false}`, "remove", "1"},
		{`"additionalProperties":false`, "remove", "1"},
		{`"additionalProperties":{"minLength":9}`, "hash", `"x"`},
		{`"maxProperties":0`, "remove", "1"},
		{`"not":{"required":["f"]}`, "remove", "1"},
	} {
		schema := jsonSchema(`{"oneOf":[{"properties":{"f":{}}},{` + c.second + `}]}`)
		wantStop(t, under(config.Rule{Mask: masks(c.with, "value.f")}, schema), record("-", framing+`{"f":`+c.in+"}"), "oneOf")
	}
}
