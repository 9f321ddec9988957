package mask

import (
	"cmp"
	"math/big"
	"strconv"
	"strings"
	"time"
)

// Shift returns by how many days a mask with Days moves a time: the same for a whole day in UTC, and never 0. The time stays in its era. ok is
// false for other masks, and outside the years 1 to 9999.
func (m *Masker) Shift(n *Node, t time.Time) (days int64, ok bool) {
	if n.mask.Kind != Date && (n.mask.Days == 0 || m.Distinct) {
		return 0, false
	}
	day := t.Truncate(secondsPerDay*time.Second).Unix() / secondsPerDay
	r := m.draw(Date, strconv.FormatInt(day, 10))
	if days = 1 + int64(r[0]%uint64(cmp.Or(n.mask.Days, DefaultDays))); r[1]&1 == 1 {
		days = -days
	}
	for i := range len(eras) - 1 {
		inEra := func(day int64) bool { return eras[i] <= day && day < eras[i+1] }
		if inEra(day) && inEra(day+days) {
			return days, true
		} else if inEra(day) {
			return -days, true
		}
	}
	return 0, false
}

// shiftText shifts a date in ISO 8601, or a number of the mask's unit. The result is empty for any other text.
func (m *Masker) shiftText(n *Node, s string) string {
	local, _, parts := parseDate(s)
	if parts == nil {
		return m.ShiftNumber(n, s, units[n.mask.Unit])
	}
	days, ok := m.Shift(n, local.Add(-zoneOffset(s[len(parts[1]):])))
	if local = local.AddDate(0, 0, int(days)); !ok || local.Year() < 1 || local.Year() > 9999 {
		return ""
	}
	return local.Format(time.DateOnly) + s[len(time.DateOnly):]
}

// zoneOffset returns the offset at the end of a text that isoZone matches.
func zoneOffset(s string) time.Duration {
	i := strings.IndexAny(s, "+-")
	if i < 0 {
		return 0
	}
	digits := strings.Replace(s[i:], ":", "", 1) + "00"
	offset, _ := time.ParseDuration(digits[:3] + "h" + digits[3:5] + "m")
	return offset
}

// ShiftNumber applies a date mask to a number of units since 1970. The result is empty if it is no such time.
func (m *Masker) ShiftNumber(n *Node, number string, unit time.Duration) string {
	v, ok := parseDecimal(number)
	if !ok || unit == 0 {
		return ""
	}
	perDay := big.NewRat(int64(secondsPerDay*time.Second/unit), 1)
	day := Floor(v, perDay)
	if day.BitLen() > 32 {
		return ""
	}
	days, ok := m.Shift(n, time.Unix(day.Int64()*secondsPerDay, 0))
	if !ok {
		return ""
	}
	return spelledLike(number, v.Add(v, perDay.Mul(perDay, big.NewRat(days, 1))))
}
