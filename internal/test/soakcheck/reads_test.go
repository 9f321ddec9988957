package soakcheck

import (
	"slices"
	"testing"
)

func TestReads_FindsPlantedFaults(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		read    [3][]int // by phase
		planned bool
		want    []Kind
	}{
		{"each record once", [3][]int{{1}, {2}, {3}}, true, nil},
		{"a skip", [3][]int{{1}, nil, {3}}, false, []Kind{Skipped}},
		{"a repeat after an unplanned failover", [3][]int{{1}, {2}, {2, 3}}, false, nil},
		{"a repeat after an earlier failover", [3][]int{{1}, {1, 2}, {3}}, true, nil},
		{"a repeat after a planned failover", [3][]int{{1}, {2}, {2, 3}}, true, []Kind{Reread}},
		{"back at the offset of the first failover", [3][]int{{1}, {2}, {1, 3}}, true, []Kind{Reread}},
	} {
		var g Reads
		for phase, ids := range c.read {
			for _, id := range ids {
				g.Add(phase, id)
			}
		}
		if got := g.Check(orders, []Record{{ID: 1}, {ID: 2}, {ID: 3}}, 2, c.planned); !slices.Equal(kinds(got), c.want) {
			t.Errorf("%s: found %v, want %v", c.name, got, c.want)
		}
	}
}
