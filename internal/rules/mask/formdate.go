package mask

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// dateLayouts are the usual spellings of a date. Where a text fits several, the first that writes it exactly counts.
var dateLayouts = []string{
	time.DateOnly, "2006/01/02", "2006.01.02", "20060102", "02.01.2006", "2.1.2006", "02.01.06", "02-01-2006", "01-02-2006",
	"02/01/2006", "01/02/2006", "2/1/2006", "1/2/2006", "02/01/06", "01/02/06", "2/1/06", "1/2/06",
	"02 Jan 2006", "2 Jan 2006", "02-Jan-2006", "Jan 2, 2006", "Jan 02, 2006", "2 January 2006", "January 2, 2006", "Mon, 02 Jan 2006", "Mon, 2 Jan 2006",
	"[2006,1,2]", "--01-02", "[2006,1]", "2006-01", "01/2006", "01/06", "2006",
}

// What may follow a date or a time's minutes stays in clear, so these patterns admit nothing else.
const (
	zoneName         = `(?:Africa|America|Asia|Atlantic|Australia|Etc|Europe|Indian|Pacific)(?:/[A-Z][\w+-]+){1,2}`
	afterMinutes     = `(?::\d\d)?(?:[.,]\d{1,9})?(?:[ \x{202f}][AP]M)?(?: ?(?:Z|UTC|GMT|[+-]\d\d(?::?\d\d)?))?(?:\[(?:UTC|` + zoneName + `)\])?`
	afterListMinutes = `(?:,\s*[1-5]?\d(?:,\s*(?:0|[1-9]\d{0,8}))?)?\s*\]`
)

var (
	datedText = regexp.MustCompile(`^([\w ,./-]{4,18}?)((?:T|,? )\d\d?:\d\d` + afterMinutes + `|T\d{6}Z?|Z)?$`)
	datedList = regexp.MustCompile(`^(\[\s*\d{4}(?:,\s*\d\d?){1,2})(\s*\]|,\s*(?:1?\d|2[0-3]),\s*[1-5]?\d` + afterListMinutes + `)$`)
	clock     = regexp.MustCompile(`^((?:[01]\d|2[0-3])(?::[0-5]\d){1,2})(?:\.\d{1,9})?(?:Z|[+-]\d\d:\d\d)?$`)
	clockList = regexp.MustCompile(`^\[\s*(1?\d|2[0-3]),\s*([1-5]?\d)` + afterListMinutes + `$`)
	digitRuns = regexp.MustCompile(`\d+`)
)

// spelledDate is a date in one of dateLayouts.
type spelledDate struct {
	day      time.Time
	layout   string
	readings uint64 // has a bit for each layout that can parse it, as both d/m/y and m/d/y can 01/02/1990
	rest     string // the time of day and the zone, or the end of a list
}

func readDate(s string) (d spelledDate, ok bool) {
	const longest = 100
	var text string
	if len(s) > longest || !strings.ContainsAny(s, "0123456789") {
		return d, false
	} else if parts := datedList.FindStringSubmatch(s); parts != nil {
		text, d.rest = strings.Join(strings.Fields(parts[1]), "")+"]", parts[2]
	} else if parts := datedText.FindStringSubmatch(s); parts != nil {
		text, d.rest = parts[1], parts[2]
	} else {
		return d, false
	}
	marks := punctuation(text)
	for i, layout := range dateLayouts {
		if punctuation(layout) != marks { // which saves most of the parsing
			continue
		}
		day, err := time.Parse(layout, text)
		if err != nil {
			continue
		}
		d.readings |= 1 << i
		if d.layout == "" && day.Format(layout) == text {
			d.day, d.layout = day, layout
		}
	}
	// Mere numbers are dates only in the years that records usually have.
	plausible := 1900 <= d.day.Year() && d.day.Year() < 2100 || d.hasDay() && marks != 0 && s[0] != '['
	return d, d.layout != "" && plausible
}

// punctuation returns the last eight bytes of s that are neither letters nor digits.
func punctuation(s string) (marks uint64) {
	for _, c := range []byte(s) {
		if c < '0' || c == '[' || c == ']' {
			marks = marks<<8 | uint64(c)
		}
	}
	return marks
}

func (d spelledDate) hasDay() bool {
	return strings.Contains(strings.Replace(d.layout, "2006", "", 1), "2")
}

