package failback

import (
	"testing"

	"lockstep/internal/model"
	"lockstep/topicsync"
)

//lockstep:race
func TestLane_WhereTheReverseLinkStarts(t *testing.T) {
	t.Parallel()
	id := model.Lane{Link: "dr-back", Topic: "primary.orders"}
	missing := func(l *lane) { l.onOldSource = false }
	for name, c := range map[string]struct {
		change                   func(*lane)
		tail                     string
		made                     topicsync.Offered
		src, dst                 int64
		keepsMap, emptied, fails bool
	}{
		"keep":                 {tail: TailKeep, src: 21, dst: 125, keepsMap: true},
		"forward":              {tail: TailForward, src: 21, dst: 125, keepsMap: true},
		"rebuild":              {tail: TailRebuild, src: 3, dst: 125, emptied: true},
		"recreated":            {change: func(l *lane) { l.recreated, l.divergence = true, divergence{Next: 3} }, src: 3},
		"missing, created":     {change: missing, made: topicsync.Offered{id: {DstTopic: "orders"}}, src: 3},
		"missing, not created": {change: missing, fails: true},
	} {
		got, ok := failedOverLane(t, c.change).turned("dr-back", c.tail, 3, c.made)
		if ok == c.fails || got.Lane != id || got.Identity.DstTopic != "orders" {
			t.Errorf("%s: got %v, for %v to %s", name, ok, got.Lane, got.Identity.DstTopic)
		}
		if ok && (got.At != model.Cursor{Src: c.src, Dst: c.dst} || (got.Forth != nil) != c.keepsMap || got.Anew != c.emptied) {
			t.Errorf("%s: got %+v, want %+v", name, got, c)
		}
	}
}
