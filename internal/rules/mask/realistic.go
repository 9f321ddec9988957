package mask

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math/big"
	"time"
)

// The defaults of a mask's parameters.
const (
	DefaultDays     = 30
	defaultFraction = 0.1
)

// units are the values of Mask.Unit.
var units = map[string]time.Duration{
	"days": secondsPerDay * time.Second, "seconds": time.Second, "millis": time.Millisecond, "micros": time.Microsecond, "nanos": time.Nanosecond,
}

// Realistic reports whether the kind gives a value that looks like the original. Such a mask hashes the values that it cannot read.
func (k Kind) Realistic() bool {
	return k == Email || k == Name || k == Phone || k == Date || k == Noise || k == KeepForm
}

// Hashes reports whether the kind hashes some values or all. It then needs a key.
func (k Kind) Hashes() bool { return k == Hash || k.Realistic() }

// KeepsDistinct reports whether different values can stay different, as the keys of a compacted topic must.
func (k Kind) KeepsDistinct() bool { return k == Hash || k == Email || k == KeepForm }

// Parameters returns what a realistic mask's results depend on besides the key and the value. It is empty for other masks.
func (m Mask) Parameters() string {
	switch m.Kind {
	case Email, Name:
		return fmt.Sprintf(" words %x", words().digest)
	case KeepForm:
		return fmt.Sprintf(" words %x %d", words().digest, m.Days)
	case Date:
		return fmt.Sprintf(" %d %q", cmp.Or(m.Days, DefaultDays), m.Unit)
	case Noise:
		return fmt.Sprint(" ", cmp.Or(m.Fraction, defaultFraction))
	}
	return ""
}

// AsHash returns the node for a value that a realistic mask cannot read. For other masks it returns n.
func (n *Node) AsHash() *Node {
	if !n.mask.Kind.Realistic() {
		return n
	}
	return masked(&Mask{Path: n.mask.Path, Kind: Hash}, n.ends)
}

// Limits are what a field's type demands of a realistic value. The zero value demands nothing.
type Limits struct {
	Step    *big.Rat // a number is a multiple of it
	Accepts func(string) bool
}

func (l Limits) accept(s string) bool { return l.Accepts == nil || l.Accepts(s) }

// Realistic applies a realistic mask to a text, or to a number that is written as in JSON. ok is false for other masks, for a value
// that the mask cannot read, and if no result is within the limits.
func (m *Masker) Realistic(n *Node, s string, l Limits) (masked string, ok bool) {
	switch k := n.mask; {
	case s == "":
		return "", k.Kind.Realistic()
	case k.Kind == Noise:
		return m.noise(k, s, l)
	case k.Kind == Email && IsEmail(s):
		masked = m.email(s)
	case k.Kind == Name:
		masked = m.name(s)
	case k.Kind == Phone:
		masked = m.permutePhone(s, true)
	case k.Kind == Date:
		masked = m.shiftText(n, s)
	case k.Kind == KeepForm:
		masked = m.sameForm(n, s)
	}
	return masked, masked != "" && l.accept(masked)
}

// realisticNumber is Realistic for a field that holds only numbers.
func (m *Masker) realisticNumber(n *Node, number string) (string, bool) {
	if masked, ok := m.Realistic(n, number, Limits{Accepts: IsNumber}); ok {
		return masked, true
	}
	return "", false
}

// draw returns four random numbers that depend only on the key, the kind and the value. They say nothing about the value's hash,
// since its input is no UTF-8.
func (m *Masker) draw(kind Kind, value string) (numbers [4]uint64) {
	m.text = append(append(append(append(m.text[:0], 0xff), kind...), 0xff), value...)
	sum := m.sum(m.text)
	for i := range numbers {
		numbers[i] = binary.BigEndian.Uint64(sum[8*i:])
	}
	return numbers
}
