package mm2

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

// ErrMalformed is wrapped by the errors for a key or value that is null, too short, or of an unknown version.
var ErrMalformed = errors.New("malformed")

// version is the format version of checkpoints and heartbeats. Java's readers accept no other.
const version = 0

// maxString is the maximum length of the protocol's STRING, in bytes.
const maxString = math.MaxInt16

// appendString appends the protocol's STRING: its length in 16 bits, then UTF-8.
func appendString(b []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(s))), s...)
}

func appendInt64(b []byte, v int64) []byte { return binary.BigEndian.AppendUint64(b, uint64(v)) }
func appendInt32(b []byte, v int32) []byte { return binary.BigEndian.AppendUint32(b, uint32(v)) }

func checkLengths(texts ...string) error {
	for _, s := range texts {
		if len(s) > maxString {
			return fmt.Errorf("a string of %d bytes is longer than the format's limit of %d", len(s), maxString)
		}
	}
	return nil
}

// parser decodes the fields of a key or value in order. After the first missing field, which err names, all fields are zero.
// Trailing bytes are ignored, as in Java's readers.
type parser struct {
	rest []byte
	err  error
}

// newParser returns a parser for a key or value. Nil, which is a tombstone or a missing key, sets its error.
func newParser(what string, b []byte) *parser {
	p := &parser{rest: b}
	if b == nil {
		p.fail("%s is null", what)
	}
	return p
}

func (p *parser) fail(format string, args ...any) {
	if p.err == nil {
		p.err = fmt.Errorf("%w: "+format, append([]any{ErrMalformed}, args...)...)
	}
	p.rest = nil
}

func (p *parser) take(what string, n int) []byte {
	if p.err == nil && len(p.rest) < n {
		p.fail("%s needs %d bytes, %d are there", what, n, len(p.rest))
	}
	if p.err != nil {
		return make([]byte, n)
	}
	b := p.rest[:n]
	p.rest = p.rest[n:]
	return b
}

func (p *parser) int16(what string) int16 { return int16(binary.BigEndian.Uint16(p.take(what, 2))) }
func (p *parser) int32(what string) int32 { return int32(binary.BigEndian.Uint32(p.take(what, 4))) }
func (p *parser) int64(what string) int64 { return int64(binary.BigEndian.Uint64(p.take(what, 8))) }

func (p *parser) string(what string) string {
	n := p.int16("length of " + what)
	if n < 0 {
		p.fail("length of %s is %d", what, n)
	}
	if p.err != nil {
		return ""
	}
	return string(p.take(what, int(n)))
}

// checkVersion reads the version field and rejects an unknown version, whose layout may differ.
func (p *parser) checkVersion() {
	if v := p.int16("version"); p.err == nil && v != version {
		p.fail("version is %d, only %d is known", v, version)
	}
}
