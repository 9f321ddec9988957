package when

import (
	"fmt"
	"strings"
	"time"
)

// Moment is a time that is either fixed, or relative to a time that the caller supplies. The zero value is none.
type Moment struct {
	At       time.Time
	Ago      time.Duration
	Relative bool // Ago or Zone applies, and At does not
	// With Zone, the moment is the start of a calendar day there, Days after the present one.
	Zone *time.Location
	Days int
}

// ParseMoment reads a time as Parse does, or a relative one: now, or a minus sign and a duration, which may start with days of 24
// hours, as in -7d or -1d12h.
func ParseMoment(text string, now time.Time) (Moment, error) {
	if text == "now" {
		return Moment{Relative: true}, nil
	}
	ago, relative := strings.CutPrefix(text, "-")
	if spelled := Suggest(strings.TrimSuffix(ago, " ago")); spelled != "" && !isDuration(ago) {
		return Moment{}, fmt.Errorf("%q is not a relative time; did you mean -%s?", text, spelled)
	}
	if !relative {
		at, err := Parse(text, now)
		if err != nil && isDuration(text) {
			err = fmt.Errorf("%q is a duration: for that long ago write -%s", text, strings.TrimPrefix(text, "+"))
		}
		return Moment{At: at}, err
	}
	d, err := ParseDuration(ago)
	if err != nil {
		return Moment{}, fmt.Errorf("%q is not a relative time: want one such as -90m, -24h or -7d", text)
	}
	return Moment{Ago: d, Relative: true}, nil
}

func isDuration(text string) bool {
	_, err := ParseDuration(text)
	return err == nil
}

// IsZero reports whether m is no time at all.
func (m Moment) IsZero() bool { return !m.Relative && m.At.IsZero() }

// From resolves m to an absolute time, counting a relative moment from now.
func (m Moment) From(now time.Time) time.Time {
	switch {
	case m.Zone != nil:
		return startOfDay(now.In(m.Zone), m.Days, m.Zone)
	case m.Relative:
		return now.Add(-m.Ago)
	}
	return m.At
}

// Name identifies a relative moment. It is stored, so it must not change.
func (m Moment) Name() string {
	if m.Zone != nil {
		return fmt.Sprintf("day%d-%s", m.Days, m.Zone)
	}
	return fmt.Sprint(m.Ago.Milliseconds())
}
