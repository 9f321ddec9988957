package member

import (
	"testing"

	"lockstep/cluster"
	"lockstep/internal/model"
)

//lockstep:race
func TestDecideUpdate_PassesEachChangeOnce(t *testing.T) {
	t.Parallel()
	topic := &cluster.Topic{Identity: model.Identity{Dst: model.TopicID{1}}}
	recreated := &cluster.Topic{Identity: model.Identity{Dst: model.TopicID{2}}}
	limited := &cluster.Topic{Identity: topic.Identity, Limits: []byte("{}")}
	live := cluster.Lane{Epoch: 7}
	deleted := cluster.Lane{Epoch: 7, Gone: string(model.ReasonSourceDeleted)}
	lost := cluster.Lane{Epoch: 7, Gone: string(model.ReasonTargetLost)}
	running := specOf(topic, live)
	for name, c := range map[string]struct {
		last, spec laneSpec
		want       laneUpdate
	}{
		"newly assigned":          {laneSpec{}, running, updateOffer},
		"unchanged":               {running, running, updateNone},
		"a move is planned":       {running, specOf(topic, cluster.Lane{Epoch: 7, Next: "n2"}), updateNone},
		"assigned again":          {running, specOf(topic, cluster.Lane{Epoch: 8}), updateOffer},
		"other limits":            {running, specOf(limited, live), updateOffer},
		"mirror recreated":        {running, specOf(recreated, live), updateOffer},
		"source deleted":          {running, specOf(topic, deleted), updateGone},
		"source deleted earlier":  {laneSpec{}, specOf(topic, deleted), updateDeletedEarlier},
		"mirror lost earlier":     {laneSpec{}, specOf(topic, lost), updateGone},
		"only other lanes return": {specOf(topic, lost), specOf(recreated, lost), updateNone},
		"the lane returns":        {specOf(topic, lost), specOf(recreated, live), updateOffer},
	} {
		had := c.last != laneSpec{}
		if got := decideUpdate(c.spec, c.last, had, true); got != c.want {
			t.Errorf("%s: update %d, want %d", name, got, c.want)
		}
		if got := decideUpdate(c.spec, c.last, had, false); got != updateNone {
			t.Errorf("%s: update %d without the active configuration", name, got)
		}
	}
}

func TestDecideDuty_FollowsAPlannedMove(t *testing.T) {
	t.Parallel()
	release := cluster.Lane{Owner: "a", Next: "b", Release: true}
	for name, c := range map[string]struct {
		lane               cluster.Lane
		stopBegan, stopped bool // on node a
		a, b               duty
	}{
		"no owner":       {a: dutyNone, b: dutyNone},
		"no move":        {lane: cluster.Lane{Owner: "a"}, a: dutyCopy, b: dutyNone},
		"planned":        {lane: cluster.Lane{Owner: "a", Next: "b"}, a: dutyCopy, b: dutyPrepare},
		"release is set": {lane: release, a: dutyStop, b: dutyStayPrepared},
		"stopping":       {lane: release, stopBegan: true, a: dutyNone, b: dutyStayPrepared},
		"stopped":        {lane: release, stopBegan: true, stopped: true, a: dutyReportReleased, b: dutyStayPrepared},
		"moved":          {lane: cluster.Lane{Owner: "b"}, a: dutyNone, b: dutyCopy},
		"no next owner":  {lane: cluster.Lane{Owner: "a", Release: true}, a: dutyStop, b: dutyNone},
	} {
		a := decideDuty(c.lane, "a", c.stopBegan, c.stopped)
		b := decideDuty(c.lane, "b", false, false)
		if a != c.a || b != c.b {
			t.Errorf("%s: the duties are %d and %d, want %d and %d", name, a, b, c.a, c.b)
		}
	}
}
