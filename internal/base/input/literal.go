package input

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
)

// The reasons that Misread gives.
const (
	IsReference = "looks like a reference, and only the secrets of the configuration can be given as env:NAME"
	HasVariable = "contains a variable, and Lockstep does not substitute variables"
)

// misreadings are forms that a path has only by mistake. The first that matches applies.
var misreadings = []struct {
	form *regexp.Regexp
	why  string
}{
	{regexp.MustCompile(`^(?i)env:`), IsReference},
	{regexp.MustCompile(`\$[{(A-Z_]|(^|/)\$[a-z]|\{\{.*\}\}|^%[A-Za-z_]\w*%`), HasVariable},
	{regexp.MustCompile(`^(?i)file:/?([^/]|$)`), "starts with file:, which only secrets take before a path"},
	{regexp.MustCompile(`^(?i)([a-z][a-z0-9+.-]*:[/\\]|(s3[an]?|gs|gcs|az|azure|azblob|abfss?|wasbs?|https?|file|arn)(:|;?//))`), "looks like a URL, but would be used as a local path"},
	{regexp.MustCompile(`^~([a-z][\w.-]*)?(/|$)`), "starts with ~, which Lockstep does not replace by a home directory"},
	{regexp.MustCompile(`^["'“‘]`), "starts with a quotation mark, which would be part of the path"},
	{regexp.MustCompile(`^[\s\p{Zs}]`), "starts with a space, which would be part of the path"},
}

// Misread returns why a text was probably not meant as a path, as a predicate. It returns "" for an ordinary path.
func Misread(name string) (why string) {
	for _, m := range misreadings {
		if m.form.MatchString(name) {
			return m.why
		}
	}
	return ""
}

// StoreDirectory returns the path in the location of a store, which is a path or a file:// URL. It returns "" for any other URL.
func StoreDirectory(place string) string {
	switch scheme, rest, isURL := strings.Cut(place, "://"); {
	case !isURL:
		return place
	case strings.EqualFold(scheme, "file") && !strings.Contains(rest, "://"):
		return rest
	}
	return ""
}

// Absolute returns the absolute form of a path for a message, or the path itself if the current directory is unknown.
func Absolute(name string) string {
	if abs, err := filepath.Abs(name); err == nil {
		return abs
	}
	return name
}

// MayHoldLogin reports whether a misread path may be a URL with a login or a token in it.
func MayHoldLogin(name string) bool { return Misread(name) != "" && strings.ContainsAny(name, "@?") }

// Shown returns a misread path for a message, unless it may hold a login.
func Shown(name string) string {
	if strings.ContainsAny(name, "@?") {
		return "(not shown, since it may contain a login)"
	}
	return name
}

// HasPrivateKey reports whether a text holds anything like an archive's private key. No message may repeat such a name.
func HasPrivateKey(text string) bool {
	return strings.Contains(strings.ToUpper(text), "AGE-SECRET-KEY-")
}

// Explain adds to the error about a missing file why its name was probably misread. It returns other errors unchanged.
func Explain(name string, err error) error {
	if why := Misread(name); err != nil && why != "" && !Exists(name) {
		return fmt.Errorf("%w; the path %s", err, why)
	}
	return err
}
