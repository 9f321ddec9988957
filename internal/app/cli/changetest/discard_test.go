package changetest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

func (w *world) discardFailover(flags ...string) []string {
	return append([]string{"failover", "discard", w.link, "--quiet", "3", "--yes", "--export", filepath.Join(filepath.Dir(w.node.File), "export")}, flags...)
}

func (w *world) exported() string {
	text, err := os.ReadFile(filepath.Join(filepath.Dir(w.node.File), "export"))
	w.src.check(err)
	return string(text)
}

// exercise fails over, uses the target while production continues on the source, and discards the failover.
func (w *world) exercise(flags ...string) {
	w.t.Helper()
	w.says(w.refused(w.discardFailover()...), "link dr was not failed over")
	w.must(append([]string{"failover", "run", w.link, "--yes"}, flags...)...)
	kafkatest.Produce(w.t, w.dst.Target, orders, 0, []*kgo.Record{kgo.StringRecord("test-order")})
	w.dst.commit(orders, kafkatest.End(w.t, w.dst.Target, orders, 0))
	w.dst.configure(orders, "segment.ms", "86400000")
	w.src.use(orders)
	w.await(w.hasCause("split_brain", true))
	status, _ := w.run("status")
	w.says(status, "lockstep failover discard dr")

	w.says(w.must(w.discardFailover("--dry-run")...), "safe: yes", "1 partition written to on b", "t.orders/0", "reads-t.orders", "lockstep failover discard dr")
	w.says(strings.Join(strings.Fields(w.must(w.discardFailover("--dry-run", "-o", "json")...)), ""),
		`"kind":"discard","reason":"written","subjects":[{"topic":"t.orders","partition":0}],"items":["t.orders/0"]`)
	w.must(w.discardFailover()...)
	if got := w.exported(); strings.Count(got, "\n") != 1 || !strings.Contains(got, `"value":"test-order"`) {
		w.t.Errorf("exported: %s", got)
	}
	w.await(w.copied, w.shows("copying", "yes", ""), func() error {
		if got := w.dst.acls(orders); slices.ContainsFunc(got, func(acl string) bool { return strings.Contains(acl, "WRITE") }) {
			return fmt.Errorf("the standby has %q", got)
		}
		return nil
	})
	if first := kafkatest.Read(w.t, w.dst.Target, orders, 1, true)[0].Offset; first != 0 {
		w.t.Errorf("an untouched partition was copied again, to offset %d", first)
	}
	if retention, segment := w.dst.config(orders, "retention.ms"), w.dst.config(orders, "segment.ms"); retention != "-1" || segment == "86400000" {
		w.t.Errorf("the mirror has retention.ms=%s and segment.ms=%s", retention, segment)
	}
	w.must("verify", w.link)
	w.says(w.refused(w.discardFailover()...), "already discarded")
}

func TestDiscard_MakesTheTargetAStandbyAgain(t *testing.T) {
	for name, flags := range map[string][]string{"the link": nil, "a wave": {"--topics", orders}} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.src.configure(orders, "message.timestamp.type", "LogAppendTime")
				w.synced()
				w.exercise(flags...)
				w.switchSides(func() {})
				w.await(w.copied, w.shows("copying", "yes", ""))
			}, orders)
		})
	}
}

func TestDiscard_LeavesNoSplitBrainForTheNextFailover(t *testing.T) {
	wave := []string{"--topics", orders}
	for name, runs := range map[string][2][]string{"two waves": {wave, wave}, "a wave, then the link": {wave, nil}, "the link twice": {}} {
		for _, between := range []time.Duration{0, 10 * time.Second} {
			t.Run(fmt.Sprint(name, ", ", between, " apart"), func(t *testing.T) {
				simulate(t, func(w *world) {
					w.src.configure(orders, "message.timestamp.type", "LogAppendTime")
					w.synced()
					for _, flags := range runs {
						w.must(append([]string{"failover", "run", w.link, "--yes", "--force"}, flags...)...)
						<-time.After(10 * time.Second) // the service looks at the old source several times
						w.src.check(w.hasCause("split_brain", false)())

						next := kafkatest.End(w.t, w.src.Target, orders, 0)
						for _, c := range []*cluster{w.src, w.dst} {
							kafkatest.Produce(w.t, c.Target, orders, 0, []*kgo.Record{kgo.StringRecord("late")})
						}
						w.await(w.hasCause("split_brain", true))
						status, _ := w.run("status")
						w.says(status, fmt.Sprintf("t.orders/0 at offset %d ", next))
						w.must("failover", "discard", w.link, "--yes", "--quiet", "1s", "--export", w.t.TempDir())
						<-time.After(between)
					}
				}, orders)
			})
		}
	}
}

