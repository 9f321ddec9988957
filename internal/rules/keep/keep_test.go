package keep

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockstep/internal/rules/mask"
)

func TestCompile_Faults(t *testing.T) {
	for expression, want := range map[string]string{
		`value.country = "DE"`:    "at character 15: Syntax error",
		"true &&\n  vaule.a == 1": "at character 11: undeclared reference to 'vaule'",
		`"DE"`:                    "its result is string",
		`value.a.matches("(")`:    "invalid matches argument",
		`timestamp > 5`:           "no matching overload",

		strings.Repeat("(", 100) + "true" + strings.Repeat(")", 100): "recursion",
		strings.Repeat(" ", maxLength) + "true":                      "size exceeds limit",
	} {
		if _, err := Compile(expression); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%.40q: got %v, want one line with %q", expression, err, want)
		}
	}
}

func TestCompile_FindsWhatIsRead(t *testing.T) {
	for expression, want := range map[string]Use{
		`key == "a"`:                             {},
		`value.a.b == 1 && has(value.c)`:         {Read: true, Fields: mask.Fields{"a": {"b": nil}, "c": nil}},
		`value.a == 1 && "b" in value`:           {Read: true},
		`value["a"] == 1`:                        {Read: true},
		`value.?a.orValue(0) == 1`:               {Read: true},
		`value.a.exists(x, x == .value.b.c)`:     {Read: true, Fields: mask.Fields{"a": nil, "b": {"c": nil}}},
		`value.a[0].b == value.a[1].c`:           {Read: true, Fields: mask.Fields{"a": {"0": nil, "1": nil, "b": nil, "c": nil}}},
		`value.a[2][0].b == 1`:                   {Read: true, Fields: mask.Fields{"a": {"0": nil, "2": nil, "b": nil}}},
		`value.a[0] == 1`:                        {Read: true, Fields: mask.Fields{"a": nil}},
		`value.a[value.i].b == 1`:                {Read: true, Fields: mask.Fields{"a": nil, "i": nil}},
		`value.a.b == size(value.a) + value.a.c`: {Read: true, Fields: mask.Fields{"a": nil}},
		`value`:                                  {Read: true},
	} {
		f, err := Compile(expression)
		if err != nil {
			t.Fatalf("%s: %v", expression, err)
		}
		if diff := cmp.Diff(want, f.Value); diff != "" {
			t.Errorf("%s:\n%s", expression, diff)
		}
	}
}

func TestKeeps(t *testing.T) {
	in := &Input{Key: "k1", Headers: map[string]any{"tenant": "a", "none": nil}, Timestamp: 1_700_000_000_000,
		Value: map[string]any{"name": "Secret", "n": int64(9007199254740993), "price": 2.5, "none": nil,
			"deep": map[string]any{"a": map[string]any{"b": 1}, "none": nil}, "many": make([]any, 1000)}}
	for expression, want := range map[string]string{
		`key == "k1" && headers.tenant == "a" && headers.none == null`: "true",
		`value.n == 9007199254740993 && value.n != 9007199254740992`:   "true",
		`value.price > 2 && value.name.lowerAscii() == "secret"`:       "true",
		`timestamp < timestamp("2023-01-01T00:00:00Z")`:                "false",
		`has(value.absent) && value.absent == 1`:                       "false",
		`value.absent == 1`:                                            "test for it with has(value.absent)",
		`value.n > 0 && value.none.country == "DE"`:                    "a field of null; test for it with has(value.?none.country)",
		`has(value.?none.country) && value.none.country == "DE"`:       "false",
		`value.absent.a.b == 1`:                                        "has(value.?absent.a.b)",
		`has(value.?absent.a.b) || has(value.?none.a.b)`:               "false",
		`has(value.?deep.a.b) && value.deep.a.b == 1`:                  "true",
		`has(value.?deep.a.c) || has(value.?deep.none.c)`:              "false",
		`{"a": true}[value.name]`:                                      "test for it with has()",
		`timestamp(value.name) > timestamp`:                            "null or of another type",
		`value.none > 1`:                                               "null or of another type",
		`value.name`:                                                   "neither true nor false",
		`value.many.all(a, value.many.all(b, a == b))`:                 "more than 100000 steps",
	} {
		f, err := Compile(expression)
		if err != nil {
			t.Fatalf("%s: %v", expression, err)
		}
		keeps, err := f.Keeps(in)
		got := map[bool]string{true: "true", false: "false"}[keeps]
		if err != nil {
			got = err.Error()
		}
		if !strings.HasSuffix(got, want) || strings.Contains(got, "Secret") {
			t.Errorf("%s: got %s, want %s", expression, got, want)
		}
	}
}
