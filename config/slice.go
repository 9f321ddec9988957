package config

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"lockstep/internal/when"
)

// lastPrefix starts a value of start that counts back from the end of each partition.
const lastPrefix = "last "

// StopNever is the stop_at of a rule whose topics have no end, whatever the link's is.
const StopNever = "never"

// ForTopic returns the link with the Start and StopAt that apply to a source topic: its rule's, or else the link's.
func (l Link) ForTopic(topic string) Link {
	r, _ := l.RuleFor(topic)
	l.Start, l.StopAt = cmp.Or(r.Start, l.Start), cmp.Or(r.StopAt, l.StopAt)
	if l.StopAt == StopNever {
		l.StopAt = ""
	}
	return l
}

// StartsLast returns n for "start: last n", and 0 for any other start.
func (l Link) StartsLast() int64 {
	count, ok := strings.CutPrefix(l.Start, lastPrefix)
	if n, err := strconv.ParseInt(strings.TrimSpace(count), 10, 64); ok && err == nil && n > 0 {
		return n
	}
	return 0
}

func checkStart(text string) string {
	switch {
	case text == "earliest", text == "latest", Link{Start: text}.StartsLast() > 0:
		return ""
	case strings.HasPrefix(text, "last"):
		return quote(text) + " needs a whole number above 0, as in: last 1000"
	}
	return checkMoment(when.ParseStart, text, ", so no existing record would be copied; if that is meant, write latest")
}

func checkStopAt(text string) string {
	if text == "" {
		return ""
	}
	return checkMoment(when.ParseStop, text, "; to copy without an end, omit stop_at")
}

func checkRuleStart(text string) string {
	if text == "" {
		return ""
	}
	return checkStart(text)
}

func checkRuleStopAt(text string) string {
	if text == "" || text == StopNever {
		return ""
	}
	return checkMoment(when.ParseStop, text, "; to copy without an end, write never")
}

// checkMoment rejects times before 1970: in Kafka's protocol negative timestamps have meanings of their own.
func checkMoment(parse func(string, *time.Location, time.Time) (when.Moment, error), text, ifFarAhead string) string {
	now := time.Now()
	m, err := parse(text, time.UTC, now)
	switch {
	case err != nil:
		return err.Error()
	case m.From(now).UnixMilli() < 0:
		return quote(text) + " is before 1970"
	case when.TooFarAhead(m.From(now), now):
		return quote(text) + " is more than a year ahead" + ifFarAhead
	}
	return ""
}

// checkSlice rejects a stop_at that is not after start. Only times of one kind (fixed, a duration ago, or a day of one zone)
// are compared: the file must not become invalid as time passes.
func (l *loader) checkSlice(link *Link, at path) {
	now := time.Now()
	start, startErr := when.ParseStart(link.Start, time.UTC, now)
	stop, stopErr := when.ParseStop(link.StopAt, time.UTC, now)
	if at = at.add("stop_at"); startErr != nil || stopErr != nil || start.Relative != stop.Relative ||
		(start.Zone == nil) != (stop.Zone == nil) || start.Zone.String() != stop.Zone.String() {
		return
	}
	if !stop.From(now).After(start.From(now)) {
		l.reject(at, quote(link.StopAt)+" is not after start "+quote(link.Start)+", so nothing would be copied", "a later time")
	}
}
