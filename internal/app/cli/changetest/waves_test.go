package changetest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/base/pause"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

const orders = "t.orders"

// simulate runs a scenario on simulated time, with a link that syncs everything and an application with ACLs and a quota on each topic.
func simulate(t *testing.T, scenario func(w *world), topics ...string) {
	t.Helper()
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := newWorld(t, topics...)
		w.links = linksWithout("none")
		for _, topic := range topics {
			w.src.grantOrRevoke(topic)
			w.src.setQuota(topic, 1e7)
		}
		scenario(w)
	})
}

// synced starts the node, and waits until it has synced the ACLs and quotas too.
func (w *world) synced() {
	w.start().awaitPasses()
	w.await(w.sameAccess)
}

// says fails unless a text has all parts, wherever its lines are wrapped.
func (w *world) says(text string, parts ...string) {
	w.t.Helper()
	for _, part := range parts {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), part) {
			w.t.Errorf("no %q in:\n%s", part, text)
		}
	}
}

// refused runs a command that has to exit with 3, and returns all that it printed.
func (w *world) refused(args ...string) string {
	w.t.Helper()
	return w.lockstep().Want(3, args...).Text()
}

// hasCause returns a check that status has a cause of a kind, or with want false that it has none.
func (w *world) hasCause(kind string, want bool) func() error {
	return func() error {
		s, err := w.status()
		if err == nil && slices.ContainsFunc(s.Causes, func(c model.Cause) bool { return c.Kind == kind }) != want {
			return fmt.Errorf("want cause %s: %t; status has %+v", kind, want, s.Causes)
		}
		return err
	}
}

// join makes a member of the topic's group, which reads nothing and commits only when it is told to.
func (c *cluster) join(topic string, more ...kgo.Opt) *kgo.Client {
	c.t.Helper()
	assigned := make(chan struct{})
	once := sync.OnceFunc(func() { close(assigned) })
	opts := []kgo.Opt{kgo.ConsumerGroup(groupOf(topic)), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { once() })}
	member := kafkatest.NewClient(c.t, c.Target, append(opts, more...)...)
	<-assigned
	return member
}

func (c *cluster) commitAs(member *kgo.Client, topic string, next int64) {
	c.t.Helper()
	c.check(member.CommitRecords(c.t.Context(), &kgo.Record{Topic: topic, Offset: next - 1, LeaderEpoch: -1}))
}

func TestWave_KeepsItsCommitsWhenTheOldTopicIsDeleted(t *testing.T) {
	for name, wave := range map[string]bool{"after its wave": true, "without a wave": false} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.synced()
				if wave {
					w.failOver("--topics", orders)
				}
				w.dst.commit(orders, 3)
				want := w.dst.commitOf(orders)
				w.src.remove(orders)
				for range 2 {
					w.awaitPasses()
					w.awaitPasses()
					if got := w.dst.commitOf(orders); got != want {
						w.t.Fatalf("the group has %+v instead of %+v", got, want)
					}
					w.restart()
				}
			}, orders)
		})
	}
}

func TestWave_ThatIsDonePredictsNothing(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.failOver("--topics", orders)
		w.server().Line(0, "failover abort dr --dry-run", "is done, so an abort would be rejected")
		w.server().Line(3, "failover abort dr --yes")
		w.await(func() error {
			if out := w.must("groups", "show", groupOf(orders)); !strings.Contains(out, "failed_over") || strings.Contains(out, "would skip") {
				return errors.New(out)
			}
			return nil
		})
	}, orders)
}

