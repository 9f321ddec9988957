package main

import (
	"errors"
	"strings"
	"testing"
)

func TestJudgeRace_ComparesWithThePeersBest(t *testing.T) {
	t.Parallel()
	trip := func(seconds, cpu, mb float64) []roundTrip {
		r := run{Process: seconds, cost: cost{CPU: cpu}, RSS: mb * 1e6}
		return []roundTrip{{write: r, restore: run{Process: 1, cost: cost{CPU: 1}}, storedBytes: 5e6}}
	}
	tools := []archiver{{name: "ours"}, {name: "fast", peer: true}, {name: "lean", peer: true}}
	r := &result{Checks: judgeRace("disk", tools, map[string][]roundTrip{"ours": trip(2, 1, 300), "fast": trip(5, 8, 900), "lean": trip(7, 4, 900)})}
	text := strings.Join(strings.Fields(r.markdown()), " ")
	for _, row := range []string{"write to disk, speed against kafka-backup's best (aim: 2) | 2.5 |", "(aim: 0.333) | 0.25 |", "MB in disk, lean | 5 |"} {
		if !strings.Contains(text, row) {
			t.Errorf("no row %q in\n%s", row, r.markdown())
		}
	}
	wantMissed(t, r, "write to disk, ours, peak memory in MB is 300")
}

func TestArchivePeer_WithoutCargoHasNoFigureAndFailsNothing(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	checks, err := new(stage).archivePeer(t.Context(), nil)
	if len(checks) > 0 || !errors.Is(err, errNoPeer) {
		t.Fatalf("%v, %v", checks, err)
	}
	r := new(result)
	r.addError(caseArchivePeer, err)
	wantMissed(t, r, "")
	if text := r.markdown(); !strings.Contains(text, "archive-peer: not measured") || !strings.Contains(text, `"cargo"`) {
		t.Errorf("the report is %s", text)
	}
	r.addError(caseArchivePeer, errors.New("broken copy"))
	wantMissed(t, r, "broken copy")
}
