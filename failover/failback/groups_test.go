package failback

import (
	"strings"
	"testing"
	"time"

	"lockstep/checkpoint"
)

// The group had committed 110 on the old source, which the failover translated to 10.
//
//lockstep:race
func TestGroupHandover_MembersBlockOnlyNewerOffsets(t *testing.T) {
	t.Parallel()
	oldKey, newKey := checkpoint.Key{Topic: "orders"}, checkpoint.Key{Topic: "primary.orders"}
	groups := func(name, state string, k checkpoint.Key, offset int64) checkpoint.Picture {
		return checkpoint.Picture{Groups: map[string]checkpoint.Group{name: {State: state, Offsets: map[checkpoint.Key]checkpoint.Committed{k: {Offset: offset}}}}}
	}
	for name, c := range map[string]struct {
		offset                       int64
		state                        string
		rebuild, lost, home, blocked bool
	}{
		"unmoved":              {offset: 10, state: "Empty", home: true},
		"unmoved, members":     {offset: 10, state: "Stable", home: true},
		"moved":                {offset: 11, state: "Empty"},
		"moved, members":       {offset: 11, state: "Stable", blocked: true},
		"moved, unknown state": {offset: 11, blocked: true},
		"rebuild, members":     {offset: 10, state: "Stable", rebuild: true, blocked: true},
		"records lost":         {offset: 10, state: "Empty", lost: true},
	} {
		h := groupHandover{forwardBases: map[string]map[checkpoint.Key]checkpoint.Base{"billing": {oldKey: {Source: 110, Next: 10}}},
			lanes:        map[checkpoint.Key]*lane{newKey: failedOverLane(t, func(l *lane) { l.Lost = c.lost })},
			oldGroupName: func(group string) string { return strings.TrimPrefix(group, "primary.") }, keepsRecords: !c.rebuild}
		rows, blocked := h.plan(groups("primary.billing", "Stable", newKey, c.offset), groups("billing", c.state, oldKey, 110), time.Unix(1000, 0))
		if len(rows) != 1 {
			t.Fatalf("%s: %d rows, want 1", name, len(rows))
		}
		if b := rows[0].Base; b.Source != c.offset || b.Next != 110 || b.DstGroup != "billing" || b.Home != c.home || (len(blocked) > 0) != c.blocked {
			t.Errorf("%s: got %+v, blocked %v; want %+v", name, b, blocked, c)
		}
	}
}
