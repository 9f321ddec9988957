package mask

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
)

var (
	phoneLayout = regexp.MustCompile(`^(?i:tel:)?[+\d\pZ()./-]+((?i:x|ext\.?|#) ?\d+)?$`)
	// phonePrefix matches what stays: a country code, whose first digits give its length (ITU-T E.164), leading zeros, and one more digit.
	phonePrefix = regexp.MustCompile(`^[^\d+]*(?:(?:\+|00) ?\(?(?:[17]|2[07]|3[0-469]|4[013-9]|5[1-8]|6[0-6]|8[1246]|9[0-58]|\d{3})|1[ (.-])?[^1-9]*[1-9]`)
	nonDigits   = regexp.MustCompile(`\D`)
)

// How many digits of a phone number can be replaced.
const minPhoneDigits, maxPhoneDigits = 4, 18

// splitPhone returns the start of a phone number that stays, and the digits after it. They are empty if s is no phone number.
func splitPhone(s string) (prefix, digits string) {
	if !phoneLayout.MatchString(s) {
		return "", ""
	}
	prefix = phonePrefix.FindString(s)
	if digits = nonDigits.ReplaceAllString(s[len(prefix):], ""); prefix == "" || len(digits) < minPhoneDigits || len(digits) > maxPhoneDigits {
		return "", ""
	}
	return prefix, digits
}

// IsPhone reports whether the phone mask can read s.
func IsPhone(s string) bool {
	_, digits := splitPhone(s)
	return digits != ""
}

// permutePhone permutes the digits after the prefix, so a number gets the same digits in every layout. The result is empty if s is no
// phone number. With mustChange, a number that would stay gets another one's result.
func (m *Masker) permutePhone(s string, mustChange bool) string {
	prefix, digits := splitPhone(s)
	if digits == "" {
		return ""
	}
	// In North America, the fourth of ten digits is never 0 or 1.
	lowFourth := func(v int64) bool { return len(digits) == 9 && v/1e6%10 < 2 }
	original, _ := strconv.ParseInt(digits, 10, 64)
	last := int64(math.Pow10(len(digits))) - 1
	v := m.Within(original, 0, last)
	for lowFourth(v) != lowFourth(original) { // it ends, at the latest at the original
		v = m.Within(v, 0, last)
	}
	if v == original && mustChange {
		v ^= 1
	}
	digits = fmt.Sprintf("%0*d", len(digits), v)
	return prefix + strings.Map(func(r rune) rune {
		if '0' <= r && r <= '9' {
			r, digits = rune(digits[0]), digits[1:]
		}
		return r
	}, s[len(prefix):])
}
