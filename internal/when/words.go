package when

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// amountInWords is a number and the name of a unit, with what may join it to the next.
var amountInWords = regexp.MustCompile(`(?i)^(\d+(?:\.\d+)?|an? |one )[ -]*([a-z]+)[ ,]*(?:and )?`)

// unitsInWords gives each name of a unit as a multiple of one that ParseUnits reads.
var unitsInWords = []struct {
	names  string
	factor float64
	unit   string
}{
	{"ms msec msecs milli millis millisecond milliseconds", 1, "ms"},
	{"s sec secs second seconds", 1, "s"},
	{"m min mins minute minutes", 1, "m"},
	{"h hr hrs hour hours", 1, "h"},
	{"d day days", 1, "d"},
	{"w wk wks week weeks", 7, "d"},
	{"mo mon month months", 30, "d"},
	{"y yr yrs year years", 365, "d"},
}

// Suggest returns how ParseUnits spells a duration that is written in words: 30d for "30 days". It returns "" if there is none.
func Suggest(text string) string {
	rest := strings.TrimPrefix(strings.TrimSpace(text), "every ")
	rest = cmp.Or(map[string]string{"hourly": "1h", "daily": "1d", "weekly": "1w", "monthly": "1mo"}[strings.ToLower(rest)], rest)
	amounts := map[string]float64{}
	for rest != "" {
		m := amountInWords.FindStringSubmatch(rest)
		if m == nil || !addAmount(amounts, m[1], m[2]) {
			return ""
		}
		rest = rest[len(m[0]):]
	}
	var spelled string
	for _, unit := range []string{"d", "h", "m", "s", "ms"} {
		if n, ok := amounts[unit]; ok {
			spelled += strconv.FormatFloat(n, 'g', 12, 64) + unit
		}
	}
	if _, err := parseUnits(spelled); err != nil {
		return ""
	}
	return spelled
}

// addAmount adds number of the named unit to amounts, and reports whether name is a unit. M is not: it could mean minutes or months.
func addAmount(amounts map[string]float64, number, name string) bool {
	n, err := strconv.ParseFloat(number, 64)
	if err != nil { // a, an or one
		n = 1
	}
	for _, u := range unitsInWords {
		if name != "M" && slices.Contains(strings.Fields(u.names), strings.ToLower(name)) {
			amounts[u.unit] += n * u.factor
			return true
		}
	}
	return false
}

// Hint returns "; did you mean 30d?" for a duration in words, and otherwise "".
func Hint(text string) string {
	if spelled := Suggest(text); spelled != "" {
		return "; did you mean " + spelled + "?"
	}
	return ""
}
