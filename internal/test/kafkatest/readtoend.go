package kafkatest

import (
	_ "embed" // for the Python program
	"strconv"
	"strings"
	"testing"
)

//go:embed python/read_to_end.py
var pythonReadToEnd string

// ReadToEndInJava has Java's consumer read partition 0 up to its end, once from each offset. Each pass returns a line
// "OFFSET VALUE" for each record, and then "end OFFSET". An offset that is out of range fails the test.
func ReadToEndInJava(t testing.TB, c Target, topic, isolationLevel string, from ...int64) []string {
	t.Helper()
	return newProgram(t, "ReadToEnd.java").Run(t, "", "ReadToEnd", readToEndArgs(c, topic, isolationLevel, from)...)
}

// ReadToEndInPython is ReadToEndInJava with librdkafka's consumer.
func ReadToEndInPython(t testing.TB, c Target, topic, isolationLevel string, from ...int64) []string {
	t.Helper()
	args := append([]string{"-I", "-c", pythonReadToEnd}, readToEndArgs(c, topic, isolationLevel, from)...)
	return strings.Split(strings.TrimSpace(execute(t, "", loadPython(t), args...)), "\n")
}

func readToEndArgs(c Target, topic, isolationLevel string, from []int64) []string {
	args := []string{strings.Join(c.Brokers(), ","), topic, isolationLevel}
	for _, offset := range from {
		args = append(args, strconv.FormatInt(offset, 10))
	}
	return args
}
