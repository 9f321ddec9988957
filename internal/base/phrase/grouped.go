package phrase

import "strconv"

// Grouped prints a count with separators, as 12,345,678.
func Grouped(n int64) string {
	s := strconv.FormatInt(n, 10)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// GroupedCount is Count with thousands separators, as "1,200 lanes".
func GroupedCount[N int | int64](n N, what string) string {
	return Grouped(int64(n)) + " " + plural(n, what)
}
