package format

import (
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"lockstep/internal/rules/mask"
)

// The functions in this file apply realistic masks to values with a type. If ok is false, the caller hashes the value.

// realisticInteger is for an integer of 32 or 64 bits. limits are those of its JSON Schema.
func (t *logicalType) realisticInteger(v int64, width int, limits mask.Limits, n *mask.Node, m *mask.Masker) (_ int64, ok bool) {
	fits := func(number string) bool {
		v, err := strconv.ParseInt(number, 10, width)
		return err == nil && (t.logical != logicalRange || t.bounds.has(v)) && (limits.Accepts == nil || limits.Accepts(number))
	}
	number := strconv.FormatInt(v, 10)
	switch {
	case t.logical == logicalTimestamp, t.logical == logicalDebeziumTimestamp:
		number = m.ShiftNumber(n, number, t.unit)
		ok = fits(number)
	case m.Distinct && (t.logical == logicalRange || limits.Accepts != nil): // the hash of a number that does not fit could equal a result
	case t.name == "" && t.logical != logicalUnit:
		number, ok = m.Realistic(n, number, mask.Limits{Step: limits.Step, Accepts: fits})
	}
	v, _ = strconv.ParseInt(number, 10, 64)
	return v, ok
}

// realistic returns the digits of a decimal's unscaled value.
func (d decimal) realistic(unscaled *big.Int, limits mask.Limits, n *mask.Node, m *mask.Masker) (digits string, ok bool) {
	if n.Mask().Kind == mask.KeepForm { // the hash keeps the scale
		return "", false
	}
	unit := d.unit()
	v := new(big.Rat).Mul(new(big.Rat).SetInt(unscaled), unit)
	places, _ := v.FloatPrec()
	if limits.Step == nil {
		limits.Step = unit
	}
	_, ok = m.Realistic(n, v.FloatString(places), mask.Limits{Step: limits.Step, Accepts: func(number string) bool {
		v, ok := parseNumber(number)
		if !ok || !v.Quo(v, unit).IsInt() {
			return false
		}
		digits = v.Num().String()
		return !d.exceededBy(digits) && (limits.Accepts == nil || limits.Accepts(number))
	}})
	return digits, ok
}

// withScale gives the digits of Debezium's VariableScaleDecimal the scale from the field before them, which noise needs.
func (t *logicalType) withScale(scale int, n *mask.Node) decimal {
	if t.logical == logicalUnscaled && n.Mask().Kind.Realistic() {
		return decimal{scale: scale}
	}
	return t.decimal
}

// numberLimits returns what a JSON Schema demands of a number.
func (t *jsonType) numberLimits() (l mask.Limits) {
	if t.limits == nil {
		return l
	}
	if t.limits.multiple {
		l.Step = t.limits.step
	}
	l.Accepts = func(number string) bool { return isJSONNumber(number) && t.accepts([]byte(number)) }
	return l
}

func isJSONNumber(s string) bool { return sameType(jsontext.Value(s), '0') }

func (t *jsonType) realisticNumber(number string, n *mask.Node, m *mask.Masker) (_ string, ok bool) {
	limits := t.numberLimits()
	v, notInteger := strconv.ParseInt(number, 10, 64)
	switch {
	case t.logical == logicalDecimal:
		exact, ok := parseNumber(number)
		if _, err := t.decimal.unscaled(nil); err != nil || !ok {
			return "", false
		}
		digits, ok := t.decimal.realistic(mask.Floor(exact, t.decimal.unit()), limits, n, m)
		if !ok {
			return "", false
		}
		exact.SetString(digits)
		return exact.Mul(exact, t.decimal.unit()).FloatString(max(0, t.decimal.scale)), true
	case t.width() > 0 && notInteger == nil:
		v, ok = t.realisticInteger(v, max(32, t.width()), limits, n, m)
		return strconv.FormatInt(v, 10), ok
	case limits.Accepts == nil:
		limits.Accepts = isJSONNumber
	case m.Distinct: // as in realisticInteger
		return "", false
	}
	return m.Realistic(n, number, limits)
}

// realisticText keeps a text within its JSON Schema's lengths. Validation checks the other keywords.
func (t *jsonType) realisticText(s string, n *mask.Node, m *mask.Masker) (masked string, ok bool) {
	l, kind := t.limits, n.Mask().Kind
	if l.unsupported {
		return "", false
	}
	masked, ok = m.Realistic(n, s, mask.Limits{Accepts: func(masked string) bool {
		quoted, _ := jsontext.AppendQuote(nil, masked)
		return (t.text == nil || t.text.valid(masked)) && (kind != mask.Noise && kind != mask.KeepForm || t.accepts(quoted))
	}})
	switch {
	case ok && kind == mask.Name:
		return l.fitName(masked), true
	case ok && kind == mask.Email:
		fitted, err := l.fitText(masked, n, m)
		if rest, cut := strings.CutPrefix(fitted, "."); cut {
			fitted = "x" + rest
		}
		return fitted, err == nil
	}
	return masked, ok
}

// fitName shortens the longest words of a name, or lengthens its last one.
func (l *jsonLimits) fitName(name string) string {
	length, parts := len([]rune(name)), strings.Split(name, " ")
	if l.minLength != nil && length < *l.minLength {
		return name + strings.Repeat("e", min(*l.minLength-length, maxPadding))
	}
	if l.maxLength == nil || length <= *l.maxLength {
		return name
	}
	longest := len(slices.MaxFunc(parts, func(a, b string) int { return len(a) - len(b) }))
	for limit := min(longest, *l.maxLength); limit > 0 && length > *l.maxLength; limit-- {
		for i, part := range parts {
			if letters := []rune(part); len(letters) > limit && length > *l.maxLength {
				parts[i], length = string(letters[:limit]), length-len(letters)+limit
			}
		}
	}
	return strings.Join(parts, " ")
}

// shifted applies a date mask to the fields of a Timestamp or a google.type.Date. A Date without a year, month or day is no date.
func (s protoShape) shifted(object map[string]any, n *mask.Node, m *mask.Masker) (_ time.Time, ok bool) {
	field := func(name string) int64 {
		v, _ := object[name].(int64)
		return v
	}
	t := time.Unix(field("seconds"), field("nanos")).UTC()
	if ok = minSeconds <= field("seconds") && field("seconds") <= maxSeconds; s == shapeDate {
		t = time.Date(int(field("year")), time.Month(field("month")), int(field("day")), 0, 0, 0, 0, time.UTC)
		ok = int64(t.Month()) == field("month") && int64(t.Day()) == field("day")
	}
	days, shifts := m.Shift(n, t)
	return t.AddDate(0, 0, int(days)), ok && shifts
}
