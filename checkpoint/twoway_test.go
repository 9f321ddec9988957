package checkpoint

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// opposed is the standard lane where link ba committed for billing: b.Source is on our target, b.Next on our source.
func opposed(t *testing.T, from string, b *Base) Lane {
	lane := standard(t)
	lane.opposite = &oppositeCommits{groups: map[string][]oppositeGroup{}}
	lane.opposite.add("ba", nil, map[string]map[Key]Base{from: {orders: *b}})
	return lane
}

//lockstep:race
func TestTwoWay_OnlyTheConsumersCommitsAreSynced(t *testing.T) {
	t.Parallel()
	older := func(b *Base) { b.At = b.At.Add(-time.Hour) }
	active := group(500)
	active.State = "Stable"
	for name, c := range map[string]struct {
		situation
		state         State
		write, forget bool
		again         int64
	}{
		"the opposite link's commit, and the consumer read on": {
			situation: situation{source: at(510), target: at(900), lane: opposed(t, "billing", base(500, 510))}, state: StateSynced},
		"the opposite link's commit, and the consumer rewound to ours": {
			situation: situation{source: at(510), target: at(400), base: base(410, 400).with(older), lane: opposed(t, "billing", base(500, 510))},
			state:     StateSynced, forget: true},
		"the opposite link renamed the group": {
			situation: situation{source: at(510), lane: opposed(t, "other", base(500, 510).with(func(b *Base) { b.DstGroup = "billing" }))}, state: StateSynced},
		"the consumer rewound to an old commit of the opposite link": {
			situation: situation{source: at(510), target: at(600), base: base(610, 600), lane: opposed(t, "billing", base(500, 510).with(older))},
			state:     StatePending, write: true, again: -100},
		"the consumer moved to the source": {
			situation: situation{source: at(610), target: at(500), lane: opposed(t, "billing", base(500, 510))}, state: StatePending, write: true, again: 100},
		"it has members on the target too": {
			situation: situation{source: at(610), target: &active, lane: opposed(t, "billing", base(500, 510))}, state: StateActiveOnTarget, again: 100},
		"it committed on both clusters": {
			situation: situation{source: at(610), target: at(700), lane: opposed(t, "billing", base(500, 510))}, state: StateExistsOnTarget, again: -100},
	} {
		r := c.row(t)
		if r.State != c.state || r.Write != c.write || r.Save != c.write || r.Forget != c.forget || r.Again != c.again {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

//lockstep:race
func TestTwoWay_WithoutTheInverseMap(t *testing.T) {
	t.Parallel()
	gone := inverseLane("orders", &Inverse{Link: "ba"})
	failing := func(err error) Lane { return inverseLane("orders", &Inverse{Link: "ba", Err: err}) }
	for name, c := range map[string]struct {
		situation
		state  State
		write  bool
		again  int64
		detail string
	}{
		"the source is gone":      {situation: situation{source: at(510), target: at(500), lane: gone}, state: StateSynced},
		"and the commit was lost": {situation: situation{source: at(510), lane: gone}, state: StatePending, write: true, again: 500},
		"and the group was moved": {situation: situation{source: at(510), target: at(545), lane: gone}, state: StateMovedOnTarget, again: -45},
		"a newer offset":          {situation: situation{source: at(610), target: at(500), lane: gone}, state: StateSourceUnreadable, detail: "610"},
		"unreadable":              {situation: situation{source: at(510), target: at(500), lane: failing(errAway)}, state: StateSourceUnreadable, detail: errAway.Error()},
		"not authorized": {situation: situation{source: at(510), target: at(500), lane: failing(fmt.Errorf("read: %w", kerr.TopicAuthorizationFailed))},
			state: StateNotAuthorized, detail: "TOPIC_AUTHORIZATION_FAILED"},
	} {
		c.base = base(510, 500)
		r := c.row(t)
		if r.State != c.state || r.Write != c.write || r.Translated != 500 || r.Again != c.again || !strings.Contains(r.Detail, c.detail) {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

func TestTwoWay_TargetOffsetUnknown(t *testing.T) {
	t.Parallel()
	older := func(b *Base) { b.At = b.At.Add(-time.Hour) }
	unstable := group(600)
	unstable.Offsets = nil
	unstable.Unstable = map[Key]error{orders: kerr.UnstableOffsetCommit}
	for name, c := range map[string]struct {
		base   *Base
		lane   Lane
		state  State
		forget bool
	}{
		"no inverse map":            {base: base(510, 500), lane: inverseLane("orders", &Inverse{Link: "ba"}), state: StateTargetUnreadable},
		"this link's base is newer": {base: base(610, 600), lane: opposed(t, "billing", base(500, 510).with(older)), state: StateTargetUnreadable},
		// In these cases there is nothing to commit, whatever the target has.
		"this link's base is older": {base: base(410, 400).with(older), lane: opposed(t, "billing", base(500, 510)), state: StateSynced, forget: true},
		"this link has no base":     {lane: opposed(t, "billing", base(500, 510)), state: StateSynced},
	} {
		for why, s := range map[string]situation{
			"no coordinator":   {source: at(510), base: c.base, lane: c.lane, targetFailed: kerr.CoordinatorNotAvailable},
			"open transaction": {source: at(510), base: c.base, lane: c.lane, target: &unstable},
		} {
			if r := s.row(t); !r.TargetUnknown || r.State != c.state || r.Forget != c.forget || r.Write || r.Again != 0 {
				t.Errorf("%s, %s: %#v", name, why, r)
			}
		}
	}
}
