// Package properties reads Java properties files as Kafka reads them, and keeps the line of each entry: the file format, the
// login modules of sasl.jaas.config, the ${provider:...} variables of config providers, and the keys with which a client connects.
//
// Any value may be a secret, and so may a key, since a forgotten backslash turns the rest of a value into one. No error of this
// package quotes either, unless it has the form of a Kafka key or of a class name.
package properties

import (
	"bytes"
	"errors"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"lockstep/internal/base/input"
)

// Entry is one key with its value. Both are unescaped, and have no blanks at their ends, since Kafka trims values.
type Entry struct {
	Key, Value string
	Line       int // where the key is, from 1
}

// File is the entries of a file in their order, repeated keys included.
type File []Entry

// Lookup returns the entry of a key. Of repeated keys the last one counts, as in Java.
func (f File) Lookup(key string) (Entry, bool) {
	for i := len(f) - 1; i >= 0; i-- {
		if f[i].Key == key {
			return f[i], true
		}
	}
	return Entry{}, false
}

// Read parses the regular file at path.
func Read(path string) (File, error) {
	data, err := input.ReadRegular(path, input.MaxConfig)
	if err != nil {
		return nil, err
	}
	return Parse(data)
}

// Parse reads the format of java.util.Properties, in any encoding that input.Text knows or in ISO 8859-1. Unlike Java, it
// continues a line whose final backslash is followed by blanks. An error in one line is an *input.LineError.
func Parse(data []byte) (File, error) {
	f, _, err := ParseWritten(data)
	return f, err
}

// ParseWritten is Parse that also returns the lines of each entry as they are written.
func ParseWritten(data []byte) (f File, written []string, err error) {
	text, err := decode(data)
	if err != nil {
		return nil, nil, err
	}
	lines := strings.Split(text, "\n")
	for i := 0; i < len(lines); i++ {
		line, first := input.Trim(lines[i]), i+1
		if line == "" || line[0] == '#' || line[0] == '!' {
			continue
		}
		var joined strings.Builder
		for ; continues(line); line = input.Trim(lines[i]) {
			joined.WriteString(line[:len(line)-1])
			if i, line = i+1, ""; i == len(lines) {
				break
			}
		}
		joined.WriteString(line)
		e, err := parseEntry(joined.String())
		if err != nil {
			return nil, nil, &input.LineError{Line: first, Problem: err.Error()}
		}
		e.Line = first
		if e.Key != "" {
			f, written = append(f, e), append(written, strings.Join(lines[first-1:min(i+1, len(lines))], "\n"))
		}
	}
	return f, written, nil
}

func decode(data []byte) (string, error) {
	text, err := input.Text(data)
	if err == nil || utf8.Valid(data) || bytes.IndexByte(data, 0) >= 0 {
		return text, err
	}
	var latin1 []byte
	for _, b := range bytes.TrimPrefix(data, []byte("\ufeff")) {
		latin1 = utf8.AppendRune(latin1, rune(b))
	}
	return input.Text(latin1)
}

// continues reports whether a line ends in a backslash that is not itself escaped.
func continues(line string) bool { return (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1 }

// parseEntry splits a logical line at the first =, : or blank that is not escaped.
func parseEntry(line string) (Entry, error) {
	end, escaped := len(line), false
	for i, r := range line {
		if !escaped && (r == '=' || r == ':' || input.IsBlank(r)) {
			end = i
			break
		}
		escaped = !escaped && r == '\\'
	}
	rest := input.Trim(line[end:])
	if strings.HasPrefix(rest, "=") || strings.HasPrefix(rest, ":") {
		rest = rest[1:]
	}
	key, err := unescape(line[:end])
	if err != nil {
		return Entry{}, err
	}
	value, err := unescape(rest)
	return Entry{Key: input.Trim(key), Value: input.Trim(value)}, err
}

var errUnicodeEscape = errors.New(`has \u without four hexadecimal digits after it: write a backslash as \\, and paths with /`)

func unescape(text string) (string, error) {
	var b strings.Builder
	for {
		plain, rest, _ := strings.Cut(text, `\`)
		b.WriteString(plain)
		if rest == "" {
			return b.String(), nil
		}
		r, size := utf8.DecodeRuneInString(rest)
		text = rest[size:]
		if i := strings.IndexRune("tnrf", r); i >= 0 {
			r = rune("\t\n\r\f"[i])
		} else if r == 'u' {
			var ok bool
			if r, text, ok = cutCodePoint(text); !ok {
				return "", errUnicodeEscape
			}
		}
		b.WriteRune(r)
	}
}

// cutCodePoint reads the digits after \u, and a second escape if both are a surrogate pair.
func cutCodePoint(text string) (r rune, rest string, ok bool) {
	r, rest, ok = cutCodeUnit(text)
	if next, found := strings.CutPrefix(rest, `\u`); ok && found {
		low, after, _ := cutCodeUnit(next)
		if pair := utf16.DecodeRune(r, low); pair != unicode.ReplacementChar {
			return pair, after, true
		}
	}
	return r, rest, ok
}

func cutCodeUnit(text string) (r rune, rest string, ok bool) {
	if len(text) < 4 {
		return 0, "", false
	}
	n, err := strconv.ParseUint(text[:4], 16, 16)
	return rune(n), text[4:], err == nil
}
