package mask

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
)

// Unreadable says that a rule cannot be applied to a record. Its text never holds any of the record's content.
type Unreadable struct {
	Why string
	// Missing names the masks whose path the record's schemas lack. The fault is then the rule's.
	Missing []string
}

func (u *Unreadable) Error() string { return u.Why }

// Unreadablef returns an *Unreadable. The arguments must not come from the record's content.
func Unreadablef(format string, args ...any) error {
	return &Unreadable{Why: fmt.Sprintf(format, args...)}
}

// IsUnreadable reports whether err is an *Unreadable, which a retry cannot cure.
func IsUnreadable(err error) bool {
	_, ok := errors.AsType[*Unreadable](err)
	return ok
}

// Masker computes masked values. Its functions take a node that has a mask, and return the type's zero for Remove. It is for one
// goroutine at a time.
type Masker struct {
	// Distinct says that different values must stay different, as in the key of a compacted topic.
	Distinct bool
	// Matched has an entry for each mask and then each allowed field of the tree, which is set when it is found. It may be shorter.
	Matched []bool
	// Notes gets what the rule was not written for, each once.
	Notes []Note
	// Revised is set at a value that an earlier release masked differently under the same rule.
	Revised bool
	// Depth is the number of documents around the value that is being masked.
	Depth int

	key            *Key
	mac            hash.Hash
	text           []byte // the input of draw
	source, result []byte // of Text and TextBytes
	scratch        [sha256.Size]byte
}

// NewMasker returns a masker. key may be nil if nothing is hashed.
func NewMasker(key *Key) *Masker { return &Masker{key: key} }

// Touches reports whether the value at the node, or something in it, may change. Call it for every value that the record has.
func (m *Masker) Touches(n *Node) bool {
	if n == nil {
		return false
	}
	m.match(n.ends)
	return n.mask != nil || n.inner
}

func (m *Masker) match(paths []int) {
	for _, i := range paths {
		if i < len(m.Matched) {
			m.Matched[i] = true
		}
	}
}

// Fixed masks bytes whose length must stay. A hash is at most 32 bytes, and the rest is zero.
func (m *Masker) Fixed(n *Node, b []byte) ([]byte, error) {
	out := make([]byte, len(b))
	switch n.AsHash().mask.Kind {
	case Constant:
		if len(n.mask.Value) != len(b) {
			return nil, n.Misfit(fmt.Sprintf("%d bytes long", len(b)))
		}
		copy(out, n.mask.Value)
	case Last:
		out = lastBytes(b, n.mask.N)
	case Hash:
		if len(b) < 8 && m.Distinct {
			return nil, n.TooFewBits("fewer than 8 bytes")
		}
		copy(out, m.sum(b))
	}
	return out, nil
}

// Int masks a signed integer of the given width, 32 or 64 bits.
func (m *Masker) Int(n *Node, v int64, width int) (int64, error) {
	if n.mask.Kind.Realistic() {
		number, _ := m.realisticNumber(n, strconv.FormatInt(v, 10))
		if masked, err := strconv.ParseInt(number, 10, width); err == nil {
			return masked, nil
		}
	}
	switch n.AsHash().mask.Kind {
	case Constant:
		c, err := strconv.ParseInt(n.mask.Value, 10, width)
		if err != nil {
			return 0, n.Misfit(fmt.Sprintf("an integer of %d bits", width))
		}
		return c, nil
	case Last:
		return strconv.ParseInt(lastDigits(strconv.FormatInt(v, 10), n.mask.N), 10, 64)
	case Hash:
		return m.hashInt(v), nil
	}
	return 0, nil
}

// Uint is Int for an unsigned integer.
func (m *Masker) Uint(n *Node, v uint64, width int) (uint64, error) {
	if n.mask.Kind.Realistic() {
		number, _ := m.realisticNumber(n, strconv.FormatUint(v, 10))
		if masked, err := strconv.ParseUint(number, 10, width); err == nil {
			return masked, nil
		}
	}
	switch n.AsHash().mask.Kind {
	case Constant:
		c, err := strconv.ParseUint(n.mask.Value, 10, width)
		if err != nil {
			return 0, n.Misfit(fmt.Sprintf("an unsigned integer of %d bits", width))
		}
		return c, nil
	case Last:
		return strconv.ParseUint(lastDigits(strconv.FormatUint(v, 10), n.mask.N), 10, 64)
	case Hash:
		return m.permute(v, false), nil
	}
	return 0, nil
}

