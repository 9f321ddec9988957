package replicator

import (
	"slices"
	"testing"

	"lockstep/internal/model"
)

// The list follows lanes that are added and removed, also when their number stays the same.
func TestLanes_SortedAndCurrent(t *testing.T) {
	t.Parallel()
	f := newFakes(t, 2, nil)
	f.awaitAll(2, 0)
	expect := func(want ...int32) {
		t.Helper()
		var got []int32
		n, lanes := f.m.Lanes()
		for s := range lanes {
			got = append(got, s.Partition)
		}
		if n != len(want) || !slices.Equal(got, want) {
			t.Fatalf("%d lanes: %v, want %v", n, got, want)
		}
	}
	expect(0, 1)
	f.m.Gone([]model.Lane{f.lane(9)}, model.ReasonSourceReplaced)
	expect(0, 1, 9)
	f.m.source.restartLanes() // which forgets a lane that was only shown
	f.m.Gone([]model.Lane{f.lane(5)}, model.ReasonTargetLost)
	expect(0, 1, 5)
}
