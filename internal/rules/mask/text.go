package mask

import (
	"bytes"
	"encoding/hex"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/google/uuid"
)

// hashBytes is the length of a hash of text or bytes.
const hashBytes = 16

// Text masks a string. The hash of an integer's digits is the hash of that integer, so that the key "42" joins the field 42. The
// hash of a UUID is a UUID, and that of a date is a date.
func (m *Masker) Text(n *Node, s string) string {
	m.source = append(m.source[:0], s...)
	return string(m.TextBytes(n, m.source))
}

// TextBytes is Text without a copy. The result is valid until the masker is used again.
func (m *Masker) TextBytes(n *Node, text []byte) []byte {
	m.result = m.appendText(m.result[:0], n, text)
	return m.result
}

func (m *Masker) appendText(out []byte, n *Node, text []byte) []byte {
	if IsPlaceholder(text) && m.KeepsPlaceholder(n, string(text)) {
		return append(out, text...)
	}
	switch k := n.mask; {
	case k.Kind == Remove:
		return out
	case k.Kind == Constant:
		return append(out, k.Value...)
	case k.Kind == Last:
		return appendLast(out, text, k.N)
	case k.Kind.Realistic():
		if masked, ok := m.Realistic(n, string(text), Limits{}); ok {
			return append(out, masked...)
		}
	}
	return m.appendHash(out, text)
}

// appendLast hides all but the last n characters. A text that has no more than n is hidden whole, or it would pass unmasked.
func appendLast(out, text []byte, n int) []byte {
	hidden := utf8.RuneCount(text)
	if hidden > n {
		hidden -= n
	}
	for i := 0; len(text) > 0; i++ {
		r, size := utf8.DecodeRune(text)
		if i < hidden {
			r = '*'
		}
		out = utf8.AppendRune(out, r)
		text = text[size:]
	}
	return out
}

func (m *Masker) appendHash(out, text []byte) []byte {
	if out, ok := m.appendHashedDigits(out, text); ok {
		return out
	}
	if startsLikeDate(text) {
		if date, ok := m.hashDate(string(text)); ok {
			return append(out, date...)
		}
	}
	sum := m.sum(text)[:hashBytes]
	if !isUUID(text) {
		return hex.AppendEncode(out, sum)
	}
	sum[6], sum[8] = sum[6]&0x0f|0x40, sum[8]&0x3f|0x80 // version 4, variant 1
	for _, group := range [...][]byte{sum[:4], sum[4:6], sum[6:8], sum[8:10]} {
		out = append(hex.AppendEncode(out, group), '-')
	}
	return hex.AppendEncode(out, sum[10:])
}

func isUUID(text []byte) bool {
	if len(text) != 36 || text[8] != '-' {
		return false
	}
	_, err := uuid.ParseBytes(text)
	return err == nil
}

// appendHashedDigits hashes text as an integer, if it is the usual spelling of an int64 or uint64.
func (m *Masker) appendHashedDigits(out, text []byte) ([]byte, bool) {
	digits, negative := bytes.CutPrefix(text, []byte("-"))
	if len(digits) == 0 || len(text) > 20 || digits[0] == '0' && len(text) > 1 || slices.ContainsFunc(digits, func(c byte) bool { return c < '0' || c > '9' }) {
		return out, false
	}
	switch v, err := strconv.ParseUint(string(digits), 10, 64); {
	case err != nil, negative && v > 1<<63:
		return out, false
	case negative:
		return strconv.AppendInt(out, m.hashInt(int64(-v)), 10), true
	default:
		return strconv.AppendUint(out, m.permute(v, false), 10), true
	}
}

// Bytes masks bytes of any length: as text if they are UTF-8. The result is never nil.
func (m *Masker) Bytes(n *Node, b []byte) []byte { return m.AppendBytes([]byte{}, n, b) }

// AppendBytes appends the result of Bytes.
func (m *Masker) AppendBytes(out []byte, n *Node, b []byte) []byte {
	switch {
	case n.mask.Kind.Hashes() && !utf8.Valid(b):
		return append(out, m.sum(b)[:hashBytes]...)
	case n.mask.Kind == Last && !utf8.Valid(b):
		return append(out, lastBytes(b, n.mask.N)...)
	}
	return append(out, m.TextBytes(n, b)...)
}

func lastBytes(b []byte, n int) []byte {
	out := make([]byte, len(b))
	if n < len(b) {
		copy(out[len(b)-n:], b[len(b)-n:])
	}
	return out
}
