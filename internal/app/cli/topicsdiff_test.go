package cli

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/api"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// diffBackend is a link that copies, with the given differences.
type diffBackend struct {
	cannedBackend
	diff api.Diff
}

func (b diffBackend) Diff(context.Context, string, []string) (api.Diff, error) { return b.diff, nil }

func lacks(out clitest.Output, texts ...string) {
	out.T.Helper()
	for _, text := range texts {
		if strings.Contains(ui.OneLine(out.Text()), text) {
			out.T.Errorf("the output has %q:\n%s", text, out.Text())
		}
	}
}

//lockstep:race
func TestTopicsDiff_OnScreenShowsWhatNeedsAttention(t *testing.T) {
	t.Parallel()
	opened := api.Difference{Link: "dr", Topic: "orders", Name: "retention.ms", State: "opened"}
	pending := api.Difference{Link: "dr", Topic: "orders", Name: "flush.ms", State: "pending"}
	kept := api.Difference{Link: "dr", Topic: "orders", Name: "segment.ms", State: "kept", Remedy: "overwrite it"}
	harmful := api.Difference{Link: "dr", Topic: "orders", Name: "cleanup.policy", State: "excluded", Side: "configuration", Destroys: true}
	unread := api.Kept{Kind: "acls", Condition: "unavailable", Why: "denied"}
	for name, c := range map[string]struct {
		diff api.Diff
		code int
		says []string
	}{
		"equal":    {api.Diff{}, ui.ExitOK, []string{"result: nothing needs attention"}},
		"intended": {api.Diff{Differences: []api.Difference{opened, opened, pending}}, ui.ExitOK, []string{"result: nothing needs attention; --verbose adds 3 differences (1 pending, 2 intended)"}},
		"open":     {api.Diff{Differences: []api.Difference{opened, kept}}, ui.ExitFailed, []string{"segment.ms", "overwrite it", "result: 1 difference to check; --verbose adds 1 difference"}},
		"harmful":  {api.Diff{Differences: []api.Difference{harmful}}, ui.ExitOK, []string{"cleanup.policy", "result: 1 difference to check"}},
		"unread":   {api.Diff{Kinds: []api.Kept{unread}}, ui.ExitFailed, []string{"result: nothing needs attention in what could be compared", "denied"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run := lockstep(t).With("--server", kafkatest.ServeHTTP(t, api.Handler(diffBackend{diff: c.diff}, nil, nil)).URL)
			lacks(run.OnScreen().Line(c.code, "topics diff", c.says...), "retention.ms", "flush.ms")
			for screen, piped := range map[string]string{"--verbose": "--width 80", "-o csv": "-o csv", "-o json": "-o json"} {
				got, want := run.OnScreen().Line(c.code, "topics diff "+screen), run.Line(c.code, "topics diff "+piped)
				if got.Stdout != want.Stdout {
					t.Errorf("%s differs on a screen", screen)
				}
				lacks(got, "result:")
			}
		})
	}
}

func TestTopicsDiff_OnScreenSaysThatALinkNoLongerSyncs(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startPair(t)
		run := lockstep(t).For(p).OnScreen()
		if out := run.Line(ui.ExitOK, "topics diff", "nothing needs attention", "8 intended"); strings.Count(out.Text(), "\n") != 1 {
			t.Error("a healthy link takes more than one line")
		}

		failOver(t, p)
		awaitOutput(t, p, "status", "failed_over")
		if _, err := kadm.NewClient(p.Src.Admin()).UpdatePartitions(t.Context(), 2, "users"); err != nil {
			t.Fatal(err)
		}
		lacks(run.Line(ui.ExitOK, "topics diff", "link dr has failed over to b", "no longer synced"), "intended", "pending")

		shorter := []kadm.AlterConfig{{Name: "retention.ms", Value: new("60000")}}
		if _, err := kadm.NewClient(p.Dst.Admin()).AlterTopicConfigs(t.Context(), shorter, "orders"); err != nil {
			t.Fatal(err)
		}
		_, _, code := run.Run("topics", "diff", "--verbose")
		lacks(run.Line(code, "topics diff", "link dr has failed over to b", "60000"), "intended", "topics sync", "mirror")
		p.Stop()
		lacks(run.Line(code, "topics diff", "link dr has failed over to b", "60000"), "intended", "topics sync", "mirror")
	})
}

func TestTopicsDiff_OnScreenAfterAFailback(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startPair(t)
		run := lockstep(t).For(p).OnScreen()
		failOver(t, p)
		run.Want(ui.ExitOK, "failback", "run", "dr", "--quiet", "0.1", "-y")
		awaitOutput(t, p, "lag --lanes --warn 100", "LAG OK")
		kafkatest.Eventually(t, time.Minute, func() (bool, string) {
			out, errs, _ := run.Run("topics", "diff")
			return strings.Contains(ui.OneLine(out), "4 intended"), out + errs
		})
		lacks(run.Line(ui.ExitOK, "topics diff", "nothing needs attention"), "failed over")
		p.Stop()
		lacks(run.Line(ui.ExitOK, "topics diff dr", "link dr is idle"), "intended", "failed over")
	})
}

func TestTopicsDiff_AfterAFailoverWithTheOldSourceDown(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*kafkatest.Fake){
		"closed": (*kafkatest.Fake).Close,
		"frozen": func(src *kafkatest.Fake) {
			src.Control(func(kmsg.Request) (kmsg.Response, error, bool) {
				src.KeepControl()
				return nil, nil, true
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				p := startPair(t)
				failOver(t, p)
				awaitOutput(t, p, "status", "failed_over")
				lose(p.Src)
				wantJSON := func() {
					t.Helper()
					var diff api.Diff
					out := lockstep(t).For(p).Line(ui.ExitFailed, "topics diff dr -o json", "not everything could be compared", "cluster a")
					if err := json.Unmarshal([]byte(out.Stdout), &diff); err != nil || len(diff.Kinds) != 5 || !diff.Kinds[0].Unkept() {
						t.Errorf("%v: %s", err, out.Stdout)
					}
				}
				wantJSON()
				p.Stop()
				wantJSON()
			})
		})
	}
}
