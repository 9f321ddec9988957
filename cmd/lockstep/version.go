package main

import (
	_ "embed" // for VERSION
	"runtime/debug"
	"strings"
)

// number is the version number, which the Makefile and the chart take from the same file.
//
//go:embed VERSION
var number string

// The build may set these. version replaces both the number and the commit.
var version, commit string

// commitDigits is the length of the commit id that the Makefile passes.
const commitDigits = 8

// buildVersion returns NUMBER+COMMIT, or only the number if neither the build nor the Go tool knows the commit.
func buildVersion() string {
	if version != "" {
		return version
	}
	id := commit
	if info, ok := debug.ReadBuildInfo(); ok && id == "" {
		id = recordedCommit(info.Settings)
	}
	return strings.TrimSuffix(strings.TrimSpace(number)+"+"+id, "+")
}

func recordedCommit(settings []debug.BuildSetting) string {
	var id, suffix string
	for _, s := range settings {
		switch {
		case s.Key == "vcs.revision":
			id = s.Value[:min(len(s.Value), commitDigits)]
		case s.Key == "vcs.modified" && s.Value == "true":
			suffix = "-dirty"
		}
	}
	return id + suffix
}
