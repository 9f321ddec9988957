package quiet

import (
	"errors"
	"testing"
	"time"

	"lockstep/internal/kafka"
)

//lockstep:race
func TestProgress_QuietOnlyWithoutWrites(t *testing.T) {
	t.Parallel()
	type endsPoll struct {
		Poll
		at time.Time
	}
	poll := func(second, end int64) endsPoll {
		return endsPoll{Poll{Ends: map[kafka.Part]int64{{Topic: "orders"}: end}}, time.Unix(second, 0)}
	}
	failed := endsPoll{Poll{Err: errors.New("down")}, time.Unix(10, 0)}
	open := poll(10, 5)
	open.Open = map[kafka.Part]int64{{Topic: "orders"}: 4}
	const written, transaction = "orders/0 went from 5 to 6", "a transaction is open in orders/0"
	for name, c := range map[string]struct {
		polls []endsPoll
		quiet bool
		why   string
	}{
		"no writes":                    {[]endsPoll{poll(0, 5), poll(10, 5)}, true, ""},
		"too early":                    {[]endsPoll{poll(0, 5), poll(9, 5)}, false, ""},
		"only one poll":                {[]endsPoll{poll(10, 5)}, false, ""},
		"soon after a write":           {[]endsPoll{poll(0, 5), poll(1, 6), poll(10, 6)}, false, written},
		"long after a write":           {[]endsPoll{poll(0, 5), poll(1, 6), poll(11, 6)}, true, written},
		"write in the last interval":   {[]endsPoll{poll(0, 5), poll(9, 5), poll(10, 6)}, false, written},
		"open transaction":             {[]endsPoll{poll(0, 5), open}, false, transaction},
		"soon after a transaction":     {[]endsPoll{poll(0, 5), open, poll(19, 5)}, false, transaction},
		"error":                        {[]endsPoll{poll(0, 5), failed}, false, "down"},
		"only one poll after an error": {[]endsPoll{poll(0, 5), failed, poll(20, 5)}, false, "down"},
		"soon after an error":          {[]endsPoll{failed, poll(11, 5), poll(19, 5)}, false, "down"},
		"long after an error":          {[]endsPoll{failed, poll(11, 5), poll(21, 5)}, true, "down"},
	} {
		s := progress{since: time.Unix(0, 0)}
		for _, p := range c.polls {
			s = s.after(p.Poll, p.at, 10*time.Second)
		}
		if s.quiet != c.quiet || s.why != c.why {
			t.Errorf("%s: got %v, %q; want %v, %q", name, s.quiet, s.why, c.quiet, c.why)
		}
	}
}
