package recovery

import (
	"strings"
	"testing"

	"lockstep/failover/drill"
	"lockstep/internal/app/ui"
)

func TestDrillVerdict(t *testing.T) {
	t.Parallel()
	for result, want := range map[drill.Result]int{drill.OK: ui.ExitOK, drill.Warning: ui.ExitPartial, drill.NotRun: ui.ExitPartial, drill.Failed: ui.ExitFailed} {
		got := ui.ExitOK
		if err := drillVerdict(drill.Report{Result: result, Checks: []drill.Check{{Result: result}}}); err != nil {
			got = ui.ExitCode(err)
			if strings.Contains(err.Error(), " 0 ") {
				t.Errorf("%s: %v", result, err)
			}
		}
		if got != want {
			t.Errorf("%s: exit code %d, want %d", result, got, want)
		}
	}
}
