package cli

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// atScreen returns an incident whose commands print to a terminal.
func atScreen(t *testing.T) *incident {
	t.Helper()
	i := fakeIncident(t)
	i.screen = true
	return i
}

// plans waits until the short plan is as in its golden file, and checks its length.
func (i *incident) plans(name string, rows int, flags ...string) string {
	i.t.Helper()
	out := i.golden(name+".short.txt", append([]string{"failover", "plan", "dr"}, flags...)...)
	if n := strings.Count(out, "\n"); n > rows {
		i.t.Errorf("%s has %d lines, want at most %d:\n%s", name, n, rows, out)
	}
	return out
}

func silence(c *kafkatest.Fake) {
	c.Control(func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		return nil, errors.New("down"), true
	})
}

func TestShortPlan_HealthyAndAWave(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		i := atScreen(t)
		plan := i.plans("healthy", 12)
		i.plans("wave", 20, "--topics", "orders", "--planned")
		if verbose, piped := i.output("failover", "plan", "dr", "--verbose"), lockstep(t).With("--width", "80").For(i.Node).Want(ui.ExitOK, "failover", "plan", "dr").Text(); verbose != strings.ReplaceAll(piped, " -c "+i.File, "") {
			t.Errorf("--verbose prints:\n%s\nand a pipe gets:\n%s", verbose, piped)
		}
		i.run("lockstep failover run", plan)
		i.plans("failed-over", 12)
	})
}

func TestShortPlan_LaggingThenSourceDown(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		i := atScreen(t)
		i.Dst.ControlKey(kmsg.Produce.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			i.Dst.KeepControl()
			if bytes.Contains(r.(*kmsg.ProduceRequest).Topics[0].Partitions[0].Records, []byte("late-0")) {
				i.Dst.SleepControl(func() { <-t.Context().Done() })
			}
			return nil, nil, false
		})
		i.writeOrders(i.src, "late")
		i.plans("lagging", 20)
		silence(i.Src)
		i.plans("source-down", 20)
	})
}

func TestShortPlan_BlockedGroup(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		i := atScreen(t)
		sharedGroup{T: t}.join(i.dst, "clicks", kgo.ConsumerGroup("billing"))
		commitOne(t, i.src, "billing", "orders", 18)
		kafkatest.Eventually(t, time.Minute, func() (bool, string) { // the plan reads the source, but a run and a repair take what is stored
			out := i.output("groups", "repair", "billing", "--link", "dr", "--dry-run")
			return strings.Contains(out, "billing orders/0 is refused"), out
		})
		i.plans("blocked-group", 20)
		out, err := i.command("failover", "run", "dr", "--yes")
		clitest.Output{T: t, Stdout: out}.Says("not done: the offsets of 1 of 1 group could not be committed", "lockstep failover resume dr")
		if err == nil {
			t.Errorf("the run exits with 0:\n%s", out)
		}
	})
}

func TestShortPlan_ManyFindingsOfOneKind(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		topics := make([]string, 500)
		for n := range topics {
			topics[n] = fmt.Sprintf("t%03d", n)
		}
		src, dst := kafkatest.NewFake(t, kfake.NumBrokers(1), kfake.ClusterID("a"), kfake.SeedTopics(1, topics...)), kafkatest.NewFake(t, kfake.NumBrokers(1), kfake.ClusterID("b"))
		i := &incident{t: t, Node: servicetest.Configure(t, src, dst, readmeLinks), screen: true}
		lockstep(t).For(i.Node).Want(ui.ExitOK, "run", "--once")
		if _, err := kadm.NewClient(dst.Admin()).UpdatePartitions(t.Context(), 2, topics[:50]...); err != nil {
			t.Fatal(err)
		}
		i.plans("many-topics", 20)
	})
}

func TestShortRun_EndsWithTheResultAndTheNextStep(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		i := fakeIncident(t)
		screen := lockstep(t).For(i.Node).OnScreen()
		for _, runner := range []clitest.Runner{screen, lockstep(t).For(i.Node)} {
			runner.Typing("n\n").Line(ui.ExitFailed, "failover run dr", "what is written to the source from now on is lost: to lose nothing, answer no and add --planned")
		}
		failover := screen.Typing("y\n").Line(ui.ExitOK, "failover run dr", "Safe to fail over: yes.", "b has taken over, with no standby", "lockstep failback run dr")
		i.writeOrders(i.src, "late")
		export := filepath.Join(t.TempDir(), "tail.jsonl")
		failback := screen.Typing("y\n").Line(ui.ExitOK, "failback run dr --quiet 1s --export "+export,
			"Safe to fail back: yes. 3 records never reached b.", "--tail forward appends them", "3 records, in "+export, "lockstep switchover dr --to a")
		if n := strings.Count(failover.Stdout, "\n"); n > 7 {
			t.Errorf("the result has %d lines:\n%s", n, failover.Stdout)
		}
		for _, internal := range []string{"freeze", "settle", "positions", "turn:", "release"} {
			if text := failover.Text() + failback.Text(); strings.Contains(text, internal) {
				t.Errorf("the output has %q:\n%s", internal, text)
			}
		}
	})
}

func TestShortRun_NamesADiscardsExport(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g := newSharedGroup(t)
		g.run(ui.ExitOK, "failover run dr --yes")
		kafkatest.Produce(t, g.dst, "one", 0, kafkatest.Records(2, 1))
		export := filepath.Join(t.TempDir(), "test.jsonl")
		lockstep(t).With("-c", g.file).OnScreen().Line(ui.ExitOK, "failover discard dr --yes --quiet 1s --export "+export,
			"Safe to discard failover", "warning: 1 partition written to on b", "export: 2 records, in "+export)
	})
}