//lockstep:race
func TestWave_KeepsItsAccessAndShowsWhatIsHeld(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.says(w.must("failover", "plan", w.link, "--topics", orders), "READ group reads-t.orders", "user t.orders producer_byte_rate", "still compared with the source")
		w.failOver("--topics", orders)
		w.moved[orders] = true
		want := w.dst.application(orders)
		for _, topic := range []string{orders, old} {
			w.src.grantOrRevoke(topic)
			w.src.setQuota(topic, 0)
		}
		w.src.deny(orders)
		w.awaitPasses()
		w.await(w.sameAccess, w.hasCause("acls_differ", true), w.hasCause("quotas_differ", true))
		w.says(w.must("topics", "diff", w.link), "held", "DESCRIBE transactional_id writes-t.orders", "deny User:t.orders READ group", "user t.orders producer_byte_rate")
		_, _ = w.run("topics", "sync", w.link, "--confirm", "100", "--yes") // it refuses what is held
		if diff := cmp.Diff(want, w.dst.application(orders)); diff != "" {
			w.t.Fatal(diff)
		}

		w.t.Log("the application deletes its topic, and creates it again later")
		w.src.remove(orders)
		w.dst.remove(orders)
		w.await(w.hasCause("topics_failed_over", false))
		w.awaitPasses()
		got := w.dst.application(orders)
		if lost := slices.DeleteFunc(want.ACLs, func(acl string) bool { return slices.Contains(got.ACLs, acl) }); len(lost) > 0 || got.Quota != want.Quota {
			w.t.Errorf("it has lost %q, and has quota %v", lost, got.Quota)
		}
	}, orders, old)
}

func TestWave_PlanNamesWhatStaysBehind(t *testing.T) {
	const changelog = "t.app-counts-changelog"
	simulate(t, func(w *world) {
		var offsets kadm.Offsets
		offsets.AddOffset(orders, 0, 1, -1)
		offsets.AddOffset(old, 0, 1, -1)
		w.src.check(w.src.admin.CommitAllOffsets(w.t.Context(), "t.app", offsets))
		_, err := w.src.admin.CreateACLs(w.t.Context(), aclsOn(allowing(orders).Topics(steady), kadm.OpWrite))
		w.src.check(err)
		w.synced()
		w.says(w.must("failover", "plan", w.link, "--topics", orders),
			"group t.app also using 2 topics that this wave leaves on the source ("+changelog+", t.old)",
			"principal User:t.orders also allowed to write to 1 topic that this wave leaves on the source (t.steady)")
		if out := w.must("failover", "plan", w.link, "--topics", strings.Join([]string{orders, old, changelog, steady}, ",")); strings.Contains(out, "leaves on") {
			w.t.Errorf("the whole application moves:\n%s", out)
		}
	}, orders, old, changelog)
}

func TestWave_PipelinesDoNotWaitForIt(t *testing.T) {
	const input = "t.a"
	simulate(t, func(w *world) {
		w.synced()
		w.failOver("--topics", orders)
		w.moved[orders] = true
		w.src.use(orders) // a late record
		w.src.use(input)
		w.await(w.copied)
		w.src.use(input)
		w.failOver("--topics", input)
		if err := w.copiedTopic(input); err != nil {
			w.t.Error(err)
		}
	}, orders, input)
}

//lockstep:race
func TestWave_SaysThatAPipelineIsHeld(t *testing.T) {
	const input = "t.a"
	simulate(t, func(w *world) {
		w.synced()
		w.must("topics", "pause", "dr:"+orders, "--yes")
		w.src.use(orders)
		w.src.use(input)
		w.awaitPasses()
		w.says(w.must("failover", "plan", w.link, "--planned", "--topics", input), "safe: yes", "pipeline reads-t.a would process input again", "3 records before", "t.orders/0")
		w.failOver("--topics", input)
		w.says(w.must("failover", "status", w.link), "reads-t.a held 3", "1 pipeline held")
	}, orders, input)
}

func TestWave_KeepsAnACLRevokedWhereTheApplicationRuns(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.failOver("--topics", orders)
		w.dst.grantOrRevoke(orders)
		w.awaitPasses()
		w.says(w.refused("topics", "sync", w.link, "--yes"), "an application that has moved would get it back")
		w.failOver()
		if again := w.dst.acls(orders); len(again) > 0 {
			w.t.Errorf("the application has %q again", again)
		}
	}, orders)
}

func TestWave_KeepsRevokedAnACLThatAnotherClientHadCreated(t *testing.T) {
	simulate(t, func(w *world) {
		w.dst.grantOrRevoke(orders)
		w.synced()
		w.failOver("--topics", orders)
		w.awaitPasses()
		w.dst.grantOrRevoke(orders)
		w.awaitPasses()
		w.restart()
		w.awaitPasses()
		if plan := w.must("failover", "plan", w.link); strings.Contains(plan, "topics sync") || !strings.Contains(plan, "held") {
			w.t.Errorf("the plan should list the ACLs as held, without a command that is refused:\n%s", plan)
		}
		w.failOver()
		if again := w.dst.acls(orders); len(again) > 0 {
			w.t.Errorf("the application has %q again", again)
		}
	}, orders)
}

