package failover

import "testing"

// Viewers of the API see plans, the state topic stores them, and an argument may be a webhook's secret address.
//
//lockstep:race
func TestHook_PlanNamesOnlyTheProgram(t *testing.T) {
	t.Parallel()
	step := new(job).hook(StepBefore, []string{"/usr/bin/curl", "https://chat.example/hooks/s3cret"}, true)
	if want := "runs /usr/bin/curl"; step.Does != want {
		t.Errorf("the step is described as %q, want %q", step.Does, want)
	}
}
