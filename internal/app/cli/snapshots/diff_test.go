package snapshots

import (
	"slices"
	"testing"

	"lockstep/snapshot"
)

//lockstep:race
func TestWhat_OffsetsAndGroupsAreTheSame(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"offsets", "groups"} {
		compared, err := partsOf([]string{name}, snapshot.Parts())
		if err != nil || !slices.Equal(compared, []snapshot.Part{snapshot.Groups}) {
			t.Errorf("diff --what %s: %v, %v", name, compared, err)
		}
		restored, err := partsOf([]string{name}, restorable())
		if err != nil || !slices.Equal(restored, []snapshot.Part{offsets}) {
			t.Errorf("restore --what %s: %v, %v", name, restored, err)
		}
	}
}
