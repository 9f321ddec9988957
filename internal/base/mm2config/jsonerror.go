package mm2config

import (
	"regexp"
	"strings"

	"lockstep/internal/base/input"
)

var (
	// openString matches a string as far as it is valid, without its closing quote.
	openString = regexp.MustCompile(`^"([^"\\\x00-\x1f]|\\["\\/bfnrt]|\\u[0-9a-fA-F]{4})*`)
	// notJSON are texts in the place of a token.
	notJSON = signs{
		{regexp.MustCompile(`^(//|/\*|#|;|--|<!--)`), "JSON has no comments: remove the one that starts with $1"},
		{regexp.MustCompile(`^[\p{Zs}\x{200b}]`), "it has an unusual blank, as in text copied from a web page: replace it with a plain space"},
		{regexp.MustCompile(`^(\.\.\.|…)`), "dots stand for a part that was left out"},
	}
)

// jsonError says why a text is not JSON. Its last valid token ends at offset, and is a key if afterKey. Nothing of the text is quoted.
func jsonError(text string, offset int, afterKey, inside bool) *input.LineError {
	if bad := (signs{templateLine}).line(text); bad != nil { // a template of any format may start like JSON
		return bad
	}
	const blanks = " \t\r\n"
	rest := strings.TrimLeft(text[offset:], blanks)
	separator := ","
	if afterKey {
		separator = ":"
	}
	rest, separated := strings.CutPrefix(rest, separator)
	rest = strings.TrimLeft(rest, blanks)
	at := len(text) - len(rest)
	rest, _, _ = strings.Cut(rest, "\n")
	opens := offset == 0 || strings.Contains("{[", text[offset-1:offset])
	line := text[strings.LastIndexByte(text[:at], '\n')+1 : at+len(rest)]
	unquoted, _, _ := strings.Cut(text[max(offset-1, 0):at+len(rest)], `,"`)
	valid := openString.FindString(rest)

	why := `a key or text needs straight double quotes (")`
	switch {
	case notJSON.in(rest) != "":
		why = notJSON.in(rest)
	case foreignLines.in(line) != "":
		return &input.LineError{Line: input.LineAt(text, at), Problem: foreignLines.in(line)}
	case valid == "" && unfilled.in(unquoted) != "":
		return &input.LineError{Line: input.LineAt(text, at), Problem: unfilled.in(unquoted)}
	case !inside:
		why = "there is more text after its closing bracket"
	case afterKey && !separated:
		why = "a colon must follow the key"
	case strings.IndexAny(rest, "}],") == 0 && afterKey:
		at, why = offset, "the key has no value"
	case strings.IndexAny(rest, "}],") == 0 && separated, opens && separated:
		at, why = offset, "remove the comma that separates nothing"
	case strings.IndexAny(rest, "}]") == 0:
		why = "the closing bracket does not match the opening one"
	case !separated && !opens && at == offset && text[at-1] == '"':
		why = `a quote ends the text early: write a quote inside a text as \"`
	case !separated && !opens && at > offset:
		at, why = offset, "a comma is missing after the value"
	case valid != "" && strings.HasPrefix(rest[len(valid):], `\`):
		why = `write a backslash as \\`
	case valid != "":
		why = "a text is not closed on its line, or has a tab"
	}
	return &input.LineError{Line: input.LineAt(text, at), Problem: "is not valid JSON: " + why}
}
