package cli

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

const sharedLinks = `  - {name: dr, source: a, target: b, topics: {include: [one, two, three]}}
  - {name: back, source: b, target: a, reverse_of: dr, topics: {include: [one, two, three]}}
`

// sharedGroup is a link without a service. It has copied 100 records of each of three topics, and synced offset 10 of group app
// in the first two.
type sharedGroup struct {
	*testing.T
	src, dst *kafkatest.Fake
	file     string
}

func newSharedGroup(t *testing.T) sharedGroup {
	t.Helper()
	src, dst := kafkatest.FakePair(t, kfake.NumBrokers(1))
	for _, topic := range []string{"one", "two", "three"} {
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: topic, Partitions: 1})
		kafkatest.Produce(t, src, topic, 0, kafkatest.Records(100, 1))
	}
	commitOne(t, src, "app", "one", 10)
	commitOne(t, src, "app", "two", 10)
	g := sharedGroup{t, src, dst, servicetest.Configure(t, src, dst, sharedLinks).File}
	g.run(ui.ExitOK, "run --once")
	return g
}

// run runs a command line, and returns its output as one line.
func (g sharedGroup) run(want int, line string, says ...string) string {
	g.Helper()
	return ui.OneLine(lockstep(g.T).With("-c", g.file).Line(want, line, says...).Text())
}

// join adds a member to group app, and waits for its assignment.
func (g sharedGroup) join(c kafkatest.Target, topic string, more ...kgo.Opt) *kgo.Client {
	g.Helper()
	var assigned atomic.Bool
	opts := []kgo.Opt{kgo.ConsumerGroup("app"), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(), kgo.FetchMaxWait(50 * time.Millisecond),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { assigned.Store(true) })}
	cl := kafkatest.NewClient(g.T, c, append(opts, more...)...)
	kafkatest.Eventually(g.T, time.Minute, func() (bool, string) { return assigned.Load(), "the member has no assignment" })
	return cl
}

// readTo lets a member read and commit up to an offset, and leave.
func (g sharedGroup) readTo(c kafkatest.Target, topic string, next int64) {
	g.Helper()
	cl := g.join(c, topic)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(g.Context(), time.Minute)
	defer cancel()
	for ctx.Err() == nil {
		if rs := cl.PollRecords(ctx, 1).Records(); len(rs) == 1 && rs[0].Offset == next-1 {
			if err := cl.CommitRecords(ctx, rs...); err != nil {
				g.Fatal(err)
			}
			return
		}
	}
	g.Fatalf("offset %d of %s was not read", next-1, topic)
}

// rejectCommits lets a cluster reject every commit until the returned function is called.
func rejectCommits(c *kafkatest.Fake, err *kerr.Error) (stop func()) {
	var over atomic.Bool
	c.ControlKey(kmsg.OffsetCommit.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		resp := r.ResponseKind().(*kmsg.OffsetCommitResponse)
		for _, t := range r.(*kmsg.OffsetCommitRequest).Topics {
			resp.Topics = append(resp.Topics, kmsg.OffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID, Partitions: []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: err.Code}}})
		}
		return resp, nil, !over.Load()
	})
	return func() { over.Store(true) }
}

const plannedRun = "failover run dr --yes --planned --quiet 10ms"

//lockstep:race
func TestGroupOffsets_ResumeCommitsThoseOfEveryWave(t *testing.T) {
	t.Parallel()
	for name, meanwhile := range map[string]func(sharedGroup){
		"the source is gone": func(g sharedGroup) { g.src.Close() },
		"the group is deleted on the source": func(g sharedGroup) {
			if _, err := kadm.NewClient(g.src.Admin()).DeleteGroup(g.Context(), "app"); err != nil {
				g.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				g := newSharedGroup(t)
				member := g.join(g.dst, "one")
				commitOne(t, g.src, "app", "three", 30)
				g.run(ui.ExitOK, "run --once")
				commitOne(t, g.src, "app", "two", 90)
				commitOne(t, g.src, "app", "three", 40)
				g.run(ui.ExitRefused, plannedRun, "app in three/0", "stop the group's members on the target")
				g.run(ui.ExitPartial, plannedRun+" --topics three --force", "app in three/0", "before the groups named above start")
				g.run(ui.ExitPartial, plannedRun+" --topics two", "app in two/0")
				g.run(ui.ExitOK, plannedRun+" --topics one")
				g.run(ui.ExitOK, "failover resume dr --dry-run", "app in two/0")
				g.run(ui.ExitPartial, "failover resume dr --yes")
				member.Close()
				meanwhile(g)
				g.run(ui.ExitOK, "failover resume dr --yes")
				awaitAt(t, g.dst, "app", "two", 90)
				awaitAt(t, g.dst, "app", "three", 40)
				g.run(ui.ExitRefused, "failover resume dr --yes", "no unfinished run")
			})
		})
	}
}

