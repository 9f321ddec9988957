package properties

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"lockstep/internal/base/input"
)

const sample = `# a comment that ends in a backslash \
! another

a=1
b : 2
c 3
  d  =  x = y : z  
empty=
alone
long = one, \
       two, \
       # three
esc\ aped\=key = tab\there\\ \u00e9\ud83d\ude00 \q
even = ends\\
a=again
last = \`

var sampleEntries = File{
	{"a", "1", 4}, {"b", "2", 5}, {"c", "3", 6}, {"d", "x = y : z", 7}, {"empty", "", 8}, {"alone", "", 9},
	{"long", "one, two, # three", 10}, {"esc aped=key", "tab\there\\ é😀 q", 13}, {"even", `ends\`, 14}, {"a", "again", 15}, {"last", "", 16},
}

func inUTF16(text string) string {
	data := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(text)) {
		data = binary.LittleEndian.AppendUint16(data, unit)
	}
	return string(data)
}

func TestParse_AsPeopleSaveIt(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"clean":           sample,
		"byte order mark": "\ufeff" + sample,
		"CRLF":            strings.ReplaceAll(sample, "\n", "\r\n"),
		"CR":              strings.ReplaceAll(sample, "\n", "\r"),
		"UTF-16":          inUTF16(strings.ReplaceAll(sample, "\n", "\r\n")),
		"ISO 8859-1":      strings.NewReplacer(`\u00e9`, "\xe9", "another", "Gr\xfc\xdfe").Replace(sample),
		"trailing blanks": strings.ReplaceAll(sample, "\n", " \t\n"),
		"no-break spaces": strings.ReplaceAll(sample, "b : 2", "\u00a0b\u00a0:\u00a02\u00a0"),
	} {
		got, err := Parse([]byte(text))
		if diff := cmp.Diff(sampleEntries, got); err != nil || diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", name, err, diff)
		}
	}
	if e, _ := sampleEntries.Lookup("a"); e.Value != "again" {
		t.Errorf("of a repeated key, %+v counts", e)
	}
}

func TestParse_ErrorNamesTheLineOnly(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"a=1\npassword=C:\\users\\hunter2", "a=1\nhunter2\x00"} {
		_, err := Parse([]byte(text))
		if bad, ok := errors.AsType[*input.LineError](err); !ok || bad.Line != 2 || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// escapeAll writes every character as \uXXXX.
func escapeAll(text string) string {
	var b strings.Builder
	for _, unit := range utf16.Encode([]rune(text)) {
		fmt.Fprintf(&b, `\u%04x`, unit)
	}
	return b.String()
}

// Entries have ascending lines, and read the same when they are written again.
func FuzzParse(f *testing.F) {
	for _, text := range []string{sample, inUTF16(sample), "\\", "=\\\n\n", "a=\\ud83d\\u", "\xe9=\xff"} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		file, err := Parse(data)
		if err != nil {
			return
		}
		line := 0
		for _, e := range file {
			again, err := Parse([]byte(escapeAll(e.Key) + "=" + escapeAll(e.Value)))
			if e.Line <= line || err != nil || !cmp.Equal(again, File{{e.Key, e.Value, 1}}) {
				t.Fatalf("%+v after line %d is read again as %+v, %v", e, line, again, err)
			}
			line = e.Line
		}
	})
}

func TestParseJAAS(t *testing.T) {
	t.Parallel()
	want := loginModule{"a.b.Module", File{{Key: "username", Value: "pat"}, {Key: "password", Value: `p;="x' \`}}}
	for _, text := range []string{
		`a.b.Module required username="pat" password="p;=\"x' \\";`,
		`a.b.Module REQUIRED username = pat password='p;="x\' \134' ;`,
		"a.b.Module /* why */ required // more\n username='pat'password=\"p;=\\\"x' \\\\\"",
	} {
		got, err := parseJAAS(text)
		if diff := cmp.Diff(want, got, cmp.AllowUnexported(loginModule{})); err != nil || diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", text, err, diff)
		}
	}
	for text, says := range map[string]string{
		`hunter2`: "class of a login module",
		`KafkaClient { a.b.Module required password="hunter2"; };`: "class of a login module",
		`a.b.Module password="hunter2";`:                           `"required"`,
		`a.b.Module required password="hunter2;`:                   "never closed, at character 30",
		`a.b.Module required password="a"hunter2";`:                "not name=value",
		`a.b.Module required password=a;hunter2;`:                  "after the semicolon",
		`a.b.Module required password=“hunter2”;`:                  "typographic quote",
	} {
		if _, err := parseJAAS(text); err == nil || !strings.Contains(err.Error(), says) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: error %v, want %q", text, err, says)
		}
	}
}

// No text panics, and any password comes back from its quotes.
func FuzzJAAS(f *testing.F) {
	for _, text := range []string{`a.B required a="\777\1" b='c' d=e;`, "a.B required /*", `a.B required a="\`, "p;=\"x\"\n"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if m, err := parseJAAS(text); err == nil && !className.MatchString(m.class) {
			t.Fatalf("class %q", m.class)
		}
		m, err := parseJAAS(`a.B required password="` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(text) + `";`)
		if utf8.ValidString(text) && (err != nil || !cmp.Equal(m.options, File{{Key: "password", Value: text}})) {
			t.Fatalf("%q is read as %+v, %v", text, m, err)
		}
	})
}
