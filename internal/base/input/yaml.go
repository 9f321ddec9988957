package input

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

var (
	yamlLine   = regexp.MustCompile(`^(?s)line ([0-9]+): (.*)$`)
	yamlAnchor = regexp.MustCompile(`(?s)anchor '(.*)' `)
	// unusualBlank matches a blank other than space and tab where YAML needs a space: in the indentation, or after a key.
	unusualBlank = regexp.MustCompile(`(?m)^ *(?:- *)?(?:[\w.-]+:)?[\x{a0}\x{2000}-\x{200b}\x{202f}\x{3000}]`)
	tabIndent    = regexp.MustCompile(`(?m)^ *\t[ \t]*[^#\s]`)
)

// YAMLError turns an error of the YAML library into one that names the usual causes. The library's message may quote an
// anchor, which could be an unquoted password; the result does not.
func YAMLError(err error, text string) *LineError {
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
			line = LineAt(text, at)
		}
	case strings.Contains(what, "escape") || strings.Contains(what, "expected hex"):
		what = `a backslash in double quotes starts an escape sequence: put the pattern or value in single quotes, as 'shop\..*'`
	case strings.HasPrefix(strings.TrimSpace(text), "```"):
		what = "the file starts with a Markdown code fence: remove the lines with ```"
	case tab != nil && (strings.Contains(what, "tab character") || strings.Contains(what, "cannot start any token")):
		what, line = "the line is indented with a tab: indent with spaces", LineAt(text, tab[0])
	}
	return &LineError{line, "not valid YAML: " + what}
}

// UnusualBlank names the first blank of a YAML text that looks like a space and is none, or returns nil. Such a text has other errors, which do not show their cause.
func UnusualBlank(text string) *LineError {
	at := unusualBlank.FindStringIndex(text)
	if at == nil {
		return nil
	}
	match := []rune(text[at[0]:at[1]])
	what := fmt.Sprintf("has the blank %U, as in text copied from a web page: replace it with a plain space", match[len(match)-1])
	return &LineError{LineAt(text, at[0]), what}
}