// lastDigits returns the number that the last n digits of an integer make, or 0 if it has no more than n.
func lastDigits(integer string, n int) string {
	digits := strings.TrimPrefix(integer, "-")
	if len(digits) <= n {
		return "0"
	}
	if last := strings.TrimLeft(digits[len(digits)-n:], "0"); last != "" {
		return last
	}
	return "0"
}

// Float masks a floating-point number. One without a fraction is masked as that integer; Last makes any other 0.
func (m *Masker) Float(n *Node, f float64) (float64, error) {
	if n.mask.Kind.Realistic() && !m.Distinct {
		if number, ok := m.realisticNumber(n, strconv.FormatFloat(f, 'f', -1, 64)); ok {
			return strconv.ParseFloat(number, 64)
		}
	}
	switch n = n.AsHash(); {
	case n.mask.Kind == Constant:
		c, err := strconv.ParseFloat(n.mask.Value, 64)
		if err != nil {
			return 0, n.Misfit("a number")
		}
		return c, nil
	case n.mask.Kind == Hash && m.Distinct:
		return 0, n.TooFewBits("a floating-point number")
	case f == math.Trunc(f) && math.Abs(f) < 1<<53:
		v, err := m.Int(n, int64(f), 64)
		return float64(v), err
	case n.mask.Kind == Hash:
		sum := m.sum(strconv.AppendFloat(nil, f, 'g', -1, 64))
		return float64(binary.BigEndian.Uint64(sum)>>24) / (1 << 20), nil
	}
	return 0, nil
}

// Number applies any mask but Remove and Constant to a number of any size, written as in JSON. An integer stays one, and so does a fraction.
func (m *Masker) Number(n *Node, number string) (string, error) {
	if masked, ok := m.realisticNumber(n, number); ok {
		return masked, nil
	}
	if n = n.AsHash(); strings.ContainsAny(number, ".eE") {
		f, _ := strconv.ParseFloat(number, 64) // out of range gives infinity, which is masked like any other value
		f, err := m.Float(n, f)
		if f == math.Trunc(f) {
			return strconv.FormatFloat(f, 'f', 1, 64), err
		}
		return strconv.FormatFloat(f, 'f', -1, 64), err
	}
	if n.mask.Kind == Last {
		return lastDigits(number, n.mask.N), nil
	}
	if digits, ok := m.appendHashedDigits(nil, []byte(number)); ok {
		return string(digits), nil
	}
	return new(big.Int).SetBytes(m.sum([]byte(number))[:hashBytes]).String(), nil
}

// AppendNumber appends the result of Number.
func (m *Masker) AppendNumber(out []byte, n *Node, number []byte) ([]byte, error) {
	if n.mask.Kind == Hash {
		if out, ok := m.appendHashedDigits(out, number); ok {
			return out, nil
		}
	}
	masked, err := m.Number(n, string(number))
	return append(out, masked...), err
}

// Bool masks true or false. Only a constant can make it true: a hash of two values would hide nothing.
func (m *Masker) Bool(n *Node) (bool, error) {
	i, err := m.Symbol(n, []string{"false", "true"})
	return i == 1, err
}

// Symbol masks the value of an enum, and returns the index of the new one: the constant's, or else 0.
func (m *Masker) Symbol(n *Node, symbols []string) (int, error) {
	switch {
	case n.mask.Kind == Constant:
		if i := slices.Index(symbols, n.mask.Value); i >= 0 {
			return i, nil
		}
		return 0, n.Misfit("a boolean or an enum without that value")
	case m.Distinct:
		return 0, n.TooFewBits("a boolean or an enum")
	}
	return 0, nil
}

// Misfit is the error for a constant that the field's type cannot hold.
func (n *Node) Misfit(fieldType string) error {
	return Unreadablef("the constant of mask %s does not fit its field, which is %s", n.mask.Path, fieldType)
}

// TooFewBits is the error for a field in the key of a compacted topic whose hashes could collide.
func (n *Node) TooFewBits(fieldType string) error {
	return Unreadablef("hashing %s covers %s, so different keys of this compacted topic could become equal; hash only the key's other fields",
		n.mask.Path, fieldType)
}
