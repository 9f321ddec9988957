package service_test

import (
	"fmt"
	"testing"
	"time"

	"lockstep/api"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

//lockstep:race
func TestPlacement_OneNode(t *testing.T) {
	t.Parallel()
	checkPlacement(t, 1)
}

func TestPlacement_ThreeNodes(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	checkPlacement(t, 3)
}

// checkPlacement checks that nodes share the lanes evenly and give the same responses, whichever is asked.
func checkPlacement(t *testing.T, size int) {
	const partitions = 6
	src, dst := kafkatest.FakePair(t)
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Partitions: partitions})
	for p := range int32(partitions) {
		kafkatest.Produce(t, src, "orders", p, kafkatest.Records(20, 1))
	}
	var nodes []*servicetest.Node
	if link := servicetest.LinkLine("dr", "orders"); size == 1 {
		nodes = append(nodes, servicetest.StartBetween(t, src, dst, link))
	} else {
		nodes = servicetest.StartCluster(t, src, dst, link, size)
	}
	all := func(state string) (lanes []string) {
		for p := range partitions {
			lanes = append(lanes, fmt.Sprintf("dr:orders/%d %s", p, state))
		}
		return lanes
	}
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		lanes, err := nodes[0].Client.Lanes(t.Context(), "dr")
		owners := make(map[string]int)
		for _, l := range lanes {
			owners[l.Node]++
		}
		return len(owners) == size && owners[lanes[0].Node] == partitions/size, fmt.Sprintf("lanes by node: %v, %v", owners, err)
	})
	for _, n := range nodes {
		n.Await(all("copying")...)
		checkNode(t, n, size, partitions)
	}
	for i, step := range []struct {
		kind  model.OrderKind
		state string
	}{{model.OrderPause, "paused"}, {model.OrderResume, "copying"}} {
		n := nodes[i%size] // of two different nodes at least one is not the leader
		if steps, err := n.Client.Order(t.Context(), "dr", model.Order{Kind: step.kind, By: "test"}); err != nil || len(steps) == 0 || !steps[0].Done {
			t.Fatalf("%s: %+v, %v", step.kind, steps, err)
		}
		n.Await(all(step.state)...)
	}
	kafkatest.MustEqual(t, src, dst, []kafkatest.Pair{{Src: "orders", Dst: "orders"}})
}

// checkNode checks that a node is ready, lists its cluster if it has one, and translates an offset of every partition.
func checkNode(t *testing.T, n *servicetest.Node, size int, partitions int32) {
	t.Helper()
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		err := n.Client.Ready(t.Context())
		return err == nil, fmt.Sprint(err)
	})
	if c, err := n.Client.Cluster(t.Context()); size == 1 && err == nil || size > 1 && len(c.Members) != size {
		t.Errorf("cluster: %+v, %v", c, err)
	}
	for p := range partitions {
		got, err := n.Client.Translate(t.Context(), "dr", api.TranslateRequest{Offsets: []api.Position{{Topic: "orders", Partition: p, Offset: 20}}})
		if err != nil || len(got) != 1 || got[0].State != api.OffsetExact {
			t.Errorf("translate partition %d: %+v, %v", p, got, err)
		}
	}
}
