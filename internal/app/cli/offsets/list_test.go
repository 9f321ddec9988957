package offsets

import (
	"testing"

	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
)

func ptr[T any](v T) *T { return &v }

// A column that would be empty does not make the table wider than a terminal; CSV keeps its columns.
func TestOffsetsList_WithoutMetadata(t *testing.T) {
	t.Parallel()
	ps := []sidePart{{Group: "billing", Topic: "orders", Side: sideSource, Start: ptr(int64(0)), StableEnd: ptr(int64(10)), End: ptr(int64(10)), Position: ptr(int64(4)), Lag: ptr(int64(6)), Metadata: ptr("")}}
	for output, want := range map[string]string{"table": "LAG", "csv": "METADATA"} {
		tab := (&app{&command.Env{Terminal: ui.Terminal{Output: output}}}).sidesTable(ps, true)
		if last := len(tab.Head) - 1; tab.Head[last] != want || len(tab.Rows[0]) != len(tab.Head) {
			t.Errorf("%s: %q, %q", output, tab.Head, tab.Rows)
		}
	}
}
