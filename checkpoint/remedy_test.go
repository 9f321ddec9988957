package checkpoint

import (
	"strings"
	"testing"
)

//lockstep:race
func TestSummary_RemedyOfAnExcludedGroup(t *testing.T) {
	t.Parallel()
	for detail, want := range map[string]string{
		"no pattern of groups.include matches":                                          "groups.include",
		`groups.exclude "connect-.*" matches; only groups.connect_sinks: true syncs it`: "set groups.connect_sinks: true",
	} {
		if got := (Summary{Group: "connect-lake", State: StateExcluded, Detail: detail}).Remedy(StateExcluded, "dr"); !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", detail, got, want)
		}
	}
}
