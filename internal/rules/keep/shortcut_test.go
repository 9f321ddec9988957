package keep

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/internal/rules/format"
	"lockstep/internal/rules/mask"
)

// shortcutAgrees fails the test if the shortcut decides otherwise than CEL, and returns whether it decides.
func shortcutAgrees(t *testing.T, f *Filter, value string) bool {
	t.Helper()
	got, decided := f.Shortcut([]byte(value), new(format.JSONIndex))
	if !decided {
		return false
	}
	var want bool
	decoded, err := new(JSONDecoder).Decode(f, mask.RootValue, []byte(value), new(format.JSONIndex))
	if err == nil {
		want, err = f.Keeps(&Input{Value: decoded})
	}
	if err != nil || got != want {
		t.Errorf("%.200s: the shortcut gives %t, and CEL %t, %v", value, got, want, err)
	}
	return true
}

func compiled(t testing.TB, expression string) *Filter {
	t.Helper()
	f, err := Compile(expression)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func TestShortcut_DecidesOnlyTheUsual(t *testing.T) {
	t.Parallel()
	const value = `{"a":1,"s":"DE","f":1.5,"n":null,"o":{"l":[{"q":3},{"q":9}]},"a":2}`
	for expression, want := range map[string]bool{
		`value.a == 2`: true, `value.s != "DE"`: true, `value.o.l[1].q < 9`: true, `value.s in ["AT", "DE"]`: true, `value.a >= -1`: true,
		`value.a > 5 || value.s == "DE" && value.a <= 2`: true, `value.a == 2 || value.missing == 1`: true,
		`value.missing == 1 || value.a == 2`: false, `value.f > 1`: false, `value.n == "x"`: false, `value.s == 1`: false, `value.o.l[2].q < 9`: false,
		`value.o.l[-1].q < 9`: false, `value.o.l.q == 3`: false, `value.o[0] == 3`: false, `value.a == 2.0`: false, `2 == value.a`: false,
		`value.s in []`: false, `value.s in value.o`: false, `"l" in value.o`: false, `value.s in ["DE", value.s]`: false, `has(value.a) && value.a == 2`: false,
		`key.a == 2`: false, `value.a == 2 && headers.a == "x"`: false, `value.?a.orValue(1) == 2`: false, `value.o.l.exists(value, value.q == 3)`: false,
		`value.s in [?optional.of("DE")]`: false, `value["a"] == 2`: false, `size(value.s) == 2`: false, `value.a == 2u`: false,
	} {
		if got := shortcutAgrees(t, compiled(t, expression), value); got != want {
			t.Errorf("%s: decided is %t", expression, got)
		}
	}
}

// FuzzShortcut tries a value as a field, and as a whole record, under every comparison.
func FuzzShortcut(f *testing.F) {
	var filters []*Filter
	for _, field := range []string{"value", "value.a", "value.a[0]", "value.a.b"} {
		for _, test := range []string{`< 1`, `<= 0`, `== 0`, `!= 1`, `>= -1`, `> 9223372036854775806`, `== "é"`, `< "b"`, `!= ""`, `in [1, "a"]`, `in ["\uFFFD", "a"]`} {
			filters = append(filters, compiled(f, field+" "+test), compiled(f, fmt.Sprintf("value.z == 1 && %s %s || value.a == 1", field, test)))
		}
	}
	for _, seed := range []string{`0`, `-0`, `1`, `-1`, `1.0`, `1e0`, `9223372036854775807`, `9223372036854775808`, `-9223372036854775809`, `"1"`, `""`, `"a"`, `"é"`,
		`"\u00e9"`, `"\ud800"`, "\"\xff\"", "\"\xff\\n\"", `null`, `true`, `[]`, `[0,1]`, `["a"]`, `{"b":1,"b":0}`, `{"\u0062":1}`, `{"b":0,"é":1}`, "{\"b\":0,\"\xff\":1}",
		`0,"a":1`, `0,"\u0061":"a"`, `0}`, "\xef\xbb\xbf0", "\x00\x00\x00\x00\x010", strings.Repeat("[", 101) + strings.Repeat("]", 101)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		for _, filter := range filters {
			shortcutAgrees(t, filter, value)
			shortcutAgrees(t, filter, `{"z":1,"a":`+value+`}`)
		}
	})
}

func TestShortcut_BeyondTheIndex(t *testing.T) {
	t.Parallel()
	value := `{"a":[{"b":1},{"b":2},{"b":3}],"many":[` + strings.Repeat("0,", 1<<17) + `0],"c":"x"}`
	for _, expression := range []string{`value.a[1].b == 2 && value.c == "x"`, `value.a[0].b == 2`} {
		if !shortcutAgrees(t, compiled(t, expression), value) {
			t.Errorf("%s is not decided", expression)
		}
	}
}
