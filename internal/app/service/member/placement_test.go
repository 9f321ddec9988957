package member

import (
	"slices"
	"testing"

	"lockstep/cluster"
	"lockstep/internal/model"
	"lockstep/topicsync"
)

// ordersView returns a view in which the link dr has the topic orders, with mirror 1 on the cluster "backup".
func ordersView(lanes ...cluster.Lane) *cluster.View {
	return &cluster.View{Topics: map[cluster.TopicKey]*cluster.Topic{
		{Link: "dr", Topic: "orders"}: {Identity: model.Identity{Dst: model.TopicID{1}}, Limits: []byte("1"), Target: "backup", Lanes: lanes},
	}}
}

// readyLane returns partition 0 of orders with the given topic id of its mirror.
func readyLane(mirror byte) topicsync.Ready {
	return topicsync.Ready{Lane: model.Lane{Link: "dr", Topic: "orders"}, Identity: model.Identity{Dst: model.TopicID{mirror}}}
}

// A new leader offers only changes, and does not move the start of a lane that the cluster knows.
func TestDecideOffer_AfterALeaderChange(t *testing.T) {
	t.Parallel()
	offered := cluster.Lane{Offered: true}
	for name, c := range map[string]struct {
		lane           cluster.Lane
		mirror         byte
		limits, target string
		needed, born   bool
	}{
		"unchanged":          {offered, 1, "1", "backup", false, false},
		"other limits":       {offered, 1, "2", "backup", true, false},
		"other limits, born": {cluster.Lane{Offered: true, Born: true}, 1, "2", "backup", true, true},
		"was gone":           {cluster.Lane{Offered: true, Gone: "x"}, 1, "1", "backup", true, false},
		"never offered":      {cluster.Lane{}, 1, "1", "backup", true, true},
		"other mirror":       {offered, 2, "1", "backup", true, true},
		"other target":       {offered, 1, "1", "other", true, true},
	} {
		needed, born := decideOffer(ordersView(c.lane), readyLane(c.mirror), []byte(c.limits), c.target, true)
		if needed != c.needed || born != c.born {
			t.Errorf("%s: needed %t, born %t; want %t, %t", name, needed, born, c.needed, c.born)
		}
	}
}

// A partition that is newer than the link is copied from its first record. For all others, the link's start applies.
func TestDecideOffer_StartOfANewLane(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ createdLater, selectedLater, startedEarlier, born bool }{
		"found at the link's first start": {},
		"created under this leader":       {createdLater: true, born: true},
		"created between two leaders":     {startedEarlier: true, born: true},
		"selected by a reload":            {startedEarlier: true, selectedLater: true},
	} {
		r := topicsync.Ready{BornAfterStart: c.createdLater, Chosen: c.selectedLater}
		if needed, born := decideOffer(&cluster.View{}, r, nil, "backup", c.startedEarlier); !needed || born != c.born {
			t.Errorf("%s: needed %t, born %t; want true, %t", name, needed, born, c.born)
		}
	}
}

//lockstep:race
func TestLanesLostWithMirror_OnlyIfItWasRecreated(t *testing.T) {
	t.Parallel()
	v := ordersView(cluster.Lane{Offered: true}, cluster.Lane{Offered: true}, cluster.Lane{}, cluster.Lane{Offered: true, Gone: "x"})
	for name, c := range map[string]struct {
		mirror byte
		target string
		want   []model.Lane
	}{
		"recreated with one partition": {2, "backup", []model.Lane{{Link: "dr", Topic: "orders", Partition: 1}}},
		"the same mirror":              {1, "backup", nil},
		"no topic id":                  {0, "backup", nil},
		"another target":               {2, "other", nil},
	} {
		if got := lanesLostWithMirror(v, []topicsync.Ready{readyLane(c.mirror)}, c.target); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