func TestDiscard_DeletesOffsetsThatTheSourceLacks(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		for round := range int64(2) {
			w.must("failover", "run", w.link, "--yes")
			var read kadm.Offsets
			read.AddOffset(orders, 1, 2+round, -1)
			for _, group := range []string{groupOf(orders), "only-there"} {
				w.dst.check(w.dst.admin.CommitAllOffsets(w.t.Context(), group, read))
			}
			w.says(w.must(w.discardFailover("--dry-run")...), "1 group that only b has", "only-there")
			w.must(w.discardFailover()...)
			for group, stays := range map[string]bool{groupOf(orders): false, "only-there": true} {
				got, err := w.dst.admin.FetchOffsets(w.t.Context(), group)
				w.dst.check(err)
				if o, has := got.Lookup(orders, 1); has != stays || has && o.At != 2+round {
					w.t.Errorf("group %s has %+v", group, got)
				}
			}
			w.await(w.copied, w.shows("copying", "yes", ""))
		}
	}, orders)
}

func TestDiscard_SyncsAGroupThatBeganOnBothClusters(t *testing.T) {
	simulate(t, func(w *world) {
		w.src.deleteGroup(orders)
		w.synced()
		w.must("failover", "run", w.link, "--yes")
		w.dst.commit(orders, 3)
		w.src.commit(orders, 1)
		w.must(w.discardFailover()...)
		w.await(w.copied, w.shows("copying", "yes", ""))
	}, orders)
}

func TestDiscard_LeavesAMovedApplicationAsItWas(t *testing.T) {
	for name, flags := range map[string][]string{"the link": nil, "a wave": {"--topics", old}} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				_, err := w.src.admin.CreateACLs(w.t.Context(), aclsOn(allowing(orders).Topics(old), kadm.OpAll))
				var read kadm.Offsets
				read.AddOffset(old, 0, 1, -1)
				w.src.check(err, w.src.admin.CommitAllOffsets(w.t.Context(), groupOf(orders), read))
				w.synced()
				w.failOver("--topics", orders)
				w.moved[orders] = true
				standby := w.dst.acls(orders)
				w.must(append([]string{"failover", "run", w.link, "--yes"}, flags...)...)
				if slices.Equal(w.dst.acls(orders), standby) {
					w.t.Fatal("the exercise has granted nothing")
				}
				read.AddOffset(old, 0, 3, -1) // production, whose group has moved
				w.dst.check(w.dst.admin.CommitAllOffsets(w.t.Context(), groupOf(orders), read))
				w.must(w.discardFailover()...)
				w.awaitPasses()
				if diff := cmp.Diff(standby, w.dst.acls(orders)); diff != "" {
					w.t.Error(diff)
				}
				got, err := w.dst.admin.FetchOffsets(w.t.Context(), groupOf(orders))
				if o, _ := got.Lookup(old, 0); err != nil || o.At != 3 {
					w.t.Errorf("the moved group is at %d: %v", o.At, err)
				}
			}, orders, old)
		})
	}
}

func TestDiscard_OfAWaveEndsItsHolds(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.must("failover", "run", w.link, "--yes", "--topics", orders)
		w.src.grantOrRevoke(orders)
		w.await(w.hasCause("acls_differ", true))
		w.must(w.discardFailover()...)
		w.awaitPasses()
		if left := w.dst.acls(orders); len(left) > 0 {
			w.t.Errorf("the standby keeps %q", left)
		}
	}, orders)
}

func TestDiscard_NamesWhatTheLinkCannotCopy(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.must("failover", "run", w.link, "--yes")
		w.src.remove(orders)
		w.src.create(orders, 2)
		w.dst.use(orders)
		for _, c := range []*cluster{w.src, w.dst} {
			c.create("t.both", 1)
			c.use("t.both")
		}
		w.says(w.must(w.discardFailover("--dry-run")...), "2 partitions that the link will not copy to", "t.orders/0", "1 topic that clients created on b", "t.both",
			"no partition to empty has a client's records")
		w.must(w.discardFailover()...)
		w.await(w.hasCause("recreated", true), w.hasCause("not_empty", true))
	}, orders)
}

