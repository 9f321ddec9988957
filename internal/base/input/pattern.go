package input

import (
	"regexp"
	"slices"
)

// CompileWhole compiles a user's pattern so that it matches whole names only, of any characters: a group may have line breaks.
// The pattern is compiled alone first, so that a closing parenthesis in it cannot end the enclosing group.
func CompileWhole(pattern string) (*regexp.Regexp, error) {
	if _, err := regexp.Compile(pattern); err != nil {
		return nil, err
	}
	return regexp.Compile(`(?s)\A(?:` + pattern + `)\z`)
}

// Matching returns the names that a user's pattern matches as a whole, in their order.
func Matching(pattern string, names []string) ([]string, error) {
	re, err := CompileWhole(pattern)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !re.MatchString(name) }), nil
}
