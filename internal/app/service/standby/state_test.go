package standby

import (
	"errors"
	"maps"
	"testing"

	"lockstep/internal/kafka"
	"lockstep/replicator"
)

//lockstep:race
func TestRecreatedTopics_OnePartitionDecides(t *testing.T) {
	t.Parallel()
	down := errors.New("down")
	copies := []replicator.Copy{{Src: kafka.Part{Topic: "orders"}}, {Src: kafka.Part{Topic: "orders", Partition: 1}}}
	for name, c := range map[string]struct {
		partitions []replicator.Comparison
		want       map[string]error
	}{
		"same":                     {[]replicator.Comparison{{}, {}}, nil},
		"one unreadable":           {[]replicator.Comparison{{}, {Err: down}}, nil},
		"all unreadable":           {[]replicator.Comparison{{Err: down}, {Err: down}}, map[string]error{"orders": down}},
		"recreated and same":       {[]replicator.Comparison{{Recreated: "differs"}, {}}, map[string]error{"orders": nil}},
		"recreated and unreadable": {[]replicator.Comparison{{Recreated: "differs"}, {Err: down}}, map[string]error{"orders": nil}},
	} {
		if got := recreatedTopics(copies, c.partitions); !maps.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
