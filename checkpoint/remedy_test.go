package checkpoint

import (
	"strings"
	"testing"
)

// withoutSinks says that groups.connect_sinks would select connect-lake.
type withoutSinks struct{ prefixed }

func (withoutSinks) NeedsConnectSinks(group string) bool { return group == "connect-lake" }

//lockstep:race
func TestSummary_RemedyOfAnExcludedGroup(t *testing.T) {
	t.Parallel()
	for group, want := range map[string]string{"billing": "groups.include", "connect-lake": "set groups.connect_sinks: true"} {
		s := Summary{Group: group, State: StateExcluded, Rows: []Row{newGroupSelection(withoutSinks{}).excludedRow(group)}}
		if got := s.Remedy(StateExcluded, "dr"); !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", group, got, want)
		}
	}
}