func (d spelledDate) hasTime() bool { return strings.ContainsAny(d.rest, "0123456789") }

func (d spelledDate) form(s string) Form {
	f := Form{Name: FormDate, Example: time.Date(1990, 1, 31, 0, 0, 0, 0, time.UTC).Format(d.layout), replace: (*Masker).otherDate}
	switch {
	case d.hasTime() && s[0] == '[':
		f.Example = strings.TrimSuffix(f.Example, "]") + ",12,0]"
	case d.hasTime() && d.rest[0] == 'T':
		f.Example += "T12:00:00"
	case d.hasTime():
		f.Example += " 12:00"
	}
	if IsDate(s) {
		f.Masks = byHash
	}
	f.Fits = func(s string) bool {
		other, _ := readDate(s)
		return other.readings&(1<<slices.Index(dateLayouts, d.layout)) != 0 && other.hasTime() == d.hasTime()
	}
	return f
}

// otherDate moves a day or a month within its year, and a year within its decade. The result has the same readings as s, so it
// is valid whichever one its readers use, and no other text has the same result.
func (m *Masker) otherDate(s string) string {
	d, _ := readDate(s)
	year := d.day.Year()
	start, at, n := year, d.day.YearDay()-1, time.Date(year, 12, 31, 0, 0, 0, 0, time.UTC).YearDay()
	nth := func(i int) time.Time { return time.Date(year, 1, 1+i, 0, 0, 0, 0, time.UTC) }
	switch {
	case d.layout == "2006":
		start, at, n = year-year%10, year%10, 10
		nth = func(i int) time.Time { return d.day.AddDate(i-year%10, 0, 0) }
	case !d.hasDay():
		at, n = int(d.day.Month())-1, 12
		nth = func(i int) time.Time { return time.Date(year, time.Month(1+i), 1, 0, 0, 0, 0, time.UTC) }
	}
	next := m.cycle(fmt.Sprint(n, " dates from ", start), n)
	for i := next[at]; ; i = next[i] { // it ends, at the latest at the original
		text := d.respell(s, nth(i))
		if other, _ := readDate(text); other.layout == d.layout && other.readings == d.readings {
			return text
		}
	}
}

// shiftSpelled gives a date the day that the date mask would, or returns "" if the mask has no days or that day does not fit.
func (m *Masker) shiftSpelled(n *Node, s string) string {
	if n.mask.Days == 0 || m.Distinct {
		return ""
	}
	d, ok := readDate(s)
	if !ok || IsDate(s) {
		return m.shiftText(n, s)
	}
	days, ok := m.Shift(n, d.day)
	text := d.respell(s, d.day.AddDate(0, 0, int(days)))
	if other, _ := readDate(text); !ok || !d.hasDay() || other.readings&d.readings != d.readings {
		return ""
	}
	return text
}

// respell returns s, which d was read from, with another day.
func (d spelledDate) respell(s string, day time.Time) string {
	if s[0] == '[' {
		return withNumbers(s, digitRuns.FindAllString(day.Format(d.layout), -1)...)
	}
	return day.Format(d.layout) + d.rest
}

// otherTime replaces the hour, the minute and the second. In a list, which may hold other numbers by chance, it replaces the nanoseconds too.
func (m *Masker) otherTime(s string) string {
	numbers, layout := digitRuns.FindAllString(s, -1), "%d"
	if s[0] != '[' {
		numbers, layout = strings.Split(clock.FindStringSubmatch(s)[1], ":"), "%02d"
	}
	before := "time"
	for i, number := range numbers {
		v, _ := strconv.Atoi(number)
		if sizes := [...]int{24, 60, 60}; i < len(sizes) {
			numbers[i] = fmt.Sprintf(layout, m.cycle(before, sizes[i])[v])
		} else {
			numbers[i] = fmt.Sprint(m.Within(int64(v), 0, int64(time.Second)-1))
		}
		before += " " + number
	}
	return withNumbers(s, numbers...)
}

// withNumbers replaces the first numbers in s.
func withNumbers(s string, numbers ...string) string {
	return digitRuns.ReplaceAllStringFunc(s, func(number string) string {
		if len(numbers) > 0 {
			number, numbers = numbers[0], numbers[1:]
		}
		return number
	})
}
