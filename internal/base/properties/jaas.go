package properties

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"lockstep/internal/base/input"
)

// loginModule is the value of sasl.jaas.config.
type loginModule struct {
	class   string
	options File // without lines
}

var className = regexp.MustCompile(`^[a-z]\w*(\.[A-Za-z_][\w$]*)+$`)

// parseJAAS reads "class flag name=value ...;". Values may be in double or single quotes, and the final semicolon may be missing.
func parseJAAS(text string) (loginModule, error) {
	s := &jaasScanner{text: text, rest: text}
	m := loginModule{class: s.word(";={")}
	if !className.MatchString(m.class) {
		return loginModule{}, errors.New("does not start with the class of a login module")
	}
	if !slices.Contains([]string{"required", "requisite", "sufficient", "optional"}, strings.ToLower(s.word(";="))) {
		return loginModule{}, errors.New(`lacks the word "required" after the login module: a line that continues must end in a backslash`)
	}
	for s.more() && !s.take(';') {
		option, err := s.option()
		if err != nil {
			return loginModule{}, err
		}
		m.options = append(m.options, option)
	}
	if s.more() {
		return loginModule{}, s.errorf("has text after the semicolon", "a client has one login module, and a value with a semicolon needs quotes")
	}
	return m, nil
}

type jaasScanner struct{ text, rest string }

func (s *jaasScanner) errorf(what, remedy string) error {
	return fmt.Errorf("%s, at character %d of the value: %s", what, 1+utf8.RuneCountInString(s.text[:len(s.text)-len(s.rest)]), remedy)
}

// more skips blanks and comments, and reports whether anything follows.
func (s *jaasScanner) more() bool {
	for {
		s.rest = strings.TrimLeftFunc(s.rest, input.IsBlank)
		switch {
		case strings.HasPrefix(s.rest, "//"):
			_, s.rest, _ = strings.Cut(s.rest, "\n")
		case strings.HasPrefix(s.rest, "/*"):
			_, s.rest, _ = strings.Cut(s.rest[2:], "*/")
		default:
			return s.rest != ""
		}
	}
}

func (s *jaasScanner) take(c byte) bool {
	if !s.more() || s.rest[0] != c {
		return false
	}
	s.rest = s.rest[1:]
	return true
}

// word reads up to a blank or one of the characters in stop.
func (s *jaasScanner) word(stop string) (word string) {
	s.more()
	end := strings.IndexFunc(s.rest, func(r rune) bool { return input.IsBlank(r) || strings.ContainsRune(stop, r) })
	if end < 0 {
		end = len(s.rest)
	}
	word, s.rest = s.rest[:end], s.rest[end:]
	return word
}

func (s *jaasScanner) option() (Entry, error) {
	name := s.word(`;="'`)
	if name == "" || !s.take('=') || !s.more() {
		return Entry{}, s.errorf("has an option that is not name=value", `a quote in a value is written \\"`)
	}
	switch first, _ := utf8.DecodeRuneInString(s.rest); {
	case first == '"' || first == '\'':
		value, err := s.quoted()
		return Entry{Key: name, Value: value}, err
	case strings.ContainsRune("“”„‘’«", first):
		return Entry{}, s.errorf("has a typographic quote", `replace it with "`)
	}
	return Entry{Key: name, Value: s.word(";")}, nil
}

var octalEscape = regexp.MustCompile(`^([0-3][0-7]{2}|[0-7]{1,2})`)

// quoted reads a value in quotes, with the escapes of java.io.StreamTokenizer.
func (s *jaasScanner) quoted() (string, error) {
	var b strings.Builder
	for i := 1; i < len(s.rest); i++ {
		c := s.rest[i]
		if c == s.rest[0] {
			s.rest = s.rest[i+1:]
			return b.String(), nil
		}
		if c != '\\' || i+1 == len(s.rest) {
			b.WriteByte(c)
			continue
		}
		i++
		if digits := octalEscape.FindString(s.rest[i:]); digits != "" {
			n, _ := strconv.ParseUint(digits, 8, 8) // the pattern allows nothing else
			b.WriteRune(rune(n))
			i += len(digits) - 1
		} else if k := strings.IndexByte("abfnrtv", s.rest[i]); k >= 0 {
			b.WriteByte("\a\b\f\n\r\t\v"[k])
		} else {
			b.WriteByte(s.rest[i])
		}
	}
	return "", s.errorf("has a quote that is never closed", "add the closing quote")
}
