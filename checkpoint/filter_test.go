package checkpoint

import (
	"strings"
	"testing"
)

// withoutSinks says that groups.connect_sinks would select x-sink.
type withoutSinks struct{ prefixed }

func (withoutSinks) NeedsConnectSinks(group string) bool { return group == "x-sink" }

func TestExcludedRow_OnlyASinkIsAdvisedToSyncSinks(t *testing.T) {
	t.Parallel()
	for group, want := range map[string]bool{"x-sink": true, "x-other": false} {
		s := Summary{Group: group, Rows: []Row{newGroupSelection(withoutSinks{}).excludedRow(group)}}
		if got := s.Remedy(StateExcluded, "dr"); strings.Contains(got, "groups.connect_sinks") != want {
			t.Errorf("%s has the remedy %q", group, got)
		}
	}
}
