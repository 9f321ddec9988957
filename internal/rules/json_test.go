package rules

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"lockstep/config"
	"lockstep/internal/rules/mask"
)

func TestJSON_Masks(t *testing.T) {
	rule := config.Rule{Mask: []config.Mask{
		{Field: "value.email", With: "hash"}, {Field: "value.x", With: "remove"}, {Field: "value.cards[*].no", With: "last", N: 2},
		{Field: "value.c", With: "constant", Value: "0"}, {Field: "value.list[*]", With: "remove"}, {Field: "value.user.x", With: "remove"},
	}}
	topic := topicOf(t, rule, false)
	for in, want := range map[string]string{
		`{ "big" : 123456789012345678901234567890, "f":1.10e+400, "s":"\u00e9\ud83d" }`: "",
		`{"\u0065mail":"\u0061da@example.com", "email" : 42, "email":null}`:             `{"\u0065mail":"` + ada + `", "email" : ` + fortyTwo + `, "email":null}`,
		`{"email":{"a":["42",42.0,true]}}`:                                              `{"email":{"a":["` + fortyTwo + `",` + fortyTwo + `.0,false]}}`,
		`{"x":1}`:                                                                       `{}`,
		`{"x":",", "x":[1] , "a":2, "x":3,"b":4,"x":5}`:                                 `{ "a":2,"b":4}`,
		`{"cards":[{"no":"4111"},{"no":4112},null,{}]}`:                                 `{"cards":[{"no":"**11"},{"no":12},null,{}]}`,
		`{"cards":{"first":{"no":"4111"}}}`:                                             `{"cards":{"first":{"no":"**11"}}}`,
		`{"c":"text","c":5,"c":{"name":1},"c":true,"c":null}`:                           `{"c":"0","c":0,"c":"0","c":"0","c":null}`,
		`{"list":[1,[2],3]}`:                                                            `{"list":[]}`,
		`[{"user":[{"x":1},[{"x":2}]]}]`:                                                `[{"user":[{},[{}]]}]`,
		"\xef\xbb\xbf{\"x\":1}\r\n":                                                     "\xef\xbb\xbf{}\r\n",
		"\x00\x00\x00\x00\x07{\"x\":1}":                                                 "\x00\x00\x00\x00\x07{}",
	} {
		if want == "" {
			want = in
		}
		if got, _, err := topic.Apply(t.Context(), record("k", in)); string(got.Value) != want || err != nil {
			t.Errorf("%s\n got %s, %v\nwant %s", in, got.Value, err, want)
		}
	}
}

// drawJSON writes a document with few names, so that they repeat, in varied spellings. Each single value is a different string.
func drawJSON(t *rapid.T, depth int, values *int) string {
	space := func() string { return rapid.SampledFrom([]string{"", "", " ", "\n\t"}).Draw(t, "space") }
	kind := rapid.IntRange(0, 9).Draw(t, "kind")
	if kind == 0 {
		return "null"
	}
	if depth == 0 || kind < 3 && depth < 3 {
		*values++
		return fmt.Sprintf(`"v%d,"`, *values)
	}
	parts := make([]string, rapid.IntRange(0, 4).Draw(t, "size"))
	for i := range parts {
		parts[i] = space() + drawJSON(t, depth-1, values) + space()
		if kind > 4 {
			parts[i] = space() + rapid.SampledFrom([]string{`"a"`, `"\u0061"`, `"b"`, `"c"`}).Draw(t, "name") + space() + ":" + parts[i]
		}
	}
	if kind > 4 {
		return "{" + strings.Join(parts, ",") + "}"
	}
	return "[" + strings.Join(parts, ",") + "]"
}

// leaf is a single value with the names that lead to it, "" for a list.
type leaf struct {
	Path  []string
	Value json.Token
}

