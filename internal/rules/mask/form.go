package mask

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"math"
	"math/big"
	"math/rand/v2"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Form is what a typed reader would parse a value as, such as a date in one spelling.
type Form struct {
	Name    string
	Example string // made up; no two forms have the same
	// Fits reports whether a reader of the form can parse a value.
	Fits func(string) bool
	// Masks are those besides KeepForm whose results have the form.
	Masks []Kind

	replace  func(m *Masker, s string) string // nil gives Example
	collides bool                             // replace can give different values the same result
}

// KeptBy reports whether a mask's results have the form. Realistic masks hash what they cannot read.
func (f Form) KeptBy(k Kind) bool {
	return slices.Contains(f.Masks, k) || k.Hashes() && slices.Contains(f.Masks, Hash)
}

// Distinct reports whether KeepForm gives different values of the form different results.
func (f Form) Distinct() bool { return f.replace != nil && !f.collides }

// The names of some forms.
const (
	FormText    = "text"
	FormDate    = "a date"
	FormLetter  = "a single letter"
	formDecimal = "a decimal number"
)

func matching(pattern string) func(string) bool { return regexp.MustCompile(pattern).MatchString }

var (
	uriScheme = regexp.MustCompile(`^(?:(?:https?|ftps?|wss?|s3|gs|file)://|urn:|mailto:)`)
	byHash    = []Kind{Hash}
)

// forms are tried in order, after the dates. Masked records are stored, so a release must not change which form a value has.
var forms = []Form{
	{Name: "an integer", Example: "1234", Fits: isInteger, Masks: byHash, replace: (*Masker).otherInteger},
	{Name: formDecimal, Example: "12.50", Fits: func(s string) bool { return IsNumber(strings.TrimPrefix(s, "+")) }, collides: true, replace: (*Masker).otherDecimal},
	{Name: "a boolean", Example: "false", Fits: matching(`^(true|false)$`)},
	{Name: FormLetter, Example: "A", Fits: matching(`^[A-Za-z]$`), replace: (*Masker).otherLetter},
	{Name: "a UUID", Example: "00000000-0000-4000-8000-000000000000", Fits: func(s string) bool { return isUUID([]byte(s)) }, Masks: byHash, replace: (*Masker).hashText},
	{Name: "an ObjectId", Example: "0123456789abcdef01234567", Fits: matching(`^[\da-f]{24}$`), replace: func(m *Masker, s string) string { return ObjectID(m.hashText(s)) }},
	{Name: "a time of day", Example: "12:00", Fits: clock.MatchString, replace: (*Masker).otherTime},
	{Name: "a time of day", Example: "[12,0]", Fits: clockList.MatchString, replace: (*Masker).otherTime},
	{Name: "a time zone", Example: "Etc/UTC", Fits: matching("^" + zoneName + "$")},
	{Name: "a time zone", Example: "+00:00", Fits: matching(`^[+-][01]\d:[0-5]\d$`)},
	{Name: "a duration", Example: "P1D", Fits: matching(`^-?P(-?\d+[YMWD])*(-?\d+[YMWD]|T(-?\d+(\.\d+)?[HMS])+)$`)},
	{Name: "a duration", Example: "1s", Fits: matching(`^-?\d+(\.\d{1,9})?s$`)},
	{Name: "an email address", Example: "name@example.com", Fits: IsAddress, Masks: []Kind{Email}, replace: (*Masker).email},
	{Name: "an IP address", Example: "192.0.2.1", Fits: func(s string) bool { return parseIP(s).Is4() }, replace: (*Masker).otherIPv4},
	{Name: "an IP address", Example: "2001:db8::1", Fits: func(s string) bool { return parseIP(s).Is6() }, replace: (*Masker).otherIPv6},
	{Name: "a network", Example: "10.0.0.0/8", Fits: func(s string) bool { return parseNetwork(s).Is4() }},
	{Name: "a network", Example: "fd00::/8", Fits: func(s string) bool { return parseNetwork(s).Is6() }},
	{Name: "a MAC address", Example: "02:00:00:00:00:01", Fits: matching(`^([[:xdigit:]]{2}[:-]){5}[[:xdigit:]]{2}$`), collides: true, replace: (*Masker).otherMAC},
	{Name: "grouped digits", Example: "+1 202 555 0100", Fits: isLongPhone, Masks: []Kind{Phone}, replace: (*Masker).otherPhone},
	{Name: "a URI", Example: "https://example.com/", Fits: func(s string) bool { return uriScheme.MatchString(s) && !strings.ContainsAny(s, " \n") }, replace: (*Masker).otherURI},
	{Name: "XML", Example: "<a/>", Fits: matching(`(?s)^<(\?xml|[\w:]+[\s/>]).*>\s*$`), replace: (*Masker).otherXML},
}

var plainText = Form{Name: FormText, Example: "abc", Fits: func(string) bool { return true }, Masks: byHash}

// FormOf returns the form of a text, or of a number or a list of integers as JSON writes them.
func FormOf(s string) Form {
	if s == "" {
		return plainText
	}
	if d, ok := readDate(s); ok {
		return d.form(s)
	}
	if i := slices.IndexFunc(forms, func(f Form) bool { return f.Fits(s) && (f.Name != formDecimal || isFraction(s)) }); i >= 0 {
		return forms[i]
	}
	return plainText
}

// sameForm returns another value of s's form, or "" if s is to be hashed.
func (m *Masker) sameForm(n *Node, s string) string {
	if shifted := m.shiftSpelled(n, s); shifted != "" {
		return shifted
	}
	switch f := FormOf(s); {
	case f.Name == FormText, m.Distinct && !f.Distinct():
		return ""
	case f.replace == nil:
		return f.Example
	default:
		return f.replace(m, s)
	}
}

