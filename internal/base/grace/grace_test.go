package grace

import (
	"errors"
	"testing"
	"time"
)

var (
	start   = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	errMove = errors.New("NOT_COORDINATOR")
)

func TestFailure_ShortOnesAreNeverReported(t *testing.T) {
	t.Parallel()
	var f Failure
	for i := range 3 {
		began := start.Add(time.Duration(i) * Period)
		for _, after := range []time.Duration{0, Period - time.Second} {
			if report, _ := f.Observe(began.Add(after), errMove); report || !f.Pending() {
				t.Fatalf("failure %d after %s: reported %t, pending %t", i, after, report, f.Pending())
			}
		}
		if _, recovered := f.Observe(began.Add(Period), nil); recovered || f.Pending() {
			t.Fatalf("failure %d: recovered %t, pending %t", i, recovered, f.Pending())
		}
	}
}

func TestFailure_ALastingOneIsReportedOncePerKind(t *testing.T) {
	t.Parallel()
	var f Failure
	for i, step := range []struct {
		after time.Duration
		kind  string
		want  bool
	}{{0, "source", false}, {Period, "source", true}, {2 * Period, "source", false}, {3 * Period, "target", true}} {
		if got := f.Failed(start.Add(step.after), step.kind, true); got != step.want {
			t.Errorf("step %d: reported %t", i, got)
		}
	}
	if got := f.Ended(start.Add(time.Minute)); got != time.Minute {
		t.Errorf("it lasted %s", got)
	}
}

func TestFailure_OneThatIsNotTransientIsReportedAtOnce(t *testing.T) {
	t.Parallel()
	var f Failure
	if !f.Failed(start, "not_authorized", false) || f.Pending() {
		t.Error("it is not reported")
	}
}
