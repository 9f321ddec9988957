package config

import (
	"os"
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/base/input"
)

// These forms are narrower than those of input.Misread, since a password or a URL may have any character.
var (
	secretReference = regexp.MustCompile(`^[\s"']*(?i:env|file):`)
	secretVariable  = regexp.MustCompile(`\$\{\w[^{}]*\}|^(\$[A-Z_][A-Z0-9_]*(/.*)?|\$\(.+\)|%[A-Z_][A-Z0-9_]*%|\{\{.+\}\})$`)
	secretPath      = regexp.MustCompile(`^((\.\.?|~|/[a-z][a-z0-9._-]*)/|[A-Za-z]:\\)[\w./\\@ -]+$|^[\w./-]+\.(key|pem|crt|secret|token|jwt|txt|pass|password)$`)
	urlVariable     = regexp.MustCompile(`\$[{(A-Z_]|\{\{.*\}\}`)
	wholeReference  = regexp.MustCompile(`^(env:\w+|\$\{\w+\})$`)
)

// checkUnexpanded finds secrets, files, URLs and logins that resemble a variable, reference or path but are used literally. It
// adds the reason to the key's fault, or else warns. The value is not changed.
func (l *loader) checkUnexpanded() {
	if l.importing {
		return
	}
	for _, key := range l.given.Keys() {
		at := path(strings.Split(key, delim))
		why := l.unexpanded(at)
		switch i := slices.IndexFunc(l.faults, func(f Fault) bool { return f.Key == at.String() }); {
		case why == "":
		case i >= 0:
			l.faults[i].What += "; it " + why
		default:
			l.warn(at, why)
		}
	}
}

// unexpanded returns why a key's value is probably not what was meant, as a predicate that does not repeat it, or "".
func (l *loader) unexpanded(at path) string {
	n := l.schema.at(at)
	text, _ := l.given.Get(at.key()).(string) // a secret from a properties file is no string, and follows Java's rules
	switch {
	case n.Type == TypeSecret:
		return l.unexpandedSecret(at, text)
	case n.namesFile():
		return misreadFile(text)
	case n.Type == TypeList && n.parent.Path == "hooks":
		if args := l.given.Strings(at.key()); len(args) > 0 {
			return misreadFile(args[0])
		}
	case strings.Contains(text, "://") && input.StoreDirectory(text) == "" && (strings.HasSuffix(n.segment, "url") || n.segment == "store"):
		if urlVariable.MatchString(text) {
			return input.HasVariable
		}
	case at[0] == "clusters" && wholeReference.MatchString(text):
		return input.Misread(text)
	}
	return ""
}

func misreadFile(name string) string {
	if input.Exists(name) {
		return ""
	}
	return input.Misread(name)
}

func (l *loader) unexpandedSecret(at path, text string) string {
	if file, ok := strings.CutPrefix(text, "file:"); ok {
		if why := misreadFile(file); why != "" {
			return "has a path that " + why
		}
		return ""
	}
	subject := ""
	if name, ok := strings.CutPrefix(text, "env:"); ok {
		subject = "names the variable " + name + ", whose value "
		text, _ = l.lookup(name)
	}
	var what string
	switch {
	case secretReference.MatchString(text):
		what = "looks like a reference"
	case secretVariable.MatchString(text):
		what = "looks like a variable"
	case secretPath.MatchString(text) || isRegular(l.locate(text, l.places[at.key()])):
		what = "looks like a path"
	default:
		return ""
	}
	what = subject + what + ", but that text itself is used as the secret: to read a file or a variable, write file:PATH or env:NAME"
	if at[len(at)-1] == "mask_key" {
		what += "; another key changes the masked values, so refresh the link's topics afterwards"
	}
	return what
}

func isRegular(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular()
}

// explainURL adds to the rejection of a server's URL that a reference is not resolved.
func explainURL(n *node, text, wrong string) string {
	if why := input.Misread(text); strings.HasSuffix(n.segment, "url") && (why == input.IsReference || why == input.HasVariable) {
		return wrong + "; it " + why
	}
	return wrong
}
