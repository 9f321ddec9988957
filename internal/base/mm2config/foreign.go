package mm2config

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/base/input"
)

// sign is a text by which a cause is recognised. $1 in the cause is the pattern's first group, which must not match a secret.
type sign struct {
	pattern *regexp.Regexp
	cause   string
}

type signs []sign

// in returns the cause of the first sign that a text has, or "".
func (all signs) in(text string) string {
	for _, s := range all {
		if m := s.pattern.FindStringSubmatch(text); m != nil {
			return strings.Replace(s.cause, "$1", m[min(1, len(m)-1)], 1)
		}
	}
	return ""
}

// line returns the first of the signs that a file has outside its comments, or nil.
func (all signs) line(text string) *input.LineError {
	lines := strings.Split(text, "\n")
	for i := range all {
		for n, line := range lines {
			if cause := all[i : i+1].in(line); cause != "" && !isComment(line) {
				return &input.LineError{Line: n + 1, Problem: cause}
			}
		}
	}
	return nil
}

func isComment(line string) bool {
	line = input.Trim(line)
	return line == "" || line[0] == '#' || line[0] == '!'
}

const (
	templateTag   = `(?:\{\{.*\}\}|\{\{-?(?:\s|/\*)|\{[%#]-?\s|<%[=\s-]|%\{~? *(?:if|for|else|end))`
	templateCause = "has template syntax, which Lockstep does not evaluate: give the rendered file, such as the output of helm template or Ansible"
)

var (
	// unfilled are what a tool or the reader of a sample should have replaced. None matches a regular expression's own syntax.
	unfilled = signs{
		{regexp.MustCompile(templateTag), templateCause},
		{regexp.MustCompile(`\$\{[A-Z_][A-Z0-9_]*(\}|:?[-=?])|(^|[^\w\\])\$\(?[A-Z][A-Z0-9_]+\b`),
			"has a placeholder for a shell variable: replace it, as envsubst does, or write ${env:NAME} in a value"},
		{regexp.MustCompile(`(^|[^\w?])<[A-Za-z][\w .:-]+>|(^|[^\w$])\{[A-Za-z][\w -]+\}`), "has a placeholder in brackets: put the value in its place"},
	}
	// templateLine has a tag outside of quotes.
	templateLine = sign{regexp.MustCompile(`^[^"'#]*` + templateTag), templateCause}
	// foreignLines are lines in the syntax of another format.
	foreignLines = signs{
		{regexp.MustCompile(`^(<{7} |>{7} )`), "is the marker of a merge conflict: resolve it"},
		{regexp.MustCompile(`^\s*(/\*|<!--)`), "starts with $1, which is no comment in this format, so the lines after it still count: start each with #"},
		{regexp.MustCompile(`^\s*(//|;|\*/|-->)`), noComment},
		{regexp.MustCompile(`^\s*(--|\*|REM|::)\s`), noComment},
	}
	// foreignComment follows a value. Unlike trailingComment, it is no reason to refuse one.
	foreignComment = regexp.MustCompile(`\s(;|/\*|--\s|<!--)`)
	heading        = regexp.MustCompile(`^\s*\[[\w .>-]+\]\s*$`)
)

const noComment = "starts with $1, which is no comment in this format: write #"

// syntaxCause returns why a YAML text cannot be parsed, where the parser's error would not show it.
func syntaxCause(text string, parser *input.LineError) *input.LineError {
	return cmp.Or(signs{templateLine, {quotesInTag, templateCause}}.line(text), foreignLines.line(text), parser)
}

// quotesInTag matches a quote inside a tag, which ends the string around the tag.
var quotesInTag = regexp.MustCompile(`: *("[^"]*\{\{[^}"\\]*"|'[^']*\{\{[^}']*')`)

// checkForeign replaces the notes of an entry by their cause, if that is a template or the syntax of another format. It refuses
// nothing that would run; fails says that the input does not.
func (e *entry) checkForeign(fails bool) {
	verdict, cause := Warning, ""
	if e.has(Refused) {
		verdict = Refused
	}
	line, _, _ := strings.Cut(cmp.Or(e.written, e.field), "\n")
	unknown := len(e.mapped) == 0 && !e.quoted && (e.has(Warning) || e.has(Refused))
	key, _, _ := strings.Cut(line, "=")
	switch comment := foreignLines.in(line); {
	case unknown && comment != "":
		e.name, cause = "", comment
		if e.written != "" {
			verdict = Warning // MirrorMaker 2 ignores it as an unknown key
		}
	case unknown && heading.MatchString(line):
		cause = "is a heading, which has no effect on the keys below it: put # before it"
	case unknown && !knows(e.key) && !isSecurityKey(e.key) && unfilled.in(key) != "":
		e.name, cause = "", unfilled.in(key)
		if fails {
			verdict = Refused
		}
	case isSecurityKey(e.key) || len(e.mapped) == 0 && verdict != Refused:
	case verdict == Refused && knows(e.key) && foreignComment.MatchString(e.value):
		cause = commentRemedy
	default:
		cause = unfilled.in(e.value)
		if slices.ContainsFunc(e.mapped, func(key string) bool { return strings.HasSuffix(key, ".brokers") }) {
			verdict = Refused // no address has such characters
		}
	}
	if cause != "" {
		e.notes = nil
		e.note(verdict, "%s", cause)
	}
}
