package rules

import (
	"context"
	"strings"
	"testing"

	"lockstep/config"
	"lockstep/internal/rules/format"
	"lockstep/internal/rules/mask"
)

type oneSchema format.Schema

func (s *oneSchema) Schema(context.Context, format.Ref) (*format.Schema, error) {
	return (*format.Schema)(s), nil
}

func TestApply_SchemaIDInAnApicurioHeaderIsUnreadable(t *testing.T) {
	link := config.Link{Name: "staging", Rules: []config.Rule{{Topics: []string{"t"}, Format: "avro", Mask: masks("remove", "value.email")}}}
	set, err := New(link, Options{Schemas: &oneSchema{Type: format.TypeAvro,
		Text: `{"type": "record", "name": "R", "fields": [{"name": "email", "type": "string"}]}`}})
	if err != nil {
		t.Fatal(err)
	}
	topic, err := set.For("t", false)
	if err != nil {
		t.Fatal(err)
	}
	const framing = "\x00\x00\x00\x00\x01"
	if out, _, err := topic.Apply(t.Context(), record("k", framing+"\x06ada")); err != nil || string(out.Value) != framing+"\x00" {
		t.Errorf("without a header: got %q, %v", out.Value, err)
	}
	for _, header := range []string{"apicurio.key.contentId=x", "apicurio.value.globalId=x"} {
		if _, _, err := topic.Apply(t.Context(), record("k", framing+"\x06ada", header)); !mask.IsUnreadable(err) || !strings.Contains(err.Error(), "in a header") {
			t.Errorf("with %s: got %v", header, err)
		}
	}
}
