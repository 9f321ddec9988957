package fields

import (
	"encoding/base64"
	"net/netip"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	maxCode   = 64      // bytes of text that can be a code or an id
	maxJudged = 4 << 10 // bytes of a value that are matched against patterns
)

var (
	email      = regexp.MustCompile(`[\pL\d._%+-]@[\pL\d-]+(\.[\pL\d-]+)*\.\pL{2,}`)
	phone      = regexp.MustCompile(`(^|[\s:"])(\+\d([ ()./-]{0,2}\d){7,14}|\(?\d{3}\)?[ .-]\d{3}[.-]\d{4}|0[1-9]\d{1,3}[ /-]?\d{6,8})($|[\s,."])`)
	iban       = regexp.MustCompile(`\b[A-Z]{2}\d{2} ?[A-Z\d]{4}( ?\d){7}( ?[A-Z\d]){0,19}\b`)
	ssn        = regexp.MustCompile(`\b\d{3}-\d{2}-\d{4}\b`)
	card       = regexp.MustCompile(`^[2-6]\d{3}([ -]?\d){10,12}$`)
	cardNumber = regexp.MustCompile(`^(2[2-7]|3[04-8]|4\d|5[0-8]|6\d)\d{12,14}$`) // with an issuer's prefix, which a date lacks
	macAddress = regexp.MustCompile(`^([[:xdigit:]]{2}[:-]){5}[[:xdigit:]]{2}$`)

	number    = regexp.MustCompile(`^-?\d+(\.\d+)?$`)
	uuid      = regexp.MustCompile(`^[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}$`)
	plainWord = regexp.MustCompile(`^\pL+$`)
	objectID  = regexp.MustCompile(`^[\da-f]{24}$`)
	instant   = regexp.MustCompile(`^\d{4}-\d\d-\d\d([T ]\d\d:[\d:.]+ ?(Z|[+-][\d:]+)?)?$`)
	code      = regexp.MustCompile(`^([\w.:+-]+/?)+$`)
)

// personalValue returns the kind of personal data that text seems to hold, or "".
func personalValue(text string) string {
	for _, text := range readings(text[:min(len(text), maxJudged)]) {
		switch {
		case !strings.ContainsAny(text, "@0123456789"):
		case email.MatchString(text):
			return "email address"
		case iban.MatchString(text):
			return "IBAN"
		case ssn.MatchString(text):
			return "social security number"
		case card.MatchString(text) && luhn(text):
			return "card number"
		case phone.MatchString(text):
			return "phone number"
		case macAddress.MatchString(text), ipAddress(text):
			return "network address"
		}
	}
	return ""
}

func ipAddress(text string) bool {
	text, _, _ = strings.Cut(text, "/")
	_, err := netip.ParseAddr(text)
	if err != nil {
		_, err = netip.ParseAddrPort(text)
	}
	return err == nil
}

// luhn reports whether the digits in text have a valid check digit.
func luhn(text string) bool {
	sum, factor := 0, 1
	for i := len(text) - 1; i >= 0; i-- {
		if digit := int(text[i] - '0'); digit <= 9 {
			sum, factor = sum+digit*factor/10+digit*factor%10, 3-factor
		}
	}
	return sum%10 == 0
}

var urlAlphabet = strings.NewReplacer("-", "+", "_", "/")

func fromBase64(text string) (string, bool) {
	decoded, err := base64.RawStdEncoding.DecodeString(urlAlphabet.Replace(strings.TrimRight(text, "=")))
	return string(decoded), err == nil
}

// readings returns text, and what it holds in percent-encoding or base64.
func readings(text string) []string {
	out := []string{text}
	if plain, err := url.QueryUnescape(text); err == nil && plain != text {
		out = append(out, plain)
	}
	for run := range strings.FieldsFuncSeq(text, func(r rune) bool { return !inWord(r) && !strings.ContainsRune("+/-_", r) }) {
		if len(run) < 6 {
			continue
		}
		if decoded, ok := fromBase64(run); ok {
			out = append(out, decoded)
		}
	}
	return out
}

func inWord(r rune) bool { return r < utf8.RuneSelf && (unicode.IsLetter(r) || unicode.IsDigit(r)) }

func printable(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) })
}

// shape is a set of the forms that text can have.
type shape uint8

const (
	shapeID   shape = 1 << iota // a number, a UUID or a time
	shapeCode                   // other short text without spaces
	shapeFree
	shapeEncoded // JSON, base64 or bytes
)

func shapeOf(text string) shape {
	switch {
	case text[0] == '{', text[0] == '[', text[0] == 0, !utf8.ValidString(text):
		return shapeEncoded
	case len(text) > maxCode:
		return shapeFree
	case number.MatchString(text), uuid.MatchString(text), objectID.MatchString(text), instant.MatchString(text):
		return shapeID
	}
	switch decoded, ok := fromBase64(text); {
	case ok && (strings.HasSuffix(text, "=") || len(text) >= 12 && printable(decoded)):
		return shapeEncoded
	case !code.MatchString(text):
		return shapeFree
	}
	return shapeCode
}