func TestGroupOffsets_UnplannedResumeKeepsOwnCommits(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g := newSharedGroup(t)
		member := g.join(g.dst, "one")
		commitOne(t, g.src, "app", "two", 90)
		commitOne(t, g.src, "app", "three", 40)
		g.run(ui.ExitOK, "run --once")
		g.run(ui.ExitPartial, "failover run dr --yes --force")
		g.run(ui.ExitOK, "failback plan dr", "lockstep failover resume dr")
		member.Close()
		g.readTo(g.dst, "two", 95)
		g.run(ui.ExitOK, "failover resume dr --yes")
		awaitAt(t, g.dst, "app", "two", 95)
		awaitAt(t, g.dst, "app", "three", 40)
	})
}

func TestGroupOffsets_RejectedCommit(t *testing.T) {
	t.Parallel()
	// The first is the response when a member has just joined.
	for _, err := range []*kerr.Error{kerr.UnknownMemberID, kerr.InconsistentGroupProtocol, kerr.GroupAuthorizationFailed} {
		t.Run(err.Message, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				g := newSharedGroup(t)
				commitOne(t, g.dst, "app", "one", 5) // the group's worst state is that of another partition
				commitOne(t, g.src, "app", "two", 90)
				stop := rejectCommits(g.dst, err)
				g.run(ui.ExitPartial, plannedRun)
				stop()
				g.run(ui.ExitOK, "failover resume dr --yes")
				awaitAt(t, g.dst, "app", "two", 90)
			})
		})
	}
}

//lockstep:race
func TestGroupOffsets_ReadAhead(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g := newSharedGroup(t)
		g.readTo(g.dst, "one", 60)
		commitOne(t, g.dst, "app", "two", 30) // a reset
		text := g.run(ui.ExitRefused, plannedRun, "app skips 20 records", "--topic two:0 --to-offset 10") + g.run(ui.ExitOK, "groups show app --link dr")
		if strings.Contains(text, "groups accept") {
			t.Error("a remedy would rewind the group in the topic that it has read")
		}
		commitOne(t, g.dst, "app", "two", 10)
		g.run(ui.ExitOK, "groups show app --link dr", "none: the group has read ahead")
		g.run(ui.ExitOK, plannedRun, "read ahead")
		awaitAt(t, g.dst, "app", "one", 60)
	})
}

func TestGroupOffsets_FailbackWithMembersOnTheOldSource(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g := newSharedGroup(t)
		g.run(ui.ExitOK, plannedRun)
		member := g.join(g.src, "one")
		// The group moves on after the step that would wait for the member.
		fault := g.src.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.InitProducerID}, Err: kerr.TransactionalIDAuthorizationFailed, Count: -1})
		g.run(ui.ExitFailed, "failback run dr --yes --quiet 10ms", "step turn")
		fault.Remove()
		commitOne(t, g.dst, "app", "one", 50)
		commitOne(t, g.dst, "app", "two", 50)
		g.run(ui.ExitPartial, "failback resume dr --yes", "a is now the standby")
		g.run(ui.ExitPartial, "failback resume dr --yes")
		member.Close()
		g.readTo(g.src, "one", 70)
		g.run(ui.ExitOK, "failback resume dr --yes")
		g.run(ui.ExitOK, "failover run back --yes --planned --quiet 10ms")
		awaitAt(t, g.src, "app", "one", 70)
		awaitAt(t, g.src, "app", "two", 50)
	})
}

func TestGroupOffsets_ResumedRestoreKeepsOwnCommits(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	g := newSharedGroup(t)
	if _, err := kadm.NewClient(g.src.Admin()).DeleteTopics(t.Context(), "one", "two"); err != nil {
		t.Fatal(err)
	}
	stop := rejectCommits(g.src, kerr.UnknownMemberID)
	g.run(ui.ExitFailed, "failback run dr --yes --topics one,two", "failback resume")
	stop()
	g.readTo(g.src, "one", 70)
	g.run(ui.ExitOK, "failback resume dr --yes")
	awaitAt(t, g.src, "app", "one", 70)
	awaitAt(t, g.src, "app", "two", 10)
}
