package offsets

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/api"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
)

// ages returns when the groups' committed offsets were read, in one line per origin: service, cluster or state topic.
func (t translation) ages() (out []string) {
	type span struct {
		groups map[string]bool
		times  []time.Time
	}
	ways := make(map[string]*span)
	for _, o := range t.offsets {
		if o.AsOf == nil {
			continue
		}
		s, ok := ways[o.PositionFrom]
		if !ok {
			s = &span{groups: make(map[string]bool)}
			ways[o.PositionFrom] = s
		}
		s.groups[o.Group] = true
		s.times = append(s.times, *o.AsOf)
	}
	for _, way := range []string{api.FromService, api.FromCluster, api.FromStateTopic} {
		if s, ok := ways[way]; ok {
			from, to := slices.MinFunc(s.times, time.Time.Compare), slices.MaxFunc(s.times, time.Time.Compare)
			out = append(out, fmt.Sprintf("committed offsets of %s as of %s, %s", phrase.GroupedCount(int64(len(s.groups)), "group"), between(from, to), toldBy(way, t.query.reverse)))
		}
	}
	return out
}

// between formats a range of times, or one time if both are in the same second.
func between(from, to time.Time) string {
	a, b := from.UTC().Format(time.RFC3339), to.UTC().Format(time.RFC3339)
	if a == b {
		return a
	}
	return a + " to " + b
}

func toldBy(way string, reverse bool) string {
	side := "source"
	if reverse {
		side = "target"
	}
	switch way {
	case api.FromService:
		return "from the service's last poll of the " + side
	case api.FromCluster:
		return "fetched from the " + side
	}
	return "as last stored in the state topic: the source is unreachable"
}

// maxNotes bounds how many offsets get a note of their own.
const maxNotes = 20

// notes describes the offsets that have no exact translation, for output formats that hold only offsets.
func (t translation) notes() (out []string) {
	more := 0
	for _, o := range t.offsets {
		text := t.special(o)
		switch {
		case text == "":
		case len(out) == maxNotes:
			more++
		default:
			out = append(out, text)
		}
	}
	if more > 0 {
		out = append(out, fmt.Sprintf("and %s more; -o json shows all", phrase.GroupedCount(int64(more), "offset")))
	}
	return out
}

// special returns the note for one offset, or "". It is one line, without characters that could end a comment.
func (t translation) special(o api.Offset) string {
	at := fmt.Sprintf("%s/%d at %s", nameText(o.Topic), o.Partition, ui.Offset(t.asked(o)))
	if o.Group != "" {
		at = "group " + nameText(o.Group) + ": " + at
	}
	switch o.State {
	case api.OffsetUnknown:
		return "no translation, skipped: " + at
	case api.OffsetNotCopied:
		return "not copied by the link, skipped: " + at
	case api.OffsetBeforeStart:
		if o.Unmapped {
			return fmt.Sprintf("before_start: %s is before the offset map of the adopted topic; using the log start offset, so records are read again", at)
		}
		return fmt.Sprintf("before_start: %s is %s before the first copied record; using that record", at, phrase.GroupedCount(o.NeverCopied, "offset"))
	case api.OffsetAhead:
		return fmt.Sprintf("ahead: %s is %s beyond what was copied; using the end of the copy", at, phrase.GroupedCount(o.Ahead, "offset"))
	}
	return ""
}

// lonely returns a note for each requested group that has no committed offset in the link's topics.
func (t translation) lonely() (out []string) {
	with := make(map[string]bool)
	for _, o := range t.offsets {
		with[o.Group] = with[o.Group] || o.State != api.OffsetNotCopied
	}
	for _, g := range t.query.groups {
		if !with[g] {
			out = append(out, fmt.Sprintf("no translation: group %s has no committed offset in a topic of link %s", nameText(g), nameText(t.query.link)))
		}
	}
	return out
}

// nameText formats an untrusted name. It is quoted if it is empty or has a character that topic names cannot have.
func nameText(name string) string {
	if name != "" && strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") == "" {
		return name
	}
	return strconv.QuoteToASCII(name)
}