//lockstep:race
func TestPlan_IgnoresTheSuspicionOfAnExcludedGroup(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.src.deleteGroup(orders)
		w.await(w.hasCause("suspect_source", true))
		w.node.Reload(linksWithout(orders))
		w.awaitPasses()
		w.says(w.must("failover", "plan", w.link), "safe: yes")
	}, orders)
}

func TestPlanned_WaitsForConsumersOnTheSource(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		member := w.src.join(orders)
		w.says(w.must("failover", "plan", w.link, "--planned"), "safe: yes", "group reads-t.orders with members on the source")
		began, done := time.Now(), make(chan struct{})
		time.AfterFunc(5*time.Second, func() { defer close(done); w.src.commitAs(member, orders, 3) })
		w.failOver()
		<-done
		if got, took := w.dst.committed(orders), time.Since(began); got != 3 || took > 10*time.Second {
			w.t.Errorf("the group resumes at %d, after %s", got, took)
		}
	}, orders)
}

func TestPlanned_LaterCommitsAreReportedAndCarriedOver(t *testing.T) {
	for name, flags := range map[string][]string{"the link": nil, "a wave": {"--topics", orders}} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.synced()
				w.refused("failover", "carry", w.link, "--yes")
				member := w.src.join(orders)
				w.says(w.must(append([]string{"failover", "run", w.link, "--planned", "--quiet", "1", "--yes"}, flags...)...), "active_on_source", "lockstep failover carry dr")
				w.says(w.refused("failover", "carry", w.link, "--group", groupOf(orders), "--yes"), "1 group with members on a")
				w.src.commitAs(member, orders, 3)
				member.Close()
				w.await(w.hasCause("later_commits", true))
				w.says(w.must("failover", "status", w.link), "reads-t.orders later_commits 1", "lockstep failover carry dr")
				w.says(w.must("groups", "show", groupOf(orders), "--link", w.link), "would read again 1")
				w.says(w.refused("groups", "accept", groupOf(orders), "--link", w.link, "--yes"), "lockstep failover carry dr")

				if flags == nil {
					w.says(w.must("failback", "plan", w.link), "would read 1 record again", "lockstep failover carry dr")
				}

				early := w.dst.join(orders)
				w.says(w.refused("failover", "carry", w.link, "--yes"), "has members on b")
				early.Close()
				w.refused("failover", "carry", w.link, "--group", "typo", "--yes")
				w.must("failover", "carry", w.link, "--yes")
				if got := w.dst.committed(orders); got != 3 {
					w.t.Errorf("the group resumes at %d", got)
				}
				w.await(w.hasCause("later_commits", false))

				w.dst.commit(orders, 1) // an operator rewinds it where it runs
				w.must("failover", "carry", w.link, "--yes")
				if got := w.dst.committed(orders); got != 1 {
					w.t.Errorf("the rewound group resumes at %d", got)
				}
			}, orders)
		})
	}
}

//lockstep:race
func TestRoundTrip_RemembersWhatTheStandbyDeleted(t *testing.T) {
	simulate(t, func(w *world) {
		w.src.use(orders)
		w.synced()
		w.switchSides(func() {
			w.deleted = w.src.deleteRecords(orders, 2)
			w.src.deleteGroup(old)
			w.says(w.must("failback", "plan", w.link), "b has deleted records that a keeps", "t.orders/0", "offsets that b no longer has", "reads-t.old")
		})
		w.await(w.copied)
		w.dst.deleteGroup(old)
		w.switchSides(func() {})
		w.await(w.copied, w.shows("copying", "yes", ""))
		w.restart()
		w.await(w.shows("copying", "yes", ""))
		w.says(w.must("failover", "plan", w.link, "-o", "json"), "records_expired", "while it was the source")

		w.dst.deleteRecords(orders, 4) // now it is a mirror again
		w.await(w.shows("copying", "no", "records_deleted"))
	}, orders, old)
}

