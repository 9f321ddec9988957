package recovery

import (
	"strings"
	"testing"

	"lockstep/failover"
	"lockstep/internal/model"
)

func planWithSkip() model.FailoverPlan {
	return model.FailoverPlan{Link: "dr", Kind: model.KindFailover, Safe: "yes", Moves: model.Moves{Topics: 1, Groups: 6}, Groups: []model.GroupOutcome{
		{Group: "a", State: "held", Detail: "a pipeline", Again: 7},
		{Group: "a", State: model.GroupActiveOnSource, Detail: "has members"},
		{Group: "b", State: "exists_on_target", Detail: "is older"},
		{Group: "z", State: "synced", Detail: "is past them", Skips: model.Tally{Records: 1200, Count: model.CountAtMost}, Remedy: "lockstep groups repair z --link dr"},
	}}
}

func TestWriteGroupsBriefly_StartsWithTheSkips(t *testing.T) {
	t.Parallel()
	var text strings.Builder
	writeGroupsBriefly(&text, planWithSkip())
	const want = `group z (synced, skips up to 1,200 records): is past them
  fix:  lockstep groups repair z --link dr
group a (held, reads 7 records again): a pipeline
group a (active_on_source): has members
and 1 more group; lockstep failover status dr lists them
3 other groups resume at their committed offsets
`
	if text.String() != want {
		t.Errorf("got:\n%swant:\n%s", &text, want)
	}
}

func TestShortPlan_NamesSkipsAndRepeats(t *testing.T) {
	t.Parallel()
	const want = "would skip records: z (up to 1,200)\nwould read records again: a (7)\n3 other groups resume at their committed offsets\n"
	if text := shortText(planWithSkip()); !strings.Contains(text, want) {
		t.Errorf("got:\n%swant in it:\n%s", text, want)
	}
}

func TestWriteResuming_NeedsAllOffsetsCommitted(t *testing.T) {
	t.Parallel()
	for state, want := range map[model.RunState]bool{"": true, model.RunDone: true, model.RunWaiting: false, model.RunPartly: false, model.RunFailed: false} {
		p := planWithSkip()
		p.Steps = []model.FailoverStep{{Name: failover.StepGroups, State: state}}
		if got := writeResuming(new(strings.Builder), p); got != want {
			t.Errorf("with the step %q it counts the other groups: %t", state, got)
		}
	}
}
