package cli

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// atText is a standard error that calls a function when a command first prints a text.
type atText struct {
	text string
	do   func()
}

func (a atText) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(a.text)) {
		a.do()
	}
	return len(line), nil
}

// movedTo checks that a cluster is active: what is written there reaches the other one.
func (i *incident) movedTo(active, standby kafkatest.Target, link string) {
	i.t.Helper()
	i.writeOrders(active, link+time.Now().String())
	holds(i.t, standby, "orders", i.orders...)
	i.awaitHealthy(link)
}

func kindsOfRuns(r clitest.Runner, line string) (kinds []string) {
	for _, run := range slices.Backward(clitest.JSON[api.FailoverRuns](r, strings.Fields(line)...).Runs) {
		kinds = append(kinds, string(run.Plan.Kind)+" "+run.Plan.Link+" "+string(run.State))
	}
	return kinds
}

//lockstep:race
func TestSwitchover_ThereAndBack(t *testing.T) {
	t.Parallel()
	for name, through := range map[string]func(clitest.Runner, *servicetest.Node) clitest.Runner{"directly": clitest.Runner.For, "through the service": clitest.Runner.Through} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				i := fakeIncident(t)
				r := through(lockstep(t), i.Node).With("--quiet", "1s")
				r.Line(ui.ExitOK, "switchover --to a --yes", "nothing to do: a is active, and b is its standby")
				r.Line(ui.ExitOK, "switchover --to b --dry-run", "b takes over, then a becomes its standby", "safe: yes")
				i.movedTo(i.src, i.dst, "dr")

				out := r.OnScreen().Typing("y\n").Line(ui.ExitOK, "switchover --to b", "b is active, and a is its standby through link dr-back", "bootstrap.servers="+i.dst.Brokers()[0])
				saysOnce(t, out.Text(), "Go ahead?")
				awaitAt(t, i.dst, "billing", "orders", 15)
				i.movedTo(i.dst, i.src, "dr-back")
				r.Line(ui.ExitOK, "switchover --to b --yes", "nothing to do")

				if got, want := kindsOfRuns(r, "switchover --to a --yes"), []string{"failover dr-back done", "failback dr-back done"}; !slices.Equal(got, want) {
					t.Errorf("runs %q, want %q", got, want)
				}
				i.movedTo(i.src, i.dst, "dr")
			})
		})
	}
}

func TestSwitchover_GoesHomeAfterAnOutage(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		i := fakeIncident(t)
		r := lockstep(t).For(i.Node)
		r.Line(ui.ExitOK, "failover run dr --yes")
		i.writeOrders(i.dst, "away")
		for _, to := range []string{"a", "b"} {
			r.Line(ui.ExitOK, "switchover --dry-run --to "+to, "If production never left a, run lockstep failover discard dr")
		}
		if got, want := kindsOfRuns(r, "switchover --to a --yes --quiet 1s"), []string{"failback dr done", "failover dr-back done", "failback dr-back done"}; !slices.Equal(got, want) {
			t.Errorf("runs %q, want %q", got, want)
		}
		holds(t, i.src, "orders", i.orders...)
		i.movedTo(i.src, i.dst, "dr")
	})
}

// The reverse link has never run, so no report of it is overdue.
func TestSwitchover_WaitsForTheLinkThatItsFailbackReleases(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		i := fakeIncident(t)
		r := lockstep(t).For(i.Node)
		r.Line(ui.ExitOK, "failover run dr --yes")
		if out := r.Line(ui.ExitOK, "switchover --to a --yes --quiet 1s"); strings.Contains(out.Text(), "lockstep run -c") {
			t.Error("it advises starting the service, which runs")
		}
	})
}

func TestSwitchover_StopsAtRecordsThatOnlyTheOldSourceHas(t *testing.T) {
	t.Parallel()
	for moment, text := range map[string]string{"before the failback's plan": "promote: ", "after it": "failback of link dr\n"} {
		t.Run(moment, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				i := fakeIncident(t)
				r := lockstep(t).For(i.Node).With("--yes", "--quiet", "1s")
				late := sync.OnceFunc(func() { i.writeOrders(i.src, "late") })
				if text == "promote: " {
					r.WithStderr(atText{text, late}).Want(ui.ExitPartial, "switchover", "--to", "b")
				} else {
					r.Line(ui.ExitOK, "failover run dr --planned")
					r.WithStderr(atText{text, late}).Want(ui.ExitRefused, "switchover", "--to", "b")
				}
				r.Line(ui.ExitRefused, "switchover --to b").ErrorSays("b lacks records of a", "lockstep failback run dr --tail forward -c")
				r.Line(ui.ExitOK, "failback run dr --tail forward --export "+filepath.Join(t.TempDir(), "tail"))
				r.Line(ui.ExitOK, "switchover --to b", "nothing to do")
				holds(t, i.dst, "orders", i.orders...)
			})
		})
	}
}

