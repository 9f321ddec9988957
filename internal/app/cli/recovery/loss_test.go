package recovery

import (
	"testing"

	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

func TestLoss_WithoutAnyMirrorIsNotZero(t *testing.T) {
	t.Parallel()
	plan := model.FailoverPlan{Kind: model.KindFailover}
	if got, want := lossText("it lacks", plan, phrase.Records), "what it lacks is not known yet"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