// Whole returns what KeepForm makes of a JSON object or list as a whole, or "". It replaces a list that is a date or a time, and
// empties any other that a strict rule would remove, unless a schema may need its content.
func (m *Masker) Whole(n *Node, raw string, declared bool) string {
	if masked := m.sameForm(n, raw); masked != "" || declared || !n.strict || !n.stray.Removes() {
		return masked
	}
	return raw[:1] + raw[len(raw)-1:]
}

// stream returns random numbers that depend only on the key and a text. ChaCha8 has a specification, so they never change.
func (m *Masker) stream(of string) *rand.ChaCha8 {
	var seed [32]byte
	for i, n := range m.draw(KeepForm, of) {
		binary.BigEndian.PutUint64(seed[8*i:], n)
	}
	return rand.NewChaCha8(seed)
}

// cycle returns for each number below n the next one in a secret order, which has them all in one cycle (Sattolo's algorithm).
func (m *Masker) cycle(of string, n int) []int {
	next, random := make([]int, n), m.stream(of)
	for i := 1; i < n; i++ {
		j := random.Uint64() % uint64(i)
		next[i], next[j] = next[j], i
	}
	return next
}

func (m *Masker) hashText(s string) string { return string(m.appendHash(nil, []byte(s))) }

// isInteger reports whether s is the usual spelling of an int64 or uint64.
func isInteger(s string) bool {
	signed, _ := strconv.ParseInt(s, 10, 64)
	unsigned, _ := strconv.ParseUint(s, 10, 64)
	return s == strconv.FormatInt(signed, 10) || s == strconv.FormatUint(unsigned, 10)
}

// otherInteger is the hash, which passes over the integers that are dates: those are the results of other dates.
func (m *Masker) otherInteger(s string) string {
	for {
		s = m.hashText(s)
		if _, isDate := readDate(s); !isDate {
			return s
		}
	}
}

func (m *Masker) otherLetter(s string) string {
	first := s[0]&0x20 | 'A' // of its case
	return string(rune(first) + rune(m.cycle("letters", 26)[s[0]-first]))
}

var isFraction = matching(`^[+-]?\d{1,40}\.\d{1,40}$`)

// otherDecimal keeps the sign, the number of digits on each side of the point, and the zeros before them.
func (m *Masker) otherDecimal(s string) string {
	v, _ := new(big.Rat).SetString(s)
	first := len(s) - len(strings.TrimLeft(s, "+-0"))
	for digits, random := []byte(s), m.stream(s); ; {
		for i := first; i < len(s); i++ {
			if s[i] != '.' {
				digits[i] = '0' + byte(random.Uint64()%10)
			}
		}
		other, _ := new(big.Rat).SetString(string(digits))
		if string(digits) != s && digits[first] != '0' && (v.Sign() == 0 || staysInRange(v, other)) {
			return string(digits)
		}
	}
}

// ObjectID returns MongoDB's ObjectId for a hash.
func ObjectID(hashed string) string {
	sum := sha256.Sum256([]byte(hashed))
	return hex.EncodeToString(sum[:12])
}

var wholeAddress = regexp.MustCompile(`^[^\s@/:]+@[^\s@/:]+\.\pL{2,}$`)

// IsAddress reports whether s is an email address and nothing else.
func IsAddress(s string) bool { return IsEmail(s) && wholeAddress.MatchString(s) }

func parseIP(s string) netip.Addr {
	a, _ := netip.ParseAddr(s)
	return a
}

func parseNetwork(s string) netip.Addr {
	p, _ := netip.ParsePrefix(s)
	return p.Addr()
}

func (m *Masker) otherIPv4(s string) string {
	v := m.Within(int64(binary.BigEndian.Uint32(parseIP(s).AsSlice())), 0, math.MaxUint32)
	return net.IP(binary.BigEndian.AppendUint32(nil, uint32(v))).String()
}

func (m *Masker) otherIPv6(s string) string {
	address := [16]byte{0xfd}
	_, _ = m.stream(s).Read(address[1:]) // it cannot fail
	return netip.AddrFrom16(address).String()
}

func (m *Masker) otherMAC(s string) string {
	address := net.HardwareAddr{2, 0, 0, 0, 0, 0}
	_, _ = m.stream(s).Read(address[1:]) // it cannot fail
	return strings.ReplaceAll(address.String(), ":", s[2:3])
}

// minGroupedDigits keeps short codes such as 12-345 from counting as phone numbers.
const minGroupedDigits = 6

func isLongPhone(s string) bool {
	_, digits := splitPhone(s)
	return len(digits) >= minGroupedDigits
}

// otherPhone is the phone mask, except where that could give another value's result.
func (m *Masker) otherPhone(s string) string {
	other := m.permutePhone(s, false)
	_, isDate := readDate(other)
	if other == s || isDate || parseIP(other).IsValid() || parseNetwork(other).IsValid() || phonePrefix.FindString(other) != phonePrefix.FindString(s) {
		return ""
	}
	return other
}

func (m *Masker) otherURI(s string) string {
	switch scheme := uriScheme.FindString(s); scheme {
	case "urn:":
		return "urn:example:" + m.hashText(s) // RFC 6963
	case "mailto:":
		return scheme + m.email(s[len(scheme):])
	default:
		return scheme + "example.com/" + m.hashText(s)
	}
}

// otherXML keeps only the root that FHIR demands of a narrative. Other names may be personal data.
func (m *Masker) otherXML(s string) string {
	const xhtml = `<div xmlns="http://www.w3.org/1999/xhtml">`
	if strings.HasPrefix(s, xhtml) {
		return xhtml + m.hashText(s) + "</div>"
	}
	return "<masked>" + m.hashText(s) + "</masked>"
}
