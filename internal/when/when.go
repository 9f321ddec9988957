// Package when parses the times and durations that an operator writes. It never guesses: a time needs a zone, a number needs a
// unit, and the error for an ambiguous value shows both readings. Nothing depends on the machine's own time zone. Read when.go first.
package when

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// zones are the ways to write the zone, with or without a space before it. The last is how Go prints a time.
var zones = []string{"Z07:00", "Z0700", "Z07", " Z07:00", " Z0700", " Z07", " UTC", " -0700 MST"}

// clocks are dates with a time of day; fractions of a second may follow the seconds.
var clocks = []string{"2006-01-02T15:04:05", "2006-01-02T15:04", "2006-01-02 15:04:05", "2006-01-02 15:04"}

// nameStamp matches the UTC time that starts the names of snapshots, runs, drills and offset changes.
var nameStamp = regexp.MustCompile(`^(\d{8})[-T](\d{6}(?:\.\d{3})?)(?:-\S+)?$`)

// earliest is the lower bound of a numeric timestamp: there was no Kafka before.
var earliest = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// Parse reads a moment: 2026-01-31T08:00:00Z, with any offset instead of Z and with a space instead of T; the stamp
// 20260131-080000 of Lockstep's names; or a number of seconds or milliseconds since 1970 with its unit, as 1711848600s or
// 1711848600000ms. The result is in UTC. A number that stands for a time before 2000, or more than a year after now, has
// the wrong unit and is refused.
func Parse(text string, now time.Time) (time.Time, error) {
	text = strings.Join(strings.Fields(text), " ")
	if n, unit, ok := number(text); ok {
		return epoch(text, n, unit, now)
	}
	upper := strings.ToUpper(text)
	if m := nameStamp.FindStringSubmatch(upper); m != nil {
		if t, err := time.Parse("20060102150405", m[1]+m[2]); err == nil {
			return t, nil
		}
	}
	for _, clock := range clocks {
		for _, zone := range zones {
			if t, err := time.Parse(clock+zone, upper); err == nil {
				return t.UTC(), nil
			}
		}
	}
	for _, layout := range append([]string{time.DateOnly}, clocks...) {
		if _, err := time.Parse(layout, upper); err == nil {
			return time.Time{}, fmt.Errorf("%q has no zone: add Z or an offset such as +02:00", text)
		}
	}
	return time.Time{}, fmt.Errorf("%q is not a time: want one such as 2026-01-31T08:00:00Z, 2026-01-31T09:00:00+01:00 or 1769846400s", text)
}

// number splits text into an integer and its unit: "s", "ms" or none.
func number(text string) (n int64, unit string, ok bool) {
	digits := strings.TrimRight(text, "ms")
	n, err := strconv.ParseInt(digits, 10, 64)
	unit = text[len(digits):]
	return n, unit, err == nil && (unit == "" || unit == "s" || unit == "ms")
}

func epoch(text string, n int64, unit string, now time.Time) (time.Time, error) {
	var t time.Time
	switch unit {
	case "s":
		t = seconds(n)
	case "ms":
		t = time.UnixMilli(n).UTC()
	default:
		return time.Time{}, fmt.Errorf("%q has no unit: %s", text, readings(n))
	}
	if t.Before(earliest) || TooFarAhead(t, now) {
		return time.Time{}, fmt.Errorf("%q is not a time at which there could be records: %s", text, readings(n))
	}
	return t, nil
}

// TooFarAhead reports whether t is more than a year after now: no record has such a time, so it is a typing error.
func TooFarAhead(t, now time.Time) bool { return t.After(now.AddDate(1, 0, 0)) }

// readings says what a number means with either unit.
func readings(n int64) string {
	return fmt.Sprintf("as seconds, %ds, it is %s; as milliseconds, %dms, it is %s", n, calendar(seconds(n)), n, calendar(time.UnixMilli(n)))
}

// seconds is time.Unix with n clamped, so that the time in milliseconds fits an int64.
func seconds(n int64) time.Time {
	const most = math.MaxInt64 / 1000
	return time.Unix(min(max(n, -most), most), 0).UTC()
}

func calendar(t time.Time) string {
	t = t.UTC()
	if y := t.Year(); y < 0 || y > 9999 {
		return fmt.Sprintf("in the year %d", y)
	}
	if t.Nanosecond() != 0 {
		return t.Format("2006-01-02T15:04:05.000Z")
	}
	return t.Format("2006-01-02T15:04:05Z")
}

// Text formats a time in Lockstep's standard form: in UTC, to the millisecond.
func Text(t time.Time) string { return calendar(t.Truncate(time.Millisecond)) }
