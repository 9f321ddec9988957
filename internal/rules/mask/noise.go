package mask

import (
	"cmp"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

var decimalNumber = regexp.MustCompile(`^-?\d+(\.\d+)?([eE][+-]?\d{1,3})?$`)

// maxNumberLength bounds the time for one number.
const maxNumberLength = 2000

// IsNumber reports whether the noise mask can read s.
func IsNumber(s string) bool { return len(s) <= maxNumberLength && decimalNumber.MatchString(s) }

func parseDecimal(s string) (*big.Rat, bool) {
	if !IsNumber(s) {
		return nil, false
	}
	return new(big.Rat).SetString(s)
}

// Floor returns how many whole units are at or below v.
func Floor(v, unit *big.Rat) *big.Int {
	q := new(big.Rat).Quo(v, unit)
	return new(big.Int).Div(q.Num(), q.Denom())
}

// spelledLike writes v with at least as many decimal places as another number has.
func spelledLike(other string, v *big.Rat) string {
	places, _ := v.FloatPrec()
	_, fraction, _ := strings.Cut(other, ".")
	if strings.ContainsAny(other, "eE") {
		fraction = "0"
	}
	return v.FloatString(max(places, len(fraction)))
}

// ceilings are the largest latitude, longitude, int32, uint32, int64, uint64, float and double. Noise takes no number past one of them,
// so the result fits every type that the value fits, and does not depend on the type.
var ceilings = func() (all []*big.Rat) {
	for s := range strings.FieldsSeq("90 180 2147483647 4294967295 9223372036854775807 18446744073709551615 3.4028235e38 1.7976931348623157e308") {
		v, _ := new(big.Rat).SetString(s)
		all = append(all, v)
	}
	return all
}()

// staysInRange reports whether moved has the sign of v, and is not past a ceiling that v is within.
func staysInRange(v, moved *big.Rat) bool {
	size, movedSize := new(big.Rat).Abs(v), new(big.Rat).Abs(moved)
	if v.Sign() < 0 && v.IsInt() && size.Num().TrailingZeroBits() >= 31 { // the lowest int32 and int64 are one past their ceilings
		size.Sub(size, big.NewRat(1, 1))
	}
	for _, ceiling := range ceilings {
		if size.Cmp(ceiling) <= 0 && movedSize.Cmp(ceiling) > 0 {
			return false
		}
	}
	return moved.Sign() == v.Sign()
}

// maxHalvings bounds the search for a number within the limits.
const maxHalvings = 64

// noise moves a number by whole steps of its last significant decimal place, so 42, "42" and 42.00 get equal results. It moves by at
// least one step, unless it is 0. If the result is not within the limits, it moves the other way, and then less far.
func (m *Masker) noise(k *Mask, number string, l Limits) (string, bool) {
	v, ok := parseDecimal(number)
	if !ok || v.Sign() == 0 {
		return number, ok
	}
	places, _ := v.FloatPrec()
	step, _ := new(big.Rat).SetString("1e-" + strconv.Itoa(places))
	if l.Step != nil && !new(big.Rat).Quo(step, l.Step).IsInt() {
		step = l.Step
	}
	reach, _ := new(big.Rat).SetString(strconv.FormatFloat(cmp.Or(k.Fraction, defaultFraction), 'g', -1, 64))
	r := m.draw(Noise, v.RatString())
	steps := Floor(reach.Abs(reach.Mul(reach, v)), step)
	steps.Rsh(steps.Mul(steps, new(big.Int).SetUint64(r[0])), 64)
	if steps.Add(steps, big.NewInt(1)); r[1]&1 == 1 {
		steps.Neg(steps)
	}
	for i := 0; i < maxHalvings && steps.Sign() != 0; i++ {
		by := new(big.Rat).Mul(new(big.Rat).SetInt(steps), step)
		for _, moved := range []*big.Rat{new(big.Rat).Add(v, by), new(big.Rat).Sub(v, by)} {
			if masked := spelledLike(number, moved); staysInRange(v, moved) && l.accept(masked) {
				return masked, true
			}
		}
		steps.Quo(steps, big.NewInt(2))
	}
	return "", false
}
