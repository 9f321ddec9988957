package rules

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"lockstep/config"
	"lockstep/replicator/batch"
)

// generator draws rules, JSON Schemas and records from a few names and values, so that they often meet.
type generator struct {
	*rand.Rand
	odd bool // records may have what rules cannot read
}

func newGenerator(seed uint64) *generator { return &generator{Rand: rand.New(rand.NewPCG(seed, 1))} }

func (g *generator) oneIn(n int) bool           { return g.IntN(n) == 0 }
func (g *generator) pick(from ...string) string { return from[g.IntN(len(from))] }
func (g *generator) name() string               { return g.pick("a", "a", "b", "c") }
func (g *generator) space() string              { return g.pick("", "", "", "", " ", "\n\t") }

func (g *generator) several(least, most int, draw func() string) (all []string) {
	for range least + g.IntN(most-least+1) {
		all = append(all, draw())
	}
	return all
}

func (g *generator) path(root string, steps ...string) string {
	return root + "." + g.name() + strings.Join(g.several(0, 2, func() string { return g.pick(append(steps, "", "", ".a", ".b")...) }), "")
}

func (g *generator) rule(root string) config.Rule {
	r := config.Rule{Topics: []string{"t"}, Format: "json", OnError: g.pick("stop", "stop", "drop")}
	for range g.IntN(4) {
		field := g.path(g.pick(root, root, root, "value.**", "key"), "[*]", "[json].a", "[base64].a")
		if g.oneIn(8) {
			field = g.pick("key", "value", "headers.h", "value.data.a", "value.schema")
		}
		with := g.pick("hash", "hash", "remove", "remove", "last", "constant", g.pick("email", "name", "phone", "date", "noise"))
		r.Mask = append(r.Mask, config.Mask{Field: field, With: with, N: 2, Value: g.pick("x", "1", "{}", ""), Optional: !g.oneIn(8)})
	}
	if g.oneIn(3) {
		r.Allow = g.several(1, 3, func() string { return g.pick(g.path(root, "[*]"), g.path(root), "headers.h", "key.a") })
		r.Strict = g.oneIn(2)
	}
	if g.oneIn(2) {
		r.Keep = strings.Join(g.several(1, 3, func() string { return g.condition(g.pick(root, root, root, "key")) }), g.pick(" || ", " || ", " && "))
	}
	if g.oneIn(10) {
		r.Sample, r.SampleBy = 0.8, []string{g.path(root), "key"}
	}
	return r
}

func (g *generator) condition(root string) string {
	if g.oneIn(4) {
		return fmt.Sprintf(g.pick("has(%s.a)", "!has(%s.b)", "%s.orValue(1) != 1", "%s[?1].hasValue()", "%s.optMap(x, x.a).hasValue()"), root+".?"+g.name()+g.pick("", ".a", `[?"b"]`))
	}
	return fmt.Sprintf(g.pick("%s", "%s != null", `%s != "x"`, "%s < 9", `%s in [1, "x", 2.5]`, "size(%s) > 1", `"a" in %s`, "!has(%s.a)", "%s.exists(x, x != 1)",
		`%s.startsWith("a")`, "%s.json().a != 1", "%s != value.b", "type(%s) == list", "(timestamp > timestamp(0) ? %s : value).a != 1", "[%s][0] != 1"),
		g.path(root, "[0]", "[1]", `["a"]`, "[-1]"))
}

func (g *generator) single() string {
	switch {
	case g.odd && g.oneIn(10):
		return g.pick("1e999", "\"\xff\"", strings.Repeat("[", 101)+strings.Repeat("]", 101))
	case g.oneIn(2):
		return g.pick(`"x"`, `"y"`, "1", "null")
	}
	return g.pick(`""`, `"ada@example.com"`, `"42"`, `"-7"`, `"007"`, `"-0"`, `"-9223372036854775808"`, `"-9223372036854775809"`, `"Zo\u00eb \"é\"\n"`, `"2024-02-29T10:00:00Z"`,
		`"f81d4fae-7dec-11d0-a765-00a0c91e6bf6"`, `"__debezium_unavailable_value"`, `"+49 170 1234567"`, "0", "-0", "-300", "2.5", "1e2", "18446744073709551615",
		"18446744073709551616", "true", "false")
}

func (g *generator) value(depth int) string {
	switch n := g.IntN(16); {
	case depth == 0 || n < 7:
		return g.single()
	case n < 12:
		return g.object(depth - 1)
	case n < 14:
		return "[" + strings.Join(g.several(0, 3, func() string { return g.space() + g.value(depth-1) }), ",") + g.space() + "]"
	case n < 15:
		return strconv.Quote(g.object(0))
	}
	return `"` + base64.StdEncoding.EncodeToString([]byte(g.object(0))) + `"`
}

