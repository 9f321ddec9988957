package when

import (
	"fmt"
	"regexp"
	"strings"
	"time"
	_ "time/tzdata" // a container image may have no zone database
)

var dateShape = regexp.MustCompile(`^\d{4}-\d\d-\d\d$`)

// ParseStart reads the start of a period: a moment as for ParseMoment, or a day, which means its first instant. A day is
// yesterday, today or a date such as 2026-01-31. It is in zone, unless the name of another follows, as in "yesterday Europe/Berlin".
func ParseStart(text string, zone *time.Location, now time.Time) (Moment, error) {
	return parseBound(text, 0, zone, now)
}

// ParseStop reads the exclusive end of a period as ParseStart does. A day is part of the period, so it means the first instant
// of the next one.
func ParseStop(text string, zone *time.Location, now time.Time) (Moment, error) {
	return parseBound(text, 1, zone, now)
}

func parseBound(text string, daysLater int, zone *time.Location, now time.Time) (_ Moment, err error) {
	day, name, _ := strings.Cut(text, " ")
	days, relative := map[string]int{"yesterday": -1, "today": 0}[day]
	if hasClock := name != "" && '0' <= name[0] && name[0] <= '9'; !relative && (hasClock || !dateShape.MatchString(day)) {
		return ParseMoment(text, now)
	}
	if name != "" {
		if zone, err = ParseZone(name); err != nil {
			return Moment{}, err
		}
	}
	if relative {
		return Moment{Relative: true, Zone: zone, Days: days + daysLater}, nil
	}
	date, err := time.Parse(time.DateOnly, day)
	if err != nil || date.Year() < 1970 {
		return Moment{}, fmt.Errorf("%q is not a date in 1970 or later", day)
	}
	return Moment{At: startOfDay(date, daysLater, zone)}, nil
}

// ParseZone reads the IANA name of a time zone. It rejects Local, which could differ between nodes.
func ParseZone(name string) (*time.Location, error) {
	zone, err := time.LoadLocation(name)
	if err != nil || name == "" || name == "Local" {
		return nil, fmt.Errorf("%q is not a time zone: want a name such as UTC or Europe/Berlin", name)
	}
	return zone, nil
}

// startOfDay returns, in UTC, the first instant in zone of the day that is some days after t's date.
func startOfDay(t time.Time, days int, zone *time.Location) time.Time {
	year, month, day := t.Date()
	midnight := time.Date(year, month, day+days, 0, 0, 0, 0, time.UTC)
	// Some zones skip or repeat midnight, and time.Date may then return either reading. So try each offset in turn.
	for at := midnight.AddDate(0, 0, -1).In(zone); ; {
		_, offset := at.Zone()
		_, next := at.ZoneBounds()
		start := midnight.Add(-time.Duration(offset) * time.Second)
		if start.Before(at) {
			return at.UTC()
		}
		if !next.After(at) || start.Before(next) {
			return start
		}
		at = next
	}
}
