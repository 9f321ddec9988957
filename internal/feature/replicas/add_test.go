package replicas

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/config"
	"lockstep/internal/kafka"
)

func topicWith(replicas ...[]int32) map[string]kafka.TopicMeta {
	t := kafka.TopicMeta{Name: "orders"}
	for p, ids := range replicas {
		t.Parts = append(t.Parts, kafka.PartMeta{Partition: int32(p), Replicas: ids})
	}
	return map[string]kafka.TopicMeta{t.Name: t}
}

func TestPlan_PlacesReplicas(t *testing.T) {
	t.Parallel()
	racks := kafka.Brokers{{ID: 1, Rack: "a"}, {ID: 2, Rack: "a"}, {ID: 3, Rack: "b"}, {ID: 4, Rack: "b"}, {ID: 5, Rack: "c", Down: true}}
	plain := kafka.Brokers{{ID: 1}, {ID: 2}, {ID: 3, Down: true}, {ID: 4}, {ID: 5}}
	type ids = []int32
	for name, c := range map[string]struct {
		brokers kafka.Brokers
		topics  map[string]kafka.TopicMeta
		moving  map[int32]kafka.Reassignment
		want    Addition
	}{
		"a rack without a replica comes first": {brokers: racks, topics: topicWith(ids{2}, ids{3, 1}),
			want: Addition{Assign: map[int32]ids{0: {2, 4, 5}, 1: {3, 1, 5}}, Brokers: ids{4, 5}, Down: ids{5}}},
		"brokers that are up share the load": {brokers: plain, topics: topicWith(ids{1, 2}, ids{2, 1}, ids{1, 2, 3}),
			want: Addition{Assign: map[int32]ids{0: {1, 2, 4}, 1: {2, 1, 5}}, Brokers: ids{4, 5}, Down: ids{}}},
		"an earlier repair is awaited": {brokers: plain, topics: topicWith(ids{1, 2, 4}), moving: map[int32]kafka.Reassignment{0: {Adding: ids{4}}},
			want: Addition{Assign: map[int32]ids{}, Brokers: ids{4}, Down: ids{}}},
		"an operator's move is left alone": {brokers: plain, topics: topicWith(ids{2, 1}), moving: map[int32]kafka.Reassignment{0: {Adding: ids{2}, Removing: ids{1}}},
			want: Addition{Assign: map[int32]ids{}, Down: ids{}, Unfinished: true}},
	} {
		c.want.Topic = "orders"
		got := plan(c.brokers, c.topics, map[string]map[int32]kafka.Reassignment{"orders": c.moving}, map[string]int{"orders": 3})
		if diff := cmp.Diff(c.want, got["orders"]); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
	if got := plan(plain, topicWith(ids{1, 2, 3}), nil, map[string]int{"orders": 3}); len(got) > 0 {
		t.Errorf("a topic with enough replicas gets %+v", got)
	}
}

func TestExplain_NamesTheACL(t *testing.T) {
	t.Parallel()
	c, err := kafka.Dial(config.Cluster{Name: "backup", Brokers: []string{"127.0.0.1:1"}}, kafka.Options{}) // it does no I/O
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	err = explain("list reassignments", c, kerr.ClusterAuthorizationFailed)
	if !errors.Is(err, kerr.ClusterAuthorizationFailed) || !strings.Contains(err.Error(), "--operation Alter --cluster") {
		t.Error(err)
	}
}
