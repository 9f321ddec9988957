package mask

import (
	"fmt"
	"math"
	"math/big"
	"net/mail"
	"regexp"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func realisticMasker(t *testing.T) *Masker {
	key, err := NewKey([]byte("0123456789abcdef"))
	if err != nil {
		t.Fatal(err)
	}
	return NewMasker(key)
}

func with(kind Kind) *Node { return masked(&Mask{Kind: kind}, nil) }

// Copied records hold these values. If an upgrade of gofakeit fails this test, stay on the old version.
func TestRealistic_ResultsNeverChange(t *testing.T) {
	if got := (Mask{Kind: Name}).Parameters(); got != " words 149afabdc71e69bc" {
		t.Errorf("the word lists have changed: %q", got)
	}
	m := realisticMasker(t)
	for _, c := range []struct {
		kind     Kind
		in, want string
	}{
		{Email, "ada@lovelace.org", "kelvin.oliver.i5p48hkon6rt@example.com"},
		{Name, "Ada Lovelace", "Perry Gregory"},
		{Name, "LOVELACE, ada B.", "GREGORY, perry C."},
		{Name, "Zoë O'Brien-Núñez", "Pierce Cole-Reilly"},
		{Name, "王 芳", "Jackson Ryan"},
		{Phone, "+49 151 23456789", "+49 184 40878466"},
		{Phone, "0049 (0)151/23456789", "0049 (0)184/40878466"},
		{Phone, "015123456789", "018440878466"},
		{Phone, "+353871234567", "+353820893524"},
		{Phone, "(415) 867-5309", "(414) 980-7753"},
		{Phone, "1-415-867-5309", "1-414-980-7753"},
		{Phone, "tel:+14158675309", "tel:+14149807753"},
		{Phone, "(+49) 15123456789", "(+49) 18440878466"},
		{Phone, "030 1234567 ext. 12", "036 4258075 ext. 84"},
		{Date, "1990-01-31", "1990-01-18"},
		{Date, "1990-01-31 08:15", "1990-01-18 08:15"},
		{Date, "1990-02-01T00:30:00.120+01:00", "1990-01-19T00:30:00.120+01:00"},
		{Date, "9999-12-31", "9999-12-05"},
		{Noise, "42", "44"},
		{Noise, "42.00", "44.00"},
		{Noise, "-1234.56", "-1309.79"},
		{Noise, "1.5E3", "1396.0"},
		{Noise, "1", "2"},
		{Noise, "0.00", "0.00"},
	} {
		if got := m.Text(with(c.kind), c.in); got != c.want {
			t.Errorf("%s of %q is %q, want %q", c.kind, c.in, got, c.want)
		}
	}
}

func TestRealistic_HashesWhatItCannotRead(t *testing.T) {
	m := realisticMasker(t)
	for kind, values := range map[Kind][]string{
		Email: {"ada", "42"},
		Name:  {"42", " - "},
		Phone: {"112", "call Ada on 030 1234567", "0000000", strings.Repeat("7", 20)},
		Date:  {"31/01/1990", "1990-02-30", "0000-01-01", "1700000000", "2024-01-31-0042"},
		Noise: {"$5", "1,000", "NaN", "1e9999"},
	} {
		for _, s := range values {
			if got, want := m.Text(with(kind), s), m.Text(with(Hash), s); got != want {
				t.Errorf("%s of %q is %q, want its hash", kind, s, got)
			}
		}
		if got := m.Text(with(kind), ""); got != "" {
			t.Errorf("%s of an empty text is %q", kind, got)
		}
		if got, want := m.Bytes(with(kind), []byte("\xffada@b")), m.Bytes(with(Hash), []byte("\xffada@b")); string(got) != string(want) {
			t.Errorf("%s of binary data is %q, want its hash", kind, got)
		}
	}
}

func TestRealistic_EmailsAndPhonesAreValidAndDistinct(t *testing.T) {
	m, seen := realisticMasker(t), map[string]bool{}
	northAmerican := regexp.MustCompile(`^\+1 4\d\d [2-9]\d{6}$`)
	for i := range 10_000 {
		address, number := m.Text(with(Email), fmt.Sprint(i, "@b.org")), m.Text(with(Phone), fmt.Sprint("+1 415 ", 8670000+i))
		if _, err := mail.ParseAddress(address); err != nil || len(address) > 50 || !strings.HasSuffix(address, "@example.com") || seen[address] {
			t.Fatalf("address %d is %q: %v", i, address, err)
		}
		if !northAmerican.MatchString(number) || seen[number] {
			t.Fatalf("number %d is %q", i, number)
		}
		seen[address], seen[number] = true, true
	}
}

func TestName_AgreesWithItsParts(t *testing.T) {
	m := realisticMasker(t)
	word := rapid.OneOf(rapid.StringMatching(`\pL{1,12}`), rapid.SampledFrom(words().either))
	rapid.Check(t, func(t *rapid.T) {
		parts := rapid.SliceOfN(word, 1, 4).Draw(t, "parts")
		full := m.Text(with(Name), strings.Join(parts, " "))
		for i, part := range parts {
			if parts[i] = m.Text(with(Name), part); strings.EqualFold(parts[i], part) || parts[i] == "" {
				t.Fatalf("%q becomes %q", part, parts[i])
			}
		}
		if full != strings.Join(parts, " ") {
			t.Fatalf("the full name is %q, its parts are %q", full, parts)
		}
	})
}

func TestDate_ShiftsAnInstantAlikeInEveryLayout(t *testing.T) {
	m := realisticMasker(t)
	rapid.Check(t, func(t *rapid.T) {
		days := rapid.IntRange(1, 3650).Draw(t, "days")
		n := masked(&Mask{Kind: Date, Days: days, Unit: "millis"}, nil)
		at := time.UnixMilli(rapid.Int64Range(-60e12, 250e12).Draw(t, "at")).UTC()
		zone := time.FixedZone("", 900*rapid.IntRange(-48, 56).Draw(t, "zone"))
		millis, err := m.Int(n, at.UnixMilli(), 64)
		shifted := time.UnixMilli(millis).UTC()
		if by := shifted.Sub(at); err != nil || by == 0 || by%(24*time.Hour) != 0 || by.Abs() > time.Duration(days)*24*time.Hour {
			t.Fatalf("%v becomes %v: %v", at, shifted, err)
		}
		for layout, zone := range map[string]*time.Location{time.DateOnly: time.UTC, time.DateTime: time.UTC, time.RFC3339Nano: zone, "2006-01-02T15:04-0700": zone} {
			if got, want := m.Text(n, at.In(zone).Format(layout)), shifted.In(zone).Format(layout); got != want {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
	})
}

func TestNoise_KeepsSignScaleAndRange(t *testing.T) {
	m := realisticMasker(t)
	rapid.Check(t, func(t *rapid.T) {
		percent := rapid.Int64Range(1, 100).Draw(t, "percent")
		n := masked(&Mask{Kind: Noise, Fraction: float64(percent) / 100}, nil)
		in := rapid.StringMatching(`-?[1-9]\d{0,25}(\.\d{1,6})?`).Draw(t, "number")
		out := m.Text(n, in)
		was, _ := parseDecimal(in)
		is, ok := parseDecimal(out)
		_, places, _ := strings.Cut(in, ".")
		if !ok || is.Sign() != was.Sign() || is.Cmp(was) == 0 || out != is.FloatString(len(places)) {
			t.Fatalf("%s becomes %s", in, out)
		}
		by, reach := is.Abs(is.Sub(is, was)), was.Abs(was.Mul(was, big.NewRat(percent, 100)))
		if by.Cmp(reach) > 0 && by.Cmp(big.NewRat(1, 1)) > 0 {
			t.Fatalf("%s becomes %s", in, out)
		}
		v := int64(rapid.OneOf(rapid.Int32(), rapid.SampledFrom([]int32{math.MinInt32, math.MaxInt32})).Draw(t, "int"))
		narrow, _ := m.Int(n, v, 32)
		wide, _ := m.Int(n, v, 64)
		if f, _ := m.Float(n, float64(v)); narrow != wide || f != float64(wide) || m.Text(n, fmt.Sprint(v)) != fmt.Sprint(wide) {
			t.Fatalf("%d becomes %d, %d and %v", v, narrow, wide, f)
		}
		if latitude, _ := m.Float(n, rapid.Float64Range(80, 90).Draw(t, "latitude")); latitude > 90 {
			t.Fatalf("the latitude is %v", latitude)
		}
	})
}

func FuzzRealistic(f *testing.F) {
	for _, s := range []string{"a@b", "A. b-Ç", "+1 (415) 867-5309 x1", "2024-02-29T23:00:00.5-0530", "-1.50e2"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		m := realisticMasker(t)
		for _, kind := range []Kind{Email, Name, Phone, Date, Noise} {
			out, ok := m.Realistic(masked(&Mask{Kind: kind, Unit: "seconds"}, nil), s, Limits{})
			if v, isNumber := parseDecimal(s); ok && out == s && s != "" && (kind != Noise || !isNumber || v.Sign() != 0) {
				t.Errorf("%s leaves %q in clear", kind, s)
			}
		}
	})
}
