package ui

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"lockstep/internal/base/phrase"
)

// LagTime prints seconds of which there may be more.
func LagTime(s *float64, atLeast bool) string {
	if s != nil && atLeast {
		return ">" + Seconds(s)
	}
	return Seconds(s)
}

// AtLeast prints for CSV whether a number is known, and only a lower bound.
func AtLeast[N int64 | float64](n *N, atLeast bool) string {
	return strconv.FormatBool(n != nil && atLeast)
}

// Printable shows a name as it is, quoted when it has characters that a terminal might act upon.
func Printable(name string) string {
	if !utf8.ValidString(name) || strings.ContainsFunc(name, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return strconv.Quote(name)
	}
	return name
}

// Harmless shows sentences that may hold names: what a terminal might act upon is escaped, lines stay.
func Harmless(text string) string {
	var b strings.Builder
	for _, r := range text {
		if r != '\n' && r != '\t' && unicode.IsControl(r) {
			fmt.Fprintf(&b, `\x%02x`, r)
			continue
		}
		if unicode.Is(unicode.Bidi_Control, r) {
			fmt.Fprintf(&b, `\u%04x`, r)
			continue
		}
		b.WriteRune(r)
	}
	return b.String()
}

// OneLine joins the lines of a sentence.
func OneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// Offset prints an offset, "-" when it is not known.
func Offset(p *int64) string {
	if p == nil {
		return "-"
	}
	return strconv.FormatInt(*p, 10)
}

// Decimal prints a number for other programs, "-" when it is not known.
func Decimal(p *float64) string {
	if p == nil {
		return "-"
	}
	return strconv.FormatFloat(*p, 'f', -1, 64)
}

// Seconds prints a number of seconds as a person says it, "-" when it is not known.
func Seconds(p *float64) string {
	if p == nil {
		return "-"
	}
	d := time.Duration(*p * float64(time.Second))
	if d < 10*time.Second {
		return strconv.FormatFloat(*p, 'f', 1, 64) + "s"
	}
	return d.Round(time.Second).String()
}

// BehindText prints how far something is behind, for so many seconds or, where they are a bound, more.
func BehindText(records *int64, secs *float64, atLeast bool) string {
	if records == nil {
		return "not known"
	}
	return phrase.GroupedCount(*records, "record") + ", " + LagTime(secs, atLeast)
}

// Age prints how long ago t was.
func Age(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return time.Since(t).Round(time.Second).String()
}

// Ago is Age with its word, for a time that a wrong clock may have put into the future.
func Ago(t time.Time) string {
	if ahead := time.Until(t).Round(time.Second); ahead > 0 {
		return ahead.String() + " in the future"
	}
	return Age(t) + " ago"
}

// HumanBytes prints a number of bytes with a binary unit.
func HumanBytes(n float64) string {
	for _, unit := range []string{"B", "KiB", "MiB", "GiB"} {
		if n < 1024 {
			return strconv.FormatFloat(n, 'f', 1, 64) + " " + unit
		}
		n /= 1024
	}
	return strconv.FormatFloat(n, 'f', 1, 64) + " TiB"
}

// RoundTripText formats a round trip in milliseconds; 0 is unknown.
func RoundTripText(seconds float64) string {
	switch ms := seconds * 1000; {
	case ms <= 0:
		return "unknown"
	case ms < 0.1:
		return "<0.1 ms"
	case ms < 10:
		return strconv.FormatFloat(ms, 'f', 1, 64) + " ms"
	default:
		return strconv.FormatFloat(ms, 'f', 0, 64) + " ms"
	}
}
