package mask

import (
	"encoding/xml"
	"fmt"
	"net"
	"net/mail"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"pgregory.net/rapid"
)

// spelling draws values of one form. reads is a parser that knows nothing of the masks.
type spelling struct {
	values *rapid.Generator[string]
	reads  func(string) bool
}

func parsedBy[T any](parse func(string) (T, error)) func(string) bool {
	return func(s string) bool {
		_, err := parse(s)
		return err == nil
	}
}

func spelledAs(pattern string) spelling {
	return spelling{rapid.StringMatching(pattern), regexp.MustCompile("^(" + pattern + ")$").MatchString}
}

func timesIn(layout string) spelling {
	write := func(seconds int64) string { return time.Unix(seconds, 0).UTC().Format(layout) }
	return spelling{rapid.Map(rapid.Int64Range(-2e9, 4e9), write), parsedBy(func(s string) (time.Time, error) { return time.Parse(layout, s) })}
}

func spellings() map[string]spelling {
	address := func(bytes int) *rapid.Generator[string] {
		return rapid.Map(rapid.SliceOfN(rapid.Byte(), bytes, bytes), func(b []byte) string {
			a, _ := netip.AddrFromSlice(b)
			return a.String()
		})
	}
	isXML := func(s string) bool {
		return xml.Unmarshal([]byte(s), new(struct{})) == nil && strings.HasPrefix(s, `<div xmlns="http://www.w3.org/1999/xhtml">`)
	}
	all := map[string]spelling{
		"integer":   {rapid.Map(rapid.Int32(), func(v int32) string { return fmt.Sprint(v) }), matching(`^-?\d{1,10}$`)},
		"decimal":   spelledAs(`[+-]?(00)?[1-9]\d{3}\.\d\d|0\.\d`),
		"latitude":  {rapid.StringMatching(`[1-8]\d\.\d{6}`), matching(`^[1-8]\d\.\d{6}$`)},
		"boolean":   {rapid.Just("true"), matching(`^(true|false)$`)},
		"capital":   spelledAs(`[A-Z]`),
		"letter":    spelledAs(`[a-z]`),
		"zone":      {rapid.Just("Europe/Berlin"), matching(`^Etc/UTC$`)},
		"offset":    {rapid.StringMatching(`[+-]0[1-9]:[03]0`), timesIn("-07:00").reads},
		"UUID":      {rapid.StringMatching(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`), parsedBy(uuid.Parse)},
		"ObjectId":  spelledAs(`[0-9a-f]{24}`),
		"ISO 8601":  {rapid.StringMatching(`P[2-9]DT[1-9]H`), matching(`^P\d+D$`)},
		"seconds":   {rapid.StringMatching(`[2-9](\.\d{3})?s`), parsedBy(time.ParseDuration)},
		"email":     {rapid.StringMatching(`[a-z]{1,8}@[a-z]{2,8}\.org`), parsedBy(mail.ParseAddress)},
		"IPv4":      {address(4), func(s string) bool { return net.ParseIP(s).To4() != nil }},
		"IPv6":      {address(16), func(s string) bool { return net.ParseIP(s) != nil && strings.Contains(s, ":") }},
		"network":   {rapid.StringMatching(`192\.168\.[1-9]\.0/24|2001:db8:[1-9]::/48`), parsedBy(netip.ParsePrefix)},
		"MAC":       {rapid.StringMatching(`([0-9a-f]{2}:){5}[0-9a-f]{2}`), parsedBy(net.ParseMAC)},
		"phone":     spelledAs(`\+49 1\d\d \d{8}|\(\d{3}\) \d{3}-\d{4}x\d\d|01\d{9}`),
		"URL":       {rapid.StringMatching(`(https://[a-z]{3}\.test/|urn:oid:|mailto:a@)[a-z]{1,8}`), parsedBy(url.ParseRequestURI)},
		"XML":       {rapid.StringMatching(`<div xmlns="http://www\.w3\.org/1999/xhtml"><p>[a-z]{1,9}</p></div>`), isXML},
		"with zone": {rapid.StringMatching(`19\d\d-0[1-9]-1\dT10:15:30\+01:00\[Europe/Berlin\]`), matching(`^19\d\d-\d\d-\d\dT10:15:30\+01:00\[Europe/Berlin\]$`)},
	}
	for _, layout := range append([]string{
		time.RFC3339, time.RFC1123, time.DateTime, time.TimeOnly, "15:04", "02.01.2006 15:04", "Jan 2, 2006, 3:04:05 PM", "20060102T150405Z",
		"[2006,1,2,15,4,5]", "[2006, 1, 2]", "[15,4,5]",
	}, dateLayouts...) {
		all[layout] = timesIn(layout)
		if strings.Contains(layout, "15,") { // Go pads the hour, and JSON does not
			all[layout] = spelling{all[layout].values.Filter(func(s string) bool { return !strings.Contains(s, ",0") && !strings.HasPrefix(s, "[0") }), all[layout].reads}
		}
	}
	return all
}

func TestKeepForm_ResultHasTheForm(t *testing.T) {
	m, seen := realisticMasker(t), map[string]bool{}
	for name, s := range spellings() {
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			in := s.values.Draw(t, "value")
			form, out := FormOf(in), m.Text(with(KeepForm), in)
			seen[form.Example] = true
			if out == in || !s.reads(out) || !form.Fits(out) || form.Name == FormText {
				t.Fatalf("%q is %s, and becomes %q", in, form.Name, out)
			}
			if shifted := m.Text(masked(&Mask{Kind: KeepForm, Days: 30}, nil), in); shifted == in || !s.reads(shifted) || !form.Fits(shifted) {
				t.Fatalf("with days, %q becomes %q", in, shifted)
			}
			if hashed := m.Text(with(Hash), in); form.KeptBy(Hash) && !form.Fits(hashed) {
				t.Fatalf("the hash of %q is %q, which is not %s", in, hashed, form.Name)
			}
		}))
	}
	for _, form := range forms {
		if !seen[form.Example] || FormOf(form.Example).Example != form.Example {
			t.Errorf("%s such as %s: drawn: %t; its example is %s", form.Name, form.Example, seen[form.Example], FormOf(form.Example).Name)
		}
	}
}

