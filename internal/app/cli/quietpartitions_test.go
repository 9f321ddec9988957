package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/api"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// newQuietTopic is a link whose group app has committed in topic one, and has a member that is assigned topic two, which has some records.
func newQuietTopic(t *testing.T, records int) (sharedGroup, *servicetest.Node) {
	t.Helper()
	g, node := newQuietLink(t, records)
	g.join(g.src, "two")
	return g, node
}

// newQuietLink is newQuietTopic without the member.
func newQuietLink(t *testing.T, records int) (sharedGroup, *servicetest.Node) {
	t.Helper()
	src, dst := kafkatest.FakePair(t, kfake.NumBrokers(1))
	for topic, n := range map[string]int{"one": 20, "two": records} {
		if kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: topic, Partitions: 1}); n > 0 {
			kafkatest.Produce(t, src, topic, 0, kafkatest.Records(n, 1))
		}
	}
	commitOne(t, src, "app", "one", 20)
	node := servicetest.Configure(t, src, dst, sharedLinks)
	return sharedGroup{t, src, dst, node.File}, node
}

func (g sharedGroup) wantQuietOffset(want int64) {
	g.Helper()
	offsets, err := kadm.NewClient(g.dst.Admin()).FetchOffsets(g.Context(), "app")
	got, ok := offsets.Lookup("two", 0)
	if !ok {
		got.At = -1
	}
	if err != nil || got.At != want {
		g.Errorf("the target has offset %d, want %d: %v", got.At, want, err)
	}
}

func TestQuietPartition_GetsTheLogStartIfItWasEmpty(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		line   string
		before func(sharedGroup)
		want   int64
	}{
		"planned":                  {plannedRun, func(sharedGroup) {}, 0},
		"the source is down":       {"failover run dr --yes", func(g sharedGroup) { g.src.Close() }, 0},
		"the target has an offset": {plannedRun, func(g sharedGroup) { commitOne(g.T, g.dst, "app", "two", 3) }, 3},
		"the target rejects it":    {plannedRun, func(g sharedGroup) { rejectCommits(g.dst, kerr.GroupAuthorizationFailed) }, -1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				g, _ := newQuietTopic(t, 0)
				g.run(ui.ExitOK, "run --once")
				kafkatest.Produce(t, g.src, "two", 0, kafkatest.Records(5, 1))
				g.run(ui.ExitOK, "run --once")
				g.wantQuietOffset(-1)
				c.before(g)
				out := g.run(ui.ExitOK, c.line)
				if strings.Contains(out, "without a committed offset") || strings.Contains(out, "no offset could be committed for app in two/0") != (c.want < 0) {
					t.Errorf("the run has the wrong warnings: %s", out)
				}
				g.wantQuietOffset(c.want)
			})
		})
	}
}

func TestQuietPartition_RemedyWorksWithoutTheSource(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g, _ := newQuietTopic(t, 7)
		g.run(ui.ExitOK, "run --once")
		kafkatest.Produce(t, g.src, "two", 0, kafkatest.Records(5, 1))
		g.run(ui.ExitOK, "run --once")
		g.src.Close()
		const repair = "groups repair app --link dr"
		g.run(ui.ExitOK, "failover plan dr", "app in two/0 (5 records)", "if it starts at the latest offset", repair)
		g.run(ui.ExitOK, repair+" --yes", "no offset -> 7, before 5 records")
		if out := g.run(ui.ExitOK, "failover run dr --yes"); strings.Contains(out, "without a committed offset") {
			t.Errorf("the warning stays: %s", out)
		}
		g.wantQuietOffset(7)
	})
}

func TestQuietPartition_SyncReplacesTheOffsetThatItWasGiven(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		records int
		lines   []string
		end     int64 // of the mirror, where a failover leaves a marker
	}{
		"by a repair":             {7, []string{"groups repair --all --link dr --yes"}, 12},
		"by a discarded failover": {0, []string{"failover run dr --force --yes", "failover discard dr --yes"}, 6},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				g, _ := newQuietLink(t, c.records)
				member := g.join(g.src, "two")
				g.run(ui.ExitOK, "run --once")
				member.Close()
				g.run(ui.ExitOK, c.lines[0])
				g.wantQuietOffset(int64(c.records))
				for _, line := range c.lines[1:] {
					g.run(ui.ExitOK, line)
				}
				g.run(ui.ExitOK, "run --once")
				kafkatest.Produce(t, g.src, "two", 0, kafkatest.Records(5, 1))
				commitOne(t, g.src, "app", "two", int64(c.records)+5)
				g.run(ui.ExitOK, "run --once")
				g.wantQuietOffset(c.end)
				if out := g.run(ui.ExitOK, "failover plan dr", "safe: yes"); strings.Contains(out, "WARNING: group") {
					t.Errorf("the plan warns: %s", out)
				}
			})
		})
	}
}

func TestQuietPartition_StatusFollowsTheTarget(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g, node := newQuietTopic(t, 7)
		node.Run(sharedLinks)
		await := func(warns bool) {
			kafkatest.Eventually(t, time.Minute, func() (bool, string) {
				l, err := node.Client.Link(t.Context(), "dr")
				return err == nil && l.SafeToFailOver.Answer == "yes" && warnsOfQuietPartition(l) == warns, strings.Join(l.SafeToFailOver.Warnings, "\n")
			})
		}
		await(true)
		commitOne(t, g.dst, "app", "two", 7)
		await(false)
	})
}

func warnsOfQuietPartition(l api.Link) bool {
	return strings.Contains(strings.Join(l.SafeToFailOver.Warnings, "\n"), "app in two/0 (0 records)")
}

func TestQuietPartition_WarnsOnlyOfMembersOnTheTargetThatDoNotReadIt(t *testing.T) {
	t.Parallel()
	for topic, warns := range map[string]bool{"one": true, "two": false} {
		t.Run(topic, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				g, _ := newQuietTopic(t, 0)
				g.run(ui.ExitOK, "run --once")
				g.join(g.dst, topic)
				if out := g.run(ui.ExitOK, "failover plan dr"); strings.Contains(out, "app in two/0") != warns {
					t.Errorf("the plan should warn: %t\n%s", warns, out)
				}
			})
		})
	}
}

func TestQuietPartition_OffsetIsBeforeAnotherProducersRecords(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g, _ := newQuietTopic(t, 7)
		g.run(ui.ExitOK, "run --once")
		kafkatest.Produce(t, g.dst, "two", 0, kafkatest.Records(3, 1))
		kafkatest.Produce(t, g.src, "two", 0, kafkatest.Records(5, 1))
		lockstep(t).Run("run", "--once", "-c", g.file)
		g.run(ui.ExitOK, "groups repair app --link dr --yes", "no offset -> 7, before up to 8 records")
	})
}

func TestQuietPartition_DeniedDescribeFailsNothing(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g, _ := newQuietTopic(t, 7)
		g.src.ControlKey(kmsg.DescribeGroups.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			g.src.KeepControl()
			resp := r.ResponseKind().(*kmsg.DescribeGroupsResponse)
			resp.Groups = []kmsg.DescribeGroupsResponseGroup{{Group: "app", ErrorCode: kerr.GroupAuthorizationFailed.Code}}
			return resp, nil, true
		})
		g.run(ui.ExitOK, "run --once")
		g.run(ui.ExitOK, plannedRun)
		g.wantQuietOffset(-1)
	})
}
