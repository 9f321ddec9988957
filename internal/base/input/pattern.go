package input

import "regexp"

// CompileWhole compiles a user's pattern so that it matches whole names only, of any characters: a group may have line breaks.
// The pattern is compiled alone first, so that a closing parenthesis in it cannot end the enclosing group.
func CompileWhole(pattern string) (*regexp.Regexp, error) {
	if _, err := regexp.Compile(pattern); err != nil {
		return nil, err
	}
	return regexp.Compile(`(?s)\A(?:` + pattern + `)\z`)
}
