package statelog

import (
	"testing"
	"time"

	"lockstep/internal/base/xslices"
)

func TestLost(t *testing.T) {
	t.Parallel()
	entry := func(value string, offset, second int64) Entry {
		return Entry{Key: "run/a", Value: []byte(value), Offset: offset, Time: time.Unix(second, 0)}
	}
	before := []Entry{entry("done", 10, 5)}
	for name, c := range map[string]struct {
		now  []Entry
		lost bool
	}{
		"the key is gone":                       {nil, true},
		"it is still there":                     {before, false},
		"an earlier value is left":              {[]Entry{entry("running", 8, 4)}, true},
		"one of the same millisecond is left":   {[]Entry{entry("running", 9, 5)}, true},
		"it was written after the truncation":   {[]Entry{entry("aborted", 3, 6)}, false},
		"a node with a slow clock has restored": {[]Entry{entry("done", 3, 1)}, false},
	} {
		if got := Lost(before, c.now); (len(got) == 1) != c.lost {
			t.Errorf("%s: lost %v", name, got)
		}
	}
}

//lockstep:race
func TestRemembered_HasTheNewestValuesInLogOrder(t *testing.T) {
	t.Parallel()
	l, _ := ready(t)
	l.opts.Remember = []string{"run", "stop"}
	entry := func(key, value string) Entry { return Entry{Key: key, Value: []byte(value)} }
	put(t, l, entry("run/a", "1"), entry("stop/a", "2"), entry("runner/a", "3"), entry("run/b", "4"), entry("run/a", "5"), Entry{Key: "run/b"},
		Entry{Partition: 1, Key: "run/c", Value: []byte("6")})
	follow(t, l)
	barrier(t, l)
	equal(t, "values", xslices.Map(l.Remembered(), func(e Entry) string { return string(e.Value) }), []string{"2", "5"})
}
