package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/api"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

const (
	wouldLackArchive = "would have no backup: they are archived on a, but not on b"
	lacksArchive     = "have no backup: they are archived on a, but not on b"
	archivedAtHome   = "are archived only once they are copied to a: b has no archive for them"
)

// archiveHome gives cluster a an archive. Its directory cannot be created: writers share an encoder, which cannot belong to one
// simulation.
func (i *incident) archiveHome() {
	i.t.Helper()
	text := readmeLinks + fmt.Sprintf("archives:\n  - {name: vault, source: a, url: %q, encryption: none, topics: {include: ['.*']}}\n", i.File+"/vault")
	i.Reload(text)
	lockstep(i.t).For(i.Node).Await(time.Minute, "status", func(o clitest.Output) bool { return strings.Contains(o.Stdout, "vault") })
}

// awaitNoArchive waits until status has one cause of kind no_archive with a text, or with "" none.
func (i *incident) awaitNoArchive(text string) {
	i.t.Helper()
	kafkatest.Eventually(i.t, time.Minute, func() (bool, string) {
		var said []string
		for _, l := range clitest.JSON[api.Status](lockstep(i.t).For(i.Node), "status").Links {
			for _, c := range l.Causes {
				if c.Kind == "no_archive" && c.Severity == model.SeverityWarning {
					said = append(said, c.Summary)
				}
			}
		}
		return text == "" && said == nil || text != "" && len(said) == 1 && strings.Contains(said[0], text), fmt.Sprint(said)
	})
}

var archiveLine = regexp.MustCompile(`(?m)- \{name: 'vault-b'.*\}$`)

func printsNoArchive(t *testing.T, o clitest.Output) {
	t.Helper()
	if strings.Contains(o.Text(), "- {name:") {
		t.Errorf("it asks for an archive:\n%s", o.Text())
	}
}

func TestFailover_SaysThatTheArchiveStaysBehind(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		i := fakeIncident(t)
		i.archiveHome()
		direct, served := lockstep(t).For(i.Node), lockstep(t).Through(i.Node)
		i.awaitNoArchive("")
		direct.Line(ui.ExitOK, "failover plan dr --topics clicks", "1 topic (clicks) "+wouldLackArchive, "safe: yes")
		served.Line(ui.ExitOK, "failover run dr --topics clicks --yes", "1 topic (clicks) "+lacksArchive)
		i.awaitNoArchive("1 topic (clicks) " + lacksArchive)
		printsNoArchive(t, direct.Line(ui.ExitOK, "failover discard dr --yes"))
		i.awaitNoArchive("")

		i.Src.Close()
		line := archiveLine.FindString(direct.OnScreen().Line(ui.ExitOK, "failover plan dr", "2 topics (clicks, orders) "+wouldLackArchive).Stdout)
		hasLine := func(c model.Cause) bool { return c.Kind == "no_archive" && line != "" && c.Next[0].Command == line }
		if plan := clitest.JSON[api.FailoverPlan](served, "failover", "plan", "dr").Plan; !slices.ContainsFunc(plan.Causes, hasLine) {
			t.Fatalf("the plan lacks %q: %+v", line, plan.Causes)
		}
		if run := clitest.JSON[api.FailoverRunAnswer](direct, "failover", "run", "dr", "--yes").Run; run.State != model.RunDone || !slices.ContainsFunc(run.Plan.Causes, hasLine) {
			t.Errorf("the run lacks %q: %+v", line, run)
		}
		i.awaitNoArchive("2 topics (clicks, orders) " + lacksArchive)
		direct.OnScreen().Line(ui.ExitOK, "status --verbose").Contains(line)
		for _, r := range []clitest.Runner{direct, served} {
			r.OnScreen().Line(ui.ExitOK, "failover status dr", lacksArchive).Contains(line)
		}

		clitest.WriteFile(t, i.File, clitest.ReadFile(t, i.File)+"  "+line+"\n")
		i.awaitNoArchive("")
		for _, r := range []clitest.Runner{direct, served} {
			printsNoArchive(t, r.Line(ui.ExitOK, "failover status dr"))
		}
	})
}

func TestSwitchover_SaysThatTheArchiveReadsTheStandby(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		i := fakeIncident(t)
		i.archiveHome()
		r := lockstep(t).For(i.Node)
		validation, _, _ := r.Run("validate")
		printsNoArchive(t, clitest.Output{Stdout: validation})
		r.OnScreen().Line(ui.ExitOK, "switchover --to b --yes --quiet 1s", wouldLackArchive, "2 topics (clicks, orders) "+archivedAtHome)
		kafkatest.Topic(t, i.dst, kafkatest.TopicOptions{Name: "later", Partitions: 1})
		i.awaitNoArchive("3 topics (clicks, later, orders) " + archivedAtHome)

		printsNoArchive(t, r.Line(ui.ExitOK, "failover run dr-back --planned --yes --quiet 1s"))
		i.awaitNoArchive("")
		printsNoArchive(t, r.Line(ui.ExitOK, "failover status dr"))
		printsNoArchive(t, r.Line(ui.ExitOK, "switchover --to a --yes --quiet 1s"))
		i.awaitNoArchive("")
	})
}
