package recovery

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/failover/failback"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
)

func TestPrintExport_IsOfTheLatestFailback(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "lockstep-tail-a.jsonl"), []byte("of a\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	run := func(id, step string, state model.RunState) model.FailoverRun {
		return model.FailoverRun{ID: id, Plan: model.FailoverPlan{Kind: model.KindFailback, Steps: []model.FailoverStep{{Name: step, State: state}}}}
	}
	exported := run("a", failback.StepExport, model.RunDone)
	for name, c := range map[string]struct {
		runs           []model.FailoverRun // the newest first
		prints, reject string
	}{
		"a later failback without a tail":       {[]model.FailoverRun{run("b", failback.StepExport, model.RunSkipped), exported}, "", "failback b of link dr has exported no records"},
		"a later restore of topics":             {[]model.FailoverRun{run("b", "copy", model.RunDone), exported}, "of a\n", ""},
		"a resumed rebuild, whose tail is gone": {[]model.FailoverRun{run("a", failback.StepExport, model.RunSkipped)}, "of a\n", ""},
	} {
		var out, errs strings.Builder
		err := (&app{command.NewEnv(&out, &errs)}).printExport("dr", c.runs, []string{dir})
		if out.String() != c.prints || (err == nil) != (c.reject == "") || err != nil && (ui.ExitCode(err) != ui.ExitRefused || !strings.Contains(err.Error(), c.reject)) {
			t.Errorf("%s: printed %q, %v; want %q, %q", name, &out, err, c.prints, c.reject)
		}
	}
}

// An earlier release began the discard, and this one resumed it.
func TestPrintExport_OfADiscardHasBothNames(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, text := range map[string]string{"lockstep-tail-a.jsonl": "first\n", "lockstep-discard-a.jsonl": "second\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	run := model.FailoverRun{ID: "a", Plan: model.FailoverPlan{Kind: model.KindDiscard, Steps: []model.FailoverStep{{Name: failback.StepExport, State: model.RunDone}}}}
	var out, errs strings.Builder
	if err := (&app{command.NewEnv(&out, &errs)}).printExport("dr", []model.FailoverRun{run}, []string{dir}); err != nil || out.String() != "first\nsecond\n" {
		t.Errorf("printed %q, %v", &out, err)
	}
}
