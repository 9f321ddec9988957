package member

import (
	"strings"
	"testing"
	"time"

	"lockstep/api"
	"lockstep/cluster"
	"lockstep/internal/model"
)

//lockstep:race
func TestPlanMember(t *testing.T) {
	t.Parallel()
	one := cluster.MemberStatus{Member: cluster.Member{ID: "n1"}, Alive: true, Lanes: 4}
	two := cluster.MemberStatus{Member: cluster.Member{ID: "n2"}, Alive: true}
	dead := cluster.MemberStatus{Member: cluster.Member{ID: "n3"}}
	drained := cluster.MemberStatus{Member: cluster.Member{ID: "n4", Draining: true}, Alive: true}
	for name, c := range map[string]struct {
		kind    string
		of      cluster.MemberStatus
		all     []cluster.MemberStatus
		does    string
		refused string
	}{
		"drain":                        {api.ClusterDrain, one, []cluster.MemberStatus{one, two}, "the node's 4 lanes move", ""},
		"drain the last":               {api.ClusterDrain, one, []cluster.MemberStatus{one, dead, drained}, "", "no other node"},
		"undrain":                      {api.ClusterUndrain, drained, []cluster.MemberStatus{one, drained}, "gets lanes again", ""},
		"remove a dead one":            {api.ClusterRemove, dead, []cluster.MemberStatus{one, dead}, "no longer votes", ""},
		"remove one that is alive":     {api.ClusterRemove, two, []cluster.MemberStatus{one, two}, "", "stop its process first"},
		"drain one that is dead":       {api.ClusterDrain, dead, []cluster.MemberStatus{one, dead}, "the node's 0 lanes", ""},
		"drain beside one that leaves": {api.ClusterDrain, one, []cluster.MemberStatus{one, {Member: cluster.Member{ID: "n2", Leaving: true}, Alive: true}}, "", "no other node"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			step, err := planMember(api.ClusterOrder{Kind: c.kind, Member: c.of.ID}, c.of, c.all)
			if err != nil || !strings.Contains(step.Does, c.does) || (c.refused == "") != (step.Refused == "") || !strings.Contains(step.Refused, c.refused) {
				t.Errorf("%+v, %v; want %q, refused %q", step, err, c.does, c.refused)
			}
		})
	}
	if _, err := planMember(api.ClusterOrder{Kind: "fire", Member: "n1"}, one, nil); err == nil {
		t.Error("an order that nobody knows is planned")
	}
}

// A member's worst state is the one that is shown.
//
//lockstep:race
func TestAPIMember_State(t *testing.T) {
	t.Parallel()
	alive := func(m cluster.Member, conflict ...string) cluster.MemberStatus {
		return cluster.MemberStatus{Member: m, Alive: true, Heard: time.Second, Conflict: conflict}
	}
	for want, c := range map[string]cluster.MemberStatus{
		api.MemberAlive:    alive(cluster.Member{}),
		api.MemberUnknown:  {Heard: -1, Unknown: true},
		api.MemberSilent:   {Heard: -1},
		api.MemberConflict: alive(cluster.Member{Draining: true}, "a"),
		api.MemberLeaving:  alive(cluster.Member{Leaving: true, Draining: true}),
		api.MemberDraining: alive(cluster.Member{Draining: true}),
	} {
		if got := apiMember(c); got.State != want {
			t.Errorf("%+v is shown as %s, want %s", c, got.State, want)
		}
	}
	if m := apiMember(cluster.MemberStatus{Heard: -1}); m.HeardSeconds != nil || m.BytesPerSecond != nil {
		t.Errorf("what is not known of a silent member is shown as %+v", m)
	}
}

// The placeholder status of an unreported lane names the lane's owner.
//
//lockstep:race
func TestUnheard_SaysWhoHasTheLane(t *testing.T) {
	t.Parallel()
	top := &cluster.Topic{Identity: model.Identity{DstTopic: "copy"}}
	id := model.Lane{Link: "dr", Topic: "orders"}
	if s := unreportedStatus(id, top, cluster.Lane{Owner: "n2"}); s.State != model.StateWaiting || !strings.Contains(s.Detail, "n2") || s.SrcEnd != -1 || s.DstTopic != "copy" {
		t.Errorf("a lane of a node that has not told: %+v", s)
	}
	if s := unreportedStatus(id, top, cluster.Lane{}); !strings.Contains(s.Detail, "no node") {
		t.Errorf("a lane of nobody: %+v", s)
	}
}
