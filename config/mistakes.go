package config

import (
	"regexp"
	"time"

	"lockstep/internal/when"
)

// separatorStar is a name's start with a shell wildcard after it, such as internal-*: as a pattern it repeats the separator.
var separatorStar = regexp.MustCompile(`\A[\w\\.-]*([-_]|\\\.)\*\z`)

// listInPattern is names joined by commas or spaces, with no other syntax than . * and backslashes.
var listInPattern = regexp.MustCompile(`\A[\w\\.*-]*[, ][\w\\.*, -]*\z`)

const (
	starHint = "for any characters write .* and not *"
	listHint = "write each pattern as a list item of its own"
)

// clockSkew is how far ahead of this machine's clock a start may be without a warning.
const clockSkew = 5 * time.Minute

// mistakes returns a warning for each valid setting that cannot do what it was meant to, whatever the source holds. They are no
// errors, since files that have them have always loaded.
func (l Link) mistakes() (out []string) {
	if l.StopAt != "" && !l.Allows().Slices {
		out = append(out, "stop_at is set, so this standby link is never safe to fail over")
	}
	if m, err := when.ParseStart(l.Start, time.UTC, time.Now()); err == nil && time.Until(m.At) > clockSkew {
		out = append(out, "start "+quote(l.Start)+" is in the future, so no existing record is copied; if that is meant, write latest")
	}
	for _, list := range []struct {
		key      string
		patterns []string
	}{{"topics.exclude", l.Topics.Exclude}, {"configs.exclude", l.Configs.Exclude}, {"groups.exclude", l.Groups.Exclude}} {
		for _, p := range list.patterns {
			switch {
			case separatorStar.MatchString(p):
				out = append(out, list.key+" "+quote(p)+" only repeats its last character: "+starHint)
			case list.key != "groups.exclude" && listInPattern.MatchString(p): // a group's name may have any character
				out = append(out, list.key+" "+quote(p)+" can match no name, since none has a comma or space: "+listHint)
			}
		}
	}
	return out
}
