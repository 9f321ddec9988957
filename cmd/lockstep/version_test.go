package main

import (
	"runtime/debug"
	"strings"
	"testing"
)

func TestBuildVersion_HasNumberAndCommit(t *testing.T) { //nolint:paralleltest // sets the build's variables
	t.Cleanup(func() { version, commit = "", "" })
	current := strings.TrimSpace(number)
	for _, c := range []struct{ version, commit, want string }{
		{"", "", current},
		{"", "55cca580", current + "+55cca580"},
		{"v1", "55cca580", "v1"},
	} {
		version, commit = c.version, c.commit
		if got := buildVersion(); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestRecordedCommit_IsShortAndMarksChanges(t *testing.T) {
	t.Parallel()
	for modified, want := range map[string]string{"false": "669974df", "true": "669974df-dirty"} {
		settings := []debug.BuildSetting{{Key: "vcs.revision", Value: "669974dfa0f56c47"}, {Key: "vcs.modified", Value: modified}}
		if got := recordedCommit(settings); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