// Texts that look alike are the most likely to share a result: a year in all its spellings, and the integers around the years.
func TestKeepForm_KeysStayDistinct(t *testing.T) {
	t.Parallel()
	m, from := realisticMasker(t), map[string]string{}
	m.Distinct = true
	add := func(in string) {
		out := m.Text(with(KeepForm), in)
		if other, taken := from[out]; taken && other != in {
			t.Fatalf("%q and %q both become %q", in, other, out)
		}
		from[out] = in
	}
	for day := range 366 {
		for _, layout := range dateLayouts {
			add(time.Date(2004, 1, 1+day, 0, 0, 0, 0, time.UTC).Format(layout))
		}
	}
	for i := range 1440 {
		for _, layout := range []string{"%02d:%02d", "[%d,%d]", "%d.%d", "%d.%ds", "10.0.%d.%d", "%d%02d", "%02d-%02d-2004", "+1 202 555 %02d%02d"} {
			add(fmt.Sprintf(layout, i/60, i%60))
		}
	}
}

// Copied records hold these values.
func TestKeepForm_ResultsNeverChange(t *testing.T) {
	t.Parallel()
	m := realisticMasker(t)
	for in, want := range map[string]string{
		"0.0":                      "0.6",
		"01.01.1950":               "15.09.1950",
		"0a:1b:2c:3d:4e:5f":        "02:31:00:1b:2e:b4",
		"10:15:30":                 "08:07:56",
		"12.50":                    "47.28",
		"12/25/1950":               "02/17/1950",
		"192.0.2.1":                "156.248.86.231",
		"1950-01-01":               "1950-09-15",
		"2001:db8::1":              "fd9a:9f99:2a3b:610c:ebb7:9ac8:a96b:14c3",
		"2002":                     "2005",
		"2002-06":                  "2002-10",
		"507f1f77bcf86cd799439011": "11713eddd1f9100f24954811",
		"<p>Ada</p>":               "<masked>188f0bfd8c2f31ebddf0738d76d56160</masked>",
		"PT5M":                     "P1D",
		"[1950,1,1]":               "[1950,9,15]",
		"https://lovelace.org/ada": "https://example.com/1107adf3a439519429e8aa275bb0c298",
	} {
		if got := m.Text(with(KeepForm), in); got != want {
			t.Errorf("%q becomes %q, want %q", in, got, want)
		}
	}
}

func TestKeepForm_AgreesWithOtherMasks(t *testing.T) {
	t.Parallel()
	m := realisticMasker(t)
	for kind, values := range map[Kind][]string{
		Email: {"ada@lovelace.org"},
		Phone: {"+49 151 23456789", "015123456789"},
		Hash: {
			"ada", "42", "-7", "4915123456789", "0a1b2c3d-aaaa-4bbb-8ccc-abcdefabcdef",
			// These only start like a form, so none of their content may stay.
			"31.01.1990 Ada", "1990-01-31T10:15 Ada", "1990-01-31T10:15[Ada/Lovelace]", "31 Feb 1990", "[1990,1,31,4915123456]", "10:15 Ada", "<ada@lovelace.org>", "ada://x",
		},
	} {
		for _, in := range values {
			if got, want := m.Text(with(KeepForm), in), m.Text(with(kind), in); got != want {
				t.Errorf("%q becomes %q, and with %s %q", in, got, kind, want)
			}
		}
	}
}

func TestKeepForm_WithDaysMovesEachSpellingAsDateDoes(t *testing.T) {
	t.Parallel()
	m, n := realisticMasker(t), masked(&Mask{Kind: KeepForm, Days: DefaultDays}, nil)
	for day := range 366 {
		in := time.Date(2004, 1, 1+day, 0, 0, 0, 0, time.UTC)
		want, _ := time.Parse(time.DateOnly, m.Text(with(Date), in.Format(time.DateOnly)))
		for _, layout := range []string{time.RFC3339, "02.01.2006", "[2006,1,2]", "20060102"} {
			if got := m.Text(n, in.Format(layout)); got != want.Format(layout) {
				t.Fatalf("%s becomes %s, want %s", in.Format(layout), got, want.Format(layout))
			}
		}
	}
}

func FuzzKeepForm(f *testing.F) {
	for _, form := range forms {
		f.Add(form.Example)
	}
	for _, layout := range dateLayouts {
		f.Add(layout)
	}
	f.Fuzz(func(t *testing.T, in string) {
		form, out := FormOf(in), realisticMasker(t).sameForm(with(KeepForm), in)
		if out != "" && (!form.Fits(out) || form.Distinct() && FormOf(out).Example != form.Example) {
			t.Errorf("%q is %s, and becomes %q", in, form.Name, out)
		}
	})
}
