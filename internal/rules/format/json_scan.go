package format

import (
	"encoding/binary"
	"math/bits"
	"unicode/utf8"

	"lockstep/internal/rules/mask"
)

// Most of a masked record is only checked and passed over, so these functions decide the speed of rules. Each takes the start of
// something in RFC 8259's grammar. It returns its end and true, or the place of the first error and false. Strings may hold invalid
// UTF-8, because text that was cut inside a character is common, and names may repeat.

// maxScanDepth bounds the recursion in values that no rule reads.
const maxScanDepth = 10_000

func skipSpace(b []byte, i int) int {
	const spaces uint64 = 1<<' ' | 1<<'\n' | 1<<'\t' | 1<<'\r'
	for uint(i) < uint(len(b)) && b[i] <= ' ' && spaces>>b[i]&1 != 0 {
		i++
	}
	return i
}

// byteAt returns 0 after the end, which starts nothing in JSON.
func byteAt(b []byte, i int) byte {
	if uint(i) < uint(len(b)) {
		return b[i]
	}
	return 0
}

// jsonScanner notes the values that it passes in objects and lists. The zero value only checks them.
type jsonScanner struct {
	values    []JSONValue // in the order of their starts
	room      int         // for so many of them
	escapes   bool        // a name has some, or is not ASCII
	irregular bool        // a name is not UTF-8, or the nesting is deeper than rules may read
}

func scanValue(b []byte, i, depth int) (int, bool) {
	var s jsonScanner
	return s.value(b, i, depth)
}

func (s *jsonScanner) value(b []byte, i, depth int) (int, bool) {
	switch byteAt(b, i) {
	case '"':
		return scanString(b, i)
	case '{', '[':
		return s.container(b, i, depth+1)
	case 't':
		return scanWord(b, i, "true")
	case 'f':
		return scanWord(b, i, "false")
	case 'n':
		return scanWord(b, i, "null")
	}
	return scanNumber(b, i)
}

// container passes over plain names and strings without a call.
func (s *jsonScanner) container(b []byte, i, depth int) (_ int, ok bool) {
	if depth > maxScanDepth {
		return i, false
	}
	s.irregular = s.irregular || depth > mask.MaxDepth
	last := closing(b[i])
	if i = skipSpace(b, i+1); byteAt(b, i) == last {
		return i + 1, true
	}
	for {
		name, nameEnd := i, i
		if last == '}' {
			if byteAt(b, i) != '"' {
				return i, false
			}
			if nameEnd = plainEnd(b, i+1) + 1; byteAt(b, nameEnd-1) != '"' {
				if nameEnd, ok = s.name(b, i); !ok {
					return nameEnd, false
				}
			}
			if i = skipSpace(b, nameEnd); byteAt(b, i) != ':' {
				return i, false
			}
			i = skipSpace(b, i+1)
		}
		start, at := i, len(s.values)
		if at < s.room {
			s.values = append(s.values, JSONValue{})
		}
		if byteAt(b, i) != '"' {
			i, ok = s.value(b, i, depth)
		} else if i = plainEnd(b, i+1); byteAt(b, i) == '"' {
			i, ok = i+1, true
		} else {
			i, ok = scanText(b, i)
		}
		if !ok {
			return i, false
		}
		if at < len(s.values) {
			s.values[at] = JSONValue{span{int32(name), int32(nameEnd)}, span{int32(start), int32(i)}, span{int32(at + 1), int32(len(s.values))}}
		}
		switch i = skipSpace(b, i); byteAt(b, i) {
		case ',':
			i = skipSpace(b, i+1)
		case last:
			return i + 1, true
		default:
			return i, false
		}
	}
}

// name is for one that may not be plain.
func (s *jsonScanner) name(b []byte, start int) (int, bool) {
	end, ok := scanString(b, start)
	if !isPlain(b[start:end]) {
		s.escapes = true
		s.irregular = s.irregular || !utf8.Valid(b[start:end])
	}
	return end, ok
}

// isPlain reports whether a string is ASCII without escapes.
func isPlain(raw []byte) bool {
	for _, c := range raw {
		if c == '\\' || c >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

// closing returns } for {, and ] for [.
func closing(opening byte) byte { return opening + 2 }

// These have the lowest and the highest bit of each of eight bytes.
const (
	lowBits  = 0x0101010101010101
	highBits = 0x8080808080808080
)

// special marks quotes, backslashes and control characters among eight ASCII bytes with their highest bit. Only the first mark is
// exact. Flipping the second bit makes the quote 0x20, and leaves only the control characters below it.
func special(w uint64) uint64 {
	return (w ^ 2*lowBits - 0x21*lowBits) | (w ^ '\\'*lowBits - lowBits)
}

// plainEnd passes over ASCII text without escapes, but may stop in the last seven bytes.
func plainEnd(b []byte, i int) int {
	for ; i+8 <= len(b); i += 8 {
		w := binary.LittleEndian.Uint64(b[i : i+8])
		if marks := (special(w) | w) & highBits; marks != 0 {
			return i + bits.TrailingZeros64(marks)/8
		}
	}
	return i
}

func scanString(b []byte, i int) (int, bool) {
	if byteAt(b, i) != '"' {
		return i, false
	}
	return scanText(b, i+1)
}

// scanText takes a place inside a string.
func scanText(b []byte, i int) (int, bool) {
	for {
		if i+8 <= len(b) {
			w := binary.LittleEndian.Uint64(b[i : i+8])
			marks := special(w) &^ w & highBits
			if marks == 0 {
				i += 8
				continue
			}
			i += bits.TrailingZeros64(marks) / 8
		}
		switch c := byteAt(b, i); {
		case c == '"':
			return i + 1, true
		case c == '\\':
			n := escapeLength(b, i)
			if n == 0 {
				return i, false
			}
			i += n
		case c < ' ':
			return i, false
		default:
			i++
		}
	}
}

// escapeLength returns 0 for an invalid escape sequence.
func escapeLength(b []byte, i int) int {
	switch byteAt(b, i+1) {
	case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
		return 2
	case 'u':
		for at := i + 2; at < i+6; at++ {
			if c := byteAt(b, at); !isDigit(c) && (c|0x20 < 'a' || c|0x20 > 'f') {
				return 0
			}
		}
		return 6
	}
	return 0
}

func scanWord(b []byte, i int, word string) (int, bool) {
	if end := i + len(word); end <= len(b) && string(b[i:end]) == word {
		return end, true
	}
	return i, false
}

func scanNumber(b []byte, i int) (_ int, ok bool) {
	if byteAt(b, i) == '-' {
		i++
	}
	if ok = byteAt(b, i) == '0'; ok {
		i++
	} else {
		i, ok = scanDigits(b, i)
	}
	if ok && byteAt(b, i) == '.' {
		i, ok = scanDigits(b, i+1)
	}
	if ok && byteAt(b, i)|0x20 == 'e' {
		if i++; byteAt(b, i) == '+' || byteAt(b, i) == '-' {
			i++
		}
		i, ok = scanDigits(b, i)
	}
	return i, ok
}

func scanDigits(b []byte, from int) (int, bool) {
	i := from
	for isDigit(byteAt(b, i)) {
		i++
	}
	return i, i > from
}

func isDigit(c byte) bool { return c-'0' < 10 }
