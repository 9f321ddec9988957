package config

import (
	"regexp"

	"lockstep/internal/base/input"
)

// javaProperty matches a text whose first line, comments aside, is key=value.
var javaProperty = regexp.MustCompile(`\A(?:\s*[#!].*\n)*\s*[\w.>-]+[ \t]*=`)

const (
	mm2Remedy       = "give it with --mm2 in place of -c, or convert it with lockstep import mm2"
	propertiesFault = "this is a Java properties file, and Lockstep reads YAML. If it is MirrorMaker 2's, " + mm2Remedy + ". " +
		"Name a client's file in clusters.NAME.properties; bootstrap.servers is clusters.NAME.brokers, and lockstep config reference explains every key"
)

func lineFault(file string, bad *input.LineError) Fault {
	return Fault{Place: Place{File: file, Line: bad.Line}, What: bad.Problem}
}
