package input

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// LineError is an error in one line of a text. It never quotes the line, which may hold a secret.
type LineError struct {
	Line    int    // from 1
	Problem string // a predicate, such as "is not UTF-8"
}

func (e *LineError) Error() string { return fmt.Sprintf("line %d %s", e.Line, e.Problem) }

// Text decodes a text file: UTF-8, UTF-16 or UTF-32, with or without a byte order mark, with any kind of line end. The result is
// UTF-8 with "\n" as line end. Other encodings cannot be told apart, so they are a *LineError.
func Text(data []byte) (string, error) {
	for _, archive := range []struct{ magic, problem string }{
		{"PK\x03\x04", "it is a zip archive or a spreadsheet workbook, not text: save it as CSV, or unpack it"},
		{"\xd0\xcf\x11\xe0", "it is an Office document, not text: save it as CSV"},
		{"\x1f\x8b", "it is compressed with gzip, not text: unpack it with zcat"},
	} {
		if bytes.HasPrefix(data, []byte(archive.magic)) {
			return "", errors.New(archive.problem)
		}
	}
	data, err := toUTF8(data)
	if err != nil {
		return "", err
	}
	text := withLF(data)
	if at := strings.IndexByte(text, 0); at >= 0 {
		return "", &LineError{LineAt(text, at), "has a NUL byte: the file is damaged, or is not text"}
	}
	if !utf8.ValidString(text) {
		return "", &LineError{LineAt(text, firstInvalid(text)), "is not UTF-8: save the file as UTF-8"}
	}
	return text, nil
}

// LineAt returns the number of the line, from 1, that has the byte at the index.
func LineAt(text string, index int) int {
	return 1 + strings.Count(text[:min(index, len(text))], "\n")
}

// IsBlank reports whether r is white space or has no width. Text copied from web pages and chats has both.
func IsBlank(r rune) bool {
	return unicode.IsSpace(r) || r == '\ufeff' || r == '\u2060' || r == '\u200b' || r == '\u200e' || r == '\u200f'
}

// Trim removes blanks of any kind from both ends.
func Trim(s string) string { return strings.TrimFunc(s, IsBlank) }

func firstInvalid(text string) int {
	for at, r := range text {
		if r == utf8.RuneError && !strings.HasPrefix(text[at:], "\ufffd") {
			return at
		}
	}
	return len(text)
}

// withLF replaces "\r\n" and "\r" by "\n". A terminal recording doubles the "\r" of a Windows line end.
func withLF(data []byte) string {
	var b strings.Builder
	b.Grow(len(data))
	for {
		line, rest, found := bytes.Cut(data, []byte("\r"))
		b.Write(line)
		if !found {
			return b.String()
		}
		if !bytes.HasPrefix(rest, []byte("\n")) && !bytes.HasPrefix(rest, []byte("\r\n")) {
			b.WriteByte('\n')
		}
		data = rest
	}
}

// wideEncoding is UTF-16 or UTF-32 in one byte order.
type wideEncoding struct {
	mark  string
	width int // of a code unit, in bytes
	order binary.ByteOrder
}

// toUTF8 removes a byte order mark and converts UTF-16 and UTF-32. It returns everything else unchanged.
func toUTF8(data []byte) ([]byte, error) {
	if rest, ok := bytes.CutPrefix(data, []byte("\ufeff")); ok {
		return rest, nil
	}
	for _, e := range []wideEncoding{ // UTF-32 first: its little-endian mark starts with that of UTF-16
		{"\xff\xfe\x00\x00", 4, binary.LittleEndian}, {"\x00\x00\xfe\xff", 4, binary.BigEndian},
		{"\xff\xfe", 2, binary.LittleEndian}, {"\xfe\xff", 2, binary.BigEndian},
	} {
		if rest, ok := bytes.CutPrefix(data, []byte(e.mark)); ok {
			return e.decode(rest)
		}
		if e.startsWithASCII(data) {
			return e.decode(data)
		}
	}
	return data, nil
}

func (e wideEncoding) unit(data []byte) rune {
	if e.width == 4 {
		return rune(e.order.Uint32(data))
	}
	return rune(e.order.Uint16(data))
}

// startsWithASCII recognises the encoding without its mark, by the zero bytes of the first two characters.
func (e wideEncoding) startsWithASCII(data []byte) bool {
	ascii := func(r rune) bool { return r > 0 && r < utf8.RuneSelf }
	return len(data) >= 2*e.width && ascii(e.unit(data)) && ascii(e.unit(data[e.width:]))
}

func (e wideEncoding) decode(data []byte) ([]byte, error) {
	out := make([]byte, 0, len(data)/e.width)
	for len(data) >= e.width {
		r, size := e.unit(data), e.width
		if e.width == 2 && utf16.IsSurrogate(r) && len(data) >= 4 {
			if pair := utf16.DecodeRune(r, e.unit(data[2:])); pair != utf8.RuneError {
				r, size = pair, 4
			}
		}
		if !utf8.ValidRune(r) {
			break
		}
		out, data = utf8.AppendRune(out, r), data[size:]
	}
	if len(data) > 0 {
		problem := fmt.Sprintf("is not valid UTF-%d: the file is cut off, or mixes encodings", 8*e.width)
		return nil, &LineError{1 + bytes.Count(out, []byte("\n")), problem}
	}
	return out, nil
}
