package config

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"lockstep/internal/input"
)

var (
	yamlLine   = regexp.MustCompile(`^(?s)line ([0-9]+): (.*)$`)
	yamlAnchor = regexp.MustCompile(`(?s)anchor '(.*)' `)
	// javaProperty matches a text whose first line, comments aside, is key=value.
	javaProperty = regexp.MustCompile(`\A(?:\s*[#!].*\n)*\s*[\w.>-]+[ \t]*=`)
	// unusualBlank matches a blank other than space and tab where YAML needs a space: in the indentation, or after a key.
	unusualBlank = regexp.MustCompile(`(?m)^ *(?:- *)?(?:[\w.-]+:)?[\x{a0}\x{2000}-\x{200b}\x{202f}\x{3000}]`)
	tabIndent    = regexp.MustCompile(`(?m)^ *\t[ \t]*[^#\s]`)
)

const (
	mm2Remedy       = "give it with --mm2 in place of -c, or convert it with lockstep import mm2"
	propertiesFault = "this is a Java properties file, and Lockstep reads YAML. If it is MirrorMaker 2's, " + mm2Remedy + ". " +
		"Name a client's file in clusters.NAME.properties; bootstrap.servers is clusters.NAME.brokers, and lockstep config reference explains every key"
)

// syntaxFault turns an error of the YAML library into a fault that names the usual causes. The library's message may quote an
// anchor, which could be an unquoted password; the fault does not.
func syntaxFault(file string, err error, text string) Fault {
	what, line := strings.TrimPrefix(err.Error(), "yaml: "), 1
	if m := yamlLine.FindStringSubmatch(what); m != nil {
		line, _ = strconv.Atoi(m[1]) // the pattern has digits only
		what = m[2]
	}
	anchor, tab := yamlAnchor.FindStringSubmatch(what), tabIndent.FindStringIndex(text)
	switch {
	case anchor != nil:
		what = "a value that begins with * must be quoted, or name an anchor (&) above it"
		if at := strings.Index(text, "*"+anchor[1]); at >= 0 {
			line = input.LineAt(text, at)
		}
	case strings.Contains(what, "escape") || strings.Contains(what, "expected hex"):
		what = `a backslash in double quotes starts an escape sequence: put the pattern or value in single quotes, as 'shop\..*'`
	case strings.HasPrefix(strings.TrimSpace(text), "```"):
		what = "the file starts with a Markdown code fence: remove the lines with ```"
	case tab != nil && (strings.Contains(what, "tab character") || strings.Contains(what, "cannot start any token")):
		what, line = "the line is indented with a tab: indent with spaces", input.LineAt(text, tab[0])
	}
	return Fault{Place: Place{File: file, Line: line}, What: "not valid YAML: " + what}
}

// blankFault names the first blank that looks like a space and is none. Such a file has other faults, which do not show their cause.
func blankFault(file, text string) (Fault, bool) {
	at := unusualBlank.FindStringIndex(text)
	if at == nil {
		return Fault{}, false
	}
	match := []rune(text[at[0]:at[1]])
	what := fmt.Sprintf("has the blank %U, as in text copied from a web page: replace it with a plain space", match[len(match)-1])
	return Fault{Place: Place{File: file, Line: input.LineAt(text, at[0])}, What: what}, true
}