func TestRoundTrip_ResumesAMovedTopicThatWasExcluded(t *testing.T) {
	for name, deleted := range map[string]bool{"and deleted": true, "and kept": false} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.synced()
				w.failOver("--topics", orders)
				w.dst.use(orders)
				if deleted {
					w.src.remove(orders)
					w.src.grantOrRevoke(orders)
				}
				all := w.links
				w.links = strings.Replace(all, "exclude: ['none']", "exclude: ['"+orders+"']", 1)
				w.restart()
				w.awaitPasses()
				w.switchSides(func() {})
				w.await(w.copied)
				w.switchSides(func() {})
				w.awaitPasses()
				w.says(w.must("failover", "plan", w.link, "--planned"), "safe: yes")
				w.await(w.hasCause("acls_differ", false))

				w.src.use(orders)
				w.links = all
				w.restart()
				w.await(w.copied, w.shows("copying", "yes", ""))
			}, orders)
		})
	}
}

func TestFailback_TakesAWavesFenceForNoChangeOfQuotas(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.failOver("--topics", orders, "--fence", "quota")
		w.failOver()
		if plan := w.must("failback", "plan", w.link); strings.Contains(plan, "quota change") {
			t.Errorf("the plan names the fence's quotas:\n%s", plan)
		}
	}, orders)
}

func TestRoundTrip_NamesNewRecordsThatTheStandbyDeleted(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.switchSides(func() {
			w.src.use(orders)
			w.deleted = w.src.deleteRecords(orders, 5)
			w.says(w.must("failback", "plan", w.link), "safe: yes", "b has deleted records that were written since the failover", "t.orders/0")
		})
		w.await(w.copied)
		w.says(w.must("gaps", w.link), orders)
	}, orders)
}

func TestRoundTrip_AfterTheStandbyLostItsLogEnd(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	w := realWorld(t, orders)
	w.deleted = w.src.use(orders)[:3]
	w.src.commit(orders, 2)
	w.synced()
	w.switchSides(func() {
		b := w.src.Target.(*kafkatest.Cluster)
		b.Kill(t, 1)
		b.CutLog(t, 1, orders, 0, 3)
		b.Restart(t, 1)
		kafkatest.AwaitLeaders(t, b, orders)
		w.await(func() error { _, err := w.run("groups", "list"); return err })
		w.says(w.must("failback", "plan", w.link), "b has lost copied records from the end of the log", "t.orders/0")
	})
	w.src.use(orders)
	w.await(w.copied, w.shows("copying", "yes", "group_misses")) // it has never read the records that b lost
}

func TestAdoption_TakesOverEqualACLsAndQuotas(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.node.Stop()
		w.links = strings.NewReplacer("name: dr,", "name: dr2,", "reverse_of: dr,", "reverse_of: dr2,", "name: back,", "name: back2,").Replace(w.links)
		w.link = "dr2"
		w.dst.remove("lockstep.dr.state")
		w.node.Run(w.links)
		w.await(w.hasCause("not_empty", true))
		pause.For(w.t.Context(), 5*time.Second) // of simulated time: the first passes over ACLs are over
		for _, topic := range []string{orders, steady} {
			w.must("topics", "adopt", "dr2:"+topic, "--match", "--yes")
		}
		pause.For(w.t.Context(), 3*time.Second) // far less than the time between two of them
		w.src.grantOrRevoke(orders)
		w.src.setQuota(orders, 0)
		w.awaitPasses()
		w.await(w.sameAccess)
		if left := w.dst.acls(orders); len(left) > 0 {
			w.t.Errorf("the target keeps %q", left)
		}
	}, orders)
}

func TestACLs_AGrantOfAnotherClientIsNamedWhenTheSourceLosesIt(t *testing.T) {
	simulate(t, func(w *world) {
		w.dst.grantOrRevoke(orders)
		w.synced()
		w.src.grantOrRevoke(orders)
		w.awaitPasses()
		w.await(w.shows("copying", "yes", "acls_differ"))
		w.says(w.must("topics", "diff", w.link), "allow User:t.orders READ topic t.orders", "the source no longer has it")
		w.switchSides(func() {})
		w.awaitPasses()
		if again := w.dst.acls(orders); len(again) > 0 {
			w.t.Errorf("the failback has granted %q again", again)
		}
	}, orders)
}

func TestFailover_OfAnIdleReverseLinkIsNotCalledDone(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.says(w.refused("failover", "run", w.reverse, "--yes"), "is idle until a failback")
		if plan := w.must("failover", "plan", w.reverse); strings.Contains(plan, "already failed over") {
			t.Error(plan)
		}
	})
}
