package mask

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const secondsPerDay = 24 * 60 * 60

// eras are the first days, counted from 1970, of the years 1, 1900, 1970, 2038 and 10000. A hashed date stays between two of them,
// since many libraries and column types end there.
var eras = [...]int64{-719162, -25567, 0, 24837, 2932897}

// Date hashes a time that counts from 1970 in units of which a day has perDay. No two get the same result. ok is false outside
// the years 1 to 9999.
func (m *Masker) Date(v, perDay int64) (_ int64, ok bool) {
	for i := range len(eras) - 1 {
		if low, high := eras[i]*perDay, eras[i+1]*perDay-1; low <= v && v <= high {
			return m.Within(v, low, high), true
		}
	}
	return 0, false
}

const (
	isoFraction = `(?:\.(\d{1,9}))?`
	isoZone     = `(?:Z|[+-]\d\d(?::?\d\d)?)?$`
)

var (
	isoDate = regexp.MustCompile(`^(\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d)?)?)` + isoFraction + isoZone)
	isoTime = regexp.MustCompile(`^(\d\d:\d\d:\d\d)` + isoFraction + isoZone)
)

// IsDate reports whether s is a date in ISO 8601, with or without a time.
func IsDate(s string) bool {
	_, _, parts := parseDate(s)
	return parts != nil
}

// IsTimeOfDay reports whether s is a time of day in ISO 8601.
func IsTimeOfDay(s string) bool {
	_, err := time.Parse(time.TimeOnly, s[:min(len(s), len(time.TimeOnly))])
	return err == nil && isoTime.MatchString(s)
}

func startsLikeDate[T string | []byte](s T) bool {
	return len(s) >= len(time.DateOnly) && s[4] == '-' && s[7] == '-'
}

// parseDate ignores the fraction and the zone. parts are the groups of isoDate, or nil if s is no date.
func parseDate(s string) (_ time.Time, layout string, parts []string) {
	if !startsLikeDate(s) {
		return time.Time{}, "", nil
	}
	if parts = isoDate.FindStringSubmatch(s); parts == nil {
		return time.Time{}, "", nil
	}
	if layout = time.DateTime; strings.Contains(s, "T") {
		layout = time.RFC3339
	}
	layout = layout[:len(parts[1])]
	t, err := time.Parse(layout, parts[1])
	if err != nil || layout == time.DateOnly && strings.TrimSuffix(s, "Z") != parts[1] { // such as the invoice number 2024-01-31-0042
		return time.Time{}, "", nil
	}
	return t, layout, parts
}

// hashDate hashes a date in ISO 8601 to another with the same layout and zone.
func (m *Masker) hashDate(s string) (string, bool) {
	t, layout, parts := parseDate(s)
	if parts == nil {
		return "", false
	}
	unit := int64(60) // in seconds
	switch len(layout) {
	case len(time.DateOnly):
		unit = secondsPerDay
	case len(time.DateTime):
		unit = 1
	}
	v, ok := m.Date(t.Unix()/unit, secondsPerDay/unit)
	return time.Unix(v*unit, 0).UTC().Format(layout) + m.hashFraction(parts), ok
}

// TimeOfDay hashes a text for which IsTimeOfDay is true.
func (m *Masker) TimeOfDay(s string) string {
	parts := isoTime.FindStringSubmatch(s)
	t, _ := time.Parse(time.DateTime, "1970-01-01 "+parts[1])
	return time.Unix(m.Within(t.Unix(), 0, secondsPerDay-1), 0).UTC().Format(time.TimeOnly) + m.hashFraction(parts)
}

// hashFraction returns what follows the seconds, given the groups of isoDate or isoTime.
func (m *Masker) hashFraction(parts []string) string {
	rest, digits := parts[0][len(parts[1]):], len(parts[2])
	if digits == 0 {
		return rest
	}
	v, _ := strconv.ParseInt(parts[2], 10, 64)
	return fmt.Sprintf(".%0*d%s", digits, m.Within(v, 0, int64(math.Pow10(digits))-1), rest[1+digits:])
}