func (g *generator) object(depth int) string {
	return "{" + strings.Join(g.several(0, 5, func() string {
		name := g.name()
		if g.odd && g.oneIn(4) {
			name = g.pick(`\u0061`, "é", "\xff", "", "u12345", "u1234", "1a", "ada@example.com", "$oid", "data_base64", "specversion")
		}
		return g.space() + `"` + name + `"` + g.space() + ":" + g.space() + g.value(depth) + g.space()
	}), ",") + "}"
}

// record puts a document between two texts.
func (g *generator) record(before, after string) batch.Record {
	g.odd = g.oneIn(4)
	value := before + g.object(g.IntN(3)) + after
	if at := g.IntN(len(value)); g.oneIn(30) {
		value = value[:at] + g.pick("", ",", "}", `"`) + value[at+1:]
	}
	return record(g.pick("-", "-", "42", "k", g.object(1)), value, g.several(0, 2, func() string { return g.pick("h=1", "h=", "h=secret", "i=x") })...)
}

func (g *generator) schema(depth int) string {
	switch n := g.IntN(10); {
	case depth == 0 || n < 5:
		return g.pick(`{"type":"string"}`, `{"type":"string"}`, `{"type":"integer"}`, `{"type":["number","null"]}`, `{"const":"x"}`, `{"enum":["y"]}`, `{"maxLength":3}`,
			`{"pattern":"^.$"}`, `{"oneOf":[{"type":"null"},{"type":"string"}]}`, `{"$ref":"#"}`, "{}", "false")
	case n < 6:
		return `{"items":` + g.schema(depth-1) + g.pick("", `,"type":"array"`, `,"maxItems":1`, `,"minItems":1`, `,"uniqueItems":true`, `,"prefixItems":[{"type":"string"}]`) + "}"
	case n < 8:
		return g.objectSchema(depth - 1)
	}
	return "{" + g.branches(func() string { return g.schema(depth - 1) }) + "}"
}

func (g *generator) branches(draw func() string) string {
	return `"` + g.pick("oneOf", "oneOf", "anyOf", "allOf") + `":[` + strings.Join(g.several(2, 3, draw), ",") + "]"
}

func (g *generator) objectSchema(depth int) string {
	keywords := g.several(0, 3, func() string {
		if g.oneIn(6) {
			return g.pick(`"maxProperties":1`, `"minProperties":2`, `"unevaluatedProperties":false`, `"additionalProperties":{"type":"string"}`,
				`"propertyNames":{"const":"b"}`, `"not":{"required":["a"]}`, `"dependentRequired":{"b":["a"]}`)
		}
		return g.pick(`"type":"object"`, `"required":["`+g.name()+`"]`, `"required":["c"]`, `"additionalProperties":false`)
	})
	properties := g.several(0, 3, func() string { return `"` + g.name() + `":` + g.schema(depth) })
	return "{" + strings.Join(append(keywords, `"properties":{`+strings.Join(properties, ",")+"}"), ",") + "}"
}

// generated is a rule with records in plain JSON, in Connect's envelope, or under a JSON Schema.
type generated struct {
	link      config.Link
	schema    string
	compacted bool
	records   []batch.Record
}

func generate(seed uint64) generated {
	g := newGenerator(seed)
	c := generated{schema: "{}", compacted: g.oneIn(5)}
	root, before, after := "value", g.pick("", "", " ", "\xef\xbb\xbf"), g.space()
	const connect = `{"type":"struct","fields":[{"field":"a","type":"struct","optional":true,"fields":[{"field":"a","type":"int32"}]},{"field":"b","type":"string"}]}`
	switch g.IntN(8) {
	case 0:
		root, before, after = "value.payload", `{"schema":`+connect+`,"payload":`+g.space(), g.pick("}", "}", " } ")
	case 1:
		root, before, after = "value.payload", `{"payload":`, `,"schema":`+g.pick(connect, "null", `"v1"`)+g.pick("}", "}", `,"c":1}`)
	case 2, 3, 4:
		before = framing
		c.schema = "{" + g.pick("", `"$schema":"https://json-schema.org/draft/2020-12/schema",`) + g.branches(func() string { return g.objectSchema(2) }) + "}"
	}
	c.link = config.Link{Name: "staging", MaskKey: config.NewSecret(testKey), Rules: []config.Rule{g.rule(root).Explicit()}, Unmasked: []string{"t"}}
	for range 30 {
		c.records = append(c.records, g.record(before, after))
	}
	return c
}
