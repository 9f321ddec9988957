package format

import (
	"crypto/sha256"
	"encoding/json"
	"math/big"
	"net/netip"
	"net/url"
	"regexp"
	"strings"

	"github.com/google/uuid"

	"lockstep/internal/rules/mask"
)

// textType is a logical type of strings. Nil is any text.
type textType struct {
	name  string
	zero  string
	valid func(string) bool
	// hash returns a valid value for the original s and its hash as plain text. Without it the hash is zero.
	hash     func(m *mask.Masker, s, hashed string) string
	collides bool // hash may give different values the same result
	advisory bool // only some readers demand it, so a constant need not be valid
}

// mask masks s as plain text if that gives a valid value.
func (t *textType) mask(s string, n *mask.Node, m *mask.Masker) (string, error) {
	masked := m.Text(n, s)
	switch kind := n.Mask().Kind; {
	case t == nil || t.valid(masked), masked == s && mask.IsPlaceholder(s), t.advisory && kind == mask.Constant:
		return masked, nil
	case kind.Realistic() && s == "":
		return "", nil
	case kind.Realistic():
		return t.mask(s, n.AsHash(), m)
	}
	m.Revised = m.Revised || t.advisory
	return t.fit(s, masked, n, m)
}

// fit returns a valid value in place of s, whose mask as plain text is not one.
func (t *textType) fit(s, masked string, n *mask.Node, m *mask.Masker) (string, error) {
	switch kind := n.Mask().Kind; {
	case kind == mask.Remove:
		return t.zero, nil
	case kind == mask.Constant:
		return "", n.Misfit("of type " + t.name)
	case t == uuidText && t.valid(s):
		id, err := maskUUID(s, n, m)
		return id.String(), err
	case t == numberText && kind == mask.Hash && t.valid(s):
		return hashDecimalText(s, n, m)
	case m.Distinct && (t.hash == nil || t.collides):
		return "", n.TooFewBits("a field of type " + t.name)
	case kind == mask.Last || t.hash == nil:
		return t.zero, nil
	}
	return t.hash(m, s, masked), nil
}

func (t *textType) logicalType() logicalType { return logicalType{name: t.name, text: t} }

// around returns a hash function that puts the hash of the text between two others.
func around(before, after string) func(*mask.Masker, string, string) string {
	return func(_ *mask.Masker, _, hashed string) string { return before + hashed + after }
}

func matching(pattern string) func(string) bool { return regexp.MustCompile(pattern).MatchString }

var (
	dateText      = &textType{name: "date", zero: "1970-01-01", valid: mask.IsDate}
	zonedDateText = &textType{name: "date", zero: "1970-01-01Z", valid: mask.IsDate}
	timestampText = &textType{name: "timestamp", zero: "1970-01-01T00:00:00Z", valid: func(s string) bool { return mask.IsDate(s) && strings.Contains(s, ":") }}
	timeText      = &textType{name: "time", zero: midnight, valid: mask.IsTimeOfDay, hash: hashTimeOfDay}
	durationText  = &textType{name: "duration", zero: "P0Y0M0DT0H0M0S", valid: matching(`^P[-\d.YMWDTHS]+$`)}
	uuidText      = &textType{name: "uuid", zero: uuid.Nil.String(), valid: func(s string) bool { return len(s) == 36 && uuid.Validate(s) == nil }}
	jsonText      = &textType{name: "json", zero: "{}", valid: func(s string) bool { return json.Valid([]byte(s)) }, hash: hashJSON}
	xmlText       = &textType{name: "xml", zero: "<masked/>", valid: matching(`^<`), hash: around("<masked>", "</masked>")}
	// No mail or request reaches a name under example.com (RFC 2606).
	emailText    = &textType{name: "email", zero: "masked@example.com", valid: matching(`^[^@]+@[^@]+$`), hash: around("", "@example.com")}
	hostnameText = &textType{name: "hostname", zero: "example.com", valid: matching(`^[^-*]`), hash: around("h", ".example.com")}
	uriText      = &textType{name: "uri", zero: "https://example.com/", valid: isURI, hash: around("https://example.com/", "")}
	urlText      = &textType{name: "url", zero: uriText.zero, valid: isURI, hash: uriText.hash, advisory: true}
	ipv4Text     = addressText("ipv4", netip.MustParseAddr("10.0.0.0"))
	ipv6Text     = addressText("ipv6", netip.MustParseAddr("fd00::"))
)

var (
	numberText   = &textType{name: "number", zero: "0", valid: mask.IsNumber, hash: hashAsInteger, advisory: true}
	objectIDText = &textType{name: "ObjectId", zero: strings.Repeat("0", objectIDLength), valid: matching(`^[[:xdigit:]]{24}$`), hash: hashAsObjectID}
)

// javaClasses are the values of Avro's java-class whose constructors reject a hash. Generated readers call them.
var javaClasses = map[string]*textType{"java.math.BigDecimal": numberText, "java.math.BigInteger": numberText, "java.net.URL": urlText}

// hashDecimalText hashes a number's digits as an integer, like those of a decimal, and keeps its scale.
func hashDecimalText(s string, n *mask.Node, m *mask.Masker) (string, error) {
	digits, exponent := s, ""
	if e := strings.IndexAny(s, "eE"); e >= 0 {
		digits, exponent = s[:e], s[e:]
	}
	_, fraction, _ := strings.Cut(digits, ".")
	hashed, err := decimal{scale: len(fraction)}.maskText(digits, n, m)
	return hashed + exponent, err
}

func hashAsInteger(_ *mask.Masker, _, hashed string) string {
	sum := sha256.Sum256([]byte(hashed))
	return new(big.Int).SetBytes(sum[:16]).String()
}

const objectIDLength = 24

func hashAsObjectID(_ *mask.Masker, _, hashed string) string { return mask.ObjectID(hashed) }

const midnight = "00:00:00Z"

func hashTimeOfDay(m *mask.Masker, s, _ string) string {
	if !mask.IsTimeOfDay(s) {
		return midnight
	}
	return m.TimeOfDay(s)
}

// hashJSON keeps only whether the document is an object or a list. Its names may be personal data too.
func hashJSON(_ *mask.Masker, s, hashed string) string {
	switch s = strings.TrimSpace(s); {
	case strings.HasPrefix(s, "{"):
		return `{"masked":"` + hashed + `"}`
	case strings.HasPrefix(s, "["):
		return `["` + hashed + `"]`
	}
	return `"` + hashed + `"`
}

func isURI(s string) bool {
	u, err := url.Parse(s)
	return err == nil && u.IsAbs()
}

// addressText hashes IP addresses into a private network with a prefix of one byte.
func addressText(name string, network netip.Addr) *textType {
	return &textType{name: name, zero: network.String(), collides: network.Is4(),
		valid: func(s string) bool {
			a, err := netip.ParseAddr(s)
			return err == nil && a.Is4() == network.Is4()
		},
		hash: func(_ *mask.Masker, _, hashed string) string {
			b, sum := network.AsSlice(), sha256.Sum256([]byte(hashed))
			copy(b[1:], sum[:])
			a, _ := netip.AddrFromSlice(b)
			return a.String()
		}}
}
