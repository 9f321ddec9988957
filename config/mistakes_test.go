package config

import (
	"strings"
	"testing"
)

func TestSelectionWarnings_NameSettingsThatCannotWork(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*Link){
		"is in the future":                func(l *Link) { l.Start = "2062-01-01T00:00:00Z" },
		"none has a comma or space":       func(l *Link) { l.Topics.Exclude = []string{"orders, payments"} },
		"only repeats its last character": func(l *Link) { l.Topics.Exclude = []string{"internal-*"} },
		`groups.exclude "test-*"`:         func(l *Link) { l.Groups.Exclude = []string{"test-*", "a, b"} },
	} {
		l := Link{Start: "earliest", Topics: Topics{Include: []string{".*"}}}
		change(&l)
		if got := l.SelectionWarnings([]string{"orders", "internal-a"}); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("the warnings are %q, want one with %q", got, want)
		}
	}
}
