package format

import (
	"strings"
	"testing"

	"github.com/go-json-experiment/json/jsontext"
	"pgregory.net/rapid"

	"lockstep/internal/rules/mask"
)

// checkAgainstLibrary requires that each way through a document accepts exactly what jsontext accepts.
func checkAgainstLibrary(t interface{ Fatalf(string, ...any) }, data []byte) {
	want := jsontext.Value(data).IsValid(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	var x JSONIndex
	if _, skipErr := x.read(data, 0, len(data)); (skipErr == nil) != want {
		t.Fatalf("skipping %q: %v; jsontext accepts it: %t", data, skipErr, want)
	}
	for _, only := range []mask.Fields{nil, {}, {"a": {"1": nil}}} {
		_, err := decodeJSON(data, 0, only)
		if stricter := err != nil && !strings.Contains(err.Error(), "JSON"); (err == nil) != want && !stricter {
			t.Fatalf("decoding %v of %q: %v; jsontext accepts it: %t", only, data, err, want)
		}
	}
}

func FuzzScanJSON(f *testing.F) {
	for _, seed := range []string{
		``, ` `, `{}`, `[ ]`, `{"a":[1,-0.5e+3,true,false,null,{"a":"b"}] , "a" : ""}`, `"\"\\\/\b\f\n\r\t\u00e9\uD83D"`, "\"\xff a long text\x7f\"",
		`{"a":1,}`, `[1,]`, `[,1]`, `{,}`, `{"a"}`, `{"a":}`, `{a:1}`, `{1:1}`, `[1}`, `{"a":1]`, `[1 2]`, `01`, `-`, `1.`, `.5`, `1e`, `+1`, `1E5`, `tru`, `nullx`,
		`"\x"`, `"\u12g4"`, `"\u123`, `"open`, `"\`, "\"a long text with a\ttab\"", "\"\x00\"", "{}\x00", "\v1",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) { checkAgainstLibrary(t, data) })
}

// Strings are read eight bytes at a time, so each byte is tried at each place, and after each byte that could disturb its neighbour.
func TestScanJSON_EveryByteOfAString(t *testing.T) {
	for _, before := range []byte("a!#[] \x7f\x80\xa0\xa2\xdc\xff") {
		for place := 2; place < 20; place++ {
			for c := range 256 {
				text := []byte(`"` + strings.Repeat("n", 20) + `"`)
				text[place-1], text[place] = before, byte(c)
				checkAgainstLibrary(t, text)
			}
		}
	}
}

func TestScanJSON_DamagedDocuments(t *testing.T) {
	const document = `{"a": {"b":[1, 2.5e-3,{"c":null}],"d":"\u00e9\n"},"list":[[],{},true], "a":[-0,false]}`
	rapid.Check(t, func(t *rapid.T) {
		for range 50 {
			from := rapid.IntRange(0, len(document)-1).Draw(t, "from")
			to := from + rapid.IntRange(0, 1).Draw(t, "removed")
			checkAgainstLibrary(t, []byte(document[:from]+rapid.StringOfN(rapid.RuneFrom([]rune(`{}[]":,\ 0-.eu`)), 0, 1, 1).Draw(t, "put")+document[to:]))
		}
	})
}

func TestScanJSON_LimitsTheDepth(t *testing.T) {
	for _, depth := range []int{maxScanDepth, maxScanDepth + 1} {
		checkAgainstLibrary(t, []byte(strings.Repeat("[", depth)+strings.Repeat("]", depth)))
	}
}