func TestSwitchover_ResumesWhenRepeated(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		i := fakeIncident(t)
		r := lockstep(t).For(i.Node).With("--yes")
		r.Line(ui.ExitTimeout, "switchover --to b --quiet 5s --timeout 2s").ErrorSays("repeat this command")
		r.Line(ui.ExitRefused, "switchover --to a").ErrorSays("is no part of a switchover to a", "lockstep failover abort dr")

		member := sharedGroup{T: t}.join(i.dst, "clicks", kgo.ConsumerGroup("billing"))
		commitOne(t, i.src, "billing", "orders", 18)
		r.Line(ui.ExitPartial, "switchover --to b", "this resumes failover", "billing in orders/0")
		member.Close()
		r.Line(ui.ExitOK, "switchover --to b --quiet 1s", "b is active")
		awaitAt(t, i.dst, "billing", "orders", 18)
		i.movedTo(i.dst, i.src, "dr-back")
	})
}

func TestSwitchover_ChangesNothingIfItCannotFinish(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g := newSharedGroup(t)
		alone := servicetest.Configure(t, g.src, g.dst, strings.SplitAfter(sharedLinks, "\n")[0])
		lockstep(t).For(alone).Line(ui.ExitRefused, "switchover --to b --yes", "has no reverse link", "reverse_of: dr")
		g.run(ui.ExitUsage, "switchover --to c --yes", `--to "c": want one of a, b`)
		g.run(ui.ExitUsage, "switchover --to b --yes --fence wall", "--fence wall: want")
		g.src.Close()
		g.run(ui.ExitRefused, "switchover --to b --yes", "a planned failover needs the source", "repeat this when a responds", "lockstep failover plan dr")
		g.run(ui.ExitRefused, "switchover --to a --yes", "a is the active cluster, but does not respond")
		if runs := clitest.JSON[api.FailoverRuns](lockstep(t), "failover", "list", "dr", "-c", g.file).Runs; len(runs) > 0 {
			t.Errorf("runs: %+v", runs)
		}
	})
}

func TestSwitchover_WaitsForConsumersAndStopsAtAForgottenOne(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		i := fakeIncident(t)
		r := lockstep(t).For(i.Node).With("--yes", "--quiet", "1s")
		commitOne(t, i.src, "app", "orders", 20)
		forgotten := sharedGroup{T: t}.join(i.src, "orders")
		r.Line(ui.ExitPartial, "switchover --to b", "1 group with members on a", "lockstep failback run dr")
		forgotten.Close()
		r.Line(ui.ExitOK, "switchover --to b")
		i.movedTo(i.dst, i.src, "dr-back")

		commitOne(t, i.dst, "app", "orders", 23)
		slow := sharedGroup{T: t}.join(i.dst, "orders")
		r.WithStderr(atText{"the consumers on b to stop", sync.OnceFunc(func() { go slow.Close() })}).Want(ui.ExitOK, "switchover", "--to", "a")
	})
}

func TestSwitchover_LeadsToAFailoverIfTheActiveClusterIsDown(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g := newSharedGroup(t)
		g.run(ui.ExitOK, "switchover --to b --yes --quiet 10ms")
		g.dst.Close()
		if out := g.run(ui.ExitRefused, "switchover --to a --yes", "b does not respond", "lockstep failover plan back"); strings.Contains(out, "target-down") {
			t.Errorf("the active cluster is taken for the target: %s", out)
		}
	})
}

func TestSwitchover_SaysThatNoNodeCopies(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g := newSharedGroup(t)
		kafkatest.Produce(t, g.src, "one", 0, kafkatest.Records(5, 1))
		g.run(ui.ExitTimeout, "switchover --to b --yes --quiet 10ms --timeout 50s", "check that lockstep run is running")
	})
}

func TestSwitchover_StopsAtLaterCommits(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g := newSharedGroup(t)
		g.run(ui.ExitOK, plannedRun)
		g.readTo(g.src, "one", 40)
		g.run(ui.ExitRefused, "switchover --to b --yes", "later_commits", "lockstep failover carry dr")
		g.run(ui.ExitOK, "failover carry dr --yes")
		g.run(ui.ExitOK, "switchover --to b --yes --quiet 10ms", "b is active")
		awaitAt(t, g.dst, "app", "one", 40)
	})
}
