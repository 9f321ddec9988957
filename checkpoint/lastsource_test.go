package checkpoint

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
)

// A group that cannot be read has not vanished.
//
//lockstep:race
func TestOrLast_GroupsThatTheSourceDoesNotTellOf(t *testing.T) {
	t.Parallel()
	k, broken := Key{Topic: "orders"}, errors.New("NOT_COORDINATOR")
	at := func(offset int64) Group { return Group{Offsets: map[Key]Committed{k: {Offset: offset}}} }
	last := Picture{Groups: map[string]Group{"read": at(1), "failed": at(2), "gone": at(3)}}
	for name, c := range map[string]struct {
		now    Picture
		err    error
		want   map[string]int64
		unread string
	}{
		"all is told":     {now: Picture{Groups: map[string]Group{"read": at(10), "new": at(11)}}, want: map[string]int64{"read": 10, "new": 11}},
		"one fails":       {now: Picture{Groups: map[string]Group{"read": at(10)}, Failed: map[string]error{"failed": broken}}, want: map[string]int64{"read": 10, "failed": 2}, unread: "group failed: NOT_COORDINATOR"},
		"not all listed":  {now: Picture{Groups: map[string]Group{"read": at(10)}, Partial: broken}, want: map[string]int64{"read": 10, "failed": 2, "gone": 3}, unread: "NOT_COORDINATOR"},
		"nothing is told": {err: broken, want: map[string]int64{"read": 1, "failed": 2, "gone": 3}, unread: "NOT_COORDINATOR"},
	} {
		p, unread := OrLast(c.now, c.err, last)
		got := make(map[string]int64)
		for _, g := range slices.Sorted(maps.Keys(p.Groups)) {
			got[g] = p.Groups[g].Offsets[k].Offset
		}
		if !maps.Equal(got, c.want) || (unread == nil) != (c.unread == "") || unread != nil && !strings.Contains(unread.Error(), c.unread) {
			t.Errorf("%s: groups %v, unread %v; want %v, %q", name, got, unread, c.want, c.unread)
		}
	}
}
