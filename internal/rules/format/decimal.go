package format

import (
	"fmt"
	"math/big"
	"strings"

	"lockstep/internal/rules/mask"
)

// The limits of a decimal that is masked or decoded.
const (
	maxDecimalBytes = 1024
	maxDecimalScale = 2000
)

// decimal is the type of a number whose unscaled value is stored in two's complement. Precision 0 is unlimited.
type decimal struct{ precision, scale int }

func (d decimal) unscaled(b []byte) (*big.Int, error) {
	if len(b) > maxDecimalBytes || d.scale < -maxDecimalScale || d.scale > maxDecimalScale {
		return nil, mask.Unreadablef("it has a decimal of more than %d bytes or with a scale beyond %d", maxDecimalBytes, maxDecimalScale)
	}
	v := new(big.Int).SetBytes(b)
	if len(b) > 0 && b[0] >= 0x80 {
		v.Sub(v, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
	}
	return v, nil
}

// decode returns the number as JSON's would be decoded.
func (d decimal) decode(b []byte) (any, error) {
	v, err := d.unscaled(b)
	if err != nil {
		return nil, err
	}
	if d.scale == 0 {
		return decodeNumber(v.String()), nil
	}
	return decodeNumber(fmt.Sprintf("%de%d", v, -d.scale)), nil
}

// mask masks the unscaled value as an integer, and cuts it to the precision. The result has at least size bytes.
func (d decimal) mask(b []byte, size int, n *mask.Node, m *mask.Masker) ([]byte, error) {
	v, err := d.unscaled(b)
	if err != nil {
		return nil, err
	}
	if n.Mask().Kind.Realistic() {
		if digits, ok := d.realistic(v, mask.Limits{}, n, m); ok {
			v.SetString(digits, 10)
			return twosComplement(v, size), nil
		}
		n = n.AsHash()
	}
	digits := "0"
	switch k := n.Mask(); k.Kind {
	case mask.Constant:
		digits, err = d.constant(n)
	case mask.Hash, mask.Last:
		digits, err = m.Number(n, v.String())
	}
	if err != nil {
		return nil, err
	}
	if d.exceededBy(digits) {
		if m.Distinct && d.precision < 20 { // 20 digits hold 64 bits
			return nil, n.TooFewBits(fmt.Sprintf("a decimal of %d digits", d.precision))
		}
		digits = digits[len(digits)-d.precision:]
	}
	v.SetString(digits, 10)
	return twosComplement(v, size), nil
}

// maskText is mask for a decimal that is written as a JSON number.
func (d decimal) maskText(number string, n *mask.Node, m *mask.Masker) (string, error) {
	if _, err := d.unscaled(nil); err != nil {
		return "", err
	}
	v, ok := parseNumber(number)
	if !ok {
		return "", errHugeNumber
	}
	unit := d.unit()
	b, err := d.mask(twosComplement(mask.Floor(v, unit), 0), 0, n, m)
	if err != nil {
		return "", err
	}
	masked, err := d.unscaled(b)
	if err != nil {
		return "", err
	}
	return v.Mul(v.SetInt(masked), unit).FloatString(max(0, d.scale)), nil
}

var errHugeNumber = mask.Unreadablef("it has a number that is too long or too large to check against its schema")

// parseNumber reads a JSON number exactly, unless that would take long.
func parseNumber(number string) (*big.Rat, bool) {
	if e := strings.IndexAny(number, "eE"); len(number) > maxDecimalBytes || e >= 0 && len(number)-e > len("e-999") {
		return nil, false
	}
	return new(big.Rat).SetString(number)
}

// unit returns the value of the last digit.
func (d decimal) unit() *big.Rat {
	unit, _ := new(big.Rat).SetString(fmt.Sprintf("1e%d", -d.scale))
	return unit
}

func (d decimal) exceededBy(digits string) bool {
	return d.precision > 0 && len(strings.TrimPrefix(digits, "-")) > d.precision
}

func (d decimal) constant(n *mask.Node) (digits string, err error) {
	c, ok := new(big.Rat).SetString(fmt.Sprintf("%se%d", n.Mask().Value, d.scale))
	if !ok || !c.IsInt() || d.exceededBy(c.Num().String()) {
		return "", n.Misfit(fmt.Sprintf("a decimal with precision %d and scale %d", d.precision, d.scale))
	}
	return c.Num().String(), nil
}

func twosComplement(v *big.Int, size int) []byte {
	negative := v.Sign() < 0
	if negative {
		v = new(big.Int).Not(v)
	}
	b := v.FillBytes(make([]byte, max(size, v.BitLen()/8+1)))
	if negative {
		for i := range b {
			b[i] = ^b[i]
		}
	}
	return b
}
