package member

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockstep/cluster"
	"lockstep/internal/model"
)

//lockstep:race
func TestSplitLaneOrder_ByOwner(t *testing.T) {
	t.Parallel()
	v := ordersView(cluster.Lane{Owner: "n1", Next: "n2"}, cluster.Lane{Owner: "n2"}, cluster.Lane{Owner: "n1"}, cluster.Lane{})
	order := func(partitions ...int32) model.Order {
		o := model.Order{Kind: model.OrderRetry, DryRun: true}
		for _, p := range partitions {
			o.Lanes = append(o.Lanes, model.LaneRef{Topic: "orders", Partition: p})
		}
		return o
	}
	for name, c := range map[string]struct {
		order model.Order
		want  map[string]model.Order // nil for an error
	}{
		"two owners":        {order(0, 1, 2), map[string]model.Order{"n1": order(0, 2), "n2": order(1)}},
		"a moving lane":     {order(0), map[string]model.Order{"n1": order(0)}},
		"an unowned lane":   {order(0, 3), nil},
		"no such partition": {order(4), nil},
	} {
		got, err := splitLaneOrder(c.order, "dr", v)
		if diff := cmp.Diff(c.want, got); diff != "" || (err != nil) != (c.want == nil) {
			t.Errorf("%s: error %v, -want +got:\n%s", name, err, diff)
		}
	}
}

//lockstep:race
func TestSplitTopicOrder_ByOwner(t *testing.T) {
	t.Parallel()
	on := func(topic, node string) model.LaneStatus {
		return model.LaneStatus{Lane: model.Lane{Topic: topic}, Node: node}
	}
	lanes := []model.LaneStatus{on("a", "n1"), on("a", "n1"), on("a", "n2"), on("b", "n1"), on("c", "")}
	order := func(topics ...string) model.Order {
		return model.Order{Kind: model.OrderRetry, DryRun: true, Topics: topics}
	}
	for name, c := range map[string]struct {
		order model.Order
		want  map[string]model.Order // nil for an error
	}{
		"the whole link":     {order(), map[string]model.Order{"n1": order(), "n2": order()}},
		"one topic":          {order("b"), map[string]model.Order{"n1": order("b")}},
		"two topics":         {order("b", "a"), map[string]model.Order{"n1": order("a", "b"), "n2": order("a")}},
		"an unknown topic":   {order("a", "x"), nil},
		"only unowned lanes": {order("c"), nil},
	} {
		got, err := splitTopicOrder(c.order, "dr", lanes)
		if diff := cmp.Diff(c.want, got); diff != "" || (err != nil) != (c.want == nil) {
			t.Errorf("%s: error %v, -want +got:\n%s", name, err, diff)
		}
	}
}

//lockstep:race
func TestIsPendingOnOther_ByNodeAndState(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		node          string
		state         model.State
		topics        []string
		pause, resume bool
	}{
		{"n2", model.StateCopying, nil, true, false},
		{"n2", model.StateDraining, nil, true, false},
		{"n2", model.StatePaused, nil, false, true},
		{"n2", model.StateStopped, nil, false, false},
		{"n2", model.StateWaiting, nil, false, false},
		{"n2", model.StateCopying, []string{"orders"}, true, false},
		{"n2", model.StateCopying, []string{"other"}, false, false},
		{"n1", model.StateCopying, nil, false, false},
		{"", model.StatePaused, nil, false, false},
	} {
		s := model.LaneStatus{Lane: model.Lane{Topic: "orders"}, Node: c.node, State: c.state}
		pause := isPendingOnOther(model.Order{Kind: model.OrderPause, Topics: c.topics}, s, "n1")
		resume := isPendingOnOther(model.Order{Kind: model.OrderResume, Topics: c.topics}, s, "n1")
		if pause != c.pause || resume != c.resume {
			t.Errorf("%+v: got pause %t, resume %t", c, pause, resume)
		}
	}
}
