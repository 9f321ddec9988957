package mask

import (
	"math"
	"math/bits"
	"strconv"
	"strings"
	"testing"

	"github.com/google/uuid"
	"pgregory.net/rapid"
)

func testMasker(t testing.TB, secret string) *Masker {
	t.Helper()
	key, err := NewKey([]byte(secret))
	if err != nil {
		t.Fatal(err)
	}
	return NewMasker(key)
}

func node(m Mask) *Node { return masked(&m, nil) }

func TestParsePath(t *testing.T) {
	for text, want := range map[string]string{
		"key":                  "key",
		"value.cards[*].no":    "value|cards|*|no",
		`value["a.b"]['c "d']`: `value|a.b|c "d`,
		"value.größe.$ref":     "value|größe|$ref",
		"headers.x.user-id":    "headers|x.user-id",
		"headers[*]":           "headers|*",
		"email":                "error: it must start with key, value or headers",
		"":                     "error: it must start with key, value or headers",
		"value.":               "error: at character 6: a name is missing",
		"value..a":             "error: at character 6: a name is missing",
		"value.a[0]":           "error: at character 8: expected",
		"value.*":              "error: at character 6: write a name",
		"value.email ":         "error: at character 6: write a name",
		"value.email\u200b":    "error: at character 6: write a name",
		"value.a,value.b":      "error: at character 6: write a name",
		"headers.x-*":          "error: at character 8: write a name",
		`value["a`:             `error: at character 6: the closing "] is missing`,
		`headers["a"].b`:       "error: a header has no fields",

		"value" + strings.Repeat(".a", MaxDepth): "error: it has more than 100 steps",
	} {
		p, err := ParsePath(text)
		var names []string
		for _, s := range p.steps {
			if s.every {
				s.name = "*"
			}
			names = append(names, s.name)
		}
		if err != nil && !strings.HasPrefix("error: "+err.Error(), want) || err == nil && strings.Join(names, "|") != want {
			t.Errorf("%q: got %q, %v; want %s", text, names, err, want)
		}
	}
}

func FuzzParsePath(f *testing.F) {
	f.Add(`value.a[*]["b.c"]`)
	f.Add("headers.a.b")
	f.Add("value.a[json][base64].b as number or string")
	f.Fuzz(func(t *testing.T, text string) {
		p, err := ParseAllowed(text)
		if err != nil {
			return
		}
		if again, err := ParseAllowed(p.Entry()); err != nil || again.Entry() != p.Entry() {
			t.Errorf("%q is written as %q: %v", text, p.Entry(), err)
		}
		n, err := Rule{Masks: []Mask{{Path: p, Kind: Remove}}}.Tree()
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range p.steps {
			if s.document != 0 {
				n = NewMasker(nil).Open(n, s.document)
			} else {
				n = n.Field(s.name)
			}
		}
		if !n.Removes() {
			t.Errorf("%q does not select its own field", text)
		}
	})
}

func TestTree_RefusesTooManyCases(t *testing.T) {
	var masks []Mask
	for i := range 24 {
		p, err := ParsePath("value" + strings.Repeat("[*]", i) + ".a" + strings.Repeat("[*]", 24-i))
		if err != nil {
			t.Fatal(err)
		}
		masks = append(masks, Mask{Path: p, Kind: Remove})
	}
	all, _ := ParseAllowed("value as any")
	if _, err := (Rule{Masks: masks, Allow: []Path{all}}).Tree(); err == nil {
		t.Error("no error")
	}
}

// Staging data that was masked earlier must still join, so these values never change.
func TestHash_KnownValues(t *testing.T) {
	m, hash := testMasker(t, "0123456789abcdef"), node(Mask{Kind: Hash})
	for text, want := range map[string]string{
		"ada@example.com":                      "8a5a7608eba71a69b0b38a56f0102dbb",
		"42":                                   "103666094",
		"-42":                                  "-1792673695",
		"4111111111111111":                     "4021407224793156",
		"123e4567-e89b-12d3-a456-426614174000": "3e60dd73-f7d8-4944-bf01-ea97055839d8",
	} {
		if got := m.Text(hash, text); got != want {
			t.Errorf("hash of %s is %s, want %s", text, got, want)
		}
		if other := testMasker(t, "0123456789abcdeF").Text(hash, text); other == want {
			t.Errorf("hash of %s is the same under another key", text)
		}
	}
}

