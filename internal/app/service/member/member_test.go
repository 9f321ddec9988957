package member

import (
	"strings"
	"testing"

	"lockstep/cluster"
)

//lockstep:race
func TestCheckJoined_NamesTheFirstObstacle(t *testing.T) {
	t.Parallel()
	formed := &cluster.View{Cluster: "c", Config: map[string]string{"k": "a"}, Members: map[string]cluster.Member{
		"n1": {File: map[string]string{"k": "a"}},
		"n2": {File: map[string]string{"k": "b"}},
	}}
	for name, c := range map[string]struct {
		view         *cluster.View
		self, leader string
		leaving      bool
		want         string
	}{
		"a member":           {formed, "n1", "n1", false, ""},
		"in config_conflict": {formed, "n2", "n1", false, ""},
		"not registered":     {formed, "n3", "n1", false, "not a member"},
		"quorum lost":        {formed, "n1", "", false, "no leader"},
		"no cluster yet":     {&cluster.View{}, "n1", "", false, "majority"},
		"stopping":           {formed, "n1", "", true, "stopping"},
	} {
		err := checkJoined(c.view, c.self, c.leader, c.leaving)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

//lockstep:race
func TestHasActiveLinkConfig_OnlyTheLinksKeysCount(t *testing.T) {
	t.Parallel()
	type digest = map[string]string
	for name, c := range map[string]struct {
		active, own digest
		want        bool
	}{
		"equal":               {digest{"links[dr].rules": "a"}, digest{"links[dr].rules": "a"}, true},
		"none is active yet":  {nil, digest{"links[dr].rules": "a"}, true},
		"other rules":         {digest{"links[dr].rules": "a"}, digest{"links[dr].rules": "b"}, false},
		"missing rules":       {digest{"links[dr].rules": "a"}, digest{}, false},
		"extra rules":         {digest{}, digest{"links[dr].rules": "a"}, false},
		"a similar link name": {digest{"links[dr2].rules": "a"}, digest{"links[dr2].rules": "b"}, true},
	} {
		if got := hasActiveLinkConfig(&cluster.View{Config: c.active}, c.own, "dr"); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
}