// leaves reads a document with the standard library.
func leaves(dec *json.Decoder, path []string) (out []leaf) {
	token, _ := dec.Token()
	if _, nested := token.(json.Delim); !nested {
		return []leaf{{path, token}}
	}
	for dec.More() {
		var name json.Token = ""
		if token == json.Delim('{') {
			name, _ = dec.Token()
		}
		out = append(out, leaves(dec, append(path[:len(path):len(path)], name.(string)))...)
	}
	_, _ = dec.Token()
	return out
}

func leavesOf(doc []byte) []leaf {
	dec := json.NewDecoder(bytes.NewReader(doc))
	dec.UseNumber()
	return leaves(dec, nil)
}

// follow returns the steps of a path that are left at a leaf, and whether the leaf lies on or below the path. Unlike a mask's, an allowed
// path enters only lists with [*], and no list without it.
func follow(steps, path []string, allowed bool) ([]string, bool) {
	for _, name := range path {
		switch {
		case len(steps) == 0:
		case steps[0] == "[*]" && (name == "" || !allowed), steps[0] == "."+name:
			steps = steps[1:]
		case name != "" || allowed:
			return nil, false
		}
	}
	return steps, true
}

func TestJSON_MasksExactlyTheSelectedValues(outer *testing.T) {
	rapid.Check(outer, func(t *rapid.T) {
		var values int
		doc := drawJSON(t, 4, &values)
		steps := rapid.SliceOfN(rapid.SampledFrom([]string{".a", ".b", "[*]"}), 1, 3).Draw(t, "path")
		with := rapid.SampledFrom([]string{"remove", "last", "allow"}).Draw(t, "with")
		rule := config.Rule{Mask: masks(with, "value"+strings.Join(steps, ""))}
		if with == "allow" {
			rule = config.Rule{Allow: []string{rule.Mask[0].Field}}
		}
		want := []leaf{}
		for _, l := range leavesOf([]byte(doc)) {
			left, on := follow(steps, l.Path, with == "allow")
			text, ok := l.Value.(string)
			selected := on && len(left) == 0
			misfit := on && !selected && len(l.Path) > 0
			if selected && with == "last" {
				l.Value = strings.Repeat("*", len(text))
			}
			if ok && !misfit && (with == "last" || selected == (with == "allow")) {
				want = append(want, l)
			}
		}
		out, _, err := topicOf(outer, rule, false).Apply(outer.Context(), record("k", doc))
		if err != nil || !json.Valid(out.Value) {
			t.Fatalf("%s gives %s, %v", doc, out.Value, err)
		}
		got := []leaf{}
		for _, l := range leavesOf(out.Value) {
			if l.Value != nil && l.Value != "" {
				got = append(got, l)
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("%s gives %s\n%s", doc, out.Value, diff)
		}
	})
}

func FuzzJSON(f *testing.F) {
	f.Add([]byte(`{"a":"x","b":[{"c":1e999},{"c":-0}],"d":{"e":"\ud800"},"\u0061":{},"f":true}`))
	f.Add([]byte(`[{"a":1,"b":null,"f":123456789012345678901234567890}]`))
	rule := config.Rule{Keep: `!("z" in value) || true`, Mask: append(masks("remove", "value.a"), masks("hash", "value.b[*].c", "value.f")...)}
	topic := topicOf(f, rule, false)
	f.Fuzz(func(t *testing.T, doc []byte) {
		in := record("k", "-")
		in.Value = doc
		out, _, err := topic.Apply(t.Context(), in)
		if err != nil && !mask.IsUnreadable(err) {
			t.Fatalf("%v is not final", err)
		}
		if err != nil || len(doc) == 0 || doc[0] == 0 || doc[0] == 0xef {
			return
		}
		if !json.Valid(doc) || !json.Valid(out.Value) {
			t.Fatalf("%q passed as %q", doc, out.Value)
		}
		for _, l := range leavesOf(out.Value) {
			if left, on := follow([]string{".a"}, l.Path, false); on && len(left) == 0 && !strings.Contains(string(doc), `""`) {
				t.Fatalf("%q still has a", out.Value)
			}
		}
	})
}
