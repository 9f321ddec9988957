package kafkatest

import (
	"strconv"
	"testing"
)

// Measure reports a time or a CPU cost without judging it. The figure's name ends in its unit and has no spaces.
// `make bench CASE=limits` runs the test alone and compares the largest value reported with the limit in bench/limits.go.
func Measure(t testing.TB, figure string, value float64) {
	t.Attr(figure, strconv.FormatFloat(value, 'g', 6, 64))
}
