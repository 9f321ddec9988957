package mm2config

import (
	"errors"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
)

// splitList splits a value as Kafka splits a list.
func splitList(value string) []string {
	list := []string{}
	for item := range strings.SplitSeq(value, ",") {
		if item = strings.TrimSpace(item); item != "" {
			list = append(list, item)
		}
	}
	return list
}

var (
	// flagGroup matches flags, which hold for the following items too.
	flagGroup = regexp.MustCompile(`\(\?[a-zA-Z-]+\)|\\Q`)
	// allBut matches a pattern for every name that does not start with something.
	allBut = regexp.MustCompile(`^\^?\(\?!(.*)\)\.[*+]\$?$`)
	// globStar matches a * that repeats the last character of a name.
	globStar = regexp.MustCompile(`^\^?[\w\\.-]*([\w-]|\\\.)\*$`)
	// lostBackslash matches a backslash that the properties format removes.
	lostBackslash = regexp.MustCompile(`(?:^|[^\\])(?:\\\\)*\\([.dwsDWS*+?()|])`)
	repetition    = regexp.MustCompile(`^\{[0-9]+\}`)
)

// patterns returns a list of MirrorMaker 2 as RE2 patterns. MirrorMaker 2 joins the items with | to one Java pattern, so items that are
// not patterns of their own stay joined.
func (k *connector) patterns(e *entry, otherwise ...string) []string {
	value, ok := k.expanded(e)
	if !ok {
		return append([]string{}, otherwise...)
	}
	list := splitList(value)
	joined := strings.Join(list, "|")
	if why := unlikeJava(joined); why != "" {
		if trailingComment.MatchString(value) {
			e.refuse(commentRemedy)
		} else {
			e.refuse("%s", why)
		}
		return append([]string{}, otherwise...)
	}
	warnOfPatterns(e, list)
	if flagGroup.MatchString(joined) || slices.ContainsFunc(list, func(item string) bool { return unlikeJava(item) != "" }) {
		return []string{joined}
	}
	return list
}

// filter returns the patterns that select topics or groups. The look-ahead for "all but these" becomes an exclusion.
func (k *connector) filter(include, exclude *entry, defaultExclude []string) (includes, excludes []string) {
	excludes = k.patterns(exclude, defaultExclude...)
	value, _ := k.expanded(include)
	m := allBut.FindStringSubmatch(strings.Join(splitList(value), "|"))
	if m == nil || unlikeJava(m[1]) != "" {
		return k.patterns(include, ".*"), excludes
	}
	include.warn("has a look-ahead, which RE2 lacks; an exclude pattern selects the same names")
	warnOfPatterns(include, nil)
	return []string{".*"}, append(excludes, "(?:"+m[1]+").*")
}

func warnOfPatterns(e *entry, list []string) {
	if trailingComment.MatchString(e.value) || foreignComment.MatchString(e.value) {
		e.warn("%s; until then the pattern before it matches nothing", commentRemedy)
		return
	}
	if m := lostBackslash.FindStringSubmatch(e.written); m != nil {
		e.warn(`has \%s, which a properties file reads as %[1]s, for MirrorMaker 2 and Lockstep alike: write \\%[1]s`, m[1])
	}
	for _, item := range list {
		switch {
		case strings.ContainsAny(item, `"'`):
			e.warn("has quotes, which are part of the pattern, so it does not match as intended: remove them")
		case globStar.MatchString(item):
			e.warn("%s is a regular expression, in which * repeats only the last character: for any characters write %s.*", item, item[:len(item)-1])
		}
	}
}

// unlikeJava says why RE2 would not read a pattern as Java does, or returns "".
func unlikeJava(pattern string) string {
	const remedy = ": write the pattern without it, for example as an include and an exclude list"
	if what := javaOnly(pattern); what != "" {
		return "has " + what + ", which Lockstep's patterns (RE2) lack or read differently than Java" + remedy
	}
	_, err := regexp.Compile(pattern)
	bad, ok := errors.AsType[*syntax.Error](err)
	switch {
	case err == nil:
		return ""
	case !ok:
		return "is not a regular expression"
	case bad.Code == syntax.ErrMissingRepeatArgument:
		return "is not a regular expression, since a * or + follows nothing: for any characters write .* and not *"
	case bad.Code == syntax.ErrInvalidRepeatOp:
		return "has a possessive or doubled quantifier, which Lockstep's patterns (RE2) lack" + remedy
	case bad.Code == syntax.ErrInvalidEscape, bad.Code == syntax.ErrInvalidPerlOp:
		return "has " + bad.Expr + ", which Lockstep's patterns (RE2) lack" + remedy
	}
	return "is not a regular expression: " + bad.Code.String()
}

var (
	lookAround = regexp.MustCompile(`^\(\?<?[=!]`)
	otherFlags = regexp.MustCompile(`^\(\?(P|[a-z-]*U)`)
)

// javaOnly names the first construct that only Java has, or that RE2 accepts with another meaning.
func javaOnly(pattern string) string {
	class := -1 // where the members of the open character class start
	for i := 0; i < len(pattern); i++ {
		switch rest := pattern[i:]; {
		case strings.HasPrefix(rest, `\Q`):
			end := strings.Index(rest, `\E`)
			if end < 0 {
				return `\Q without \E`
			}
			i += end + 1
		case rest[0] == '\\' && len(rest) > 1:
			if i++; strings.IndexByte("0123456789pPvCk", rest[1]) >= 0 {
				return rest[:2]
			}
		case class >= 0 && (rest[0] == '[' || strings.HasPrefix(rest, "&&")):
			return "a character class inside another, or &&"
		case class >= 0:
			if rest[0] == ']' && i > class {
				class = -1
			}
		case strings.HasPrefix(rest, "[^"):
			class = i + 2
		case rest[0] == '[':
			class = i + 1
		case rest[0] == '{' && !repetition.MatchString(rest):
			return "a { that starts no count such as {2} (a comma splits the list, also in {1,2})"
		case lookAround.MatchString(rest):
			return "a look-ahead or look-behind"
		case otherFlags.MatchString(rest):
			return otherFlags.FindString(rest)
		}
	}
	return ""
}

// matches reports whether one of the patterns matches the whole name.
func matches(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool {
		ok, _ := regexp.MatchString(`\A(?:`+p+`)\z`, name) // a pattern with an error is refused
		return ok
	})
}
