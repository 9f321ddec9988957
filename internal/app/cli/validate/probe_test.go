package validate

import (
	"strings"
	"testing"

	"lockstep/internal/app/ui"
	"lockstep/replicator/probe"
)

func TestBrokenPromises_NameThemselves(t *testing.T) {
	t.Parallel()
	err := brokenPromises([]probe.Report{{Cluster: "backup", Promises: []probe.Promise{{Name: "a", Holds: probe.Yes}, {Name: "b", Holds: probe.No, How: "no seal"}}}})
	if ui.ExitCode(err) != ui.ExitRefused || !strings.Contains(err.Error(), "b on backup (no seal)") || strings.Contains(err.Error(), "a on backup") {
		t.Error(err)
	}
}