func TestDiscard_OnRealKafka(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	const compacted = "t.compacted"
	w := realWorld(t, orders)
	_, err := w.src.admin.CreateTopic(t.Context(), 2, 1, map[string]*string{"cleanup.policy": new("compact")}, compacted)
	w.src.check(err)
	w.src.awaitPartitions(compacted, 2)
	write := func(c *cluster, partition int32, value string) {
		kafkatest.Produce(t, c.Target, compacted, partition, []*kgo.Record{kgo.KeyStringRecord("key", value)})
	}
	write(w.src, 0, "kept")
	write(w.src, 1, "untouched")
	w.src.grantOrRevoke(orders)
	w.synced()
	w.exercise()

	w.must("failover", "run", w.link, "--yes")
	write(w.dst, 0, "test")
	w.must(w.discardFailover()...)
	w.await(w.copied, w.shows("copying", "yes", ""))
	if policy := w.dst.config(compacted, "cleanup.policy"); policy != "compact" {
		t.Errorf("the mirror has cleanup.policy=%s", policy)
	}
}

func TestDiscard_RefusesWhileClientsUseTheTarget(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.must("failover", "run", w.link, "--yes")
		w.says(w.refused("links", "resume", w.link, "--yes"), "link dr was failed over to b", "lockstep failover discard dr")

		member := w.dst.join(orders)
		w.says(w.refused(w.discardFailover()...), "1 group with members on b", "reads-t.orders")
		member.Close()

		for _, after := range []time.Duration{time.Second, 4 * time.Second} { // during the plan, and during the run
			done := make(chan struct{})
			time.AfterFunc(after, func() { defer close(done); w.dst.use(orders) })
			w.says(w.refused(w.discardFailover()...), "a client still writes to cluster b: t.orders/")
			<-done
		}
		if got := len(w.dst.values(orders, 0, 0)); got != 9 {
			w.t.Errorf("the target has %d records left", got)
		}
		w.says(w.must("failback", "plan", w.link), "safe: yes")
		w.must("failback", "run", w.link, "--quiet", "0.1", "--yes")
		w.says(w.refused(w.discardFailover()...), "a failback has followed", "b is the active cluster")
	}, orders)
}

func TestDiscard_NamesTheActiveClusterAfterARoundTrip(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.roundTrip()
		w.says(w.refused(w.discardFailover()...), "a failback has followed", "copies from a again")
	}, orders)
}

func TestDiscard_LeavesAnEarlierWaveAndRemovesTheFence(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.failOver("--topics", old)
		w.moved[old] = true
		w.dst.use(old)
		want := w.dst.application(old)
		w.failOver("--fence", "quota")
		w.dst.use(orders)
		w.must(w.discardFailover()...)
		w.awaitPasses()
		w.await(w.copied, w.sameAccess, w.shows("copying", "yes", "topics_failed_over"))
		if diff := cmp.Diff(want, w.dst.application(old)); diff != "" || w.src.quota(orders) != 1e7 {
			w.t.Errorf("the source's quota is %v; the wave has changed:\n%s", w.src.quota(orders), diff)
		}
		w.says(w.refused(w.discardFailover()...), "already discarded")
	}, orders, old)
}

func TestDiscard_IsResumed(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.must("failover", "run", w.link, "--yes")
		w.dst.use(orders)
		target := w.dst.Target.(*kafkatest.Fake)
		var failing atomic.Bool
		failing.Store(true)
		target.ControlKey(int16(kmsg.DeleteRecords), func(kmsg.Request) (kmsg.Response, error, bool) {
			target.KeepControl()
			return nil, errors.New("the broker is gone"), failing.Load()
		})
		if _, err := w.run(w.discardFailover()...); err == nil || !strings.Contains(err.Error(), "lockstep failover resume dr") {
			w.t.Fatalf("while the partitions are emptied: %v", err)
		}
		w.await(w.hasCause("run_open", true))
		w.refused("failover", "abort", w.link, "--yes")
		w.says(w.must("failback", "plan", w.link), "safe: no", "lockstep failover resume dr")

		failing.Store(false)
		w.must("failover", "resume", w.link, "--yes")
		w.await(w.copied, w.shows("copying", "yes", ""))
		if got := strings.Count(w.exported(), "\n"); got != 6 {
			w.t.Errorf("%d records are exported", got)
		}
	}, orders)
}
