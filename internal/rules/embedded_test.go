package rules

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"lockstep/config"
)

func inField(text string) string { return `{"a":` + strconv.Quote(text) + `}` }

func TestEmbedded_ObjectsInTextAreMasked(t *testing.T) {
	deep := config.Rule{Mask: masks("hash", "value.**.email")}
	for _, text := range []string{
		"// the customer\n%", "/* {id} */ %", "```json\n%\n```", "sent % and %.", "got [%, %]", `a "{" and then %`, "callback(%);", "{{%}}", "é % é",
	} {
		in, want := strings.ReplaceAll(text, "%", adaObject), strings.ReplaceAll(text, "%", hashedObject)
		for _, rule := range []config.Rule{
			deep, withMasks(config.Rule{Allow: []string{"value.a"}}, "hash", "value.**.email"), withMasks(strictly("value.a as string"), "hash", "value.**.email"),
		} {
			wantNotes(t, topicOf(t, rule, false), inField(in), inField(want))
		}
		wantNotes(t, topicOf(t, deep, false), inField("body: "+inField(in)), inField("body: "+inField(want)))
		wantNotes(t, under(deep, avroSchema(`{"name":"a","type":"string"}`)), framing+avroText(in), framing+avroText(want))
		wantNotes(t, under(deep, protoSchema(`string a = 1;`)), framing+"\x00"+protoText(1, in), framing+"\x00"+protoText(1, want))
	}
}

func TestEmbedded_OtherTextKeepsItsBytes(t *testing.T) {
	deep := topicOf(t, config.Rule{Mask: masks("hash", "value.**.email")}, false)
	for _, text := range []string{"Dear {name}, {} or {{email}}", `the set {"a", "b"}`, "so {'tis} }{", `if (x) { f("z") }`, `see {"n": 1.10}`, "x {", `{name} said "no": why?`} {
		wantNotes(t, deep, inField(text), inField(text))
	}
	wantNotes(t, deep, `{"a":"see \u007b\"n\":1}"}`, `{"a":"see \u007b\"n\":1}"}`)

	text := "// c\n" + adaObject
	wantNotes(t, topicOf(t, config.Rule{Mask: masks("hash", "value.a[json].email")}, false), inField(text), "{}", "value.a[json].email removed")
	wantNotes(t, topicOf(t, strictly("value.a as string"), false), inField(text), inField(text))
	// A length may precede the object in bytes.
	wantNotes(t, under(config.Rule{Mask: masks("hash", "value.**.email")}, avroSchema(`{"name":"a","type":"bytes"}`)),
		framing+avroText(text), framing+avroText(""), "value.**.email unread")
}

func TestEmbedded_WhatCannotBeReadIsRemovedUnlessAllowed(t *testing.T) {
	deep := topicOf(t, config.Rule{Mask: masks("hash", "value.**.email")}, false)
	tooDeep := adaObject
	for range 5 {
		tooDeep = "see " + inField(tooDeep)
	}
	if out := copyOf(t, deep, record("-", inField(tooDeep))).Value; strings.Contains(string(out), "ada") {
		t.Errorf("too deep an object arrives: %s", out)
	}
	asString := topicOf(t, withMasks(strictly("value.a as string"), "hash", "value.**.email"), false)
	for _, text := range []string{"{email: ada}", "user { id: 1, email: 'ada' }", "User{id=1, email=ada}", "cut: " + adaObject[:20], "got {'email': 'ada'}", "got " + strconv.Quote(adaObject), "x {\"email\": \"ada\" // c\n}",
		"```jsonc\n{\n  // the user\n  \"email\": \"ada\"\n}\n```", "{\n // c\n \"email\":\"ada\"}", `x {/* c */"email":"ada"}`, `x {\n  \"email\": \"ada\"\n}`,
		"> {\n> \"email\":\"ada\"\n> }", `x {..., "email":"ada"}`, "got {'email'\r\n: 'ada'}", `x {/* c */ {"n": 1}, "email" : "ada"}`} {
		wantNotes(t, deep, inField(text), "{}", "value.**.email unread")
		wantNotes(t, allowingEncoded(t), inField(text), inField(text))
		wantValue(t, asString, inField(text), "{}")
	}
	for _, text := range []string{"% // the customer", "%\n%\n", `x {"cut": ] %`} {
		in := inField(strings.ReplaceAll(text, "%", adaObject))
		wantNotes(t, deep, in, "{}", "value.**.email unread")
		wantNotes(t, allowingEncoded(t), in, inField(strings.ReplaceAll(text, "%", hashedObject)))
	}
}

// An earlier release copied the text in clear, which recovery must not take for a diverged mirror.
func TestEmbedded_IsRevisedAndListedAsItArrives(t *testing.T) {
	topic, in := topicOf(t, config.Rule{Mask: masks("hash", "value.**.email")}, false), record("-", inField("see "+adaObject))
	var found Found
	if _, _, err := topic.ApplyMatching(t.Context(), in, &found); err != nil || !found.Revised {
		t.Errorf("revised: %t, %v", found.Revised, err)
	}
	fields := must(topic.Trace(t.Context(), in)).Fields
	if !slices.ContainsFunc(fields, func(f Field) bool { return f.Path == "value.a" && f.Value == "see "+hashedObject }) {
		t.Errorf("the fields are %+v", fields)
	}
}

// The record can neither pass in clear nor become invalid.
func TestEmbedded_AResultThatBreaksTheSchemaIsUnreadable(t *testing.T) {
	in := framing + `{"f":"see {\"email\":\"ada@x\"}"}`
	topic := registered(config.Rule{Mask: masks("hash", "value.**.email")}, withField(`{"type":"string","maxLength":25}`))
	wantStop(t, must(topic.For("t", false)), record("-", in), "maxLength")
}