func TestHash_IntegersKeepTheirRangeAndJoinAcrossTypes(t *testing.T) {
	m, hash := testMasker(t, "k"), node(Mask{Kind: Hash})
	rapid.Check(t, func(t *rapid.T) {
		v := rapid.Int64().Draw(t, "v")
		got, _ := m.Int(hash, v, 64)
		fits := func(v int64) [4]bool {
			return [...]bool{v < 0, v == int64(int32(v)), v == int64(uint32(v)), -1<<53 <= v && v < 1<<53}
		}
		if got == v || fits(got) != fits(v) {
			t.Fatalf("%d became %d", v, got)
		}
		text, want := strconv.FormatInt(v, 10), strconv.FormatInt(got, 10)
		number, _ := m.Number(hash, text)
		if number != want || m.Text(hash, text) != want || string(m.Bytes(hash, []byte(text))) != want {
			t.Fatalf("%d is %d as an integer, but not in another type", v, got)
		}
		if u, _ := m.Uint(hash, uint64(v), 64); v >= 0 && u != uint64(got) || v < 0 && bits.Len64(u) != 64 {
			t.Fatalf("unsigned %d became %d", uint64(v), u)
		}
	})
}

// A hash cut to 31 bits would collide about 20 times here.
func TestHash_IntegersDoNotCollide(t *testing.T) {
	m, hash := testMasker(t, "k"), node(Mask{Kind: Hash})
	seen := map[int64]int64{}
	for v := range int64(300_000) {
		got, _ := m.Int(hash, v, 32)
		if earlier, ok := seen[got]; ok {
			t.Fatalf("%d and %d both became %d", earlier, v, got)
		}
		seen[got] = v
	}
}

func TestHash_OfAUUIDIsOne(t *testing.T) {
	got, err := uuid.Parse(testMasker(t, "k").Text(node(Mask{Kind: Hash}), "123e4567-e89b-12d3-a456-426614174000"))
	if err != nil || got.Version() != 4 || got.Variant() != uuid.RFC4122 {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestLast_NeverPassesAWholeValue(t *testing.T) {
	m, last := NewMasker(nil), node(Mask{Kind: Last, N: 4})
	for text, want := range map[string]string{"4111 1234": "*****1234", "Müller😀": "***ler😀", "1234": "****", "ab": "**", "": ""} {
		if got := m.Text(last, text); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
	for v, want := range map[int64]int64{41110034: 34, -51234: 1234, 1234: 0, 50000: 0, math.MinInt64: 5808} {
		if got, err := m.Int(last, v, 64); got != want || err != nil {
			t.Errorf("%d became %d, %v; want %d", v, got, err, want)
		}
	}
	if got := string(m.Bytes(last, []byte("\xff\xfe1234"))); got != "\x00\x001234" {
		t.Errorf("bytes became %q", got)
	}
}

func TestMasker_RefusesWhatDoesNotFit(t *testing.T) {
	m, hash, constant := testMasker(t, "k"), node(Mask{Kind: Hash}), node(Mask{Kind: Constant, Value: "3000000000"})
	if v, err := m.Int(constant, 1, 64); v != 3e9 || err != nil {
		t.Errorf("constant in 64 bits: %d, %v", v, err)
	}
	_, narrow := m.Int(constant, 1, 32)
	_, symbol := m.Symbol(constant, []string{"A"})
	_, length := m.Fixed(constant, []byte("abc"))
	m.Distinct = true
	_, boolean := m.Bool(hash)
	_, float := m.Float(hash, 1.5)
	_, short := m.Fixed(hash, []byte("1234567"))
	for i, err := range []error{narrow, symbol, length, boolean, float, short} {
		if err == nil {
			t.Errorf("case %d: no error", i)
		}
	}
}
