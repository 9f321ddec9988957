package recovery

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/when"
)

func TestStepReporter_PrintsTimesThatLockstepAccepts(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	r := newStepReporter(&out, false)
	start := time.Now().Truncate(time.Second)
	for _, state := range []model.RunState{model.RunRunning, model.RunDone} {
		r.report(model.FailoverRun{Plan: model.FailoverPlan{Steps: []model.FailoverStep{{Name: "freeze", State: state}}}})
	}
	end := time.Now()

	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	if len(lines) != 1 {
		t.Fatalf("want one line for the step:\n%s", &out)
	}
	for _, line := range lines {
		printed, _, _ := strings.Cut(line, "  ")
		at, err := when.Parse(printed, end)
		if err != nil {
			t.Errorf("%q: %v", line, err)
		} else if at.Before(start) || at.After(end) || !strings.HasSuffix(printed, "Z") {
			t.Errorf("%q: want a time in UTC between %s and %s", line, when.Text(start), when.Text(end))
		}
	}
}
