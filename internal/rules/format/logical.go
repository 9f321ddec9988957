package format

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

	"lockstep/internal/rules/mask"
)

// logicalKind is a logical type that not every value of the underlying type satisfies, or that is decoded differently.
type logicalKind int

const (
	logicalNone logicalKind = iota
	logicalDecimal
	logicalBigDecimal
	logicalUUID
	logicalTimestamp // also a date
	logicalTimeOfDay
	// The others are decoded as their underlying types.
	logicalDebeziumTimestamp // also a date
	logicalRange             // an integer within bounds
	logicalUnscaled          // the digits of a decimal whose scale is in another field
	logicalUnit              // that scale, or a geometry's reference system
	logicalOpaque            // bytes that no hash would leave valid
)

const day = 24 * time.Hour

// logicalType is what a schema says about a single value besides its encoding.
type logicalType struct {
	logical logicalKind
	name    string // for people; "" if the underlying type says it all
	decimal decimal
	unit    time.Duration // of a timestamp or time of day
	bounds  bounds        // of logicalRange
	zero    []byte        // of logicalOpaque
	text    *textType
}

// hashedTimes is how far from 1970 the hash of a date or timestamp can be. Many readers fail on years of five digits.
const hashedTimes = math.MaxInt32 * time.Second

// maskInteger masks an integer of 32 or 64 bits.
func (t *logicalType) maskInteger(v int64, width int, n *mask.Node, m *mask.Masker) (int64, error) {
	kind := n.Mask().Kind
	if t.logical == logicalUnit {
		if kind == mask.Remove || kind == mask.Constant {
			v = 0
		}
		return v, nil
	}
	if kind.Realistic() {
		if masked, ok := t.realisticInteger(v, width, mask.Limits{}, n, m); ok {
			return masked, nil
		}
		n, kind = n.AsHash(), mask.Hash
	}
	if kind == mask.Hash {
		if hashed, ok := t.permute(v, n, m); ok {
			return hashed, nil
		}
	}
	v, err := m.Int(n, v, width)
	if t.logical == logicalNone {
		return v, err
	}
	if c, ok := constantTime(n); ok && t.unit > 0 {
		v, err = int64(c.Sub(time.Unix(0, 0))/t.unit), nil
		if c.Year() < 1678 || c.Year() > 2261 {
			err = n.Misfit("a time; write one outside the years 1678 to 2261 as a number")
		}
	}
	switch {
	case err != nil:
		return 0, err
	case t.logical == logicalRange:
		return t.bounds.fit(v, n, m)
	case t.logical == logicalTimeOfDay:
		return bounds{0, int64(day/t.unit) - 1}.fit(v, n, m)
	case kind == mask.Hash && t.unit > 0:
		return bounds{0, int64(hashedTimes / t.unit)}.fit(v, n, m)
	}
	return v, nil
}

// permute hashes a value without collisions, so that a valid one stays valid. ok is false if the type is hashed in another way.
func (t *logicalType) permute(v int64, n *mask.Node, m *mask.Masker) (_ int64, ok bool) {
	switch {
	case t.logical == logicalRange && t.bounds.has(v) && v < 0:
		return m.Within(v, t.bounds.low, -1), true
	case t.logical == logicalRange && t.bounds.has(v):
		return m.Within(v, max(0, t.bounds.low), t.bounds.high), true
	case t.logical != logicalDebeziumTimestamp && (t.logical != logicalTimestamp || !m.Distinct):
		return 0, false
	}
	_, valid := t.timeOf(v)
	if valid && t.unit == day {
		return m.Date(v, 1)
	}
	if !valid && !m.Distinct { // such as PostgreSQL's infinity
		return 0, false
	}
	for { // it ends, at the latest at v itself
		v, _ = m.Int(n, v, 64)
		if _, ok := t.timeOf(v); ok == valid {
			return v, true
		}
	}
}

// timeOf returns a date or timestamp, and whether it is in the years 1 to 9999.
func (t *logicalType) timeOf(v int64) (time.Time, bool) {
	seconds, nanos := v*int64(t.unit/time.Second), int64(0)
	if perSecond := int64(time.Second / t.unit); perSecond > 0 {
		seconds, nanos = v/perSecond, v%perSecond*int64(t.unit)
	}
	return time.Unix(seconds, nanos).UTC(), minSeconds <= seconds && seconds <= maxSeconds
}

func (t *logicalType) maskOpaque(n *mask.Node, m *mask.Masker) ([]byte, error) {
	if m.Distinct {
		return nil, n.TooFewBits("a field of type " + t.name)
	}
	return t.zero, nil
}

// maskUUID masks the text of a UUID so that it stays one. What Last hides becomes zeros.
func maskUUID(s string, n *mask.Node, m *mask.Masker) (uuid.UUID, error) {
	masked := m.Text(n.AsHash(), s)
	if n.Mask().Kind == mask.Last {
		zero, shown := uuid.Nil.String(), strings.TrimLeft(masked, "*")
		masked = zero[:max(0, len(zero)-len(shown))] + shown
	}
	id, err := uuid.Parse(masked)
	switch {
	case err == nil || n.Removes():
		return id, nil
	case n.Mask().Kind == mask.Constant:
		return id, n.Misfit("a UUID")
	}
	return id, mask.Unreadablef("mask %s covers a field of type uuid that holds no UUID", n.Mask().Path)
}

// constantTime returns a mask's constant, if it is a date, a time of day on 1 January 1970, or a timestamp.
func constantTime(n *mask.Node) (time.Time, bool) {
	if k := n.Mask(); k != nil && k.Kind == mask.Constant {
		for _, text := range []string{k.Value, k.Value + "T00:00:00Z", "1970-01-01T" + k.Value + "Z"} {
			if t, err := time.Parse(time.RFC3339, text); err == nil {
				return t, true
			}
		}
	}
	return time.Time{}, false
}

// The seconds since 1970 of the years 1 to 9999, which are all that CEL and Protobuf's Timestamp accept.
const (
	minSeconds = -62135596800
	maxSeconds = 253402300799
)

// bounds are the lowest and the highest value of an integer field.
type bounds struct{ low, high int64 }

func (b bounds) has(v int64) bool { return b.low <= v && v <= b.high }

// fit brings a masked value within the bounds.
func (b bounds) fit(v int64, n *mask.Node, m *mask.Masker) (int64, error) {
	switch {
	case b.has(v):
		return v, nil
	case n.Mask().Kind == mask.Constant && b.low < b.high:
		return 0, n.Misfit(fmt.Sprintf("between %d and %d", b.low, b.high))
	case m.Distinct:
		return 0, n.TooFewBits("a field with a small range, such as a time of day")
	}
	return b.low + int64(uint64(v)%uint64(b.high-b.low+1)), nil
}

// decodeFloat32 returns the double with the same shortest spelling, so that a float 0.1 equals 0.1 in keep and hashes as in JSON.
func decodeFloat32(f float32) float64 {
	v, _ := strconv.ParseFloat(strconv.FormatFloat(float64(f), 'g', -1, 32), 64) // it reads all that FormatFloat writes
	return v
}
