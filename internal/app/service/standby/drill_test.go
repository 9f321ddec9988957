package standby

import (
	"log/slog"
	"strings"
	"testing"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
	"lockstep/offsetsync"
)

func TestCheckDrillAllowed_UnusedReverseLinkIsIdle(t *testing.T) {
	t.Parallel()
	dst := linktest.Dial(t, "primary", kafkatest.NewFake(t))
	state := new(NewState(dst, "dr-back", slog.New(slog.DiscardHandler)))
	t.Cleanup(state.StateLog.Close)
	if err := state.StateLog.Ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	reader := linktest.State{Log: state.StateLog, View: state.View}
	reader.Follow(t)
	for _, step := range []struct {
		stop offsetsync.Stop
		want string
	}{
		{offsetsync.Stop{ID: offsetsync.BirthStop}, "is idle until a failback"},
		{offsetsync.Stop{ID: offsetsync.BirthStop, Lifted: true}, ""},
		{offsetsync.Stop{ID: "run"}, "was failed over"},
	} {
		if err := state.NewStore().PutStop(t.Context(), step.stop); err != nil {
			t.Fatal(err)
		}
		reader.CatchUp(t)
		err := checkDrillAllowed(state, "dr-back")
		if model.IsRefused(err) != (step.want != "") || err != nil && !strings.Contains(err.Error(), step.want) {
			t.Errorf("after %+v: got %v, want %q", step.stop, err, step.want)
		}
	}
}
